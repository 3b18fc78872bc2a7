//! Maps terms from other tools and real stores to scenario terms, for "did you mean" suggestions.

/// Foreign terms, and the fields, variants or values that they may mean. A path that starts with `/` is absolute, and
/// `#` stands for a list item.
const SYNONYMS: &[(&str, &str)] = &[
    ("faults fault failures events steps schedule timeline nemesis", "script /script"),
    ("partition partitions netsplit split isolate", "cut /script.#.cut"),
    ("crash crashes kill stop fail down", "crash /script.#.crash"),
    ("disk_loss disk_failure lose_disk data_loss", "wipe /script.#.wipe"),
    ("recover start up", "restart"),
    ("freeze gc_pause suspend", "pause"),
    ("slowdown slow_node slow_disk degrade", "slow"),
    ("add_node bootstrap", "join"),
    ("remove_node decommission", "leave"),
    ("clock_skew skew clock_drift", "skew /script.#.skew.by"),
    ("time start when from", "at"),
    ("duration length lasts downtime", "for duration"),
    ("node target targets servers node_count num_nodes size count", "nodes node"),
    ("nodes name", "node"),
    ("nodes node targets servers", "among"),
    ("fsync sync commitlog_sync_period", "flush"),
    ("rack_aware", "racks"),
    ("groups sides", "between"),
    ("factor slowdown by", "storage slower"),
    ("offset", "by"),
    ("vnodes num_tokens virtual_nodes tokens", "per_node /cluster.ring.random_tokens.per_node"),
    ("ring_size", "partitions /cluster.ring.equal_partitions.partitions"),
    ("rf replication_factor replicas n_val", "n /cluster.replication.n"),
    ("read_quorum read_consistency read_consistency_level read_level", "r /cluster.replication.r"),
    ("write_quorum write_consistency write_consistency_level write_level", "w /cluster.replication.w"),
    ("sloppy sloppy_quorum", "quorum /cluster.replication.quorum"),
    ("datacenters data_centers datacentres dcs", "/cluster.regions"),
    ("zones availability_zones", "/cluster.racks"),
    ("hinted_handoff handoff hinted_handoff_enabled", "/cluster.hints"),
    ("max_hint_window", "/cluster.hints.window"),
    ("merkle merkle_sync merkle_trees aae", "/cluster.anti_entropy"),
    ("gossip", "/cluster.membership"),
    ("fanout", "fan_out /cluster.membership.fan_out"),
    ("probability", "chance"),
    ("tree_depth", "depth"),
    ("replay_interval handoff_interval", "scan_every"),
    ("truncate truncation prune max_size", "max_entries"),
    ("failure_detector failure_detection", "/cluster.detector"),
    ("phi_convict_threshold", "/cluster.detector.phi.threshold"),
    ("gc_grace", "/cluster.deletes.tombstone.keep"),
    ("speculative_retry", "/cluster.reads.hedge"),
    ("read_request_timeout", "/cluster.coordination.timeout.get"),
    ("write_request_timeout", "/cluster.coordination.timeout.put"),
    ("request_timeout", "timeout /cluster.coordination.timeout"),
    ("conflict_resolution conflicts allow_mult clocks", "/cluster.versioning"),
    ("lww timestamp timestamps", "last_write_wins"),
    ("dvv dotted_version_vectors", "dotted"),
    ("vclock vclocks", "vector_clock"),
    ("disk disks", "storage"),
    ("model preset system database", "/store"),
    ("interval period frequency every", "every gossip_every scan_every bucket"),
    ("latency delay", "delay extra /network.within_region"),
    ("inter_region cross_region across_regions wan", "/network.between_regions"),
    ("packet_loss drop drop_rate loss_rate", "loss /network.loss"),
    ("workload workloads load traffic client", "clients"),
    ("sessions threads concurrency clients", "count"),
    ("region datacenter dc", "location"),
    ("qps rps throughput ops_per_second", "rate"),
    ("think_time", "think"),
    ("poisson", "open"),
    ("token_aware", "ring_aware"),
    ("streaming rebalance transfer join", "transfer movement"),
    ("zipfian", "zipf"),
    ("s theta alpha skew", "exponent"),
    ("keys n", "count"),
    ("stddev std", "sd"),
    ("p50", "median"),
    ("read reads gets", "get r"),
    ("write writes puts insert", "put w"),
    ("expectations assert assertions checks properties invariants slo sla require", "expect"),
    ("max lte", "at_most"),
    ("min gte", "at_least"),
    ("lt less_than under", "below"),
    ("gt greater_than", "above"),
    ("metrics", "measure /show.metrics"),
    ("description title comment", "about"),
    ("seed runs repetitions", "seeds"),
    ("availability", "success"),
    ("converge converges eventual_consistency", "convergence"),
];

pub(crate) fn synonyms(word: &str) -> impl Iterator<Item = &'static str> {
    let rows =
        SYNONYMS.iter().filter(move |(words, _)| words.split(' ').any(|listed| listed.eq_ignore_ascii_case(word)));
    rows.flat_map(|(_, meanings)| meanings.split(' '))
}

/// Returns the known name with the fewest words that contains every word of `name` or a synonym of it, such as
/// `get.latency.p99` for `read.p99`.
pub(crate) fn nearest_by_words<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let name = name.get(..name.len().min(200))?.to_lowercase().replace("p99.9", "p999");
    let words: Vec<_> = name
        .split(['.', '_'])
        .map(|word| synonyms(word).map(|synonym| -> &str { synonym }).chain([word]).collect::<Vec<_>>())
        .collect();
    let name_synonyms = Vec::from_iter(synonyms(&name));
    let is_match = |known: &&str| {
        let has_word = |meanings: &Vec<&str>| {
            let is_meant = |word: &str| {
                meanings.contains(&word) || word.strip_suffix('s').is_some_and(|singular| meanings.contains(&singular))
            };
            known.split(['.', '_']).any(is_meant)
        };
        words.iter().all(has_word) || name_synonyms.contains(known)
    };
    let rank = |known: &&str| (known.split(['.', '_']).count(), !known.starts_with("ops."));
    known.into_iter().filter(is_match).min_by_key(rank)
}
