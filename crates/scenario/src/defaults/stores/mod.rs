//! The defaults of real stores, which `"store"` merges into a scenario before it is decoded.
//!
//! Each store's defaults are a fragment of a scenario. A fragment changes only to correct an error; a new release of
//! the store gets a new name. No lower layer depends on the name of a store.

mod gaps;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Hedge;

use crate::decode::{Decode, Definitions, words};
use crate::errors::Errors;
use crate::spec::DriverKind;
use crate::syntax::json::{Entry, Node, Value};

words! {
    /// A real store whose default settings the scenario uses.
    pub enum Store {
        /// Apache Cassandra 4.1 with its Java driver.
        Cassandra41 = "cassandra-4.1",
        /// ScyllaDB 6 without tablets.
        ScyllaDb6 = "scylladb-6",
        /// Riak KV 3 with a bucket type.
        Riak3 = "riak-3",
        /// Apache Cassandra 5.0 with its Java driver.
        Cassandra50 = "cassandra-5.0",
    }
}

/// The `store` field of a scenario. The first value is the store as written in the file. The second records the store
/// after its defaults have been merged in and the field removed; a file cannot set it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StoreField(pub Option<Store>, pub Option<Store>);

impl PartialEq for StoreField {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl Decode for StoreField {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        Store::decode(node, cx).map(|store| StoreField(Some(store), None))
    }
    fn absent() -> Option<Self> {
        Some(StoreField(None, None))
    }
    fn encode(&self) -> serde_json::Value {
        self.0.encode()
    }
    fn schema(defs: &mut Definitions) -> serde_json::Value {
        Option::<Store>::schema(defs)
    }
}

/// The fields whose value is one of several variants. If a file chooses a different variant than the store does, the
/// store's default for that field is ignored instead of merged in.
const VARIANT_FIELDS: [&str; 7] = ["ring", "versioning", "order", "detector", "deletes", "routing", "failures_known"];

impl Store {
    /// All stores.
    pub const ALL: [Store; 4] = [Store::Cassandra41, Store::Cassandra50, Store::ScyllaDb6, Store::Riak3];

    /// Returns the store's defaults for `cluster`, `network` and, under `clients`, every client group.
    pub fn defaults(self) -> serde_json::Value {
        let text = match self {
            // `reconnect_every` is the mean interval between Cassandra's SYNs: two in 2 s, then a pause of 1 s.
            Store::Cassandra41 | Store::Cassandra50 => include_str!("cassandra-4.1.json"),
            Store::ScyllaDb6 => include_str!("scylladb-6.json"),
            Store::Riak3 => include_str!("riak-3.json"),
        };
        let mut defaults: serde_json::Value = serde_json::from_str(text).expect("the defaults are JSON");
        if self == Store::Cassandra50 {
            defaults["cluster"]["transfer"]["give_up_after"] = "300s".into();
            defaults["cluster"]["membership"]["drain_timeout"] = "12s".into();
        }
        defaults
    }

    /// Returns [`Store::defaults`], parsed only once because every setting and every `--set` needs them.
    #[expect(clippy::disallowed_types, reason = "they are constants, not state")]
    pub(crate) fn shared_defaults(self) -> &'static serde_json::Value {
        use std::sync::OnceLock;
        static ALL: [OnceLock<serde_json::Value>; Store::ALL.len()] = [const { OnceLock::new() }; Store::ALL.len()];
        ALL[self as usize].get_or_init(|| self.defaults())
    }

    /// Returns the store's `cluster` defaults for variants that apply only if a file chooses them.
    fn alternative_variant_defaults(self) -> serde_json::Value {
        match self {
            // `riak_object:update` merges the clocks, and `small_vclock` keeps 50 entries.
            Store::Riak3 => {
                serde_json::json!({ "versioning": { "vector_clock": { "next": "merged", "max_entries": 50 } } })
            }
            Store::Cassandra41 | Store::Cassandra50 | Store::ScyllaDb6 => serde_json::json!({}),
        }
    }

    /// Returns the store that a tree names, if the name is valid.
    pub(crate) fn from_tree(tree: &Node) -> Option<Store> {
        Store::decode(tree.get("store")?, &mut Errors::default())
    }
}

/// Returns the tree with `store` replaced by that store's defaults, or `None` if it names no store. The defaults get
/// the source location of `store`.
pub fn apply_store_defaults(tree: &Node) -> Option<Node> {
    let store = Store::from_tree(tree)?;
    let origin = &tree.get("store")?.origin;
    let defaults = Node::from_json(store.shared_defaults(), origin);
    let mut tree = tree.clone();
    let Value::Map(entries) = &mut tree.value else { return None };
    entries.retain(|entry| entry.name != "store");
    if let Value::Map(sections) = &defaults.value
        && entries.iter().all(|entry| entry.name != "network")
    {
        entries.extend(sections.iter().find(|section| section.name == "network").cloned());
    }
    for Entry { name, node, .. } in entries {
        match (name.as_str(), defaults.get(name), &mut node.value) {
            ("cluster", Some(cluster), Value::Map(_)) => {
                if store == Store::Riak3 {
                    apply_riak_lww_defaults(node);
                }
                merge_defaults(node, cluster, name);
                merge_defaults(node, &Node::from_json(&store.alternative_variant_defaults(), origin), name);
                if matches!(store, Store::Cassandra41 | Store::Cassandra50) {
                    apply_hedge_refresh_interval(node);
                }
            }
            ("network", Some(network), Value::Map(_) | Value::Null) => merge_defaults(node, network, name),
            ("clients", Some(group_defaults), Value::List(groups)) => {
                for group_node in groups.iter_mut().filter(|group_node| group_node.value != Value::Null) {
                    if store != Store::Riak3 {
                        apply_driver_timeout(group_node);
                    }
                    merge_defaults(group_node, group_defaults, name);
                }
            }
            _ => {}
        }
    }
    Some(tree)
}

/// If a client group names its driver and sets no `timeout`, gives it that driver's default timeout.
fn apply_driver_timeout(group: &mut Node) -> Option<()> {
    let driver = group.get("failures_known")?.get("by_effects")?.get("driver")?;
    let timeout = DriverKind::decode(driver, &mut Errors::default())?.default_timeout()?;
    let default = Node::from_json(&serde_json::json!({ "timeout": timeout.encode() }), &driver.origin);
    merge_defaults(group, &default, "clients");
    Some(())
}

/// Disables reads before writes under last write wins, where Riak with Bitcask does not need the old object
/// (`riak_kv_vnode:prepare_put`).
fn apply_riak_lww_defaults(cluster: &mut Node) {
    let Some(versioning) = cluster.get("versioning") else { return };
    if versioning.as_text() == Some("last_write_wins") || versioning.get("last_write_wins").is_some() {
        let default = serde_json::json!({ "storage": { "reads_before_writes": false } });
        let default = Node::from_json(&default, &versioning.origin);
        merge_defaults(cluster, &default, "cluster");
    }
}

/// Defaults the hedge's refresh interval to the read timeout, which is how often Cassandra recomputes the delay of
/// speculative retries (`CassandraDaemon.setup`).
fn apply_hedge_refresh_interval(cluster: &mut Node) -> Option<()> {
    let timeouts = cluster.get("coordination")?.get("timeout")?;
    let timeout = Span::decode(timeouts.get("get").unwrap_or(timeouts), &mut Errors::default())?;
    let hedge = cluster.get_mut("reads")?.get_mut("hedge")?;
    let Hedge::Percentile(rules) = Hedge::decode(hedge, &mut Errors::default())? else { return None };
    if rules.every != timeout && timeout != Span::ZERO {
        let default = Node::from_json(
            &serde_json::json!({ "percentile": rules.percentile, "every": timeout.encode() }),
            &hedge.origin,
        );
        if hedge.as_text().is_some() { *hedge = default } else { merge_defaults(hedge, &default, "hedge") }
    }
    Some(())
}

/// Fills in the parts that a field's value omits. Objects are merged field by field; any other value from the file is
/// kept.
fn merge_defaults(node: &mut Node, default: &Node, field: &str) {
    let defaults = if let Value::Map(defaults) = &default.value { &defaults[..] } else { &[] };
    let variant =
        if VARIANT_FIELDS.contains(&field) { defaults.first().map(|variant| variant.name.as_str()) } else { None };
    let is_shorthand = |text: &str| variant.unwrap_or("on").eq_ignore_ascii_case(text) && !defaults.is_empty();
    // If the store schedules no repairs by default, `"off"` only confirms that, so the store's settings still apply to
    // repair steps.
    if field == "anti_entropy" && default.get("every").and_then(Node::as_text) == Some("never") {
        return merge_repair_defaults(node, default);
    }
    match &mut node.value {
        Value::Null => *node = default.clone(),
        Value::Text(text) if is_shorthand(text) => *node = default.clone(),
        Value::Bool(true) if is_shorthand("on") => *node = default.clone(),
        Value::Map(entries) if variant.is_none_or(|variant| entries.iter().any(|entry| entry.name == variant)) => {
            // `per_node` and `partitions` are mutually exclusive, so a file that sets `per_node` must not inherit
            // `partitions`.
            let has_per_node = entries.iter().any(|entry| entry.name == "per_node");
            for default in defaults {
                match entries.iter_mut().find(|entry| entry.name == default.name) {
                    Some(entry) => merge_defaults(&mut entry.node, &default.node, &default.name),
                    None if default.name == "partitions" && has_per_node => {}
                    None => entries.push(default.clone()),
                }
            }
        }
        _ => {}
    }
}

/// Fills in the anti-entropy defaults of a store without scheduled repairs. A file that switches repairs on does not
/// inherit the store's `every`.
fn merge_repair_defaults(node: &mut Node, default: &Node) {
    let is_set_to = |word: &str, flag| {
        node.as_text().is_some_and(|text| text.eq_ignore_ascii_case(word)) || node.value == Value::Bool(flag)
    };
    if node.value == Value::Null || is_set_to("off", false) {
        *node = default.clone();
        return;
    }
    if is_set_to("on", true) {
        node.value = Value::Map(Vec::new());
    }
    let mut rest = default.clone();
    if let Value::Map(entries) = &mut rest.value {
        entries.retain(|entry| entry.name != "every");
    }
    merge_defaults(node, &rest, "anti_entropy");
}
