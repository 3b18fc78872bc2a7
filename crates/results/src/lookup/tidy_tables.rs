//! Writes `slices.csv` and `series.csv` from the rows of runs.

use std::collections::BTreeMap;
use std::io::{self, Write};

use dynamo_sim_campaign::aggregate::{Aggregate, Row};
use dynamo_sim_campaign::runs::FaultSpan;
use dynamo_sim_data::tidy_csv::{self, TidyCsvWriter};
use dynamo_sim_scenario::Loaded;

use crate::summary::SettingSummary;
use crate::tables::{axes, of_setting};

/// A long-format table, with one row per value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TidyTable {
    Slices,
    Series,
}

impl TidyTable {
    pub const fn file_name(self) -> &'static str {
        match self {
            TidyTable::Slices => "slices.csv",
            TidyTable::Series => "series.csv",
        }
    }

    pub(crate) fn create_writer<'a>(self, out: &'a mut dyn Write, axes: &[String]) -> io::Result<TidyCsvWriter<'a>> {
        TidyCsvWriter::new(
            out,
            axes,
            if self == TidyTable::Slices { &tidy_csv::SLICE_COLUMNS } else { &tidy_csv::SERIES_COLUMNS },
        )
    }

    /// Writes the values of one run. `setting` holds the setting's index and its value on each axis.
    pub(crate) fn write_run(
        self,
        table: &mut TidyCsvWriter<'_>,
        setting: Vec<String>,
        seed: u64,
        row: &Row,
    ) -> io::Result<()> {
        let run = [setting, vec![seed.to_string()]].concat();
        match (self, &row.series) {
            (TidyTable::Slices, _) => {
                row.slices().iter().try_for_each(|(narrow, values)| table.write_slice(&run, narrow, values))
            }
            (TidyTable::Series, Some(series)) => series.values.iter().try_for_each(|(query, values)| {
                table.write_series(&run, query, [series.bucket_ns, series.until_ns], values)
            }),
            (TidyTable::Series, None) => Ok(()),
        }
    }

    pub fn write_sweep(self, loaded: &Loaded, aggregate: &Aggregate, out: &mut dyn Write) -> io::Result<()> {
        let mut table = self.create_writer(out, &axes(loaded))?;
        aggregate.summaries().try_for_each(|run| {
            let setting = of_setting(&loaded.settings[run.setting as usize]);
            let mut row = aggregate.whole_row(run)?.into_owned();
            // A run reused from an earlier sweep may have recorded more than the others.
            if let Some(series) = &mut row.series {
                series.values.retain(|(query, _)| loaded.show_config.series.contains(query));
            }
            self.write_run(&mut table, setting, run.seed, &row)
        })
    }

    pub(crate) fn build_run_file(self, loaded: &Loaded, setting: u32, seed: u64, row: &Row) -> (&'static str, Vec<u8>) {
        let mut text = Vec::new();
        let setting = of_setting(&loaded.settings[setting as usize]);
        let result = self
            .create_writer(&mut text, &axes(loaded))
            .and_then(|mut table| self.write_run(&mut table, setting, seed, row));
        result.expect("memory can be written");
        (self.file_name(), text)
    }
}

/// Records in each setting the faults that occur at the same time in all of its runs, to within one bucket.
pub(crate) fn add_common_faults(settings: &mut [SettingSummary], aggregate: &Aggregate) -> io::Result<()> {
    for setting in settings {
        let mut common: Option<Vec<FaultSpan>> = None;
        for run in aggregate.setting_runs(setting.setting as u32) {
            let Some(series) = aggregate.whole_row(run)?.into_owned().series else { continue };
            let common = common.get_or_insert_with(|| series.faults.clone());
            let tolerance_ns = series.bucket_ns;
            let run_faults = BTreeMap::from_iter(
                series.faults.iter().map(|fault| ((fault.step.clone(), fault.from_ns), fault.to_ns)),
            );
            let previous_len = common.len();
            common.retain(|FaultSpan { step, from_ns, to_ns }| {
                let start_range = (step.clone(), from_ns.saturating_sub(tolerance_ns))
                    ..=(step.clone(), from_ns.saturating_add(tolerance_ns));
                run_faults.range(start_range).any(|(_, to)| to.abs_diff(*to_ns) <= tolerance_ns)
            });
            setting.has_other_faults |= common.len() < previous_len.max(series.faults.len());
        }
        setting.faults = common.unwrap_or_default();
    }
    Ok(())
}
