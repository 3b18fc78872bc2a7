//! Tests that the public paths of released versions still resolve. The lists are taken from the sources of those
//! versions, so they never change.

/// Imports each module and the items after its colon.
macro_rules! resolve {
    ($($($module:ident)::+ : $($item:ident)*;)*) => {$(
        #[allow(unused_imports, reason = "the import is the test")]
        const _: () = {
            use dynamo_sim::$($module)::+::{self as _, $($item),*};
        };
    )*};
}

#[test]
fn old_type_names_still_compile_as_aliases() {
    use dynamo_sim::campaign::{Checks, Kept, RunSummary, Wanted};
    use dynamo_sim::report::May::{self, Begin};
    use dynamo_sim::results::run_dir::OverwritePolicy;

    let checks: Checks = Wanted { marks: true, ..Wanted::default() };
    let Kept { seed, .. } = RunSummary::failed(0, 7, &checks, "a bug".into());
    assert_eq!(seed, 7);
    assert!(matches!((OverwritePolicy::Begin, OverwritePolicy::Overwrite), (Begin, May::Overwrite)));
}

// Every public module and item of 1b82a3f.
resolve! {
    campaign: Kept KeptRuns Played Wanted MAX_RUNS Campaign Results run Replication;
    campaign::expect: expectations Looked looked_at;
    campaign::fold: OUTCOMES Cells Values Row Rows Place Distributions Record headline Numbers Window Folded;
    campaign::frontier: dominators Dominated Frontier frontier;
    campaign::ladder: Rung below;
    campaign::play: Wanted Played Kept play play_watched rehearse scope group_names step_name KeptRuns;
    campaign::predict: TRIALS_MAX Wish metrics Simulate PlayEach predictions Numbers Row;
    campaign::seeds: SEEDS Broken Seen Play Together Check Row Seeds Outcome;
    campaign::shrink: Case Target Judge Verdict Size Shrunk shrink find;
    campaign::shrink::case: Target Ready Ran Case broken_step broken;
    campaign::shrink::faults: without_chaos;
    campaign::shrink::record: Request Recorder;
    campaign::shrink::requests: without_clients;
    campaign::shrink::script: counts;
    campaign::shrink::search: Verdict Judge judge_by Search;
    campaign::statistics: Middle middle level paired neighbours;
    campaign::swarm: BUILT_IN built_in Additions Swarm load;
    check: Judgement Runs Verdict exit_status Expectation Marker Finding Property;
    check::assumptions: Guarantee Threat;
    check::evaluate: Verdict Runs Judgement evaluate exit_status median;
    check::expectation: BoundKind Bound Within Over Comparison Narrow Query Versus Subject Expectation shown;
    check::judge: Violations Wants Kept Judge;
    check::linear: check Operation Model HistoryVerdict by_key;
    check::linear::models: Register RegisterCall Text TextCall MultiValueRegister MultiValueCall;
    check::linear::online: Ended Limits KeyVerdict KeyHistories;
    check::linear::regular: is_regular;
    check::linear::search: Configuration check;
    check::linear::widening: Widening least_widening;
    check::properties: PropertyGroup Property Finding judge Rings;
    cli: main;
    cluster: Simulation run;
    cluster::chaos: DRAWS_MAX draw Shape Occurrence Crash Slow Cut Link Skew Wipe ChaosConfig Candidates;
    cluster::config: When LegFate Fates ContextSource ScriptedOp ScriptedKind WipeWhat Fault Inspect Action
        ExpectedVersion StepExpect Step Window WindowSpan Measure RunConfig;
    cluster::inspector: Inspector Inspected;
    cluster::known_keys: Place Literal FirstValue KnownKeys;
    cluster::observation: Interest Finished Observation Ending Header Reception Totals Observer;
    cluster::outcome: StepResult FaultResult MoveResult RunEnd;
    cluster::precomputed: Precomputed;
    history: OpKind;
    history::staleness: MISSED_SHOWN ReadVerdict Staleness;
    kernel: ;
    kernel::agenda: Due Next Agenda;
    kernel::digest: Digest;
    kernel::dist: Sampler VALUE_MAX Dist;
    kernel::ids: NodeId KeyId SegmentId SessionId GroupId ActorId OpId Endpoint;
    kernel::map: Map;
    kernel::math: ln ln_1p log10 exp exp_m1 pow sqrt erfc lgamma normal_density normal_cdf normal_quantile gamma_p_q
        gamma_p_inverse beta_p beta_p_inverse;
    kernel::mutant: CaughtBy Mutant is planted notice in_no_order;
    kernel::queue: Queue;
    kernel::rng: Purpose Stream Keyed derive tag unit;
    kernel::sort: ascending by_key by;
    kernel::time: Span SimTime;
    measure: MetricValue Measured Scope Metric Recorder;
    measure::freshness: Independent Threshold Freshness;
    measure::histogram: LARGEST Histogram quantile;
    measure::judged: JudgedTally Converged Recovery Judged;
    measure::metrics: LossCause After AntiEntropyCount FailureReason HintCount LoadKind MessageClass MetricOp
        SessionGuarantee Stat Versions VisibilityQuantile Unit Narrowing Metric;
    measure::number: plain decimal;
    measure::scene: Question TrialSetup questions trial_setup;
    measure::share: LEVEL exact design_effect of_clusters percent level_of_errors;
    measure::tally: KINDS FAILURES Spread Small Latencies Operations EndedOperation Tally;
    measure::wars: Legs CoordinatorPlace Seat Deployment Estimate Sample Prediction all_pairs play;
    network: Config EndSet LinkRule Delay Place Site check DelaySampler DropReason Envelope MessageFate Degrade CutSpec
        FaultId Leg TrafficClass LONGEST Topology Network;
    network::faults: FaultId CutSpec Degrade;
    node: Slots Hardware Node;
    node::anti_entropy: ExchangeMessage OwnedRanges;
    node::commons: Commons;
    node::members: ;
    node::members::gossip: GossipMessage;
    node::message: Put Message HEADER_BYTES KEY_BYTES siblings_bytes;
    node::outputs: Timer Wake Input Output Asked Outputs;
    node::request: LIVES_MAX;
    node::request::slots: LIVES_MAX Slots;
    node::transfer: LeftoverMessage TransferMessage;
    protocol: ;
    protocol::admin: Admin Task;
    protocol::config: Quorum Counting Profile ProfileId StampClock Versioning WriteCoordinator Conflicts Unavailable
        Coordination Deliver RecoveredNode Hints RepairMode StandIns ReadRepair Pairs AntiEntropy GossipMode Rounds
        Membership Detector Transfer Deletes Flush Buffer Cache Background Storage Config;
    protocol::disk: FailingAccess DiskFate;
    protocol::marks: Mark Marks;
    protocol::note: Note AppliedBy Interest;
    protocol::operation: RequestId Outcome write_id operation_of;
    protocol::stats: Stats;
    report: plot Manifest May OutputError RunDir;
    report::command: of_seed assignments quoted choices;
    report::figures: against all names known;
    report::histories: Format Object Call Recorded History Problems detect parse;
    report::histories::export: header to_jsonl Nemesis to_edn to_edn_with;
    report::histories::judge: KeyReport judge text;
    report::histories::show: text json;
    report::history_log: HistoryLog;
    report::journal: Codec NAME COMPLETE Header Lines header read has_runs Journal Shelf;
    report::junit: junit;
    report::ongoing: REPORT Ongoing Refusal read close;
    report::page: page page_beside;
    report::playback: page;
    report::plot: Align At Canvas Dashes Ink BLACK GRAY GRID PAPER WHOLE fitting width wrapped Sheet SMALL TITLE marks
        svg svg_of element height png png_of apart escaped;
    report::plot::figure: Figure Panel Axis Scale Form Series Mark Point Shade stairs;
    report::predict: text json csv;
    report::results: Table Row RunFiles SweepFiles Results;
    report::run_dir: OutputError RunDir May sealed Written Manifest Partial write_new program pretty sorted_entries;
    report::seeds: lines_of_last text json;
    report::single: Single;
    report::summary: About number summary;
    report::sweep: Sweep unfinished;
    report::tables: timeline latency hlog staleness runs summary axes of_setting;
    report::trace: Asked Kind Lines Style Trace;
    ring: cv efficiency max_over_mean shares_any shares_primary spread_violations HashKind position_from_degrees
        Assignment Boundary Config Layout NodeSpec PartitionCount RingKind Spread agreement Owners movement
        trees_rebuilt Ring Placement View;
    scenario: Loaded Skipped Setting load Draft schema;
    scenario::build: Built run_config;
    scenario::containers: member_name Map OneOrMany Mechanism OrUnlimited OrNever OrForever;
    scenario::decimal: Decimal Inexact;
    scenario::decode: Decode Definitions wrong from_text Fields decoded defaults put form open_choice field_schema Field
        doc_text object_schema is_plain empty_schema form_schema choice_schema decode_word words_schema;
    scenario::errors: SHOWN_AT_MOST Problem Errors nearest suggestion;
    scenario::examples: names find;
    scenario::expectations: ResolvedBound Resolved resolve matches counterpart check numbered;
    scenario::files: Files;
    scenario::json: MAX_BYTES MAX_DEPTH Origin Node Value Entry parse;
    scenario::metrics: parse in_unit;
    scenario::names: Name parse_name Selector Select parse_select;
    scenario::needs: ALLOWED Needs estimate;
    scenario::numbers: Fraction Seed parse_seed Seeds parse_seeds;
    scenario::paths: nearest_place get set fields;
    scenario::properties: weakest_quorum;
    scenario::rules: check;
    scenario::scalars: parse_duration duration_text SignedSpan Rate parse_rate Size parse_size Throughput Throttle
        Position parse_position Token;
    scenario::source: Source Memory Edited Disk;
    scenario::spec: Map Mechanism OneOrMany OrForever OrNever OrUnlimited Name Select Selector Fraction Seed Seeds
        Position Rate SignedSpan Size Throughput Token Spec Version Claim Window Chaos ChaosClass ChaosCrash DiskWeights
        ChaosPause ChaosSlow ChaosCut ShapeWeights ChaosLink ChaosSkew ChaosWipe ChaosAdmin Data ClientGroup Location
        Arrival TraceArrival OpenArrival Phase ClosedArrival KeyChoice KeyCount Zipf HotKeys Mix Routing LoadBalancer
        Among Polling Cluster Nodes NodeEntry NodeSpec Ring RandomTokens RandomTokensOverPartitions EqualPartitions
        Placement Replication Versioning VectorClock Dotted LastWriteWins KeySpec ItemValue Quantity DistSpec Uniform
        Exponential Normal Lognormal ScaleShape Gamma Part Quantiles check_points QuantilePoint Samples FileRef Shifted
        Scaled Published Fit Measure Expectation Bounds Where Scalar Versus Must OverShare Sweep Axis Point Crash
        NodesOnly Wipe Slow DiskError Skew Cut LinkFault Admin Replace RunTask Legs LegFates AntiEntropy Background
        Buffer Deletes Detector Hints ReadRepair RecoveredNode Transfer Coordination Membership Storage Cache Delay
        Network Link StepExpect VersionSpec LatencyBound LatencyBounds Step Action Operation Repeat Get Put Delete
        Update UpdateMerge PutContext Inspect;
    scenario::spec::chaos: Chaos ChaosClass ChaosCrash DiskWeights ChaosPause ChaosSlow ChaosCut ShapeWeights ChaosLink
        ChaosSkew ChaosWipe ChaosAdmin;
    scenario::spec::clients: Data ClientGroup Location Arrival TraceArrival OpenArrival Phase ClosedArrival KeyChoice
        KeyCount Zipf HotKeys Mix Routing LoadBalancer Among Polling;
    scenario::spec::cluster: Cluster Nodes NodeEntry NodeSpec Ring RandomTokens RandomTokensOverPartitions
        EqualPartitions Placement Replication Versioning VectorClock Dotted LastWriteWins KeySpec ItemValue;
    scenario::spec::distribution: Quantity DistSpec Uniform Exponential Normal Lognormal ScaleShape Gamma Part Quantiles
        check_points QuantilePoint Samples FileRef Shifted Scaled Published Fit;
    scenario::spec::expect: Measure Expectation Bounds Where Scalar Versus Must OverShare Sweep Axis Point;
    scenario::spec::faults: Crash NodesOnly Wipe Slow DiskError Skew Cut LinkFault Admin Replace RunTask Legs LegFates;
    scenario::spec::mechanisms: AntiEntropy Background Buffer Deletes Detector Hints ReadRepair RecoveredNode Transfer
        Coordination Membership Storage Cache;
    scenario::spec::network: Delay Network Link;
    scenario::spec::outcome: StepExpect VersionSpec LatencyBound LatencyBounds;
    scenario::spec::script: Step Action Operation Repeat Get Put Delete Update UpdateMerge PutContext Inspect;
    scenario::sweep: MAX_SETTINGS AxisValue is_column Combination describe points_of size check_axes combination;
    scenario::visit: DistAt outermost distributions;
    scenario::world: NodeInfo World MAX_NODES any_action;
    store: Added HintKey Hints Table;
    version: Siblings Whole Value CounterValue MergeRule SetValue merge_values Dot Clock Entry Order Write coordinate
        VALUE_BYTES_MAX WriteId Scheme NextCounter Parts Version WeakVersion order;
    version::siblings: Siblings Whole Applied reconcile same_versions versions_hash;
    version::vector_clock: Entry Dot Order Clock;
    workload: ;
    workload::config: Spacing Phase TraceRow Trace Arrival KeyChoice OperationKind Data ContextRule Pick Failover
        Routing GroupConfig;
}

// Additional items of be0eea6, from the modules named on its front page, that are still public.
resolve! {
    node::membership: GossipMessage Placement View agreement;
    node::placement: Placement;
    report: Campaign Kept Played Wanted;
    report::expect: expectations Looked looked_at;
    report::figure: Figure Panel Axis Scale Form Series Mark Point Shade;
    report::play: Wanted Played Kept play play_watched rehearse scope group_names step_name Campaign;
    report::predict: Wish metrics Numbers Row;
    report::seeds: Broken Seen Row Seeds Outcome;
    report::shrink: Case Target Judge Verdict Size Shrunk shrink find;
    report::shrink::case: Target Ready Ran Case broken_step broken;
    report::shrink::search: Verdict Judge Search;
    report::sweep: OUTCOMES Cells Values Distributions Record headline Folded;
    report::sweep::files: Replication Sweep axes unfinished;
    report::sweep::frontier: Numbers dominators Dominated Frontier frontier;
    report::sweep::journal: NAME COMPLETE Header Lines header read has_runs Journal;
    report::sweep::statistics: Middle middle paired neighbours;
    scenario::edit::faults: without_chaos;
    scenario::edit::operations: without_clients;
    scenario::edit::record: Request Recorder;
    scenario::edit::rungs: Rung below;
    scenario::edit::steps: counts;
    scenario::swarm: BUILT_IN built_in Additions Swarm;
}

// Release builds cannot inject bugs.
#[cfg(debug_assertions)]
resolve! {
    kernel::mutant: plant;
}

/// `cargo test` builds the programs in `examples/`. As long as they are unchanged since c970450, that build shows that
/// programs written against its API still compile.
#[test]
fn examples_of_release_c970450_compile_unchanged() {
    let released: [(&str, u64); 5] = [
        ("examples/c3.rs", 0x289e_cf8f_6b5e_74fd),
        ("examples/counterexample.rs", 0x30ce_fa32_8367_0583),
        ("examples/history.rs", 0x30c1_8d49_52d3_9691),
        ("examples/policy/main.rs", 0xf121_9de5_ede1_0d74),
        ("examples/trade_off.rs", 0xa633_1beb_c87b_fe3f),
    ];
    for (path, hash) in released {
        let text = crate::common::read(path).replace("\r\n", "\n");
        assert!(
            xxhash_rust::xxh3::xxh3_64(text.as_bytes()) == hash,
            "{path} is not as c970450 has it. If it no longer compiled, restore it and mend the API. To change the example, \
             first copy the released text (`git show c970450:{path}`) to tests/released/, give the copy an [[example]] in \
             Cargo.toml, and put its path in this list with the same hash."
        );
    }
}
