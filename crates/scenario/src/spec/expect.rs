//! The `measure`, `expect` and `sweep` sections (see `docs/reference/expectations.md` and `sweep.md`).

use dynamo_sim_core::check::{Comparison, SeedAggregation};
// The schema takes its name from the type.
pub use dynamo_sim_core::cluster::MeasurementConfig as Measure;
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, decode_word, decoded, object, words, wrong};
use super::super::errors::Errors;
use crate::syntax::json::{Node, Origin, Value};
use crate::values::containers::{Map, OneOrMany};
use crate::values::names::{Name, Selector};
use crate::values::numbers::{Fraction, Seeds};

object! {
    /// How results are measured.
    spells Measure {
        /// The resolution of the timeline. If omitted, it is increased as needed to keep a run within 10 000 rows.
        bucket: Span = "1s",
        /// The period over which `imbalanced` compares loads.
        load_window: Span = "30min",
        /// How far a node's load may deviate from the mean before it counts as imbalanced.
        load_tolerance: f64 = 0.15,
        /// The fraction of keys whose replicas must agree for `convergence.time`.
        converged_share: f64 as Fraction = 1.0,
        /// The maximum number of states per operation that the linearizability check may visit.
        check_budget: u64 = 1000000,
        /// Runs the judge (checker).
        judge: bool = true,
        /// A single run writes `history.jsonl`, as with `run --history`.
        history: bool = false,
        /// Ends `settle` early once the cluster has settled, as `check` does.
        until_settled: bool = false,
    }
}

object! {
    /// An expectation (assertion) about a metric or a property.
    pub struct Expectation {
        /// The path of a metric.
        metric: Option<String>,
        /// The metric must be at least this.
        at_least: Option<Bounds>,
        /// The metric must be at most this.
        at_most: Option<Bounds>,
        /// The metric must be greater than this.
        above: Option<Bounds>,
        /// The metric must be less than this.
        below: Option<Bounds>,
        /// The metric must be exactly this.
        equals: Option<Bounds>,
        /// The metric must be close to this, with the tolerance `within`.
        close_to: Option<Bounds>,
        /// The tolerance of `close_to`: `"2%"`, a value in the metric's unit, or standard errors such as `"4se"`.
        within: Option<Scalar>,
        /// Measures in this window. Default: `all`.
        window: Option<Name>,
        /// Measures one client group: operations, staleness, sessions, siblings.
        client: Option<Name>,
        /// Measures the clients in one region: operations, staleness, siblings.
        region: Option<Name>,
        /// Measures these nodes: load, hints, queues, detection.
        node: Option<Selector>,
        /// Measures one fault.
        step: Option<Name>,
        /// Applies only to these settings (configurations) of the sweep.
        where_ "where": Option<Where>,
        /// Compares with another measurement, paired by seed. The bounds apply to the comparison.
        versus: Option<Versus>,
        /// The name of an axis; bounds may then be lists with one value per point.
        along: Option<Name>,
        /// How the seeds are combined.
        over: Option<SeedAggregation>,
        /// The name of a property, or `"all"` for those that the configuration guarantees.
        property: Option<String>,
        /// With `"break"`, a violation must be found in at least one seed, or in more if `over` requires it.
        must: Option<Must>,
        /// The id of the claim that this result supports.
        claim: Option<String>,
        /// The names of the notices despite which this expectation may pass.
        accept: OneOrMany<AcceptedDoubt> = [],
    }
    exactly_one ["metric", "property"];
    at_most_one ["client", "region"];
}

impl Expectation {
    /// Creates an expectation about the property `name`.
    pub fn of_property(name: &str, must: Option<Must>) -> Expectation {
        let base = decoded(&json!({ "property": name })).expect("everything else has a default");
        Expectation { must, ..base }
    }

    /// Returns all bound fields, whether or not they are set.
    pub fn bounds_mut(&mut self) -> [&mut Option<Bounds>; 6] {
        let Expectation { at_least, at_most, above, below, equals, close_to, .. } = self;
        [at_least, at_most, above, below, equals, close_to]
    }
}

/// A kind of notice that would otherwise put expectations in doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcceptedDoubt(pub NoticeKind);

impl Decode for AcceptedDoubt {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let names: Vec<_> = NoticeKind::DOUBTS.iter().map(|kind| (kind.name(), AcceptedDoubt(*kind))).collect();
        decode_word(node, &names, cx)
    }

    fn encode(&self) -> Json {
        json!(self.0.name())
    }

    fn schema(_: &mut Definitions) -> Json {
        json!({ "enum": NoticeKind::DOUBTS.iter().map(|kind| kind.name()).collect::<Vec<_>>() })
    }
}

/// The value of a bound, or one value for each point of an axis. `None` skips that point.
pub type Bounds = OneOrMany<Option<Scalar>>;

/// A filter on settings, which maps each axis to one or more values or labels.
pub type Where = Map<OneOrMany<Scalar>>;

/// A number, string or boolean.
#[derive(Clone, Debug, PartialEq)]
pub enum Scalar {
    /// A number, in its original spelling.
    Number(String),
    /// A string.
    Text(String),
    /// A boolean.
    Bool(bool),
}

impl Scalar {
    /// Formats the value for results and messages.
    pub fn label(&self) -> String {
        match self {
            Scalar::Number(text) | Scalar::Text(text) => text.clone(),
            Scalar::Bool(value) => value.to_string(),
        }
    }

    /// Returns whether two values are equal. Numbers are compared numerically, so `1.0` equals `1`.
    pub fn same_as(&self, other: &Scalar) -> bool {
        match (self, other) {
            (Scalar::Number(a), Scalar::Number(b)) => {
                a == b || matches!((a.parse::<f64>(), b.parse::<f64>()), (Ok(a), Ok(b)) if a == b)
            }
            _ => self == other,
        }
    }
}

impl Decode for Scalar {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Number(text) => Some(Scalar::Number(text.clone())),
            Value::Text(text) => Some(Scalar::Text(text.clone())),
            Value::Bool(value) => Some(Scalar::Bool(*value)),
            _ => wrong(node, cx, "invalid type", "a number, a string or a boolean"),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Scalar::Number(text) => Node::new(Value::Number(text.clone()), Origin::Nowhere).to_json(),
            Scalar::Text(text) => json!(text),
            Scalar::Bool(value) => json!(value),
        }
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": ["number", "string", "boolean"] })
    }
}

object! {
    /// The measurement that an expectation compares with; omitted fields are the same on both sides.
    pub struct Versus {
        /// The other metric.
        metric: Option<String>,
        /// The other window.
        window: Option<Name>,
        /// The other client group.
        client: Option<Name>,
        /// The other nodes.
        node: Option<Selector>,
        /// The other settings.
        where_ "where": Option<Where>,
        /// This measurement divided by the other, or minus the other.
        as_ "as": Comparison = "ratio",
    }
}

words! {
    /// Whether a property is expected to hold.
    pub enum Must {
        /// No seed may violate it.
        Hold = "hold",
        /// A violation must be found.
        Break = "break",
    }
}

object! {
    /// A fraction of the seeds.
    pub struct OverShare {
        /// The fraction of the seeds that must pass: `{"share": 0.99}`.
        share: Fraction,
    }
}

const OVER_KEYWORDS: [(&str, SeedAggregation); 4] = [
    ("each", SeedAggregation::Each),
    ("mean", SeedAggregation::Mean),
    ("median", SeedAggregation::Median),
    ("some", SeedAggregation::Some),
];

impl Decode for SeedAggregation {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Map(_) => OverShare::decode(node, cx).map(|over| SeedAggregation::Share(over.share.0)),
            _ => decode_word(node, &OVER_KEYWORDS, cx),
        }
    }
    fn encode(&self) -> Json {
        match (self, OVER_KEYWORDS.iter().find(|(_, over)| over == self)) {
            (SeedAggregation::Share(share), _) => OverShare { share: Fraction(*share) }.encode(),
            (_, word) => json!(word.expect("every other form has a word").0),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "enum": OVER_KEYWORDS.map(|(word, _)| word) }, OverShare::schema(defs)] })
    }
}

object! {
    /// The seeds and the fields to sweep over.
    pub struct Sweep {
        /// A count, starting at `seed`, or a range such as `"1..20"`.
        seeds: Seeds = 1,
        /// The settings are all combinations of the axes' points; the last axis varies fastest.
        axes: Vec<Axis> = [],
    }
}

object! {
    /// A dimension of a sweep.
    pub struct Axis {
        /// Names the axis in expectations, columns and plots.
        name: Name,
        /// The field that varies.
        path: Option<String>,
        /// The values of that field.
        values: Option<Vec<Scalar>>,
        /// Labelled sets of values, for fields that vary together.
        points: Option<Vec<Point>>,
        /// Treats the points as test cases that must all pass, rather than as alternatives.
        cases: bool = false,
    }
    exactly_one ["path", "points"];
    check check_axis;
}

fn check_axis(axis: &Axis, node: &Node, cx: &mut Errors) {
    if axis.path.is_some() != axis.values.is_some() {
        cx.error(&node.origin, "`path` and `values` must be set together");
    }
    let points = axis.values.as_ref().map(Vec::len).or(axis.points.as_ref().map(Vec::len));
    if points == Some(0) {
        cx.error(&node.origin, "an axis must have at least one point");
    }
}

object! {
    /// A point of an axis.
    pub struct Point {
        /// Names the point in expectations, columns and plots.
        label: String,
        /// The fields that the point sets.
        set: Map<Node>,
    }
}

words! {
    Comparison { Ratio = "ratio", Difference = "difference" }
}
