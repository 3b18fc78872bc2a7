//! Probability distributions of durations and sizes (see `docs/reference/distributions.md`).

use std::fmt::Debug;

use dynamo_sim_core::kernel::Span;

use super::super::decode::{Decode, Definitions, choice, object, words, wrong};
use super::super::errors::Errors;
use super::percentiles::Percentiles;
use crate::syntax::json::{Node, Value};
use crate::values::containers::Map;
use crate::values::numbers::Fraction;
use crate::values::scalars::{Rate, Size, parse_duration, parse_size};

/// The type of a distribution's values: durations or sizes.
pub trait Quantity: Decode + Clone + Copy + Debug + PartialEq + PartialOrd {
    /// The suffix of the schema names of distributions over this type.
    const TITLE: &'static str;
    /// Returns the value in nanoseconds or bytes.
    fn amount(self) -> u64;
    /// Creates the quantity from nanoseconds or bytes.
    fn of(amount: u64) -> Self;
    /// Parses the quantity, or returns an error message.
    fn parse(text: &str) -> Result<Self, String>;
}

impl Quantity for Span {
    const TITLE: &'static str = "OfDuration";
    fn amount(self) -> u64 {
        self.0
    }
    fn of(amount: u64) -> Span {
        Span(amount)
    }
    fn parse(text: &str) -> Result<Self, String> {
        parse_duration(text)
    }
}

impl Quantity for Size {
    const TITLE: &'static str = "OfSize";
    fn amount(self) -> u64 {
        self.0
    }
    fn of(amount: u64) -> Size {
        Size(amount)
    }
    fn parse(text: &str) -> Result<Self, String> {
        parse_size(text)
    }
}

choice! {
    /// A distribution of durations or sizes.
    pub enum DistSpec<T: Quantity> {
        plain "A constant." => Constant(T),
        /// Uniform between two bounds.
        uniform => Uniform(Uniform<T>),
        /// Exponential; takes either `mean` or `rate`.
        exponential => Exponential(Exponential<T>),
        /// Normal, cut off at 0.
        normal => Normal(Normal<T>),
        /// Lognormal; takes `median` and either `sigma` or `p99`.
        lognormal => Lognormal(Lognormal<T>),
        /// Pareto, a power law.
        pareto => Pareto(ScaleShape<T>),
        /// Weibull.
        weibull => Weibull(ScaleShape<T>),
        /// Gamma.
        gamma => Gamma(Gamma<T>),
        /// Samples from one of several distributions.
        mixture => Mixture(Vec<Part<T>>),
        /// Linear between given quantiles; takes either `points` or `file`.
        quantiles => Quantiles(Quantiles<T>),
        /// Samples from measured values.
        samples => Samples(Samples),
        /// Another distribution plus a constant.
        shifted => Shifted(Shifted<T>),
        /// Another distribution times a factor.
        scaled => Scaled(Scaled<T>),
        /// The fitted distributions from the paper on probabilistically bounded staleness. Only for delays; varies by
        /// leg (message type).
        published => Published(Published),
        /// A distribution for each leg (message type); `other` covers the rest. Only for delays.
        by_leg => ByLeg(Map<DistSpec<Span>>),
    }
    also "Interpolates lognormally between the given percentiles, such as `p50` and `p99.9`." percentiles(Percentiles<T>);
}

object! {
    /// The uniform distribution.
    pub struct Uniform<T: Quantity> {
        /// The lower bound.
        min: T,
        /// The upper bound.
        max: T,
    }
    check check_uniform;
}

fn check_uniform<T: Quantity>(value: &Uniform<T>, node: &Node, cx: &mut Errors) {
    if value.min > value.max {
        cx.error(&node.origin, "`min` must not be greater than `max`");
    } else if value.max.amount() == 0 {
        cx.error(&node.origin, "`max` must be greater than 0");
    }
}

object! {
    /// The exponential distribution.
    pub struct Exponential<T: Quantity> {
        /// The mean.
        mean: Option<T>,
        /// The inverse of the mean; only for durations.
        rate: Option<Rate>,
    }
    exactly_one ["mean", "rate"];
    check check_exponential;
}

fn check_exponential<T: Quantity>(value: &Exponential<T>, node: &Node, cx: &mut Errors) {
    if value.rate.is_some() && T::TITLE == Size::TITLE {
        cx.error(&node.origin, "a size distribution cannot have a rate; set `mean` instead");
    }
    if value.rate.is_some_and(|rate| rate.events <= 0.0) {
        cx.error(&node.origin, "`rate` must be greater than 0");
    }
}

object! {
    /// The normal distribution, cut off at 0.
    pub struct Normal<T: Quantity> {
        /// The mean before the cut-off.
        mean: T,
        /// The standard deviation before the cut-off.
        sd: T,
    }
}

object! {
    /// The lognormal distribution.
    pub struct Lognormal<T: Quantity> {
        /// The median.
        median: T,
        /// The standard deviation of the logarithm.
        sigma: Option<f64>,
        /// The 99th percentile.
        p99: Option<T>,
    }
    exactly_one ["sigma", "p99"];
    check check_lognormal;
}

fn check_lognormal<T: Quantity>(value: &Lognormal<T>, node: &Node, cx: &mut Errors) {
    if value.median.amount() == 0 {
        cx.error(&node.origin, "`median` must be greater than 0");
    }
    if value.p99.is_some_and(|p99| p99 < value.median) {
        cx.error(&node.origin, "`p99` must not be less than `median`");
    }
}

object! {
    /// A distribution with a scale and a shape parameter.
    pub struct ScaleShape<T: Quantity> {
        /// The scale parameter; for Pareto, the minimum.
        scale: T,
        /// The shape parameter; a smaller one gives a heavier tail.
        shape: f64,
    }
    check check_scale_shape;
}

fn check_scale_shape<T: Quantity>(value: &ScaleShape<T>, node: &Node, cx: &mut Errors) {
    check_positive_shape(value.shape, node, cx);
    if value.scale.amount() == 0 {
        cx.error(&node.origin, "`scale` must be greater than 0");
    }
}

fn check_positive_shape(shape: f64, node: &Node, cx: &mut Errors) {
    if shape <= 0.0 {
        let origin = node.get("shape").map_or(&node.origin, |shape| &shape.origin);
        cx.within("shape", |cx| cx.error(origin, "must be greater than 0, got 0"));
    }
}

object! {
    /// The gamma distribution.
    pub struct Gamma<T: Quantity> {
        /// The shape parameter.
        shape: f64,
        /// The mean.
        mean: T,
    }
    check check_gamma;
}

impl<T: Quantity> Gamma<T> {
    /// Returns whether to sample from a normal distribution with the same mean and variance instead. The cost of a
    /// gamma quantile grows with the square root of the shape, and at this threshold the skewness is only 0.02.
    pub(crate) fn is_nearly_normal(&self) -> bool {
        self.shape > 10_000.0
    }
}

fn check_gamma<T: Quantity>(value: &Gamma<T>, node: &Node, cx: &mut Errors) {
    check_positive_shape(value.shape, node, cx);
}

object! {
    /// A component of a mixture.
    pub struct Part<T: Quantity> {
        /// The relative weight of this component.
        weight: f64,
        /// Its distribution.
        of: Box<DistSpec<T>>,
    }
}

object! {
    /// A distribution that is linear between given quantiles.
    pub struct Quantiles<T: Quantity> {
        /// `[fraction, value]` pairs, rising from fraction 0 to 1.
        points: Option<Vec<QuantilePoint<T>>>,
        /// A CSV file of the same points, relative to the scenario.
        file: Option<String>,
    }
    exactly_one ["points", "file"];
    check check_quantiles;
}

fn check_quantiles<T: Quantity>(value: &Quantiles<T>, node: &Node, cx: &mut Errors) {
    if let Some(points) = &value.points
        && let Err(message) = check_points(points)
    {
        cx.error(&node.origin, message);
    }
}

/// Checks that `points` form a quantile function: fractions increase from 0 to 1, and values never decrease.
pub(crate) fn check_points<T: Quantity>(points: &[QuantilePoint<T>]) -> Result<(), String> {
    let (Some(first), Some(last)) = (points.first(), points.last()) else {
        return Err("the list of points is empty".into());
    };
    if first.at.0 != 0.0 || last.at.0 != 1.0 || points.len() < 2 {
        return Err(format!("the quantiles must range from 0 to 1, got {} to {}", first.at.0, last.at.0));
    }
    match points.windows(2).position(|pair| pair[0].at >= pair[1].at || pair[0].value > pair[1].value) {
        Some(index) => Err(format!(
            "the points must be in increasing order, but the point at quantile {} is out of order",
            points[index + 1].at.0
        )),
        None => Ok(()),
    }
}

/// A point of a quantile function: `[0.99, "20ms"]`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct QuantilePoint<T> {
    /// The cumulative probability.
    pub at: Fraction,
    /// The value at that probability.
    pub value: T,
}

impl<T: Quantity> Decode for QuantilePoint<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::List(pair) if pair.len() == 2 => {
                let at = cx.within("0", |cx| Fraction::decode(&pair[0], cx));
                let value = cx.within("1", |cx| T::decode(&pair[1], cx));
                at.zip(value).map(|(at, value)| QuantilePoint { at, value })
            }
            _ => wrong(node, cx, "invalid point", "[fraction, value]"),
        }
    }
    fn encode(&self) -> serde_json::Value {
        serde_json::json!([self.at.encode(), self.value.encode()])
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        let items = serde_json::json!([Fraction::schema(defs), T::schema(defs)]);
        serde_json::json!({ "type": "array", "prefixItems": items, "minItems": 2, "maxItems": 2 })
    }
}

object! {
    /// Measured values.
    pub struct Samples {
        /// A list of values or an HdrHistogram log, relative to the scenario.
        file: String,
        /// Selects one of several tags in a log.
        tag: Option<String>,
    }
}

object! {
    /// A data file.
    pub struct FileRef {
        /// The file name, relative to the scenario.
        file: String,
    }
}

object! {
    /// Another distribution plus a constant.
    pub struct Shifted<T: Quantity> {
        /// The constant.
        by: T,
        /// The distribution.
        of: Box<DistSpec<T>>,
    }
}

object! {
    /// Another distribution times a factor.
    pub struct Scaled<T: Quantity> {
        /// The factor.
        by: f64,
        /// The distribution.
        of: Box<DistSpec<T>>,
    }
}

object! {
    /// A published latency fit.
    pub struct Published {
        /// The environment whose latencies were fitted.
        fit: Fit,
    }
}

words! {
    /// The environments of the paper on probabilistically bounded staleness.
    pub enum Fit {
        /// LinkedIn, SSDs.
        LnkdSsd = "lnkd_ssd",
        /// LinkedIn, spinning disks.
        LnkdDisk = "lnkd_disk",
        /// Yammer's Riak, with the fit that matches the paper's table.
        Ymmr = "ymmr",
        /// Yammer's Riak, with the parameters as printed in the paper.
        YmmrAsPrinted = "ymmr_as_printed",
    }
}
