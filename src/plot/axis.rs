//! Axes: where values are placed, which ticks there are and how they are written.

use crate::apart;
use crate::figure::{Axis, Form, Scale};
use libm::{log10, pow};

/// The free space on an axis, in pixels.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct AxisPadding {
    /// The space before the smallest value.
    pub before: f64,
    /// The space after the greatest value.
    pub after: f64,
    /// The width of the area for zeros on a logarithmic axis. Zeros are drawn at its centre.
    pub zero_band: f64,
}

/// Maps the values of an axis to positions in pixels.
#[derive(Clone, PartialEq, Debug)]
pub struct AxisMapping {
    kind: Kind,
    /// The position of the smallest value.
    begin: f64,
    /// The position of the greatest value.
    end: f64,
    /// The position of zeros on a logarithmic axis.
    zero: Option<f64>,
    form: Form,
    /// Whether all values are integers, in which case ticks are at integers only.
    whole: bool,
}

#[derive(Clone, PartialEq, Debug)]
enum Kind {
    Linear { least: f64, most: f64 },
    Log { least: f64, most: f64 },
    Names(Vec<String>),
}

/// A tick with its position and label. A minor grid line is a tick without a label.
#[derive(Clone, PartialEq, Debug)]
pub struct Tick {
    /// The position in pixels.
    pub position: f64,
    /// The label; empty for a minor grid line.
    pub text: String,
}

impl AxisMapping {
    /// Makes a ruler for `values` that runs from pixel `from` to pixel `to`.
    pub fn new(axis: &Axis, values: &[f64], from: f64, to: f64, room: AxisPadding) -> AxisMapping {
        let finite = || values.iter().copied().filter(|value| value.is_finite());
        let toward = if to > from { 1.0 } else { -1.0 };
        let mut begin = from + toward * room.before;
        let end = to - toward * room.after;
        let mut zero = None;
        let kind = match &axis.scale {
            Scale::Names(names) => Kind::Names(names.clone()),
            Scale::Linear => {
                let (least, most) = linear_ends(axis, finite());
                Kind::Linear { least, most }
            }
            Scale::Log => {
                if finite().any(|value| value <= 0.0) {
                    zero = Some(from + toward * room.zero_band / 2.0);
                    begin = from + toward * (room.zero_band + room.before);
                }
                let (least, most) = log_ends(axis, finite().filter(|value| *value > 0.0));
                Kind::Log { least, most }
            }
        };
        let whole = axis.form == Form::Plain && finite().all(|value| value.fract() == 0.0);
        AxisMapping { kind, begin, end, zero, form: axis.form, whole }
    }

    /// The position of a value, clamped to the ends of the axis.
    pub fn to_pixel(&self, value: f64) -> f64 {
        self.within(value, 0.0)
    }

    /// The position of a value, extrapolated beyond the ends of the axis.
    pub fn to_pixel_unclamped(&self, value: f64) -> f64 {
        self.within(value, 1e6)
    }

    /// The smallest and the greatest position on the axis, with a small tolerance for rounding.
    pub fn pixel_range(&self) -> (f64, f64) {
        let begin = self.zero.unwrap_or(self.begin);
        (begin.min(self.end) - 0.01, begin.max(self.end) + 0.01)
    }

    /// Whether a value lies on the axis.
    pub fn contains(&self, value: f64) -> bool {
        value.is_finite() && (self.to_pixel_unclamped(value) - self.to_pixel(value)).abs() < 0.01
    }

    /// The position of a value, clamped to `beyond` axis lengths past either end.
    fn within(&self, value: f64, beyond: f64) -> f64 {
        if value.is_nan() {
            return self.begin;
        }
        let share = match &self.kind {
            Kind::Linear { least, most } => (value - least) / (most - least),
            Kind::Log { .. } if value <= 0.0 => return self.zero.unwrap_or(self.begin),
            Kind::Log { least, most } => decades(*least, value) / decades(*least, *most),
            Kind::Names(names) => (value + 0.5) / names.len().max(1) as f64,
        };
        self.begin + (self.end - self.begin) * share.clamp(-beyond, 1.0 + beyond)
    }

    /// The position of the break between the zeros and the smallest positive value.
    pub fn break_position(&self) -> Option<f64> {
        self.zero.map(|zero| zero + (self.begin - zero) * 0.8)
    }

    /// The width of each name's slot in pixels; `None` on a numeric axis.
    pub fn category_width(&self) -> Option<f64> {
        match &self.kind {
            Kind::Names(names) => Some((self.end - self.begin).abs() / names.len().max(1) as f64),
            _ => None,
        }
    }

    /// Ticks at least about `apart` pixels from each other.
    pub fn ticks(&self, apart: f64) -> Vec<Tick> {
        let length = (self.end - self.begin).abs();
        let mut ticks = match &self.kind {
            Kind::Names(names) => {
                let every = (apart * names.len() as f64 / length.max(1.0)).ceil().max(1.0) as usize;
                let named = names.iter().enumerate().step_by(every);
                named.map(|(at, name)| Tick { position: self.to_pixel(at as f64), text: name.clone() }).collect()
            }
            Kind::Linear { least, most } => self.linear_ticks(*least, *most, (length / apart).max(1.0)),
            Kind::Log { least, most } => self.log_ticks(*least, *most, length, apart),
        };
        if let Some(at) = self.zero {
            ticks.insert(0, Tick { position: at, text: format_tick(0.0, self.form, 0.0) });
        }
        ticks
    }

    /// The densest labelled ticks, from about `apart` pixels on, whose labels do not touch. `length` measures a label.
    pub fn legible_ticks(&self, apart: f64, length: &dyn Fn(&str) -> f64) -> Vec<Tick> {
        let mut ticks = self.spaced_ticks(apart, length);
        // Unlike a linear scale, a logarithmic one cannot be continued by eye beyond its last tick.
        for end in [self.begin, self.end] {
            let is_near = |tick: &Tick| (tick.position - end).abs() <= (self.end - self.begin).abs() / 4.0;
            if !ticks.iter().any(is_near) {
                let mut candidates = self.round_values().into_iter().filter(is_near);
                if let Some(new) = candidates.find(|new| !ticks.iter().any(|tick| labels_touch(tick, new, length))) {
                    ticks.push(new);
                }
            }
        }
        ticks.sort_by(|tick, other| (other.position - self.end).abs().total_cmp(&(tick.position - self.end).abs()));
        ticks
    }

    /// The densest labelled ticks whose labels do not touch.
    fn spaced_ticks(&self, apart: f64, length: &dyn Fn(&str) -> f64) -> Vec<Tick> {
        for factor in [1.0, 1.3, 1.7, 2.2, 3.0, 4.0] {
            let ticks = self.labelled_ticks(apart * factor);
            if ticks.len() > 1 && !ticks.windows(2).any(|pair| labels_touch(&pair[0], &pair[1], length)) {
                return ticks;
            }
        }
        let mut ticks = self.labelled_ticks(apart * 0.5);
        ticks.dedup_by(|next, tick| labels_touch(tick, next, length));
        ticks
    }

    fn labelled_ticks(&self, apart: f64) -> Vec<Tick> {
        self.ticks(apart).into_iter().filter(|tick| !tick.text.is_empty()).collect()
    }

    /// The values of up to two digits on a short logarithmic axis, the roundest first.
    fn round_values(&self) -> Vec<Tick> {
        let Kind::Log { least: least @ 1e-6..1e8, most } = self.kind else { return Vec::new() };
        if decades(least, most) >= 2.0 {
            return Vec::new();
        }
        let mut all_tenths = Vec::from_iter(10..100_i32);
        all_tenths.sort_by_key(|tenths| (![10, 20, 50].contains(tenths), tenths % 10 != 0, tenths % 5 != 0));

        let mut ticks = Vec::new();
        for tenths in all_tenths {
            for power in log10(least).floor() as i32..=log10(most).floor() as i32 {
                let unit = pow(10.0, f64::from(power));
                let value = f64::from(tenths) * unit / 10.0;
                let step = if tenths % 10 == 0 { unit } else { unit / 10.0 };
                if self.contains(value) && (step >= 1.0 || !self.whole) {
                    ticks.push(Tick { position: self.to_pixel(value), text: format_tick(value, self.form, step) });
                }
            }
        }
        ticks
    }

    fn linear_ticks(&self, least: f64, most: f64, most_ticks: f64) -> Vec<Tick> {
        let step = nice_step((most - least) / most_ticks);
        let step = if self.whole { step.max(1.0) } else { step };
        let first = (least / step - 1e-9).ceil();
        let last = (most / step + 1e-9).floor();
        let count = (last - first).clamp(-1.0, 1000.0) as i64;
        let values = (0..=count).map(|number| (first + number as f64) * step);
        values.map(|value| Tick { position: self.to_pixel(value), text: format_tick(value, self.form, step) }).collect()
    }

    fn log_ticks(&self, least: f64, most: f64, length: f64, apart: f64) -> Vec<Tick> {
        let decades = decades(least, most);
        let per_decade = length / decades;
        let (first, last) = (log10(least).floor() as i32, log10(most).ceil() as i32);
        let factors: &[i32] = match per_decade / apart {
            12.0.. => &[1, 2, 3, 4, 5, 6, 7, 8, 9],
            6.0.. => &[1, 2, 3, 5, 7],
            3.4.. => &[1, 2, 5],
            2.1.. if decades < 3.0 => &[1, 3],
            _ => &[1],
        };
        let range = least * (1.0 - 1e-9)..=most * (1.0 + 1e-9);
        // Where there is room, at least two powers of ten are labelled, since they say more than the linear fallback
        // ticks.
        let every = ((apart / per_decade).ceil() as i32)
            .min(if per_decade > 13.0 { decades as i32 / 2 } else { i32::MAX })
            .max(1);
        // Beyond these limits, labels are written as powers of ten, since their zeros would be hard to count.
        let has_powers = least < if self.form == Form::Percent { 2e-8 } else { 2e-7 } || most >= 1e10;

        let mut ticks = Vec::new();
        for power in first..=last {
            let unit = pow(10.0, f64::from(power));
            for factor in 1..10 {
                let value = f64::from(factor) * unit;
                if !range.contains(&value) {
                    continue;
                }
                let is_named = factors.contains(&factor) && power.rem_euclid(every) == 0;
                if is_named {
                    let text = if has_powers { scientific(value, value) } else { format_tick(value, self.form, value) };
                    ticks.push(Tick { position: self.to_pixel(value), text });
                } else if per_decade > 60.0 {
                    ticks.push(Tick { position: self.to_pixel(value), text: String::new() });
                }
            }
        }

        // An axis that spans less than a decade may have too few labelled ticks.
        let named = ticks.iter().filter(|tick| !tick.text.is_empty()).count();
        if named < 2 || decades < 0.7 {
            // Linear ticks crowd together at the upper end of a logarithmic axis, so their number is limited.
            let count = (length / apart).clamp(1.0, (length / apart / 2.0).max(6.0));
            let ticks = self.linear_ticks(least, most, count);
            // Integer steps may give too few ticks for so short a range, so fractional ticks are the fallback.
            return if ticks.len() > 1 {
                ticks
            } else {
                AxisMapping { whole: false, ..self.clone() }.linear_ticks(least, most, 3.0)
            };
        }
        ticks
    }
}

/// How many powers of ten are between two values.
fn decades(from: f64, to: f64) -> f64 {
    // The logarithms are subtracted because the quotient may overflow.
    log10(to) - log10(from)
}

/// The ends of a linear axis: the requested limits, or else slightly beyond the values.
fn linear_ends(axis: &Axis, values: impl Iterator<Item = f64> + Clone) -> (f64, f64) {
    let (mut least, mut most) = ends(values, (0.0, 1.0));
    let is_share = axis.form == Form::Percent && most <= 1.0;
    least = axis.least.filter(|end| end.is_finite()).unwrap_or(least);
    most = axis.most.filter(|end| end.is_finite()).unwrap_or(most);
    if most <= least {
        // All values are equal, so the range is widened around them, or away from a requested limit.
        let around = (most.abs() * 0.05).max(if axis.form == Form::Percent { 0.01 } else { 0.5 });
        match (axis.least, axis.most) {
            (_, Some(_)) => least = most - around,
            (Some(_), _) => most = least + around,
            _ => (least, most) = (least - around, most + around),
        }
    }
    let beyond = (most - least) * 0.04;
    let top = if is_share && least < 1.0 { (most + beyond).min(1.0) } else { most + beyond };
    (if axis.least.is_some() { least } else { least - beyond }, if axis.most.is_some() { most } else { top })
}

/// Ends of a logarithmic axis, both above 0.
fn log_ends(axis: &Axis, values: impl Iterator<Item = f64> + Clone) -> (f64, f64) {
    let (least, most) = ends(values, (1.0, 10.0));
    let [asked_least, asked_most] = [axis.least, axis.most].map(|end| end.filter(|end| end.is_finite() && *end > 0.0));
    // The ends are clamped so that they stay finite after a margin is added.
    let least = asked_least.unwrap_or(least).clamp(1e-300, 1e300);
    let most = asked_most.unwrap_or(most).clamp(1e-300, 1e300);
    match (asked_least, asked_most) {
        _ if most > least => (least, most),
        (_, Some(_)) => (most / 4.0, most),
        (Some(_), None) => (least, least * 4.0),
        (None, None) => (least / 2.0, least * 2.0),
    }
}

fn ends(values: impl Iterator<Item = f64> + Clone, none: (f64, f64)) -> (f64, f64) {
    let least = values.clone().fold(f64::INFINITY, f64::min);
    let most = values.fold(f64::NEG_INFINITY, f64::max);
    if least.is_finite() && most.is_finite() { (least, most) } else { none }
}

/// The smallest number of the form 1, 2 or 5 times a power of ten that is at least `least`.
pub fn nice_step(least: f64) -> f64 {
    if !(least.is_finite() && least > 0.0) {
        return 1.0;
    }
    let unit = pow(10.0, log10(least).floor());
    let factor = [1.0, 2.0, 5.0].into_iter().find(|factor| factor * unit >= least * (1.0 - 1e-9)).unwrap_or(10.0);
    factor * unit
}

/// Formats a value with enough digits to distinguish ticks that are `step` apart.
pub fn format_tick(value: f64, form: Form, step: f64) -> String {
    if value != 0.0 && step != 0.0 && step.abs() < 1e-9 && value.abs() < 1e-6 {
        return scientific(value, step);
    }
    let (value, step, sign) = match form {
        Form::Plain => (value, step, ""),
        Form::Percent => (value * 100.0, step * 100.0, "%"),
    };
    let step = step.abs();
    let decimals = if step > 0.0 && step < 1.0 { (-(log10(step) + 1e-9).floor()).clamp(0.0, 9.0) as usize } else { 0 };
    let text = format!("{:.*}", decimals, value.abs());
    let minus = if value < 0.0 && text.chars().any(|c| ('1'..='9').contains(&c)) { "−" } else { "" };
    format!("{minus}{}{sign}", apart(&text))
}

/// Formats a value as `10⁻⁹` or `2.5×10⁻⁹`, with enough digits for ticks that are `step` apart. A share is written as a
/// fraction.
fn scientific(value: f64, step: f64) -> String {
    const RAISED: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];
    let power = (log10(value.abs()) + 1e-9).floor();
    let factor = format_tick(value / pow(10.0, power), Form::Plain, step / pow(10.0, power));
    let raised: String =
        power.to_string().chars().map(|c| c.to_digit(10).map_or('⁻', |digit| RAISED[digit as usize])).collect();
    match factor.as_str() {
        _ if power == 0.0 => factor,
        "1" => format!("10{raised}"),
        _ => format!("{factor}×10{raised}"),
    }
}

/// Formats a value and its interval with three significant digits.
pub fn format_estimate(value: f64, interval: Option<(f64, f64)>, form: Form) -> String {
    let text = |value: f64| format_tick(value, form, value / 100.0);
    interval.map_or_else(|| text(value), |(low, high)| format!("{} [{}, {}]", text(value), text(low), text(high)))
}

fn labels_touch(tick: &Tick, next: &Tick, length: &dyn Fn(&str) -> f64) -> bool {
    2.0 * (next.position - tick.position).abs() < length(&tick.text) + length(&next.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NO_ROOM: AxisPadding = AxisPadding { before: 0.0, after: 0.0, zero_band: 0.0 };
    const ROOM: AxisPadding = AxisPadding { before: 0.0, after: 0.0, zero_band: 40.0 };

    fn axis(scale: Scale, form: Form) -> Axis {
        Axis { label: String::new(), scale, form, least: None, most: None }
    }

    fn texts(ruler: &AxisMapping, apart: f64) -> Vec<String> {
        ruler.ticks(apart).into_iter().map(|tick| tick.text).filter(|text| !text.is_empty()).collect()
    }

    #[test]
    fn linear_ticks_are_ones_twos_and_fives() {
        assert_eq!([0.3, 1.0, 1.1, 2.1, 5.1, 0.02].map(nice_step), [0.5, 1.0, 2.0, 5.0, 10.0, 0.02]);
        let ruler = AxisMapping::new(&axis(Scale::Linear, Form::Plain), &[0.0, 10.0], 0.0, 500.0, NO_ROOM);
        assert_eq!(texts(&ruler, 100.0), ["0", "5", "10"], "five steps of 2.16 would be too near");
        assert_eq!(texts(&ruler, 90.0), ["0", "2", "4", "6", "8", "10"]);
    }

    #[test]
    fn logarithmic_ticks_are_decades_and_more_where_there_is_room() {
        let ruler = AxisMapping::new(&axis(Scale::Log, Form::Plain), &[1.0, 1000.0], 0.0, 300.0, NO_ROOM);
        assert_eq!(texts(&ruler, 50.0), ["1", "10", "100", "1,000"]);
        assert_eq!(ruler.to_pixel(10.0).round(), 100.0);
        let ruler = AxisMapping::new(&axis(Scale::Log, Form::Plain), &[1.0, 100.0], 0.0, 500.0, NO_ROOM);
        assert_eq!(texts(&ruler, 50.0), ["1", "2", "5", "10", "20", "50", "100"]);
        let ruler = AxisMapping::new(&axis(Scale::Log, Form::Plain), &[1.2, 28.0], 0.0, 280.0, NO_ROOM);
        assert_eq!(texts(&ruler, 78.0), ["3", "10"], "as evenly as there is room");
        let ruler = AxisMapping::new(&axis(Scale::Log, Form::Percent), &[0.0001, 1.0], 400.0, 0.0, ROOM);
        assert_eq!(texts(&ruler, 40.0), ["0.01%", "0.1%", "1%", "10%", "100%"]);
        let ruler = AxisMapping::new(&axis(Scale::Log, Form::Plain), &[11.0, 14.0], 0.0, 400.0, NO_ROOM);
        assert_eq!(texts(&ruler, 100.0), ["11", "12", "13", "14"]);
    }

    #[test]
    fn the_ticks_of_a_short_logarithmic_axis_reach_its_outer_quarters() {
        for (least, factor) in (10..100).flat_map(|least| [2.0, 3.0, 4.5, 9.0].map(|by| (f64::from(least) + 0.3, by))) {
            let ruler = AxisMapping::new(&axis(Scale::Log, Form::Plain), &[least, least * factor], 0.0, 100.0, NO_ROOM);
            let ticks = ruler.legible_ticks(16.0, &|_| 20.0);
            // The outer ticks lie in the outer quarters, or so close to them that no further two-digit label fits.
            assert!(
                ticks[0].position < 34.0 && ticks[ticks.len() - 1].position > 66.0,
                "{least} × {factor}: {ticks:?}"
            );
            assert!(ticks.windows(2).all(|two| two[1].position - two[0].position >= 20.0), "{ticks:?}");
        }
    }

    #[test]
    fn whole_numbers_have_no_ticks_between() {
        let ruler = AxisMapping::new(&axis(Scale::Linear, Form::Plain), &[1.0, 3.0], 0.0, 800.0, NO_ROOM);
        assert_eq!(texts(&ruler, 80.0), ["1", "2", "3"]);
        let ruler = AxisMapping::new(&axis(Scale::Linear, Form::Plain), &[1.0, 2.5], 0.0, 500.0, NO_ROOM);
        assert_eq!(texts(&ruler, 80.0), ["1.0", "1.5", "2.0", "2.5"]);
    }

    #[test]
    fn zeros_of_a_logarithmic_axis_have_a_place_of_their_own() {
        let ruler = AxisMapping::new(&axis(Scale::Log, Form::Percent), &[0.0, 0.01, 1.0], 400.0, 0.0, ROOM);
        assert_eq!(ruler.to_pixel(0.0), 380.0);
        assert_eq!(ruler.to_pixel(0.01), 360.0);
        assert_eq!(ruler.to_pixel(1.0), 0.0);
        assert_eq!(texts(&ruler, 40.0)[0], "0%");
        assert_eq!(ruler.break_position(), Some(364.0));
        let without = AxisMapping::new(&axis(Scale::Log, Form::Percent), &[0.01, 1.0], 400.0, 0.0, ROOM);
        assert_eq!((without.break_position(), without.to_pixel(0.01)), (None, 400.0));
    }

    #[test]
    fn unusual_values_have_a_position() {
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
                let ruler = AxisMapping::new(&axis(scale.clone(), Form::Plain), values, 0.0, 400.0, ROOM);
                let place = ruler.to_pixel(values.first().copied().filter(|v| v.is_finite()).unwrap_or(1.0));
                assert!((0.0..=400.0).contains(&place), "{scale:?} {values:?}: {place}");
                assert!(ruler.ticks(60.0).len() < 1100, "{scale:?} {values:?}");
            }
        }
    }

    #[test]
    fn numbers_have_the_digits_they_need() {
        assert_eq!(format_tick(1234567.0, Form::Plain, 1.0), "1,234,567");
        assert_eq!(format_tick(0.25, Form::Plain, 0.05), "0.25");
        assert_eq!(format_tick(0.962, Form::Percent, 0.002), "96.2%");
        assert_eq!(format_tick(-2.5, Form::Plain, 0.5), "−2.5");
        assert_eq!(format_tick(-1e-12, Form::Plain, 0.5), "0.0");
        assert_eq!(format_tick(0.0001, Form::Percent, 0.0001), "0.01%");
    }
}
