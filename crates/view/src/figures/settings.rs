//! Wraps a sweep's settings with the labels, styles and cells that figures need.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use dynamo_sim_campaign::advice::{Answer, CANDIDATES_AXIS, Frontier, SettingFit};
use dynamo_sim_campaign::harms::{CheckHarmKindExt, Harm, HarmKind, HarmKindExt};
use dynamo_sim_campaign::statistics::{Cell, MIN_SEEDS, MissingReason, Statistic, level};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::share::percent;
use dynamo_sim_plot::figure::Point;
use dynamo_sim_plot::group_digits;
use dynamo_sim_results::lookup::{MetricReader, ResultFiles};
use dynamo_sim_results::outcomes;
use dynamo_sim_results::outcomes::Outcome;
use dynamo_sim_results::reader::{Row, SweepFiles, Table};
use dynamo_sim_results::summary::{Levels, SettingSummary};
use dynamo_sim_scenario::sweep::original_axis_name;

use super::Request;
use super::common::{distinct, truncate_label, uppercase_first, value_label};
use super::levels::Parameter;
use super::styles::{QUORUM_DIMENSION, Styles};
use crate::columns::Columns;

/// The names of the N, R and W axes.
const QUORUM_AXES: [&str; 3] = ["n", "r", "w"];

/// One setting of a sweep.
pub(crate) struct Setting<'a> {
    pub number: usize,
    /// The axis name and value for each axis.
    values: Vec<(String, &'a str)>,
    /// N, R and W as the scenario spells them, which need not be numbers.
    quorum: [String; 3],
    /// The N, R and W that clients use; R and W may be the names of consistency levels, or lists where groups differ.
    pub levels: [String; 3],
    pub stored: &'a SettingSummary,
    /// The setting's rows of the sweep's table.
    pub outcomes: &'a [Outcome],
    /// The window names.
    pub windows: Vec<&'a str>,
    pub staleness: Vec<Row<'a>>,
    pub harms: Vec<Harm>,
    /// The setting's verdict on each bound of the sweep.
    pub fit: Option<SettingFit>,
    /// The rank in the recommendation. Settings that meet all bounds come first.
    pub rank: usize,
    pub is_recommended: bool,
    /// The numbers of the settings that Pareto-dominate this setting.
    pub dominated_by: Vec<u32>,
    pub(super) numbers: Rc<MetricReader<'a>>,
}

impl<'a> Setting<'a> {
    /// Returns a default point linked to this setting.
    pub(crate) fn point(&self) -> Point {
        Point { setting: Some(self.number as u64), ..Point::default() }
    }

    /// Returns the value on `axis`; empty if there is no such axis.
    pub(crate) fn value(&self, axis: &str) -> &'a str {
        self.values.iter().find(|(name, _)| name == axis).map_or("", |(_, value)| value)
    }

    pub(crate) fn harm(&self, kind: HarmKind) -> Option<&Harm> {
        self.harms.iter().find(|harm| harm.kind == kind)
    }

    pub(crate) fn quorums_overlap(&self) -> bool {
        quorums_overlap(self.stored)
    }

    pub(crate) fn guarantee(&self, kind: HarmKind) -> Option<Result<(), &'a str>> {
        guarantee(self.stored, kind)
    }

    pub(super) fn cell(&self, metric: Metric, window: &str) -> Cell {
        self.numbers.cell(&window_query(metric, window), self.number)
    }

    /// Returns this setting's cell in a stored column. The window `all` is the whole run.
    pub(super) fn column_cell(&self, column: &str, window: &str) -> Cell {
        self.numbers.column_cell(column, window, self.number)
    }

    /// Returns a harm's rate over whole runs.
    pub(super) fn harm_cell(&self, kind: HarmKind) -> Option<Cell> {
        self.harm(kind).map(|harm| self.stored.harm_cell(harm))
    }
}

pub(crate) fn window_query(metric: Metric, window: &str) -> Query {
    Query { metric, narrow: QueryFilter { window: (window != "all").then(|| window.into()), ..QueryFilter::default() } }
}

/// Returns an axis name for a title. If the name is only the last segment of a field's path, such as `every`, it says
/// too little, so the whole path is returned, without `cluster.`.
pub(super) fn qualified_axis_name(numbers: &MetricReader, axis: &str) -> String {
    let name = original_axis_name(axis);
    match numbers.parts.axis_paths.iter().find(|(known, _)| known == axis) {
        Some((_, path)) if path.ends_with(&format!(".{name}")) && !QUORUM_AXES.contains(&name) => {
            path.trim_start_matches("cluster.").into()
        }
        _ => name.into(),
    }
}

/// Returns whether every read shares a replica with every write.
pub(crate) fn quorums_overlap(setting: &SettingSummary) -> bool {
    let by_count = u32::from(setting.r) + u32::from(setting.w) > u32::from(setting.n);
    setting.levels.as_ref().map_or(by_count, |levels| levels.overlap.key() == "always")
}

/// Returns `Ok` if the configuration rules out a harm, `Err` with the reason if not, or `None` if unknown.
pub(super) fn guarantee(setting: &SettingSummary, kind: HarmKind) -> Option<Result<(), &str>> {
    let property = kind.to_check_kind().declaration().ruled_out_by?.name();
    let found = setting.guarantees.iter().find(|guarantee| guarantee.property == property)?;
    Some(if found.guaranteed { Ok(()) } else { Err(&found.because) })
}

/// The selected settings of a sweep, and their labels.
pub(crate) struct Settings<'a> {
    pub files: &'a SweepFiles,
    pub request: &'a Request,
    /// The settings that the request selects, in the order of the result files.
    pub list: Vec<Setting<'a>>,

    /// Axes with more than one value.
    pub axes: Vec<String>,
    /// Whether only N, R and W vary, in which case labels have the form `3/1/2`.
    pub only_quorums_vary: bool,
    /// The minimum and maximum number of seeds per setting.
    pub seed_count_range: (u64, u64),
    pub answer: Option<&'a Answer>,
    pub frontier: Option<&'a Frontier>,
    pub(super) styles: Styles,
    /// What the sweep's tables show.
    pub(super) columns: Columns<'a>,
    pub(super) numbers: Rc<MetricReader<'a>>,
}

/// Groups a table's rows by setting. Searching the table for each setting would take quadratic time.
fn rows_by_setting(table: &Table) -> BTreeMap<&str, Vec<Row<'_>>> {
    let mut rows: BTreeMap<&str, Vec<Row<'_>>> = BTreeMap::new();
    for row in table.rows() {
        rows.entry(row.text("setting")).or_default().push(row);
    }
    rows
}

/// Returns N, R and W as clients use them, but keeps a non-numeric label that the user gave an axis value.
fn quorum_labels(setting: &SettingSummary, levels: &[String; 3]) -> [String; 3] {
    std::array::from_fn(|index| {
        let label = setting.values.get(QUORUM_AXES[index]).map_or("", String::as_str);
        let level = &levels[index];
        let is_named = !label.is_empty() && label.parse::<u8>().is_err() && !level.contains(Levels::SEPARATOR);
        if is_named { label.into() } else { level.clone() }
    })
}

/// Returns three more dimensions that can name a line besides the sweep's axes, each with its values: the R and the W
/// that clients use, and `N/R/W` labels such as `3/1/2`.
fn quorum_dimensions(settings: &[Setting]) -> Vec<(String, Vec<String>)> {
    let triples: Vec<_> = settings.iter().map(|setting| setting.quorum.join("/")).collect();
    let settings = Vec::from_iter(settings);
    let levels = [Parameter::R, Parameter::W].map(|parameter| (parameter.letter().into(), parameter.values(&settings)));
    levels.into_iter().chain([(QUORUM_DIMENSION.into(), distinct(triples.iter().map(String::as_str)))]).collect()
}

impl<'a> Settings<'a> {
    pub(crate) fn new(files: &'a SweepFiles, request: &'a Request) -> Settings<'a> {
        let answer = if files.values.is_answer_hidden { None } else { files.values.answer.as_ref() };

        let mut numbers = MetricReader::new(ResultFiles::Sweep(files));
        numbers.rule.use_median = request.medians;
        numbers.has_mean_intervals =
            (0..files.values.settings.len()).all(|setting| numbers.seed_count(setting) >= Some(MIN_SEEDS as u64));
        let numbers = Rc::new(numbers);
        let mut staleness = rows_by_setting(&files.staleness);
        let mut list = Vec::new();
        for stored in &files.values.settings {
            let named_levels = stored.levels.as_ref().map(|levels| (levels.r.clone(), levels.w.clone()));
            let (r, w) = named_levels.unwrap_or_else(|| (stored.r.to_string(), stored.w.to_string()));
            let levels = [stored.n.to_string(), r, w];
            list.push(Setting {
                number: stored.setting,
                values: stored.values.0.iter().map(|(axis, value)| (axis.clone(), value.as_str())).collect(),
                quorum: quorum_labels(stored, &levels),
                levels,
                stored,
                outcomes: outcomes::for_setting(&files.values.outcomes, stored.setting),
                windows: numbers.windows(stored.setting).collect(),
                staleness: staleness.remove(&*stored.setting.to_string()).unwrap_or_default(),
                harms: Vec::new(),
                fit: None,
                rank: 0,
                is_recommended: false,
                dominated_by: Vec::new(),
                numbers: Rc::clone(&numbers),
            });
        }
        let styles = Styles::new(&numbers, quorum_dimensions(&list));
        list.retain(|setting| request.selects(setting.stored));

        let mut axes: Vec<String> = files.values.axes.iter().map(|axis| axis.name.clone()).collect();
        axes.retain(|axis| list.iter().any(|setting| setting.value(axis) != list[0].value(axis)));
        let vary_only_quorums = axes.iter().all(|axis| QUORUM_AXES.contains(&axis.as_str()) || axis == CANDIDATES_AXIS);
        // `3/1/2` labels must be unique. Two settings get the same one if an axis varies a cluster-wide level that no
        // client uses.
        let have_distinct_levels =
            list.iter().map(|setting| &setting.levels).collect::<BTreeSet<_>>().len() == list.len();
        let are_quorums = !axes.is_empty() && have_distinct_levels && vary_only_quorums;

        let seeds = list.iter().filter_map(|setting| numbers.seed_count(setting.number));
        let seeds = (seeds.clone().min().unwrap_or(0), seeds.max().unwrap_or(0));
        let frontier = files.values.frontier.as_ref();
        let mut settings = Settings {
            files,
            request,
            list,
            axes,
            only_quorums_vary: are_quorums,
            seed_count_range: seeds,
            answer,
            frontier,
            styles,
            columns: Columns::choose(&files.values),
            numbers,
        };
        settings.attach_harms_and_verdicts();
        settings
    }

    fn attach_harms_and_verdicts(&mut self) {
        let mut settings: BTreeMap<usize, &mut Setting> =
            self.list.iter_mut().map(|setting| (setting.number, setting)).collect();
        let mut update =
            |number: usize, update: &dyn Fn(&mut Setting)| settings.get_mut(&number).map(|setting| update(setting));
        for &harm in &self.files.values.harms {
            update(harm.setting, &|setting| setting.harms.push(harm));
        }
        for (rank, fit) in self.answer.iter().flat_map(|answer| &answer.settings).enumerate() {
            update(fit.setting, &|setting| (setting.fit, setting.rank) = (Some(fit.clone()), rank));
        }
        for best in self.answer.iter().flat_map(|answer| &answer.best) {
            update(*best, &|setting| setting.is_recommended = true);
        }
        for dominated in self.frontier.iter().flat_map(|frontier| &frontier.dominated) {
            update(dominated.setting as usize, &|setting| setting.dominated_by.clone_from(&dominated.by));
        }
    }

    /// Returns the setting with this number, if the request selects it.
    pub(crate) fn find(&self, number: usize) -> Option<&Setting<'a>> {
        self.list.get(self.list.binary_search_by_key(&number, |setting| setting.number).ok()?)
    }

    /// Returns whether any selected setting has a whole-run value in `column`.
    pub(crate) fn has_column(&self, column: &str) -> bool {
        self.list.iter().any(|setting| setting.column_cell(column, "all").magnitude().is_some())
    }

    /// Returns warnings that the recommendation may be too optimistic.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.answer.into_iter().flat_map(|answer| &answer.warnings).map(|text| format!("{}.", uppercase_first(text)))
    }

    /// Returns the requested window, or else the one in which the Pareto frontier compares latency.
    pub(crate) fn latency_window(&self) -> &'a str {
        self.files.window.as_deref().or(self.frontier.map(|frontier| frontier.window)).unwrap_or("all")
    }

    /// Returns the window in which harms are measured.
    pub(crate) fn harm_window(&self) -> &'a str {
        self.files.window.as_deref().unwrap_or("all")
    }

    /// Appends the window to an axis label. The whole run is named only if it has faults.
    pub(crate) fn label_with_window(&self, label: &str, window: &str) -> String {
        Settings::label_with_window_for(&Vec::from_iter(&self.list), label, window)
    }

    /// Like [`Settings::label_with_window`], for a subset of the settings.
    pub(crate) fn label_with_window_for(subset: &[&Setting], label: &str, window: &str) -> String {
        let windows = || subset.iter().flat_map(|setting| &setting.windows).copied();
        let fault_windows = subset.iter().flat_map(|setting| setting.numbers.step_windows(setting.number));
        let faults = match &distinct(fault_windows.filter(|name| !subset[0].numbers.is_recovery(name)))[..] {
            [only] => format!("{only:?}"),
            _ => "faults".into(),
        };
        match window {
            "all" if windows().any(|name| name == "during") => format!("{label}, whole run with {faults}"),
            "all" => label.into(),
            _ => format!("{label}, {}", super::common::describe_window(window)),
        }
    }

    /// Returns the values on `axis` in order of first occurrence.
    pub(crate) fn values(&self, axis: &str) -> Vec<String> {
        distinct(self.list.iter().map(|setting| setting.value(axis)))
    }

    /// Returns the name of an axis, with its client group if there are several.
    pub(crate) fn axis_label(&self, axis: &str) -> String {
        self.files.values.group_axis_label(axis).unwrap_or_else(|| original_axis_name(axis).into())
    }

    /// Returns the headings for [`Settings::label_parts`].
    pub(crate) fn label_headings(&self) -> Vec<String> {
        if self.only_quorums_vary {
            QUORUM_AXES.map(str::to_uppercase).to_vec()
        } else {
            self.axes.iter().map(|axis| self.axis_label(axis)).collect()
        }
    }

    /// Returns a setting's N, R and W, or its values on the varying axes.
    pub(crate) fn label_parts(&self, setting: &Setting) -> Vec<String> {
        if self.only_quorums_vary {
            setting.quorum.iter().map(|part| truncate_label(part)).collect()
        } else {
            self.axes.iter().map(|axis| truncate_label(setting.value(axis))).collect()
        }
    }

    /// Returns the title of an axis that lists settings.
    pub(crate) fn axis_title(&self) -> String {
        self.label_headings().join(if self.only_quorums_vary { "/" } else { ", " })
    }

    /// Names the varying axes for a figure title.
    pub(crate) fn varied_axes_label(&self) -> String {
        if self.only_quorums_vary {
            return self.axis_title();
        }
        self.axes.iter().map(|axis| qualified_axis_name(&self.numbers, axis)).collect::<Vec<_>>().join(", ")
    }

    /// Returns a setting's label: `3/1/2`, or its values on the varying axes.
    pub(crate) fn label(&self, setting: &Setting) -> String {
        if self.only_quorums_vary {
            return self.label_parts(setting).join("/");
        }
        if self.axes.len() < 2 {
            return self.label_for_axes(setting, &self.axes);
        }
        // On/off values omit the name of their axis, which the subtitle gives. Labels would otherwise be too long for a
        // paper.
        let part = |axis: &String| match setting.value(axis) {
            value @ ("on" | "off" | "true" | "false") => value.to_string(),
            value => value_label(axis, value),
        };
        self.axes.iter().map(part).collect::<Vec<_>>().join(", ")
    }

    /// Returns a setting's label with only its values on `axes`.
    pub(crate) fn label_for_axes(&self, setting: &Setting, axes: &[String]) -> String {
        let parts: Vec<String> = axes.iter().map(|axis| value_label(axis, setting.value(axis))).collect();
        if parts.is_empty() { format!("setting {}", setting.number) } else { parts.join(", ") }
    }

    /// Returns the style of the line named by a setting's [`label`](Settings::label).
    pub(super) fn style(&self, setting: &Setting) -> usize {
        if self.only_quorums_vary {
            self.styles.style_for(&[(QUORUM_DIMENSION, &setting.quorum.join("/"))])
        } else {
            self.style_for_axes(setting, &self.axes)
        }
    }

    /// Returns the style of the line named by a setting's values on `axes`.
    pub(super) fn style_for_axes(&self, setting: &Setting, axes: &[String]) -> usize {
        self.styles.style_for(&axes.iter().map(|axis| (axis.as_str(), setting.value(axis))).collect::<Vec<_>>())
    }

    /// Builds the subtitle for a figure labelled with settings.
    pub(crate) fn subtitle_with_keys(&self, description: &str) -> String {
        let key =
            if self.axes.is_empty() { String::new() } else { format!(" Labels are {}.", self.varied_axes_label()) };
        format!("{}{key}", self.subtitle(description))
    }

    /// Builds the subtitle for a figure whose labels name N, R and W, but no other axis.
    pub(crate) fn subtitle_naming_axes(&self, description: &str) -> String {
        if self.only_quorums_vary { self.subtitle(description) } else { self.subtitle_with_keys(description) }
    }

    /// Builds a figure's subtitle. It ends with `description`, which explains the points and intervals.
    pub(crate) fn subtitle(&self, description: &str) -> String {
        let settings = match self.list.len() {
            1 => "one setting".to_string(),
            count => format!("{} settings", group_digits(&count.to_string())),
        };
        let scenario = super::common::scenario_label(&self.files.values.scenario, self.files.values.setup.as_ref());
        let filters: String = self.request.filters.iter().map(|(axis, value)| format!(", {axis}={value}")).collect();
        let worker = super::common::one_worker_note(self.files.values.assumes_one_worker);
        let window: String =
            self.files.window.iter().map(|name| format!(", {}", super::common::describe_window(name))).collect();
        let seeds = self.format_seeds() + &self.fault_free_note().unwrap_or_default();
        format!("{scenario}{filters}{window}: {settings}, {seeds}{worker}. {description}").trim_end().to_string()
    }

    /// Says how many runs had faults, if faults are random and some runs had none.
    fn fault_free_note(&self) -> Option<String> {
        self.files.values.setup.as_ref().filter(|setup| !setup.drawn.is_empty())?;
        let rows = rows_by_setting(&self.files.runs);
        let runs = self.list.iter().filter_map(|setting| rows.get(&*setting.number.to_string())).flatten();
        let total = runs.clone().count();
        let with_faults = runs.filter(|run| run.number("faults.hits").is_some()).count();
        (with_faults < total).then(|| format!(", faults in {with_faults} of {total} runs"))
    }

    /// Formats the seeds as `seed 1`, `seeds 1–5` or a count.
    fn format_seeds(&self) -> String {
        let seeds = &self.files.values.seeds;
        match (self.seed_count_range, &seeds[..]) {
            ((min, max), _) if min < max => format!("{min} to {max} seeds each"),
            (_, []) => "no seed".into(),
            (_, [only]) => format!("seed {only}"),
            (_, [first, .., last]) if last - first + 1 == seeds.len() as u64 => format!("seeds {first}–{last}"),
            _ => format!("{} seeds", seeds.len()),
        }
    }

    /// Describes the points and intervals in one metric's cells.
    pub(super) fn describe_statistic<'r>(&self, cells: impl IntoIterator<Item = &'r Cell>) -> String {
        let known: Vec<_> = cells
            .into_iter()
            .filter(|cell| {
                !matches!(cell.value, Err(MissingReason::NoData | MissingReason::NoEvent))
                    && self.seed_count_range.1 > 1
            })
            .collect();
        match known.iter().map(|cell| (cell.statistic, cell.interval.is_some())).max() {
            Some((Statistic::Pooled, true)) => "Pooled, with 95 % confidence intervals.".into(),
            Some((Statistic::Mean, _)) if self.request.no_intervals => "Means across seeds.".into(),
            Some((Statistic::Median, _)) | None if self.request.no_intervals => "Medians across seeds.".into(),
            Some((Statistic::Pooled, false)) => "Pooled across seeds.".into(),
            Some((Statistic::Mean, _))
                if self.numbers.has_mean_intervals || known.iter().any(|cell| cell.interval != cell.range) =>
            {
                "Means, with 95 % confidence intervals.".into()
            }
            Some((Statistic::Mean, _)) => "Means, with the range across seeds.".into(),
            Some((Statistic::Median, _)) | None => {
                self.describe_medians_excluding(known.iter().map(|cell| cell.omitted_runs).max().unwrap_or(0))
            }
        }
    }

    /// Describes the points and intervals of medians over seeds.
    pub(crate) fn describe_medians(&self) -> String {
        self.describe_medians_excluding(0)
    }

    fn describe_medians_excluding(&self, omitted_runs: usize) -> String {
        let min = self.seed_count_range.0.saturating_sub(omitted_runs as u64);
        let max = self.seed_count_range.1;
        let levels = (min..=max).map(|seeds| level(seeds.max(2) as usize));
        let level = percent(levels.fold(1.0, f64::min));
        match max {
            0 | 1 => "One run per setting, so no intervals.".into(),
            _ if min < max => format!("Medians across seeds, with confidence intervals of at least {level}."),
            _ => format!("Medians across seeds, with {level} confidence intervals."),
        }
    }
}
