//! Labels for the rows and windows of a table.

use dynamo_sim_campaign::advice::{Answer, Fit, SettingFit};
use dynamo_sim_campaign::statistics::MIN_SEEDS;
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::Setup;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Window};
use dynamo_sim_results::summary::{AxisSummary, SettingSummary, SweepSummary};

use super::{Sheet, SheetRow};

/// The window, the setting and the clients that a row of a sweep's table covers.
#[derive(Clone, Copy)]
pub(super) struct RowKey<'a> {
    pub window: Window,
    /// `None` for all settings.
    pub setting: Option<usize>,
    pub clients: &'a str,
}

/// A column that distinguishes the settings.
enum LabelColumn<'a> {
    Verdict,
    Number,
    Axis(&'a AxisSummary),
    Quorums(Vec<Quorum>),
    Seeds,
}

#[derive(Clone, Copy)]
pub(crate) enum Quorum {
    N,
    R,
    W,
}

pub(crate) fn window_label(window: Window, setup: Option<&Setup>) -> &str {
    match (window, setup) {
        (Window::Whole, _) => "whole run",
        (Window::During, Some(setup)) if !setup.during.is_empty() => &setup.during,
        _ => window.key(),
    }
}

/// Returns the number of runs that violate an expectation, in a setting whose pooled runs meet all bounds.
fn violating_runs_in_passing_setting(sweep: &SweepSummary, setting: usize) -> Option<usize> {
    let setting_fit = sweep.answer.as_ref()?.with(Fit::Meets).find(|setting_fit| setting_fit.setting == setting)?;
    if worst_run_verdict(sweep, setting) != Some(Verdict::Broken) {
        return None;
    }
    setting_fit.bounds.iter().map(|bound| bound.violated_runs).max().filter(|runs| *runs > 0)
}

fn has_passed(sweep: &SweepSummary) -> bool {
    sweep.violated_steps.is_empty() && sweep.expect.iter().all(|expectation| expectation.held == Verdict::Held)
}

/// Returns a setting's verdict in tables and figures. `answer` is the sweep's recommendation, if that is shown.
/// Without one, a sweep that passed has no verdicts.
pub(crate) fn setting_verdict(sweep: &SweepSummary, answer: Option<&Answer>, setting: usize) -> Option<Fit> {
    if let Some(answer) = answer {
        let setting_fit = answer.settings.iter().find(|setting_fit| setting_fit.setting == setting)?;
        return Some(displayed_fit(sweep, setting_fit));
    }
    if has_passed(sweep) {
        return None;
    }
    match worst_run_verdict(sweep, setting) {
        Some(Verdict::Broken) => Some(Fit::Fails),
        Some(Verdict::NotJudged) => Some(Fit::Undecided),
        Some(Verdict::Held) => Some(Fit::Meets),
        None => sweep.has_step_expectations.then_some(Fit::Meets),
    }
}

/// Returns the symbol for a setting's verdict, if the sweep has a recommendation or did not pass.
pub(crate) fn setting_verdict_symbol(sweep: &SweepSummary, setting: usize) -> Option<&'static str> {
    match setting_verdict(sweep, sweep.answer.as_ref(), setting) {
        Some(Fit::Meets) => Some("✓"),
        Some(Fit::Fails) => Some("✗"),
        Some(Fit::Undecided) => Some("?"),
        None => (sweep.answer.is_none() && !has_passed(sweep)).then_some(" "),
    }
}

/// Returns the verdict to display for a setting. With too few seeds to decide a bound, the verdict of its runs is used.
pub(crate) fn displayed_fit(sweep: &SweepSummary, setting_fit: &SettingFit) -> Fit {
    if setting_fit.fit != Fit::Undecided || setting_fit.seeds >= MIN_SEEDS {
        return setting_fit.fit;
    }
    let has_load_limits = sweep.answer.as_ref().is_some_and(|answer| !answer.load_limits.is_empty());
    match worst_run_verdict(sweep, setting_fit.setting) {
        Some(Verdict::Broken) => Fit::Fails,
        Some(Verdict::Held) if has_load_limits => Fit::Meets,
        Some(Verdict::Held | Verdict::NotJudged) | None => Fit::Undecided,
    }
}

fn worst_run_verdict(sweep: &SweepSummary, setting: usize) -> Option<Verdict> {
    if sweep.violated_steps.iter().any(|step| step.setting as usize == setting) {
        return Some(Verdict::Broken);
    }
    sweep.expect.iter().filter(|expectation| expectation.setting == setting).map(|expectation| expectation.held).max()
}

pub(super) fn all_settings_label(sweep: &SweepSummary) -> String {
    format!("all {}", pluralize(sweep.settings.len(), "setting"))
}

/// Returns the window whose rows have the verdicts. They cover whole runs, so they do not go before the fault.
pub(super) fn verdict_window(keys: &[RowKey<'_>]) -> Window {
    let mut windows = [Window::Whole, Window::During, Window::After].into_iter();
    windows.find(|window| keys.iter().any(|key| key.window == *window)).unwrap_or(Window::Before)
}

/// Creates a sheet with a row for each of `settings` and no columns.
pub(crate) fn settings_sheet(sweep: &SweepSummary, settings: &[usize], has_numbers: bool) -> Sheet {
    let key = |setting: &usize| RowKey { window: Window::Whole, setting: Some(*setting), clients: ALL_CLIENTS };
    labelled_sheet(sweep, &Vec::from_iter(settings.iter().map(key)), has_numbers)
}

/// Creates a sheet with a row for each key and no columns.
pub(super) fn labelled_sheet(sweep: &SweepSummary, keys: &[RowKey<'_>], has_numbers: bool) -> Sheet {
    let columns = label_columns(sweep, has_numbers);
    let has_phases = keys.iter().any(|key| key.window != Window::Whole);
    let has_clients = keys.iter().any(|key| key.clients != ALL_CLIENTS);
    let mut sheet = Sheet { labels: columns.iter().map(|column| column.heading(sweep)).collect(), ..Sheet::default() };
    if has_phases {
        sheet.labels.insert(0, String::new());
    }
    if has_clients {
        sheet.labels.push("clients".into());
    }

    let verdict_window = verdict_window(keys);
    for (index, key) in keys.iter().enumerate() {
        let mut labels = setting_labels(sweep, &columns, key, key.window == verdict_window);
        if has_phases {
            let begins_block = index == 0 || keys[index - 1].window != key.window;
            labels.insert(0, if begins_block { window_label(key.window, sweep.setup.as_ref()) } else { "" }.into());
        }
        if has_clients {
            labels.push(if key.clients == ALL_CLIENTS { "all" } else { key.clients }.into());
        }
        sheet.rows.push(SheetRow { labels, setting: key.setting.filter(|_| key.clients == ALL_CLIENTS) });
    }
    sheet
}

/// Returns a row's text in each of `columns`. The row of a client group has none.
fn setting_labels(sweep: &SweepSummary, columns: &[LabelColumn], key: &RowKey<'_>, has_verdict: bool) -> Vec<String> {
    let first_name = columns.iter().position(|column| !matches!(column, LabelColumn::Verdict));
    let label = |(index, column): (usize, &LabelColumn)| match (column, key.setting) {
        _ if key.clients != ALL_CLIENTS => String::new(),
        (LabelColumn::Verdict, _) if !has_verdict => String::new(),
        (_, Some(setting)) => column.text(sweep, &sweep.settings[setting]),
        // Rows are merged only if their verdicts are equal.
        (LabelColumn::Verdict, None) => setting_verdict_symbol(sweep, 0).unwrap_or_default().into(),
        (_, None) if Some(index) == first_name => all_settings_label(sweep),
        (_, None) => String::new(),
    };
    columns.iter().enumerate().map(label).collect()
}

fn label_columns(sweep: &SweepSummary, has_numbers: bool) -> Vec<LabelColumn<'_>> {
    let mut labels = Vec::new();
    if sweep.settings.iter().any(|setting| setting_verdict_symbol(sweep, setting.setting).is_some()) {
        labels.push(LabelColumn::Verdict);
    }
    if has_numbers && !sweep.axes.is_empty() {
        labels.push(LabelColumn::Number);
    }
    labels.extend(sweep.axes.iter().map(LabelColumn::Axis));

    // A store preset or a named axis value may change N, R or W without saying so in its label. Add a column for those.
    let mut quorums = vec![Quorum::N, Quorum::R, Quorum::W];
    quorums.retain(|quorum| quorum.varies(sweep) && !quorum.is_shown_by_axis(sweep));
    if !quorums.is_empty() {
        labels.push(LabelColumn::Quorums(quorums));
    }
    if sweep.settings.windows(2).any(|pair| pair[0].runs != pair[1].runs) {
        labels.push(LabelColumn::Seeds);
    }
    labels
}

impl LabelColumn<'_> {
    fn heading(&self, sweep: &SweepSummary) -> String {
        match self {
            LabelColumn::Verdict => String::new(),
            LabelColumn::Number => "#".into(),
            LabelColumn::Axis(axis) => sweep.axis_heading(axis),
            LabelColumn::Quorums(quorums) => quorums.iter().map(|quorum| quorum.letter()).collect::<Vec<_>>().join("/"),
            LabelColumn::Seeds => "seeds".into(),
        }
    }

    fn text(&self, sweep: &SweepSummary, setting: &SettingSummary) -> String {
        match self {
            LabelColumn::Verdict => match violating_runs_in_passing_setting(sweep, setting.setting) {
                Some(runs) => format!("✓ but ✗ in {runs}/{}", setting.runs),
                None => setting_verdict_symbol(sweep, setting.setting).unwrap_or_default().into(),
            },
            LabelColumn::Number => setting.setting.to_string(),
            LabelColumn::Axis(axis) => setting.values.get(&axis.name).cloned().unwrap_or_default(),
            LabelColumn::Quorums(quorums) => {
                let mut values: Vec<_> = quorums.iter().map(|quorum| quorum.value(setting)).collect();
                // One name for both R and W is enough.
                values.dedup_by(|next, last| next == last && next.parse::<u8>().is_err());
                values.join("/")
            }
            LabelColumn::Seeds => setting.runs.to_string(),
        }
    }
}

impl Quorum {
    fn letter(self) -> &'static str {
        match self {
            Quorum::N => "N",
            Quorum::R => "R",
            Quorum::W => "W",
        }
    }

    /// Returns the value in `setting`: a number, or a consistency level as written.
    pub(crate) fn value(self, setting: &SettingSummary) -> String {
        match (self, &setting.levels) {
            (Quorum::N, _) => setting.n.to_string(),
            (Quorum::R, Some(levels)) => levels.r.clone(),
            (Quorum::R, None) => setting.r.to_string(),
            (Quorum::W, Some(levels)) => levels.w.clone(),
            (Quorum::W, None) => setting.w.to_string(),
        }
    }

    fn varies(self, sweep: &SweepSummary) -> bool {
        sweep.settings.windows(2).any(|pair| self.value(&pair[0]) != self.value(&pair[1]))
    }

    /// Returns whether an axis is named after this quorum, or includes its value in every label.
    fn is_shown_by_axis(self, sweep: &SweepSummary) -> bool {
        let is_in_label = |axis: &str, setting: &SettingSummary| {
            setting.values.get(axis).is_some_and(|label| label.to_lowercase().contains(&self.value(setting)))
        };
        sweep.axes.iter().any(|axis| {
            axis.name.eq_ignore_ascii_case(self.letter())
                || sweep.settings.iter().all(|setting| is_in_label(&axis.name, setting))
        })
    }
}
