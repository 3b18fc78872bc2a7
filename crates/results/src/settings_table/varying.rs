//! Measures how much a metric depends on the setting, and finds the fields that the axes set.

use dynamo_sim_core::measure::Metric;
use dynamo_sim_data::Numbers;
use dynamo_sim_scenario::Loaded;

/// Returns the ratio of the highest mean of a setting to the lowest, or 1 unless all seeds of one setting lie below all
/// seeds of another. It is infinite if only some settings have a value, as when a slow detector misses a short crash.
pub(super) fn ratio_beyond_seed_noise(metric: &Metric, numbers: Numbers) -> f64 {
    // Runs store no count for a disabled mechanism.
    let absent = metric.is_additive().then_some(0.0);
    let mut settings = Vec::new();
    for seeds in numbers {
        settings.push(Vec::from_iter(seeds.into_iter().filter_map(|number| number.or(absent))));
    }
    let (unmeasured, settings): (Vec<_>, Vec<_>) = settings.into_iter().partition(Vec::is_empty);
    if !unmeasured.is_empty() && !settings.is_empty() {
        return f64::INFINITY;
    }

    let highest = settings.iter().filter_map(|seeds| seeds.iter().copied().reduce(f64::max));
    let lowest = settings.iter().filter_map(|seeds| seeds.iter().copied().reduce(f64::min));
    if highest.reduce(f64::min) >= lowest.reduce(f64::max) {
        return 1.0;
    }
    let means = settings.iter().map(|seeds| seeds.iter().sum::<f64>() / seeds.len() as f64);
    means.clone().fold(0.0, f64::max) / means.fold(f64::INFINITY, f64::min)
}

pub(super) fn axis_path_segments(loaded: &Loaded) -> Vec<&str> {
    let paths = loaded.base.sweep.axes.iter().flat_map(|axis| {
        let point_paths = axis.points.iter().flatten().flat_map(|point| point.set.iter()).map(|(path, _)| path);
        point_paths.chain(axis.path.as_deref())
    });
    paths.flat_map(|path| path.split('.')).collect()
}
