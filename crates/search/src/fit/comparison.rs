//! Compares measured with simulated quantiles, and computes the tolerance of each.

use dynamo_sim_core::kernel::{Span, ln, normal_density, normal_quantile, pow, sqrt};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::build::representative_dist;
use dynamo_sim_scenario::files::{LatencySeries, MeasurementPoint, Resolution, op_kind_name};

use super::batch::Latencies;
use super::delay::Delay;
use super::forecast::Forecasts;
use super::problem::{Driver, FitError, Problem};
use super::result::{
    ComparedMean, ComparedQuantile, ComparedSeries, FitResult, FittedDelay, min_max, percentile_label, spread_factor,
};
use super::{Solution, forecast, warnings};

impl Problem<'_> {
    /// Simulates the best fit again, with more requests and different random draws than the search, and builds the
    /// result.
    ///
    /// # Errors
    /// Fails if the driver fails.
    pub fn compare(
        &self,
        Solution { mut search_result, forecasts }: Solution,
        driver: &dyn Driver,
    ) -> Result<FitResult, FitError> {
        let Forecasts { quantiles: forecasts, saturated } = forecasts;
        let fits: Vec<_> = search_result.fits.iter().map(|parameters| self.output_delays(parameters)).collect();
        let latencies = search_result
            .validation_latencies
            .take()
            .map_or_else(|| driver.simulate(&self.validation_batches(&search_result.fits[0])), Ok)?;
        let mut delays = Vec::new();
        for (index, (delay, _)) in self.free.iter().enumerate() {
            let values: Vec<_> = fits.iter().map(|fit| fit[index].clone()).collect();
            let dists =
                values.iter().map(|value| representative_dist(value, self.files)).collect::<Result<Vec<_>, _>>()?;
            let medians: Vec<f64> = dists.iter().map(|dist| dist.quantile(0.5) / 1e6).collect();
            let p50_ms = medians[0];
            let p99_ms = dists[0].quantile(0.99) / 1e6;
            let p50_range_ms = if fits.len() > 1 { Some(min_max(&medians)) } else { None };
            let uncertainty = p50_range_ms.map_or(f64::INFINITY, |range| spread_factor(p50_ms, range));
            let path = delay.to_string();
            let matters = search_result.depends_on(self.parameter_ranges()[index].clone());
            delays.push(FittedDelay {
                path,
                p50_ms,
                p99_ms,
                uncertainty,
                p50_range_ms,
                affects_measurements: matters,
                values,
            });
        }
        let series = (0..self.measured.len()).map(|series| self.compare_series(series, &latencies)).collect();
        let advice = forecast::suggest_measurement(&forecasts, self.max_common_quantile());
        let notes = self.notes(search_result.evaluations);
        let mut fitted = FitResult { delays, series, forecasts, advice, warnings: Vec::new(), notes };
        fitted.warnings = warnings::collect_warnings(self, &search_result, &fitted, &latencies, &saturated);
        Ok(fitted)
    }

    /// Computes the tolerance for the logarithmic error of each measured quantile and mean.
    ///
    /// # Errors
    /// Fails if `latencies` has too few requests for a series.
    pub(super) fn tolerances(&self, latencies: &[Latencies]) -> Result<Vec<f64>, InputError> {
        const MIN_SAMPLES: usize = 50;
        let mut tolerances = Vec::new();
        for (series_index, (series, &(condition, selection_index))) in
            self.measured.iter().zip(&self.series_indices).enumerate()
        {
            let simulated = latencies[condition].count(selection_index);
            if simulated < MIN_SAMPLES {
                let name = self.series_name(series_index);
                let source = &series.source;
                let reason =
                    format!("the scenario issues too few requests to compare with the {name} latencies in {source}");
                return Err(InputError::new(reason).hint("check `mix`, `arrival` and `warmup`, or raise --samples"));
            }
            let inverse_count = 1.0 / simulated as f64 + series.count.map_or(0.0, |count| 1.0 / count.max(1) as f64);
            tolerances.extend(series.points.iter().enumerate().map(|(point_index, &(fraction, value))| {
                let standard_error =
                    sqrt(fraction * (1.0 - fraction) * inverse_count) / normal_density(normal_quantile(fraction));
                let model_error = if fraction > 0.995 { 0.05 } else { 0.02 };
                let parts = [
                    model_error,
                    log_slope(&series.points, point_index) * standard_error,
                    series.rounding_error(value),
                ];
                sqrt(parts.iter().map(|part| part * part).sum())
            }));
            if let Some(mean) = series.mean {
                tolerances.push(mean_tolerance(series, mean, inverse_count));
            }
        }
        Ok(tolerances)
    }

    pub(super) fn op_kind(&self, series: usize) -> OpKind {
        let (condition, selection_index) = self.series_indices[series];
        self.conditions[condition].selections[selection_index].kind
    }

    pub(super) fn series_name(&self, series: usize) -> String {
        let name = self.base_series_name(series);
        match (0..series).filter(|earlier| self.base_series_name(*earlier) == name).count() {
            0 => name,
            earlier => format!("{name} #{}", earlier + 1),
        }
    }

    fn base_series_name(&self, series: usize) -> String {
        let measurement = &self.measured[series];
        let kind = self.op_kind(series);
        let setup: Vec<&str> =
            measurement.setup.level_for(kind).into_iter().chain(measurement.setup.rate.as_deref()).collect();
        let client = measurement.client.as_ref().map_or(String::new(), |client| format!(" of {client}"));
        format!("{}{client}{}{}", op_kind_name(kind), if setup.is_empty() { "" } else { " at " }, setup.join(" and "))
    }

    fn compare_series(&self, series: usize, latencies: &[Latencies]) -> ComparedSeries {
        let measured = &self.measured[series];
        let (condition, selection_index) = self.series_indices[series];
        let simulated = |fraction: f64| latencies[condition].quantile_ms(selection_index, fraction);
        let compare_quantile = |&(fraction, value): &(f64, Span)| ComparedQuantile {
            fraction,
            measured_ms: measured.midpoint_ns(value) / 1e6,
            bucket_ms: measured.bucket_bounds_ms(value),
            simulated_ms: simulated(fraction),
        };
        // Quantiles up to P99.9, evenly spaced on the figure's logarithmic axis: 64 for each factor of ten.
        let curve = (1..=192).map(|step| 1.0 - pow(10.0, -f64::from(step) / 64.0));
        let mut fractions: Vec<f64> = curve.chain(measured.points.iter().map(|point| point.0)).collect();
        fractions.sort_by(f64::total_cmp);
        fractions.dedup();
        ComparedSeries {
            name: self.series_name(series),
            operation: op_kind_name(self.op_kind(series)),
            client: measured.client.clone(),
            level: measured.setup.level_for(self.op_kind(series)).map(String::from),
            rate: measured.setup.rate.clone(),
            is_at_coordinator: measured.measured_at == MeasurementPoint::Coordinator,
            quantiles: measured.points.iter().map(compare_quantile).collect(),
            mean: measured.mean.map(|mean| ComparedMean {
                measured_ms: mean.as_ms(),
                simulated_ms: latencies[condition].mean_ns(selection_index) / 1e6,
            }),
            curve: fractions.into_iter().map(|fraction| (fraction, simulated(fraction))).collect(),
        }
    }

    /// Returns the highest quantile up to which all series were measured. If one ends at P99 and another at P99.9, that
    /// is 0.99.
    fn max_common_quantile(&self) -> f64 {
        self.measured.iter().filter_map(|series| series.points.last()).map(|point| point.0).fold(1.0, f64::min)
    }

    fn notes(&self, evaluations: usize) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.free.is_empty() {
            notes.push(format!(
                "the fit covers percentiles up to {}: higher percentiles are extrapolated, and the uncertainty \
                 ranges reflect only the fitted delays. The search took {}",
                percentile_label(self.max_common_quantile()),
                pluralize(evaluations, "evaluation")
            ));
        }
        if self.free.iter().any(|(delay, _)| *delay == Delay::Client) {
            let note = "network.client includes the overhead of the load generator. To keep it fixed, omit it from --free \
                 and set its origin to \"measured\" in the scenario";
            notes.push(note.into());
        }
        if self.measured.iter().any(|series| series.measured_at == MeasurementPoint::Coordinator) {
            let note = "`nodetool proxyhistograms` and this comparison measure latency at the coordinator; `run` measures \
                 it at the client, which adds the network.client delay in each direction";
            notes.push(note.into());
        }
        if self.measured.iter().any(|series| series.resolution == Resolution::Buckets) {
            notes.push(
                "Cassandra reports the upper edge of each histogram bucket; errors are relative to the bucket's \
                 midpoint"
                    .into(),
            );
        }
        notes
    }
}

/// Returns the tolerance for a mean. Its sampling error assumes that a latency's standard deviation equals its mean.
fn mean_tolerance(series: &LatencySeries, mean: Span, inverse_count: f64) -> f64 {
    const MODEL_ERROR: f64 = 0.02;
    // Tools that round percentiles to a millisecond or more still compute the mean from exact latencies, so their mean
    // has no rounding error.
    let is_rounded = matches!(series.resolution, Resolution::Step(step) if step < Span::from_ms(1));
    let rounding_error = if is_rounded { series.rounding_error(mean) } else { 0.0 };
    let outlier_error = match (series.max, series.count) {
        (Some(max), Some(count @ 1..)) => max.as_ms() / count as f64 / mean.as_ms(),
        _ => 0.0,
    };
    sqrt(MODEL_ERROR * MODEL_ERROR + inverse_count + rounding_error * rounding_error + outlier_error * outlier_error)
}

/// Returns how steeply the measured latency rises at `points[index]`: the slope of ln(latency) against the z-score of
/// the quantile, towards whichever neighbour gives the steeper slope. It is large where a slow tail begins.
fn log_slope(points: &[(f64, Span)], index: usize) -> f64 {
    const MIN_SLOPE: f64 = 0.25;
    let slopes = points[index.saturating_sub(1)..points.len().min(index + 2)].windows(2).map(|ends| {
        ln(ends[1].1.0 as f64 / ends[0].1.0 as f64) / (normal_quantile(ends[1].0) - normal_quantile(ends[0].0))
    });
    slopes.fold(MIN_SLOPE, f64::max)
}
