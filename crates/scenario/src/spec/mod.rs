//! The typed representation of a scenario file, as plain structs and enums.
//!
//! These types only mirror the file: names are not resolved, data files are not read, and cross-field validation is
//! left to `rules`. The doc comments in the declaration macros become the descriptions in the JSON Schema.

pub(crate) mod admission;
pub(crate) mod anti_entropy;
pub(crate) mod chaos;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod distribution;
pub(crate) mod driver;
pub(crate) mod expect;
pub(crate) mod failures;
pub(crate) mod faults;
mod handoff_ticks;
pub(crate) mod level_choice;
pub(crate) mod levels;
pub(crate) mod mechanisms;
pub(crate) mod network;
pub(crate) mod origins;
pub(crate) mod outcome;
pub(super) mod percentiles;
pub(crate) mod policy;
pub(crate) mod reads;
pub(crate) mod recovery_timing;
pub(crate) mod script;
pub(crate) mod show;
mod trace_contents;

pub use admission::AdmissionLimits;
pub(crate) use anti_entropy::AntiEntropyPolicies;
pub use chaos::*;
pub use clients::*;
pub use cluster::*;
pub use distribution::*;
pub use driver::*;
use dynamo_sim_core::kernel::Span;
pub use expect::*;
pub use failures::*;
pub use faults::*;
pub use level_choice::*;
pub(crate) use levels::*;
pub use mechanisms::*;
pub use network::*;
pub use origins::{ValueOrigin, invalidate_origins};
pub use outcome::*;
pub(crate) use policy::*;
pub use reads::*;
pub(crate) use recovery_timing::*;
pub use script::*;
pub use trace_contents::TraceContents;

use super::decode::{Decode, Definitions, from_text, object, words};
pub use super::defaults::stores::Store;
use super::defaults::stores::StoreField;
use super::errors::Errors;
use super::syntax::json::{Node, Value};
pub use super::values::containers::{Map, Mechanism, OneOrMany, OrForever, OrNever, OrUnlimited};
pub use super::values::names::{Name, Select, Selector};
pub use super::values::numbers::{Fraction, Seed, Seeds};
pub use super::values::scalars::{Position, Rate, SignedSpan, Size, Throughput, Token};

object! {
    /// A scenario: the complete description of an experiment.
    pub struct Spec {
        /// The JSON Schema, for editors; ignored.
        schema "$schema": Option<String>,
        /// The format version. Version 1 has other defaults for `versioning`, `peer_timeout`, read repair's `wait`,
        /// `untested` and `crash.disk`.
        version: Version,
        /// A base file to inherit from. Objects are merged, and lists are replaced.
        extends: Option<String>,
        /// Written by `--test`: marks a regression test, which inherits only the system under test from its base.
        regression: Option<Regression>,
        /// Results go to `results/<name>/`. Default: the file's stem.
        name: Option<Name>,
        /// A one-line description, shown by `list`.
        about: String = "",
        /// The claims about Dynamo that this file tests, keyed by their ids in the claims ledger.
        claims: Map<Claim> = {},
        /// The seed that determines all random choices.
        seed: Seed = 1,
        /// Written by `shrink`: the digest of its run, if the failure depends on random choices.
        digest: Option<Digest>,
        /// The warm-up period, which measurements exclude by default.
        warmup: Span = "0s",
        /// Clients run from 0 until this time, when chaos also heals all its faults. Required with `clients` or
        /// `chaos`. Use an object to keep clients running until the cluster has recovered.
        duration: Option<Span> as DurationRepr and after_recovery: Option<Span>,
        /// A cool-down without new operations; convergence is checked at its end.
        settle: Span = "0s",
        /// Simulates the real size of `cluster.data` by sampling: each simulated key and operation represents this many
        /// real ones. Default: only the keys and operations that the file specifies exist.
        sample: Option<u32>,
        /// Applies the defaults of a real store to `cluster` and `clients`. Explicit fields override them.
        store: Option<Store> as StoreField and expanded_store: Option<Store>,
        /// The nodes and protocol.
        cluster: Cluster,
        /// Network delays and losses.
        network: Network = {},
        /// Keys with a chosen position or an initial value.
        keys: Map<KeySpec> = {},
        /// Groups of sessions that issue random operations.
        clients: Vec<ClientGroup> = [],
        /// Scheduled operations, faults and admin commands.
        script: Vec<Step> = [],
        /// Maps node names in the script to positions in the preference list of a key.
        roles: Option<Roles>,
        /// Random faults.
        chaos: Option<Chaos>,
        /// Written by `check`: relates the faults of `chaos` to each other, so that they find more weaknesses.
        fault_search: Option<FaultSearch>,
        /// Failure rates of nodes, racks, regions and bursts. Default: none.
        failures: Option<Failures>,
        /// Named measurement intervals.
        windows: Map<Window> = {},
        /// How results are measured.
        measure: Measure = {},
        /// Metrics to record for each `measure.bucket`, like `"ops.success of region:ap"`.
        series: Vec<String> = [],
        /// The table and figures of the results. Default: chosen automatically.
        show: Option<show::Show>,
        /// Expectations (assertions).
        expect: Vec<Expectation> = [],
        /// The verdict on an expectation that is in doubt or not tested. `"passes"` accepts every doubt.
        untested: UntestedVerdict = "inconclusive",
        /// The names of the notices despite which all expectations may pass.
        accept: OneOrMany<AcceptedDoubt> = [],
        /// The seeds and the fields to sweep over.
        sweep: Sweep = {},
        /// Written by `import`: the address of the machine that each node represents. Results omit it.
        addresses: Map<String> = {},
        /// The provenance of values, keyed by path; written by `import` and `fit`. Results list the assumed delays.
        origins: Map<ValueOrigin> = {},
    }
    check origins::check_origins, of origins;
    finish finish_spec;
}

fn finish_spec(mut spec: Spec) -> Spec {
    // An axis or a derived scenario may remove `chaos` after `check` has added the search.
    if spec.chaos.is_none() {
        spec.fault_search = None;
    }
    super::analysis::quorums::derive_quorum_counts(spec)
}

/// How a regression test depends on its base.
#[derive(Clone, Debug, PartialEq)]
pub struct Regression {
    pub groups: Map<String>,
    pub ring: Option<Digest>,
}

object! {
    /// How a regression test depends on its base.
    spells Regression {
        /// Maps each client of the test to the group in the base whose consistency levels and other settings it
        /// inherits.
        groups: Map<String> = {},
        /// A hash of the ring that the failure depends on. On a different ring, a pass is inconclusive.
        ring: Option<Digest>,
    }
}

/// Assigns node names to positions in the preference list of a key.
#[derive(Clone, Debug, PartialEq)]
pub struct Roles {
    pub key: String,
    pub places: Map<u32>,
}

object! {
    /// Assigns node names to positions in the preference list of a key, so that a script adapts to the ring.
    spells Roles {
        /// A key that the script uses.
        key: String,
        /// Maps each node name in the script to its position, starting at 1. With per-region replication, only nodes in
        /// the region of the named node are counted.
        places: Map<u32>,
    }
}

impl Spec {
    /// Returns whether any sweep axis is marked as `cases`.
    pub fn has_cases(&self) -> bool {
        self.sweep.axes.iter().any(|axis| axis.cases)
    }

    /// Returns whether full client metrics, including timelines, are recorded per region, which slows down a run.
    /// Per-region totals may be recorded without this.
    pub fn records_region_metrics(&self) -> bool {
        self.has_cases() || self.expect.iter().any(|expectation| expectation.region.is_some())
    }
}

/// The version of a decoded scenario. It is always 2, because loading converts version 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version;

impl Decode for Version {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match &node.value {
            Value::Number(text) if text == "2" => Some(Version),
            Value::Number(text) if text == "1" => {
                cx.refuse(&node.origin, "a version 1 scenario must be loaded with `scenario::load`")
            }
            _ => cx.refuse(
                &node.origin,
                format!("unsupported scenario version {}; this build supports versions 1 and 2", node.brief()),
            ),
        }
    }
    fn encode(&self) -> serde_json::Value {
        serde_json::json!(2)
    }
    fn schema(_: &mut Definitions) -> serde_json::Value {
        serde_json::json!({ "oneOf": [{ "const": 2 }, { "const": 1 }] })
    }
}

/// The verdict on an expectation that is in doubt or not tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UntestedVerdict {
    /// The exit status stays 0.
    Passes,
    /// The exit status is 3.
    Inconclusive,
}

words! { UntestedVerdict { Passes = "passes", Inconclusive = "inconclusive" } }

/// The digest of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub u128);

impl std::fmt::Display for Digest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl Decode for Digest {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        const ALLOWED: &str = "a string of 32 hexadecimal digits";
        from_text(node, cx, "invalid digest", ALLOWED, |text| {
            let is_valid = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            let digest = if is_valid { u128::from_str_radix(text, 16).ok() } else { None };
            digest.map(Digest).ok_or_else(|| format!("invalid digest: expected {ALLOWED}, got {}", node.brief()))
        })
    }
    fn encode(&self) -> serde_json::Value {
        serde_json::json!(self.to_string())
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        defs.text("Digest", "^[0-9a-fA-F]{32}$", "The digest of a run.")
    }
}

words! {
    /// The expected verdict on a claim in the ledger.
    pub enum Claim {
        /// The claim holds.
        Holds = "holds",
        /// The claim holds under a condition.
        HoldsIf = "holds_if",
        /// The claim does not hold.
        Fails = "fails",
    }
}

object! {
    /// A named time interval.
    pub struct Window {
        /// The start of the window.
        from: Span,
        /// The end of the window.
        to: Span,
    }
}
