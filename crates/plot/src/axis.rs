//! Maps axis values to pixels, and chooses and formats ticks. Callers draw the axes.

use crate::figure::{Axis, NumberFormat, Scale};
use crate::group_digits;
use libm::{log10, pow};

/// The prefix of an approximate number or interval in text.
pub const APPROXIMATE_MARK: &str = "~";

/// The padding of an axis, in pixels.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct AxisPadding {
    /// The space before the smallest value.
    pub before: f64,
    /// The space after the largest value.
    pub after: f64,
    /// The width of the area for zeros on a logarithmic axis. Zeros are drawn at its centre.
    pub zero_band: f64,
}

/// Maps the values of an axis to positions in pixels.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct AxisMapping {
    kind: Kind,
    /// The position of the smallest value.
    begin: f64,
    /// The position of the largest value.
    end: f64,
    /// The position of zeros on a logarithmic axis.
    zero: Option<f64>,
    form: NumberFormat,
    /// Whether all values are integers, in which case ticks are at integers only.
    integers_only: bool,
}

#[derive(Clone, PartialEq, Debug)]
enum Kind {
    Linear { min: f64, max: f64 },
    Log { min: f64, max: f64 },
    Names(Vec<String>),
}

/// A tick with its position and label. A minor grid line is a tick without a label.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Tick {
    /// The position in pixels.
    pub position: f64,
    /// The label; empty for a minor grid line.
    pub text: String,
}

impl AxisMapping {
    /// Creates a mapping for `values` that runs from pixel `from` to pixel `to`.
    pub(crate) fn new(axis: &Axis, values: &[f64], from: f64, to: f64, padding: AxisPadding) -> AxisMapping {
        let finite = || values.iter().copied().filter(|value| value.is_finite());
        let direction = if to > from { 1.0 } else { -1.0 };
        let mut begin = from + direction * padding.before;
        let end = to - direction * padding.after;
        let mut zero = None;
        let kind = match &axis.scale {
            Scale::Names(names) => Kind::Names(names.clone()),
            Scale::Linear => {
                let (min, max) = linear_limits(axis, finite());
                Kind::Linear { min, max }
            }
            Scale::Log => {
                if finite().any(|value| value <= 0.0) {
                    zero = Some(from + direction * padding.zero_band / 2.0);
                    begin = from + direction * (padding.zero_band + padding.before);
                }
                let (min, max) = log_limits(axis, finite().filter(|value| *value > 0.0));
                Kind::Log { min, max }
            }
        };
        let integers_only = axis.form != NumberFormat::Percent && finite().all(|value| value.fract() == 0.0);
        AxisMapping { kind, begin, end, zero, form: axis.form, integers_only }
    }

    /// Returns the position of a value, clamped to the ends of the axis.
    pub(crate) fn to_pixel(&self, value: f64) -> f64 {
        self.to_pixel_with_overshoot(value, 0.0)
    }

    /// Returns the position of a value, extrapolated beyond the ends of the axis.
    pub(crate) fn to_pixel_unclamped(&self, value: f64) -> f64 {
        self.to_pixel_with_overshoot(value, 1e6)
    }

    /// Returns the smallest and the largest position on the axis, with a small tolerance for rounding.
    pub(crate) fn pixel_range(&self) -> (f64, f64) {
        let begin = self.zero.unwrap_or(self.begin);
        (begin.min(self.end) - 0.01, begin.max(self.end) + 0.01)
    }

    /// Returns whether a value lies on the axis.
    pub(crate) fn contains(&self, value: f64) -> bool {
        value.is_finite() && (self.to_pixel_unclamped(value) - self.to_pixel(value)).abs() < 0.01
    }

    /// Like [`AxisMapping::contains`], but false for a zero that a logarithmic axis has no place for.
    pub(crate) fn has_position_for(&self, value: f64) -> bool {
        let lacks_zero = matches!(self.kind, Kind::Log { .. }) && self.zero.is_none();
        self.contains(value) && (value > 0.0 || !lacks_zero)
    }

    /// Returns the position of a value, clamped to `overshoot` axis lengths past either end.
    fn to_pixel_with_overshoot(&self, value: f64, overshoot: f64) -> f64 {
        if value.is_nan() {
            return self.begin;
        }
        let fraction = match &self.kind {
            Kind::Linear { min, max } => (value - min) / (max - min),
            Kind::Log { .. } if value <= 0.0 => return self.zero.unwrap_or(self.begin),
            Kind::Log { min, max } => decades(*min, value) / decades(*min, *max),
            Kind::Names(names) => (value + 0.5) / names.len().max(1) as f64,
        };
        self.begin + (self.end - self.begin) * fraction.clamp(-overshoot, 1.0 + overshoot)
    }

    /// Returns the position of the break between the zeros and the smallest positive value.
    pub(crate) fn break_position(&self) -> Option<f64> {
        self.zero.map(|zero| zero + (self.begin - zero) * 0.8)
    }

    /// Returns the width of each name's slot in pixels; `None` on a numeric axis.
    pub(crate) fn category_width(&self) -> Option<f64> {
        match &self.kind {
            Kind::Names(names) => Some((self.end - self.begin).abs() / names.len().max(1) as f64),
            _ => None,
        }
    }

    /// Returns ticks that are roughly `spacing` pixels or more apart.
    pub(crate) fn ticks(&self, spacing: f64) -> Vec<Tick> {
        let length = (self.end - self.begin).abs();
        let mut ticks = match &self.kind {
            Kind::Names(names) => {
                let stride = (spacing * names.len() as f64 / length.max(1.0)).ceil().max(1.0) as usize;
                let named = names.iter().enumerate().step_by(stride);
                named.map(|(i, name)| Tick { position: self.to_pixel(i as f64), text: name.clone() }).collect()
            }
            Kind::Linear { min, max } => self.linear_ticks(*min, *max, (length / spacing).max(1.0)),
            Kind::Log { min, max } => self.log_ticks(*min, *max, length, spacing),
        };
        if let Some(position) = self.zero {
            ticks.insert(0, Tick { position, text: format_tick(0.0, self.form, 0.0) });
        }
        ticks
    }

    /// Returns the densest labelled ticks whose labels do not overlap, starting from about `spacing` pixels.
    /// `label_length` measures a label.
    pub(crate) fn legible_ticks(&self, spacing: f64, label_length: &dyn Fn(&str) -> f64) -> Vec<Tick> {
        let mut ticks = self.spaced_ticks(spacing, label_length);
        // Unlike a linear scale, a logarithmic one cannot be continued by eye beyond its last tick.
        for end in [self.begin, self.end] {
            let is_near = |tick: &Tick| (tick.position - end).abs() <= (self.end - self.begin).abs() / 4.0;
            if !ticks.iter().any(is_near) {
                let mut candidates = self.round_values().into_iter().filter(is_near);
                if let Some(new) =
                    candidates.find(|new| !ticks.iter().any(|tick| labels_touch(tick, new, label_length)))
                {
                    ticks.push(new);
                }
            }
        }
        ticks.sort_by(|tick, other| (other.position - self.end).abs().total_cmp(&(tick.position - self.end).abs()));
        ticks
    }

    /// Returns the densest labelled ticks whose labels do not touch.
    fn spaced_ticks(&self, spacing: f64, label_length: &dyn Fn(&str) -> f64) -> Vec<Tick> {
        for factor in [1.0, 1.3, 1.7, 2.2, 3.0, 4.0] {
            let ticks = self.labelled_ticks(spacing * factor);
            if ticks.len() > 1 && !ticks.windows(2).any(|pair| labels_touch(&pair[0], &pair[1], label_length)) {
                return ticks;
            }
        }
        let mut ticks = self.labelled_ticks(spacing * 0.5);
        ticks.dedup_by(|next, tick| labels_touch(tick, next, label_length));
        ticks
    }

    fn labelled_ticks(&self, spacing: f64) -> Vec<Tick> {
        self.ticks(spacing).into_iter().filter(|tick| !tick.text.is_empty()).collect()
    }

    /// Returns candidate ticks with up to two significant digits on a short logarithmic axis, roundest first.
    fn round_values(&self) -> Vec<Tick> {
        let Kind::Log { min: min @ 1e-6..1e8, max } = self.kind else { return Vec::new() };
        if decades(min, max) >= 2.0 {
            return Vec::new();
        }
        let mut all_tenths = Vec::from_iter(10..100_i32);
        all_tenths.sort_by_key(|tenths| (![10, 20, 50].contains(tenths), tenths % 10 != 0, tenths % 5 != 0));

        let mut ticks = Vec::new();
        for tenths in all_tenths {
            for power in log10(min).floor() as i32..=log10(max).floor() as i32 {
                let unit = pow(10.0, f64::from(power));
                let value = f64::from(tenths) * unit / 10.0;
                let step = if tenths % 10 == 0 { unit } else { unit / 10.0 };
                if self.contains(value) && (step >= 1.0 || !self.integers_only) {
                    ticks.push(Tick { position: self.to_pixel(value), text: format_tick(value, self.form, step) });
                }
            }
        }
        ticks
    }

    fn linear_ticks(&self, min: f64, max: f64, max_ticks: f64) -> Vec<Tick> {
        let step = nice_step((max - min) / max_ticks);
        let step = if self.integers_only { step.max(1.0) } else { step };
        let first = (min / step - 1e-9).ceil();
        let last = (max / step + 1e-9).floor();
        let count = (last - first).clamp(-1.0, 1000.0) as i64;
        let values = (0..=count).map(|number| (first + number as f64) * step);
        values.map(|value| Tick { position: self.to_pixel(value), text: format_tick(value, self.form, step) }).collect()
    }

    fn log_ticks(&self, min: f64, max: f64, length: f64, spacing: f64) -> Vec<Tick> {
        let decades = decades(min, max);
        let per_decade = length / decades;
        let (first, last) = (log10(min).floor() as i32, log10(max).ceil() as i32);
        let factors: &[i32] = match per_decade / spacing {
            12.0.. => &[1, 2, 3, 4, 5, 6, 7, 8, 9],
            6.0.. => &[1, 2, 3, 5, 7],
            3.4.. => &[1, 2, 5],
            2.1.. if decades < 3.0 => &[1, 3],
            _ => &[1],
        };
        let range = min * (1.0 - 1e-9)..=max * (1.0 + 1e-9);
        // Where there is room, at least two powers of ten are labelled, since they say more than the linear fallback
        // ticks.
        let stride = ((spacing / per_decade).ceil() as i32)
            .min(if per_decade > 13.0 { decades as i32 / 2 } else { i32::MAX })
            .max(1);
        // Beyond these limits, labels are written as powers of ten, since their zeros would be hard to count.
        let use_scientific = min < if self.form == NumberFormat::Percent { 2e-8 } else { 2e-7 } || max >= 1e10;

        let mut ticks = Vec::new();
        for power in first..=last {
            let unit = pow(10.0, f64::from(power));
            for factor in 1..10 {
                let value = f64::from(factor) * unit;
                if !range.contains(&value) {
                    continue;
                }
                let is_labelled = factors.contains(&factor) && power.rem_euclid(stride) == 0;
                if is_labelled {
                    let text =
                        if use_scientific { scientific(value, value) } else { format_tick(value, self.form, value) };
                    ticks.push(Tick { position: self.to_pixel(value), text });
                } else if per_decade > 60.0 {
                    ticks.push(Tick { position: self.to_pixel(value), text: String::new() });
                }
            }
        }

        // An axis that spans less than a decade may have too few labelled ticks.
        let labelled_count = ticks.iter().filter(|tick| !tick.text.is_empty()).count();
        if labelled_count < 2 || decades < 0.7 {
            // Linear ticks crowd together at the upper end of a logarithmic axis, so their number is limited.
            let count = (length / spacing).clamp(1.0, (length / spacing / 2.0).max(6.0));
            let ticks = self.linear_ticks(min, max, count);
            // Integer steps may give too few ticks for so short a range, so fractional ticks are the fallback.
            return if ticks.len() > 1 {
                ticks
            } else {
                AxisMapping { integers_only: false, ..self.clone() }.linear_ticks(min, max, 3.0)
            };
        }
        ticks
    }
}

/// Returns the number of decades (powers of ten) between two values.
fn decades(from: f64, to: f64) -> f64 {
    // The logarithms are subtracted because the quotient may overflow.
    log10(to) - log10(from)
}

/// Returns the limits of a linear axis: those requested, or else the data range plus a small margin.
fn linear_limits(axis: &Axis, values: impl Iterator<Item = f64> + Clone) -> (f64, f64) {
    let (mut min, mut max) = min_max(values, (0.0, 1.0));
    let is_fraction = axis.form == NumberFormat::Percent && max <= 1.0;
    min = axis.least.filter(|end| end.is_finite()).unwrap_or(min);
    max = axis.most.filter(|end| end.is_finite()).unwrap_or(max);
    if max <= min {
        // All values are equal, so the range is widened around them, or away from a requested limit.
        let half_range = (max.abs() * 0.05).max(if axis.form == NumberFormat::Percent { 0.01 } else { 0.5 });
        match (axis.least, axis.most) {
            (_, Some(_)) => min = max - half_range,
            (Some(_), _) => max = min + half_range,
            _ => (min, max) = (min - half_range, max + half_range),
        }
    }
    let margin = (max - min) * 0.04;
    let top = if is_fraction && min < 1.0 { (max + margin).min(1.0) } else { max + margin };
    (if axis.least.is_some() { min } else { min - margin }, if axis.most.is_some() { max } else { top })
}

/// Returns the limits of a logarithmic axis, both positive.
fn log_limits(axis: &Axis, values: impl Iterator<Item = f64> + Clone) -> (f64, f64) {
    let (min, max) = min_max(values, (1.0, 10.0));
    let [requested_min, requested_max] =
        [axis.least, axis.most].map(|end| end.filter(|end| end.is_finite() && *end > 0.0));
    // The ends are clamped so that they stay finite after a margin is added.
    let min = requested_min.unwrap_or(min).clamp(1e-300, 1e300);
    let max = requested_max.unwrap_or(max).clamp(1e-300, 1e300);
    match (requested_min, requested_max) {
        _ if max > min => (min, max),
        (_, Some(_)) => (max / 4.0, max),
        (Some(_), None) => (min, min * 4.0),
        (None, None) => (min / 2.0, min * 2.0),
    }
}

fn min_max(values: impl Iterator<Item = f64> + Clone, fallback: (f64, f64)) -> (f64, f64) {
    let min = values.clone().fold(f64::INFINITY, f64::min);
    let max = values.fold(f64::NEG_INFINITY, f64::max);
    if min.is_finite() && max.is_finite() { (min, max) } else { fallback }
}

/// Returns the smallest number of the form 1, 2 or 5 times a power of ten that is at least `min`.
pub(crate) fn nice_step(min: f64) -> f64 {
    if !(min.is_finite() && min > 0.0) {
        return 1.0;
    }
    let unit = pow(10.0, log10(min).floor());
    let factor = [1.0, 2.0, 5.0].into_iter().find(|factor| factor * unit >= min * (1.0 - 1e-9)).unwrap_or(10.0);
    factor * unit
}

/// Formats a value with enough digits to distinguish ticks that are `step` apart.
pub(crate) fn format_tick(value: f64, form: NumberFormat, step: f64) -> String {
    if value != 0.0 && step != 0.0 && step.abs() < 1e-9 && value.abs() < 1e-6 {
        return scientific(value, step);
    }
    let (value, step, sign) = match form {
        NumberFormat::Plain | NumberFormat::Milliseconds => (value, step, ""),
        NumberFormat::Percent => (value * 100.0, step * 100.0, "%"),
    };
    let step = step.abs();
    let decimals = if step > 0.0 && step < 1.0 { (-(log10(step) + 1e-9).floor()).clamp(0.0, 9.0) as usize } else { 0 };
    let text = format!("{:.*}", decimals, value.abs());
    let minus = if value < 0.0 && text.chars().any(|c| ('1'..='9').contains(&c)) { "−" } else { "" };
    format!("{minus}{}{sign}", group_digits(&text))
}

/// Formats a value as `10⁻⁹` or `2.5×10⁻⁹`, with enough digits for ticks that are `step` apart. Values on a percent
/// axis are written as fractions, not as percentages.
fn scientific(value: f64, step: f64) -> String {
    const SUPERSCRIPTS: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];
    let power = (log10(value.abs()) + 1e-9).floor();
    let factor = format_tick(value / pow(10.0, power), NumberFormat::Plain, step / pow(10.0, power));
    let superscript: String =
        power.to_string().chars().map(|c| c.to_digit(10).map_or('⁻', |digit| SUPERSCRIPTS[digit as usize])).collect();
    match factor.as_str() {
        _ if power == 0.0 => factor,
        "1" => format!("10{superscript}"),
        _ => format!("{factor}×10{superscript}"),
    }
}

/// Formats a value and its interval with three significant digits.
pub(crate) fn format_estimate(
    value: f64,
    interval: Option<(f64, f64)>,
    is_approximate: bool,
    form: NumberFormat,
) -> String {
    let text = |value: f64| format_tick(value, form, value / 100.0);
    let Some((low, high)) = interval else { return text(value) };
    let mark = if is_approximate { APPROXIMATE_MARK } else { "" };
    format!("{} {mark}[{}, {}]", text(value), text(low), text(high))
}

fn labels_touch(tick: &Tick, next: &Tick, label_length: &dyn Fn(&str) -> f64) -> bool {
    2.0 * (next.position - tick.position).abs() < label_length(&tick.text) + label_length(&next.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NO_PADDING: AxisPadding = AxisPadding { before: 0.0, after: 0.0, zero_band: 0.0 };
    const ZERO_BAND_PADDING: AxisPadding = AxisPadding { before: 0.0, after: 0.0, zero_band: 40.0 };

    fn axis(scale: Scale, form: NumberFormat) -> Axis {
        Axis { label: String::new(), scale, form, least: None, most: None }
    }

    fn tick_labels(mapping: &AxisMapping, spacing: f64) -> Vec<String> {
        mapping.ticks(spacing).into_iter().map(|tick| tick.text).filter(|text| !text.is_empty()).collect()
    }

    #[test]
    fn linear_ticks_are_ones_twos_and_fives() {
        assert_eq!([0.3, 1.0, 1.1, 2.1, 5.1, 0.02].map(nice_step), [0.5, 1.0, 2.0, 5.0, 10.0, 0.02]);
        let mapping = AxisMapping::new(&axis(Scale::Linear, NumberFormat::Plain), &[0.0, 10.0], 0.0, 500.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 100.0), ["0", "5", "10"], "five steps of 2.16 would be too near");
        assert_eq!(tick_labels(&mapping, 90.0), ["0", "2", "4", "6", "8", "10"]);
    }

    #[test]
    fn log_ticks_subdivide_decades_when_space_allows() {
        let mapping = AxisMapping::new(&axis(Scale::Log, NumberFormat::Plain), &[1.0, 1000.0], 0.0, 300.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 50.0), ["1", "10", "100", "1,000"]);
        assert_eq!(mapping.to_pixel(10.0).round(), 100.0);
        let mapping = AxisMapping::new(&axis(Scale::Log, NumberFormat::Plain), &[1.0, 100.0], 0.0, 500.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 50.0), ["1", "2", "5", "10", "20", "50", "100"]);
        let mapping = AxisMapping::new(&axis(Scale::Log, NumberFormat::Plain), &[1.2, 28.0], 0.0, 280.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 78.0), ["3", "10"], "as evenly as there is room");
        let mapping =
            AxisMapping::new(&axis(Scale::Log, NumberFormat::Percent), &[0.0001, 1.0], 400.0, 0.0, ZERO_BAND_PADDING);
        assert_eq!(tick_labels(&mapping, 40.0), ["0.01%", "0.1%", "1%", "10%", "100%"]);
        let mapping = AxisMapping::new(&axis(Scale::Log, NumberFormat::Plain), &[11.0, 14.0], 0.0, 400.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 100.0), ["11", "12", "13", "14"]);
    }

    #[test]
    fn short_log_axis_has_ticks_near_both_ends() {
        for (min, factor) in (10..100).flat_map(|min| [2.0, 3.0, 4.5, 9.0].map(|by| (f64::from(min) + 0.3, by))) {
            let mapping =
                AxisMapping::new(&axis(Scale::Log, NumberFormat::Plain), &[min, min * factor], 0.0, 100.0, NO_PADDING);
            let ticks = mapping.legible_ticks(16.0, &|_| 20.0);
            // The outer ticks lie in the outer quarters, or so close to them that no further two-digit label fits.
            assert!(ticks[0].position < 34.0 && ticks[ticks.len() - 1].position > 66.0, "{min} × {factor}: {ticks:?}");
            assert!(ticks.windows(2).all(|pair| pair[1].position - pair[0].position >= 20.0), "{ticks:?}");
        }
    }

    #[test]
    fn integer_values_get_integer_ticks() {
        let mapping = AxisMapping::new(&axis(Scale::Linear, NumberFormat::Plain), &[1.0, 3.0], 0.0, 800.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 80.0), ["1", "2", "3"]);
        let mapping = AxisMapping::new(&axis(Scale::Linear, NumberFormat::Plain), &[1.0, 2.5], 0.0, 500.0, NO_PADDING);
        assert_eq!(tick_labels(&mapping, 80.0), ["1.0", "1.5", "2.0", "2.5"]);
    }

    #[test]
    fn log_axis_places_zeros_in_separate_band() {
        let mapping = AxisMapping::new(
            &axis(Scale::Log, NumberFormat::Percent),
            &[0.0, 0.01, 1.0],
            400.0,
            0.0,
            ZERO_BAND_PADDING,
        );
        assert_eq!(mapping.to_pixel(0.0), 380.0);
        assert_eq!(mapping.to_pixel(0.01), 360.0);
        assert_eq!(mapping.to_pixel(1.0), 0.0);
        assert_eq!(tick_labels(&mapping, 40.0)[0], "0%");
        assert_eq!(mapping.break_position(), Some(364.0));
        let without =
            AxisMapping::new(&axis(Scale::Log, NumberFormat::Percent), &[0.01, 1.0], 400.0, 0.0, ZERO_BAND_PADDING);
        assert_eq!((without.break_position(), without.to_pixel(0.01)), (None, 400.0));
    }

    #[test]
    fn degenerate_values_map_within_axis() {
        for scale in [Scale::Linear, Scale::Log] {
            for values in [
                &[][..],
                &[5.0],
                &[0.0],
                &[0.0, 0.0],
                &[f64::NAN],
                &[f64::INFINITY, 1.0],
                &[-3.0, 2.0],
                &[1e300, 1e-300],
            ] {
                let mapping =
                    AxisMapping::new(&axis(scale.clone(), NumberFormat::Plain), values, 0.0, 400.0, ZERO_BAND_PADDING);
                let place = mapping.to_pixel(values.first().copied().filter(|v| v.is_finite()).unwrap_or(1.0));
                assert!((0.0..=400.0).contains(&place), "{scale:?} {values:?}: {place}");
                assert!(mapping.ticks(60.0).len() < 1100, "{scale:?} {values:?}");
            }
        }
    }

    #[test]
    fn tick_precision_follows_step() {
        assert_eq!(format_tick(1234567.0, NumberFormat::Plain, 1.0), "1,234,567");
        assert_eq!(format_tick(0.25, NumberFormat::Plain, 0.05), "0.25");
        assert_eq!(format_tick(0.962, NumberFormat::Percent, 0.002), "96.2%");
        assert_eq!(format_tick(-2.5, NumberFormat::Plain, 0.5), "−2.5");
        assert_eq!(format_tick(-1e-12, NumberFormat::Plain, 0.5), "0.0");
        assert_eq!(format_tick(0.0001, NumberFormat::Percent, 0.0001), "0.01%");
    }
}
