//! Inverse transform sampling: maps 64 random bits to an integer from a [`Dist`].
//!
//! The bits represent a position in [0, 1). The inverse CDF is tabulated in 4,096 linearly interpolated cells. The
//! exact function is used in the upper tail, and in end cells where interpolation is too coarse. A draw takes a few
//! nanoseconds.

use super::dist::{Dist, VALUE_MAX, interpolate, total_weight};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const CELL_BITS: u32 = 12;
const CELLS: usize = 1 << CELL_BITS;
/// The number of cells in the upper tail that are always exact: the last 1/64 of all draws.
const TAIL_CELLS: usize = 64;
/// A cell uses the exact function if the relative error of linear interpolation is greater than this.
const MAX_INTERPOLATION_ERROR: f64 = 1e-4;
/// The maximum number of exact cells at either end; beyond them the error is harmless.
const MAX_EXACT_CELLS: usize = CELLS / 8;
/// The sentinel for an edge that is not yet computed. Exceeds every valid value.
const UNCOMPUTED: u64 = u64::MAX;

/// A sampler for one distribution. Cloning is cheap, because tables are shared.
#[derive(Clone, Debug)]
pub struct Sampler(Inner);

/// Samplers shared between runs, so that their quantile tables are computed only once.
#[derive(Clone, Debug, Default)]
pub(crate) struct SamplerCache(Vec<(Dist, Sampler)>);

impl SamplerCache {
    /// Compiles each distinct distribution once.
    pub(crate) fn from_dists<'a>(dists: impl IntoIterator<Item = &'a Dist>) -> SamplerCache {
        let mut cache = SamplerCache::default();
        for dist in dists {
            if cache.find(dist).is_none() {
                cache.0.push((dist.clone(), dist.compile()));
            }
        }
        cache
    }

    /// Returns the cached sampler for `dist`, or compiles a new one. Both yield identical values.
    pub(crate) fn get(&self, dist: &Dist) -> Sampler {
        self.find(dist).cloned().unwrap_or_else(|| dist.compile())
    }

    fn find(&self, dist: &Dist) -> Option<&Sampler> {
        self.0.iter().find(|(cached, _)| cached == dist).map(|(_, sampler)| sampler)
    }
}

#[derive(Clone, Debug)]
enum Inner {
    Constant(u64),
    Uniform {
        min: u64,
        count_less_1: u64,
    },
    Table(Arc<Table>),
    Points(Arc<[(f64, f64)]>),
    Pick(Arc<[u64]>),
    Mixture(Arc<[Component]>),
    /// Shared samples are shifted or scaled after each draw, to avoid copying them.
    Shifted(u64, Arc<Sampler>),
    Scaled(f64, Arc<Sampler>),
}

#[derive(Debug)]
struct Table {
    /// The quantiles at the cell edges, computed lazily because most runs need few. Racing threads compute identical
    /// values.
    edges: [AtomicU64; CELLS + 1],
    /// Positions outside `exact_below..exact_from` use the exact quantile function.
    exact_below: u64,
    exact_from: u64,
    dist: Dist,
}

#[derive(Debug)]
struct Component {
    /// The first position that selects this component.
    first: u64,
    last: u64,
    /// 2^128 / (number of positions that select this component), rounded down. Rescales those positions to 64 bits.
    stretch: u128,
    sampler: Sampler,
}

impl Sampler {
    pub(super) fn new(dist: &Dist) -> Sampler {
        Sampler::from_simplified(&simplify(dist))
    }

    fn from_simplified(dist: &Dist) -> Sampler {
        Sampler(match dist {
            Dist::Constant(value) => Inner::Constant((*value).min(VALUE_MAX)),
            Dist::Uniform { min, max } if min == max => Inner::Constant((*min).min(VALUE_MAX)),
            Dist::Uniform { min, max } => Inner::Uniform { min: *min, count_less_1: max - min },
            Dist::Mixture(parts) => return mixture(parts),
            Dist::Quantiles(points) => Inner::Points(points.as_slice().into()),
            Dist::Samples(samples) => return Sampler::from_monotonic(Inner::Pick(samples.values.clone())),
            Dist::Shifted { by, of } if is_empirical(of) => {
                return Sampler::from_monotonic(Inner::Shifted(*by, Sampler::from_simplified(of).into()));
            }
            Dist::Scaled { by, of } if is_empirical(of) => {
                return Sampler::from_monotonic(Inner::Scaled(*by, Sampler::from_simplified(of).into()));
            }
            _ => Inner::Table(Arc::new(Table::new(dist))),
        })
    }

    /// Wraps a monotonic sampler, reducing it to a constant if its extremes are equal.
    fn from_monotonic(inner: Inner) -> Sampler {
        let sampler = Sampler(inner);
        let min_value = sampler.sample(0);
        if min_value == sampler.sample(u64::MAX) { Sampler(Inner::Constant(min_value)) } else { sampler }
    }

    /// Maps `bits` deterministically to a value in nanoseconds or bytes, at most `i64::MAX`.
    #[inline(always)]
    pub fn sample(&self, bits: u64) -> u64 {
        match &self.0 {
            Inner::Table(table) => table.sample(bits),
            Inner::Constant(value) => *value,
            _ => self.sample_slow(bits),
        }
    }

    fn sample_slow(&self, bits: u64) -> u64 {
        match &self.0 {
            Inner::Table(_) | Inner::Constant(_) => unreachable!("handled by `sample`"),
            Inner::Mixture(parts) => {
                let index = parts.iter().position(|part| bits <= part.last);
                let part = &parts[index.expect("the parts of a mixture cover all bits")];
                part.sampler.sample(part.stretch(bits))
            }
            Inner::Uniform { min, count_less_1 } => (*min + scale_to_range(bits, *count_less_1)).min(VALUE_MAX),
            Inner::Shifted(amount, inner) => inner.sample(bits).saturating_add(*amount).min(VALUE_MAX),
            Inner::Scaled(amount, inner) => round_and_clamp(inner.sample(bits) as f64 * amount),
            Inner::Points(points) => round_and_clamp(interpolate(points, position(bits).0)),
            Inner::Pick(values) => values[scale_to_range(bits, values.len() as u64 - 1) as usize],
        }
    }

    /// Returns whether every sample is 0.
    pub fn is_zero(&self) -> bool {
        self.constant() == Some(0)
    }

    /// Returns the value if the sampler is constant.
    #[inline]
    pub fn constant(&self) -> Option<u64> {
        match self.0 {
            Inner::Constant(value) => Some(value),
            _ => None,
        }
    }
}

impl Table {
    fn new(dist: &Dist) -> Table {
        let edges = [const { AtomicU64::new(UNCOMPUTED) }; CELLS + 1];
        let mut table = Table { edges, exact_below: 0, exact_from: 0, dist: dist.clone() };
        let is_nearly_linear = |cell: usize| {
            let middle = table.quantile_at(cell as f64 + 0.5);
            let interpolated = 0.5 * (table.edge(cell) as f64 + table.edge(cell + 1) as f64);
            (interpolated - middle).abs() <= MAX_INTERPOLATION_ERROR * middle + 1.0
        };
        let low = (0..MAX_EXACT_CELLS).find(|&cell| is_nearly_linear(cell)).unwrap_or(MAX_EXACT_CELLS);
        let high =
            (TAIL_CELLS..MAX_EXACT_CELLS).find(|&cells| is_nearly_linear(CELLS - cells - 1)).unwrap_or(MAX_EXACT_CELLS);
        let edge_bits = |cell: usize| (cell as u64) << (64 - CELL_BITS);
        table.exact_below = edge_bits(low);
        table.exact_from = edge_bits(CELLS - high);
        table
    }

    /// Returns the quantile at a position measured in cells.
    fn quantile_at(&self, cells: f64) -> f64 {
        let p = cells / CELLS as f64;
        self.dist.quantile_with_complement(p, 1.0 - p)
    }

    #[inline]
    fn edge(&self, cell: usize) -> u64 {
        match self.edges[cell].load(Ordering::Relaxed) {
            UNCOMPUTED => self.compute_edge(cell),
            edge => edge,
        }
    }

    #[cold]
    fn compute_edge(&self, cell: usize) -> u64 {
        let edge = round_and_clamp(self.quantile_at(cell as f64));
        self.edges[cell].store(edge, Ordering::Relaxed);
        edge
    }

    #[inline(always)]
    fn sample(&self, bits: u64) -> u64 {
        if bits < self.exact_below || bits >= self.exact_from {
            return self.exact(bits);
        }
        let cell = (bits >> (64 - CELL_BITS)) as usize;
        let mut low = self.edges[cell].load(Ordering::Relaxed);
        let mut high = self.edges[cell + 1].load(Ordering::Relaxed);
        if low | high > VALUE_MAX {
            (low, high) = (self.edge(cell), self.edge(cell + 1));
        }
        low + scale_to_range(bits << CELL_BITS, high - low)
    }

    #[cold]
    fn exact(&self, bits: u64) -> u64 {
        let (p, q) = position(bits);
        round_and_clamp(self.dist.quantile_with_complement(p, q))
    }
}

impl Component {
    /// Stretches the positions that select this component to all 64 bits.
    #[inline]
    fn stretch(&self, bits: u64) -> u64 {
        let offset = bits - self.first;
        // Below 2^128, because `offset` is less than the number of positions.
        (u128::from(offset).wrapping_mul(self.stretch) >> 64) as u64
    }
}

fn mixture(parts: &[(f64, Dist)]) -> Sampler {
    const POSITION_COUNT: u128 = 1 << 64;
    let total = total_weight(parts);
    let nonzero_parts: Vec<_> = parts.iter().filter(|(weight, _)| *weight > 0.0).collect();
    if let [(_, only)] = nonzero_parts.as_slice() {
        return Sampler::from_simplified(only);
    }
    let mut table = Vec::new();
    let mut sum = 0.0;
    let mut first = 0u128;
    for (index, (weight, dist)) in nonzero_parts.iter().enumerate() {
        sum += weight / total;
        // The last part ends at the last position, whatever the rounding.
        let end = if index + 1 == nonzero_parts.len() {
            POSITION_COUNT
        } else {
            ((sum * POSITION_COUNT as f64) as u128).min(POSITION_COUNT)
        };
        // A weight too small for a single position is never drawn.
        if end > first {
            table.push(Component {
                first: first as u64,
                last: (end - 1) as u64,
                stretch: two_to_128_over(end - first),
                sampler: Sampler::from_simplified(dist),
            });
            first = end;
        }
    }
    Sampler(Inner::Mixture(table.into()))
}

/// Returns 2^128 / `count`, rounded down, or 0 for a count of 1, which needs no rescaling.
fn two_to_128_over(count: u128) -> u128 {
    if count == 1 {
        return 0;
    }
    let quotient = u128::MAX / count;
    let remainder = u128::MAX % count;
    quotient + u128::from(remainder + 1 == count)
}

/// Pushes shifts and scale factors down into mixtures and lists, so that each component keeps its specialised sampler.
fn simplify(dist: &Dist) -> Dist {
    match dist {
        Dist::Mixture(parts) => Dist::Mixture(parts.iter().map(|(weight, part)| (*weight, simplify(part))).collect()),
        Dist::Scaled { by: 0.0, .. } => Dist::Constant(0),
        Dist::Shifted { by, of } => {
            push_transform(simplify(of), |value| value.saturating_add(*by), &|value| value + *by as f64, &|of| {
                Dist::Shifted { by: *by, of: Box::new(of) }
            })
        }
        Dist::Scaled { by, of } => {
            push_transform(simplify(of), |value| round_and_clamp(value as f64 * by), &|value| value * by, &|of| {
                Dist::Scaled { by: *by, of: Box::new(of) }
            })
        }
        _ => dist.clone(),
    }
}

fn is_empirical(dist: &Dist) -> bool {
    match dist {
        Dist::Shifted { of, .. } | Dist::Scaled { of, .. } => is_empirical(of),
        _ => matches!(dist, Dist::Samples(_)),
    }
}

/// Pushes one shift or scale factor into `inner`. `map_int` and `map_float` transform values, and `wrap` transforms a
/// distribution that cannot absorb the operation.
fn push_transform(
    inner: Dist,
    map_int: impl Fn(u64) -> u64,
    map_float: &dyn Fn(f64) -> f64,
    wrap: &dyn Fn(Dist) -> Dist,
) -> Dist {
    match inner {
        Dist::Constant(value) => Dist::Constant(map_int(value)),
        Dist::Uniform { min, max } if map_int(max).saturating_sub(map_int(min)) == max - min => {
            Dist::Uniform { min: map_int(min), max: map_int(max) }
        }
        // Linear interpolation would blur the steps of a short range.
        Dist::Uniform { min, max } if max - min < CELLS as u64 => {
            Dist::Samples((min..=max).map(map_int).collect::<Vec<_>>().into())
        }
        Dist::Quantiles(points) => {
            Dist::Quantiles(points.into_iter().map(|(p, value)| (p, map_float(value))).collect())
        }
        Dist::Mixture(parts) => {
            Dist::Mixture(parts.into_iter().map(|(weight, part)| (weight, simplify(&wrap(part)))).collect())
        }
        other => wrap(other),
    }
}

/// Converts `bits` to a probability and its complement, both non-zero and at full precision.
fn position(bits: u64) -> (f64, f64) {
    const SCALE: f64 = 1.0 / (1u128 << 64) as f64;
    ((bits as f64 + 0.5) * SCALE, (!bits as f64 + 0.5) * SCALE)
}

/// Maps `bits` monotonically to `0..=max`.
#[inline]
fn scale_to_range(bits: u64, max: u64) -> u64 {
    ((u128::from(bits) * (u128::from(max) + 1)) >> 64) as u64
}

/// Rounds `value` and clamps it to `VALUE_MAX`.
fn round_and_clamp(value: f64) -> u64 {
    // The cast saturates, even for infinity.
    (value.round() as u64).min(VALUE_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::math;
    use crate::kernel::rng::{Keyed, Purpose, Stream};

    #[test]
    fn draws_follow_the_distribution() {
        let sampler = Dist::Exponential { mean: 1e6 }.compile();
        let keyed = Keyed::new(7);
        let draws = 100_000;
        let sum: u64 = (0..draws).map(|op| sampler.sample(keyed.bits(Purpose::Delay, op, 0))).sum();
        let mean = sum as f64 / draws as f64;
        assert!((mean - 1e6).abs() < 4.5 * 1e6 / math::sqrt(draws as f64), "the mean is 1 ms, not {mean} ns");
    }

    /// Returns examples of the continuous distributions.
    fn continuous() -> Vec<Dist> {
        let exponential = Dist::Exponential { mean: 1e6 };
        vec![
            exponential.clone(),
            Dist::Normal { mean: 1e6, sd: 2e5 },
            Dist::Normal { mean: 1e6, sd: 2e6 },
            Dist::Lognormal { median: 1e6, sigma: 1.0 },
            Dist::Pareto { scale: 235_000.0, shape: 10.0 },
            Dist::Pareto { scale: 1_050_000.0, shape: 1.51 },
            Dist::Pareto { scale: 1e5, shape: 0.5 },
            Dist::Weibull { scale: 1e6, shape: 0.5 },
            Dist::Weibull { scale: 1e6, shape: 3.0 },
            Dist::Gamma { shape: 0.5, mean: 1e6 },
            Dist::Gamma { shape: 4.2, mean: 1e6 },
            Dist::Quantiles(vec![(0.0, 1e5), (0.5, 1e6), (0.99, 4e6), (0.999, 9e6), (1.0, 2e7)]),
            Dist::Shifted { by: 75_000_000, of: Box::new(exponential.clone()) },
            Dist::Scaled { by: 0.25, of: Box::new(Dist::Shifted { by: 100, of: Box::new(exponential) }) },
        ]
    }

    #[test]
    fn samples_match_exact_quantiles() {
        let mut rng = Stream::new(1, Purpose::Chaos, 3);
        for dist in continuous() {
            let sampler = dist.compile();
            for step in 0..20_000 {
                let shift = rng.below(50);
                let bits = match step % 4 {
                    0 => rng.bits(),
                    1 => rng.bits() >> shift,
                    2 => !(rng.bits() >> shift),
                    _ => (rng.below(CELLS as u64) << (64 - CELL_BITS)).wrapping_sub(rng.below(3)),
                };
                let (p, q) = position(bits);
                let expected = dist.quantile_with_complement(p, q).min(VALUE_MAX as f64);
                let actual = sampler.sample(bits) as f64;
                assert!(
                    (actual - expected).abs() <= 2.0 * MAX_INTERPOLATION_ERROR * expected + 2.0,
                    "{dist:?} at {p}: {actual}, not {expected}"
                );
            }
        }
    }

    #[test]
    fn samples_are_monotonic_in_bits() {
        for dist in continuous() {
            let sampler = dist.compile();
            let mut previous = 0;
            for i in 0..200_000u64 {
                let value = sampler.sample(i * (u64::MAX / 200_000));
                // An interpolated cell may end slightly above the start of an adjacent exact cell.
                assert!(
                    value as f64 >= previous as f64 * (1.0 - 2.0 * MAX_INTERPOLATION_ERROR),
                    "{dist:?} falls at {i}"
                );
                previous = value;
            }
        }
    }

    /// Checks the sampled fractions above P50 to P99.99 against the CDF.
    fn assert_tails_match(dist: &Dist, draws: u64) {
        let sampler = dist.compile();
        let mut rng = Stream::new(11, Purpose::Chaos, 4);
        let mut values: Vec<u64> = (0..draws).map(|_| sampler.sample(rng.bits())).collect();
        values.sort_unstable();
        for beyond in [0.5, 0.1, 0.01, 0.001, 0.0001] {
            let threshold = dist.upper_quantile(beyond).round();
            let expected = dist.cdf_both(threshold).1;
            let count = draws - values.partition_point(|&value| value as f64 <= threshold) as u64;
            let share = count as f64 / draws as f64;
            // Rounding to whole numbers is far below the sampling error.
            let tolerance = 4.5 * math::sqrt(beyond / draws as f64);
            assert!((share - expected).abs() <= tolerance, "{dist:?}: {share} lies beyond {threshold}, not {expected}");
        }
    }

    #[test]
    fn tail_fractions_match_cdf() {
        for dist in continuous() {
            assert_tails_match(&dist, 300_000);
        }
        for dist in [
            Dist::lnkd_ssd(),
            Dist::lnkd_disk_write(),
            Dist::ymmr_write(3.5),
            Dist::ymmr_other(),
            Dist::Shifted { by: 75_000_000, of: Box::new(Dist::lnkd_disk_write()) },
            Dist::Uniform { min: 5, max: 1_000_000 },
        ] {
            assert_tails_match(&dist, 300_000);
        }
    }

    #[test]
    fn published_fits_have_expected_means() {
        // Share × scale × shape / (shape - 1) + share / rate, by hand, in milliseconds.
        for (dist, mean) in [
            (Dist::lnkd_ssd(), 0.291_077),
            (Dist::lnkd_disk_write(), 4.569_316),
            (Dist::ymmr_write(3.5), 25.729_514),
            (Dist::ymmr_other(), 2.828_571),
        ] {
            assert!((dist.mean() / 1e6 - mean).abs() < 2e-5, "{dist:?} has mean {}", dist.mean() / 1e6);
        }
    }

    #[test]
    fn cdfs_match_rand_distr() {
        use rand_distr::Distribution;
        let mut rng = <rand_chacha::ChaCha8Rng as rand_chacha::rand_core::SeedableRng>::seed_from_u64(5);
        let mut compare = |dist: Dist, other: &dyn Fn(&mut rand_chacha::ChaCha8Rng) -> f64| {
            const DRAWS: usize = 50_000;
            let mut values: Vec<f64> = (0..DRAWS).map(|_| other(&mut rng)).collect();
            values.sort_by(f64::total_cmp);
            let distance = values.iter().enumerate().map(|(i, &x)| (dist.cdf(x) - i as f64 / DRAWS as f64).abs());
            let distance = distance.fold(0.0, f64::max) * math::sqrt(DRAWS as f64);
            // Kolmogorov–Smirnov test: 2.3 is exceeded with probability 1/20,000.
            assert!(distance < 2.3, "{dist:?} is {distance} away");
        };
        let exponential = rand_distr::Exp::new(1e-6).expect("a rate");
        compare(Dist::Exponential { mean: 1e6 }, &|rng| exponential.sample(rng));
        let gamma = rand_distr::Gamma::new(4.2, 1e6 / 4.2).expect("a gamma");
        compare(Dist::Gamma { shape: 4.2, mean: 1e6 }, &|rng| gamma.sample(rng));
        let small_gamma = rand_distr::Gamma::new(0.5, 2e6).expect("a gamma");
        compare(Dist::Gamma { shape: 0.5, mean: 1e6 }, &|rng| small_gamma.sample(rng));
        let weibull = rand_distr::Weibull::new(1e6, 0.5).expect("a Weibull");
        compare(Dist::Weibull { scale: 1e6, shape: 0.5 }, &|rng| weibull.sample(rng));
        let pareto = rand_distr::Pareto::new(1e6, 1.51).expect("a Pareto");
        compare(Dist::Pareto { scale: 1e6, shape: 1.51 }, &|rng| pareto.sample(rng));
        let lognormal = rand_distr::LogNormal::new(math::ln(1e6), 1.0).expect("a lognormal");
        compare(Dist::Lognormal { median: 1e6, sigma: 1.0 }, &|rng| lognormal.sample(rng));
        let normal = rand_distr::Normal::new(1e6, 1e6).expect("a normal");
        compare(Dist::Normal { mean: 1e6, sd: 1e6 }, &|rng| {
            loop {
                let x = normal.sample(rng);
                if x >= 0.0 {
                    return x;
                }
            }
        });
    }

    #[test]
    fn short_ranges_and_lists_are_unbiased() {
        let count = |dist: Dist, value: u64| {
            let sampler = dist.compile();
            let mut rng = Stream::new(3, Purpose::Chaos, 5);
            (0..60_000).filter(|_| sampler.sample(rng.bits()) == value).count() as f64
        };
        // For 60,000 draws, 4.5 standard deviations are 411 at p = 1/6 and 551 at p = 1/2.
        for face in 1..=6 {
            assert!((count(Dist::Uniform { min: 1, max: 6 }, face) - 1e4).abs() < 411.0);
            let dice = Dist::Scaled { by: 10.0, of: Box::new(Dist::Uniform { min: 1, max: 6 }) };
            assert!((count(dice, face * 10) - 1e4).abs() < 411.0);
        }
        assert!((count(Dist::Samples(vec![9, 4, 9, 5].into()), 9) - 3e4).abs() < 551.0);
    }

    #[test]
    fn mixture_components_cover_their_full_range() {
        let part = |min| Dist::Uniform { min, max: min + 999 };
        let weights = [(0.7, part(0)), (0.0, part(5_000)), (0.299, part(1_000)), (0.001, part(2_000))];
        let sampler = Dist::Mixture(weights.to_vec()).compile();
        let Inner::Mixture(parts) = &sampler.0 else { panic!("three parts make a mixture") };
        assert_eq!(parts.len(), 3, "a weight of 0 is never drawn");
        for part in parts.iter() {
            assert_eq!(part.stretch(part.first), 0);
            let count = u128::from(part.last - part.first) + 1;
            let step = ((1u128 << 64) / count) as u64;
            assert!(part.stretch(part.last) >= u64::MAX - step - 1, "the last position is at the top");
        }
        assert_eq!(sampler.sample(0), 0);
        assert_eq!(sampler.sample(parts[0].last), 999);
        assert_eq!(sampler.sample(parts[1].first), 1_000);
        assert_eq!(sampler.sample(u64::MAX), 2_999);
    }

    #[test]
    fn constants_are_detected_and_large_values_clamped() {
        assert_eq!(Dist::Constant(5).compile().constant(), Some(5));
        let zero = Dist::Scaled { by: 0.0, of: Box::new(Dist::Exponential { mean: 1.0 }) };
        assert!(zero.compile().is_zero());
        let transformed =
            Dist::Scaled { by: 2.0, of: Box::new(Dist::Shifted { by: 5, of: Box::new(Dist::Constant(1)) }) };
        assert_eq!(transformed.compile().constant(), Some(12));
        assert_eq!(Dist::Exponential { mean: 1.0 }.compile().constant(), None);
        assert_eq!(Dist::Pareto { scale: 1e9, shape: 0.1 }.compile().sample(u64::MAX), VALUE_MAX);
        assert_eq!(Dist::Uniform { min: 0, max: u64::MAX }.compile().sample(u64::MAX), VALUE_MAX);
        let far = Dist::Shifted { by: u64::MAX, of: Box::new(Dist::Constant(1)) };
        assert_eq!(far.compile().constant(), Some(VALUE_MAX));
    }

    /// Every simulated delay depends on these values, so changing them changes all results.
    #[test]
    fn samples_match_golden_values() {
        let golden: Vec<[u64; 4]> = vec![
            [0, 73_766, 1_112_036, 16_635_532],
            [7_310, 706_487, 1_088_597, 2_058_941],
            [0, 270_817, 2_494_779, 11_723_460],
            [5_018, 230_486, 1_557_347, 199_278_648],
            [235_000, 236_739, 262_642, 1_240_337],
            [1_050_000, 1_102_568, 2_192_927, 63_939_908_671],
            [100_000, 115_897, 924_489, 9_223_372_036_854_775_807],
            [0, 5_441, 1_236_622, 276_740_936],
            [3_906, 419_391, 1_036_032, 2_552_773],
            [0, 7_964, 953_268, 29_376_218],
            [10_483, 397_174, 1_143_624, 5_957_331],
            [100_000, 228_000, 2_047_619, 19_999_344],
            [75_000_000, 75_073_766, 76_112_036, 91_635_532],
            [25, 18_466, 278_034, 4_158_908],
            [1_050_000, 1_204_425, 3_464_477, 88_292_331],
        ];
        let kinds = continuous().into_iter().chain([Dist::lnkd_disk_write()]);
        let drawn: Vec<[u64; 4]> = kinds
            .map(|dist| {
                let sampler = dist.compile();
                [1 << 40, 0x1234_5678_9abc_def0, 0xabcd_ef01_2345_6789, !(1 << 40)].map(|bits| sampler.sample(bits))
            })
            .collect();
        assert_eq!(drawn, golden);
    }
}
