//! A deterministic discrete-event simulator of a Dynamo-style key-value cluster.
//!
//! Real protocol code runs in a made-up world. The protocol half ([`node`]) is handed the time, one input and a place to
//! put its outputs. The world half ([`kernel`], [`network`]) carries envelopes without opening them. Only [`cluster`]
//! knows both. Everything that measures or judges watches from outside and cannot touch the run. A run is a function of
//! scenario text, overrides and seed; it reads no file and no clock.
//!
//! # Layers
//!
//! ```text
//! cli                       arguments, exit status, tables: the only code that prints
//! view                      figures, pages, text for a terminal
//! history                   histories of operations: reading, writing, checking
//! trace                     a run event by event: traces, recordings, diagrams, exports
//! results                   results on disk; the same bytes for the same seed
//! campaign                  runs of a scenario: played, folded, judged, shrunk; plain data, no files, nothing printed
//! scenario                  JSON → checked configuration → list of runs; the only code that knows the spelling
//! check, measure            what must come out; what came out
//! cluster                   the event loop, clients, faults, scripts
//! workload, staleness       what clients want; whether what they read was stale
//! node | network            the protocol | delays, losses, cuts. They do not know each other
//! protocol                  what configurations choose, what nodes say of themselves
//! version, ring, store      clocks and siblings; placement; tables, hints, Merkle trees
//! kernel                    time, event queue, random draws, distributions, mathematics, digest
//! plot                      figures as data, laid out and drawn; knows nothing of stores
//! ```
//!
//! A module imports from its own line and from lines below, never from above; `tests/layers.rs` reads the `use` lines.
//! What lies below `scenario` is the crate `dynamo-sim-core` in `src/core`, and `plot` is `dynamo-sim-plot` in `src/plot`. They do
//! the work, so they are optimised; the rest, which is most of the code and takes hardly any time, is built fast.
//! What follows are mostly absences: `node` has no queue, socket, clock or file; `network` never opens a message;
//! observers get `&Observation` and ask nodes through [`cluster::inspector`] only; nothing below `scenario` reads files
//! or arguments; nothing below `cli` prints, starts a thread or reads a clock, and without the feature `cli` the library
//! needs no operating system but for files. A wrong scenario is an error with its place before the first event; a wrong
//! state inside is a bug and an assertion, so the core returns no `Result`.
//!
//! # The path of a run
//!
//! 1. [`scenario::load`] turns text into a checked spec, or into all of its errors, and expands the sweep into settings.
//! 2. [`scenario::build`] turns one setting and one seed into a [`cluster::config::RunConfig`], which is plain data.
//! 3. [`cluster::run`] plays it: pop the earliest event, write it into the digest, give the input to the node, client or
//!    fault it is for ([`node::Node::handle`]), put what comes out into the agenda. [`network::Network`] says when a
//!    message arrives, if it does. After the planned end, operations in progress run to their answer or timeout.
//! 4. A [`measure::Recorder`], where numbers are asked for, and a [`check::judge::Judge`] listen. The recorder becomes
//!    [`measure::Measured`], the judge [`check::judge::Violations`] and the numbers that only it can say
//!    ([`measure::judged`]); [`cluster::outcome::RunEnd`] is what the run itself leaves behind, the digest among it.
//! 5. [`check`] judges expectations over settings and seeds; [`report`] writes `results/`.
//!
//! [`campaign::run`] goes all this way but for the files, for all settings and seeds. By hand:
//!
//! ```
//! use dynamo_sim::scenario::{build::run_config, load, source::Memory};
//!
//! let text = r#"{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 },
//!   "clients": [ { "name": "users", "arrival": { "open": { "rate": "100/s" } } } ] }"#;
//! let loaded = load(&Memory::new("tiny.json", text), &[]).expect("the scenario is right");
//! let built = run_config(&loaded.settings[0].spec, 7, &loaded.files).expect("it makes a run");
//! let one = dynamo_sim::cluster::run(&built.config, &mut []);
//! let other = dynamo_sim::cluster::run(&built.config, &mut []);
//! assert_eq!(one.digest, other.digest);
//! ```
//!
//! # Where to find what
//!
//! | Dynamo | where |
//! |---|---|
//! | §4.2, §6.2 partitioning, virtual nodes, three strategies | [`ring`]: `layout`, `place`, `walk`, `change` |
//! | §4.3 replication, preference list | `ring::walk`, `ring::placement` |
//! | §4.4 versions: vector clocks, dotted version vectors, last write wins | [`version`]; reconciliation by clients in `version::value` |
//! | §4.5 get and put | `node::request::get`, `node::request::put`, `node::request` |
//! | §4.6 sloppy quorum, hinted handoff | `node::request::quorum`, `node::handoff`, `store::hints` |
//! | §4.7 anti-entropy | `node::anti_entropy`, `store::merkle` |
//! | §4.8 membership, gossip, failure detection | `ring::membership`, `view`, `placement`; `node::members`: `gossip`, `detector`, `phi`, `heartbeat` |
//! | §4.9 joining and leaving | `node::transfer`, `ring::change`, `node::request::redirect` |
//! | §5 read repair | `node::request::repair`, `version::repair` |
//! | §6.1 write buffer | `node::storage::buffer` |
//! | §6.4 coordination by clients | `cluster::clients::routing` |
//! | §6.5 background work | `node::storage::admission`, `node::storage::queue` |
//!
//! Each fault begins and is undone in `cluster::faults`, random ones are drawn in `cluster::chaos`. Steps of a script follow
//! one another in `cluster::script`. Arrivals and keys are in `workload`, the vocabulary of metrics in `measure::metrics`.
//!
//! | command | where | for people |
//! |---|---|---|
//! | `run` | `cli::run`, [`campaign::play()`] | `docs/scenarios.md` |
//! | `sweep`, `merge` | `cli::sweep`, [`campaign::fold`], `statistics`, `frontier`; [`report::ongoing`], [`report::journal`], [`report::sweep`] | `docs/sweep.md` |
//! | `plot` | [`report::figures`] builds them from files, [`report::plot`] draws them | `docs/figures.md` |
//! | `report` | [`report::page`] | `docs/report.md` |
//! | `predict` | [`measure::wars`], [`measure::scene`], [`campaign::predict`], [`campaign::ladder`] | `docs/predict.md` |
//! | `check` | [`campaign::swarm`] draws, [`campaign::seeds`] counts; properties in [`check::properties`], what they assume in `check::assumptions` | `docs/check.md` |
//! | `trace`, `replay` | [`report::trace`] | `docs/trace.md` |
//! | `trace --format html` | `report::recording` records the run, `report::playback` makes its page | `docs/playback.md` |
//! | `shrink` | [`campaign::shrink`] | `docs/shrink.md` |
//! | `history` | [`report::histories`], [`check::linear`] | `docs/histories.md` |
//! | `trace --format svg`, `perfetto`, … | `report::diagram` draws a recorded run, `report::exports` writes it for others | `docs/trace.md` |
//! | `example` | `cli::example` | `docs/scenarios.md` |
//! | all, with `--mutant` | [`kernel::mutant`] | `docs/mutants.md` |
//!
//! # What keeps a run deterministic
//!
//! | rule | enforced by |
//! |---|---|
//! | Time is whole nanoseconds, checked. Simultaneous events fire in the order in which they were scheduled. | [`kernel`]; its tests against a plain heap |
//! | Every draw has a name: a stream for a purpose and an entity, or a keyed draw for a message. | `kernel::rng`; metamorphic tests in `tests/determinism.rs` |
//! | No hash map whose order can leak, no clock, thread, environment, system randomness. | the ban list in `.clippy.toml` |
//! | No transcendental function of std; all come from `libm`. | the ban list; `kernel::math` |
//! | Nothing of the width of a pointer is drawn, hashed or written. | sized types in the interfaces |
//! | Observers cannot perturb, nor does their presence count as events. | `&Observation`; `tests/determinism.rs` |
//! | The same bytes in two processes, with any number of jobs, in debug and release builds. | `tests/determinism.rs`, golden digests |
//!
//! # Where the code departs from the obvious, and why
//!
//! - **Segments.** The ring is cut at the tokens of every node that may join during the run, not only of its members. So
//!   no range ever splits, a key is mapped to its segment once, and a preference list is one table lookup.
//! - **Views are sets of changes.** The paper reconciles membership histories and token maps. Here a view is the set of
//!   announced changes, tokens are a function of the seed and the node, and the ring is a function of the view. Equal
//!   views give equal rings, which are computed once for all nodes ([`node`]'s `commons`). A message still weighs what
//!   a real one would.
//! - **One change at a time.** A join or leave comes into force when every node that gains a range by it has it whole;
//!   of several pending changes the first is worked on, because what moves depends on the changes before it. If it gives
//!   ranges to a node whose removal is pending too, both form one step: that node may be dead and would never be ready.
//!   A range whose owners are all being removed is taken over empty after 30 s of silence.
//! - **Merkle sums.** The hash of an inner node is the sum of the mixed hashes below it, so a root costs one addition a
//!   write, from the first time that somebody asks for one, and does not depend on the shape of the tree. A sum can be
//!   forged; nobody forges in a simulation.
//! - **Clients that coordinate** are hidden nodes that hold no data, so the same state machine leads their requests.
//! - **Timeouts** lie in one queue per length, first in, first out, and are dropped when obsolete; everything else lies
//!   in a timing wheel. One counter numbers both, so their order is total.
//! - **Keys are prefetched.** A request names its key many events before replicas and the judge look at it, so their state
//!   is loaded meanwhile (`kernel::prefetch`). What depends on no seed is worked out once ([`cluster::precomputed`]).
//! - **The network is a graph only at the start.** Routes are worked out once, and a message's way is a table lookup.
//! - **A run is judged while it goes on**, key by key, in memory that does not grow with the number of operations. The
//!   judge knows which write had seen which by the contexts that clients sent, never by clocks, which are among what may
//!   be wrong; and it looks into the nodes, as no client could. Only whether a history is linearizable takes the
//!   operations themselves; a key is judged in parts, whenever nothing is under way, and only where an expectation asks.
//! - **The scenario reader is our own**, not a derived one, because errors need line, column, path and the nearest name,
//!   all at once; the JSON Schema comes from the same declarations.

pub use dynamo_sim_core::{
    check, cluster, kernel, measure, network, protocol, ring, staleness, store, version, workload,
};
#[doc(hidden)]
pub use dynamo_sim_plot as plot;
#[doc(hidden)]
pub use report::node;

pub mod campaign;
#[cfg(feature = "cli")]
pub mod cli;
pub mod history;
#[doc(hidden)]
pub mod report;
pub mod results;
pub mod scenario;
pub mod trace;
pub mod view;
