//! Tests the history parsers and checkers against histories with known verdicts, and against other checkers.
//!
//! The third-party corpora are not part of the project, so the tests that read them are ignored by default:
//! `HISTORIES_DIR=… cargo test --test suite histories:: -- --ignored`.
//!
//! To validate these tests, each of the following bugs was injected by changing one line:
//!
//! | bug | caught by |
//! |---|---|
//! | an operation may be linearized after its return (`search`) | etcd logs, failed compare-and-set, a retried put |
//! | operations with an unknown outcome are dropped (`builder`) | etcd logs, reading a failed write |
//! | operations with an unknown outcome return at once instead of staying open to the end | etcd logs |
//! | the state is not part of a search configuration (`search`) | etcd logs, key-value logs, small histories |
//! | a failed compare-and-set is ignored (`etcd::outcome`) | failed compare-and-set only: the etcd logs miss it |
//! | a failed operation may have taken effect (`jepsen`) | reading a failed write |
//! | keys are mixed up (`judge::keys`) | key-value logs |
//! | any operation that keeps the state is linearized at once (`Model::observes`) | small histories |

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use dynamo_sim::history::export::{to_edn, to_jsonl};
use dynamo_sim::history::judge::{self, KeyReport, judge};
use dynamo_sim::history::{Format, History, Object, parse};
use dynamo_sim::{HistoryCheck, HistoryOptions, Status};
use dynamo_sim_core::check::linear::models::{MultiValueCall, MultiValueRegister, Register, RegisterCall, Text};
use dynamo_sim_core::check::linear::regular::is_regular;
use dynamo_sim_core::check::linear::{HistoryVerdict, Model, Operation, check};
use serde_json::Value as Json;

use crate::common::{assert_first_error, assert_only_error, assert_terms, read_json};

const BUDGET: u64 = 1_000_000;

fn corpora_dir() -> PathBuf {
    std::env::var_os("HISTORIES_DIR").expect("HISTORIES_DIR names the folder of the corpora").into()
}

fn parse_history(text: &str) -> History {
    parse(text, None).unwrap_or_else(|problems| panic!("{}", problems.text("history")))
}

fn is_legal(history: &History) -> bool {
    let reports = judge(history, None, BUDGET);
    assert!(
        reports.iter().all(|report| !matches!(report.verdict, HistoryVerdict::Undecided { .. })),
        "the budget is enough"
    );
    reports.iter().all(|report| report.verdict.is_legal())
}

#[test]
#[ignore = "needs the outside corpora in HISTORIES_DIR"]
fn etcd_logs_have_their_known_verdicts() {
    let folder = corpora_dir();
    let verdicts = fs::read_to_string(folder.join("etcd-verdicts.csv")).unwrap();
    let mut count = 0;
    for row in verdicts.lines().skip(1) {
        let (log, linearizable) = row.split_once(',').unwrap();
        let history = parse_history(&fs::read_to_string(folder.join(log)).unwrap());
        assert!(history.operations.len() > 40, "{log} has operations");
        assert_eq!(is_legal(&history), linearizable == "true", "{log}");
        count += 1;
    }
    assert!(count >= 50, "{count} logs judged");
}

/// A map with one object per key. Linearizability is local, so a history is legal if and only if each key's part is.
struct Keyed<M>(M);

impl<M: Model> Model for Keyed<M> {
    type State = BTreeMap<u32, M::State>;
    type Input = (u32, M::Input);

    fn initial(&self) -> Self::State {
        BTreeMap::new()
    }

    fn step(&self, state: &Self::State, (key, input): &Self::Input) -> Option<Self::State> {
        let initial = self.0.initial();
        let after = self.0.step(state.get(key).unwrap_or(&initial), input)?;
        let mut next = state.clone();
        // An object in its initial state is equivalent to an absent one.
        if after == initial {
            next.remove(key)
        } else {
            next.insert(*key, after)
        };
        Some(next)
    }

    fn observes(&self, (_, input): &Self::Input) -> bool {
        self.0.observes(input)
    }
}

#[test]
#[ignore = "needs the outside corpora in HISTORIES_DIR"]
fn key_value_logs_have_known_verdicts_per_key_and_overall() {
    let folder = corpora_dir();
    for (name, bad) in [("c01-ok", ""), ("c01-bad", "7"), ("c10-ok", ""), ("c10-bad", "01235679")] {
        let history = parse_history(&fs::read_to_string(folder.join(format!("{name}.txt"))).unwrap());
        assert_eq!(history.object, Object::Text);
        let reports = judge(&history, None, BUDGET);
        let found: String = reports.iter().filter(|r| !r.verdict.is_legal()).map(|r| r.key.as_str()).collect();
        assert_eq!(found, bad, "keys of {name} that are not linearizable");
        let whole: Vec<_> = history
            .operations
            .iter()
            .map(|recorded| Operation {
                invoked: recorded.operation.invoked,
                returned: recorded.operation.returned,
                input: (recorded.key.parse().unwrap(), judge::text(&recorded.operation.input).unwrap()),
            })
            .collect();
        let verdict = check(&Keyed(Text), &whole, BUDGET);
        assert!(!matches!(verdict, HistoryVerdict::Undecided { .. }), "{name} as a whole");
        assert_eq!(verdict.is_legal(), bad.is_empty(), "{name} as a whole");
    }
}

#[test]
fn failed_cas_implies_register_held_another_value() {
    let log = |cas: &str| {
        let lines = [
            "0\t:invoke\t:write\t0",
            "0\t:ok\t:write\t0",
            &format!("1\t:invoke\t:cas\t{cas}"),
            &format!("1\t:fail\t:cas\t{cas}"),
        ];
        lines.map(|line| format!("INFO  jepsen.util - {line}\n")).concat()
    };
    assert!(!is_legal(&parse_history(&log("[0 1]"))), "the register held what was expected");
    assert!(is_legal(&parse_history(&log("[1 2]"))));
}

/// In Knossos histories, a `:fail` operation did not take effect.
#[test]
fn reading_failed_jepsen_write_is_not_linearizable() {
    let history = |outcome: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :write, :value 1}}
             {{:process 0, :type :ok, :f :write, :value 1}}
             {{:process 1, :type :invoke, :f :write, :value 3}}
             {{:process 1, :type :{outcome}, :f :write, :value 3}}
             {{:process 2, :type :invoke, :f :read, :value nil}}
             {{:process 2, :type :ok, :f :read, :value 3}}"
        )
    };
    assert!(!is_legal(&parse_history(&history("fail"))));
    assert!(is_legal(&parse_history(&history("info"))));
    let reports = judge(&parse_history(&history("fail")), None, BUDGET);
    // The failed write is dropped, so the read is the second operation.
    assert!(
        matches!(&reports[..], [KeyReport { verdict: HistoryVerdict::Illegal { witness: 1, .. }, .. }]),
        "{reports:?}"
    );
}

#[test]
#[ignore = "needs the outside corpora in HISTORIES_DIR"]
fn conver_test_vectors_have_known_verdicts() {
    let folder = corpora_dir();
    let vectors = read_json(folder.join("../conver-vectors.json"));
    let vectors = vectors.as_array().unwrap();
    assert_eq!(vectors.len(), 10);
    for (number, vector) in vectors.iter().enumerate() {
        let operation = |op: &Json| {
            let value = op["value"].as_i64();
            let input = if op["op"] == "write" { RegisterCall::Write(value) } else { RegisterCall::Read(value) };
            let time = |field: &str| op[field].as_u64().unwrap();
            Operation::new(time("call"), time("ret"), input)
        };
        let history: Vec<_> = vector["ops"].as_array().unwrap().iter().map(operation).collect();
        let is_linearizable = check(&Register::default(), &history, BUDGET).is_legal();
        for (column, verdict) in [("LIN", is_linearizable), ("REG", is_regular(None, &history).unwrap())] {
            assert_eq!(Some(verdict), vector["verdicts"][column].as_bool(), "{column} of vector {}", number + 1);
        }
    }
}

#[test]
#[ignore = "needs the outside corpora in HISTORIES_DIR"]
fn exported_histories_keep_their_verdicts() {
    let folder = corpora_dir();
    for name in ["c01-ok.txt", "c10-bad.txt", "etcd_000.log", "etcd_002.log", "etcd_005.log", "etcd_010.log"] {
        let history = parse_history(&fs::read_to_string(folder.join(name)).unwrap());
        let verdicts = |history: &History| -> Vec<(String, HistoryVerdict)> {
            judge(history, None, BUDGET).into_iter().map(|report| (report.key, report.verdict)).collect()
        };
        for (text, format) in [(to_edn(&history), Format::Edn), (to_jsonl(&history), Format::Jsonl)] {
            let again = parse(&text, None).unwrap_or_else(|problems| panic!("{name}: {}", problems.text("again")));
            assert_eq!(dynamo_sim::history::detect(&text), Some(format));
            assert_eq!(verdicts(&again), verdicts(&history), "{name}");
        }
    }
}

/// A portable random generator of small single-register histories.
struct HistoryGenerator(u64);

impl HistoryGenerator {
    fn below(&mut self, limit: u64) -> u64 {
        // SplitMix64.
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (bits ^ bits >> 31) % limit
    }

    /// Generates up to seven operations with no simultaneous events. If `unique`, all written values differ.
    fn history(&mut self, unique: bool) -> Vec<Operation<RegisterCall>> {
        let count = 2 + self.below(6);
        let mut events: Vec<u64> = (0..count).flat_map(|op| [op, op]).collect();
        for index in (1..events.len()).rev() {
            events.swap(index, self.below(index as u64 + 1) as usize);
        }
        // Favor short operations by moving each event towards its partner.
        if self.below(3) > 0 {
            events.chunks_mut(6).for_each(<[u64]>::sort_unstable);
        }
        (0..count)
            .map(|op| {
                let at: Vec<u64> =
                    (0..).zip(&events).filter(|(_, event_op)| **event_op == op).map(|(at, _)| at).collect();
                let writes = self.below(2) == 0;
                let value =
                    if unique && writes { op as i64 + 1 } else { self.below(if unique { count } else { 3 }) as i64 };
                let input = if writes { RegisterCall::Write(Some(value)) } else { RegisterCall::Read(Some(value)) };
                let open = writes && self.below(6) == 0;
                if open { Operation::open(at[0], input) } else { Operation::new(at[0], at[1], input) }
            })
            .collect()
    }
}

const ZERO_REGISTER: Register = Register { initial: Some(0) };

/// Returns whether the history is linearizable, by trying every order.
fn check_by_brute_force<M: Model>(model: &M, history: &[Operation<M::Input>]) -> bool {
    fn can_complete<M: Model>(model: &M, history: &[Operation<M::Input>], placed: u32, state: &M::State) -> bool {
        let rest = || (0..history.len()).filter(|index| placed >> index & 1 == 0);
        rest().all(|index| history[index].returned.is_none())
            || rest().any(|index| {
                let is_eligible = rest().all(|other| !history[other].is_before(&history[index]));
                let after = model.step(state, &history[index].input).filter(|_| is_eligible);
                after.is_some_and(|after| can_complete(model, history, placed | 1 << index, &after))
            })
    }
    can_complete(model, history, 0, &model.initial())
}

fn check_with_stateright(history: &[Operation<RegisterCall>]) -> bool {
    use stateright::semantics::register::{Register, RegisterOp, RegisterRet};
    use stateright::semantics::{ConsistencyTester, LinearizabilityTester};
    let mut tester = LinearizabilityTester::new(Register(0));
    for (index, is_return) in sorted_events(history) {
        match (history[index].input, is_return) {
            (RegisterCall::Write(Some(value)), false) => tester.on_invoke(index, RegisterOp::Write(value)).unwrap(),
            (RegisterCall::Write(_), _) => tester.on_return(index, RegisterRet::WriteOk).unwrap(),
            (RegisterCall::Read(Some(value)), true) => tester.on_return(index, RegisterRet::ReadOk(value)).unwrap(),
            _ => tester.on_invoke(index, RegisterOp::Read).unwrap(),
        };
    }
    tester.is_consistent()
}

fn check_with_todc(history: &[Operation<RegisterCall>]) -> bool {
    use todc_utils::specifications::register::{RegisterOperation, RegisterSpecification};
    use todc_utils::{Action, History, WGLChecker};
    let action = |(index, is_return): (usize, bool)| {
        let operation = match (history[index].input, is_return) {
            (RegisterCall::Write(Some(value)), _) => RegisterOperation::Write(value),
            (RegisterCall::Read(value), true) => RegisterOperation::Read(value),
            _ => RegisterOperation::Read(None),
        };
        (index, if is_return { Action::Response(operation) } else { Action::Call(operation) })
    };
    let actions: Vec<_> = sorted_events(history).into_iter().map(action).collect();
    WGLChecker::<RegisterSpecification<i64>>::is_linearizable(History::from_actions(actions))
}

/// Returns invocations and returns in time order, as `(operation index, is_return)`.
fn sorted_events(history: &[Operation<RegisterCall>]) -> Vec<(usize, bool)> {
    let mut events: Vec<(u64, usize, bool)> = Vec::new();
    for (index, operation) in history.iter().enumerate() {
        events.push((operation.invoked, index, false));
        events.extend(operation.returned.map(|at| (at, index, true)));
    }
    events.sort_unstable();
    events.into_iter().map(|(_, index, is_return)| (index, is_return)).collect()
}

#[test]
#[ignore = "slow"]
fn ten_thousand_small_histories_match_other_checkers() {
    let mut random = HistoryGenerator(1);
    let mut legal = 0;
    for number in 0..10_000 {
        let history = random.history(false);
        let verdict = check(&ZERO_REGISTER, &history, BUDGET);
        let ours = verdict.is_legal();
        assert_eq!(
            ours,
            check_by_brute_force(&ZERO_REGISTER, &history),
            "by permutation, history {number}: {history:?}"
        );
        assert_eq!(ours, check_with_stateright(&history), "by stateright, history {number}: {history:?}");
        if history.iter().all(|operation| operation.returned.is_some()) {
            assert_eq!(ours, check_with_todc(&history), "by todc-utils, history {number}: {history:?}");
        }
        if let HistoryVerdict::Illegal { witness, .. } = verdict {
            // The history is legal up to the return of the offending operation, and illegal including it.
            let end = history[witness].returned.unwrap();
            let prefix = |keeps_witness: bool| {
                let known = |o: &&Operation<RegisterCall>| {
                    o.invoked < end
                        && (o.returned.is_some_and(|at| at < end) || matches!(o.input, RegisterCall::Write(_)))
                };
                let mut prefix: Vec<_> = history.iter().filter(known).cloned().collect();
                for operation in prefix.iter_mut().filter(|o| o.returned.is_some_and(|at| at >= end)) {
                    operation.returned = None;
                }
                prefix.retain(|operation| operation.invoked != history[witness].invoked);
                let mut offender = history[witness].clone();
                if !keeps_witness && matches!(offender.input, RegisterCall::Write(_)) {
                    offender.returned = None;
                }
                if keeps_witness || offender.returned.is_none() {
                    prefix.push(offender);
                }
                check_by_brute_force(&ZERO_REGISTER, &prefix)
            };
            assert!(prefix(false) && !prefix(true), "witness {witness} of history {number}: {history:?}");
        }
        legal += u32::from(ours);
    }
    assert!((1_000..9_000).contains(&legal), "both verdicts occur: {legal} of 10 000 are legal");
}

#[test]
fn sibling_history_verdicts_match_brute_force() {
    let mut random = HistoryGenerator(3);
    let mut legal = 0;
    for number in 0..5_000 {
        let mut history = Vec::new();
        for operation in random.history(true) {
            let mut subset = |max: u64| (1..=max).filter(|_| random.below(3) == 0).collect::<Vec<u64>>();
            let input = match operation.input {
                RegisterCall::Write(id) => MultiValueCall::Write {
                    id: id.expect("it has a number") as u64,
                    replaces: subset(7),
                    deletes: history.len() % 5 == 4,
                },
                _ => MultiValueCall::Read(subset(4)),
            };
            history.push(Operation { invoked: operation.invoked, returned: operation.returned, input });
        }
        let ours = check(&MultiValueRegister::default(), &history, BUDGET).is_legal();
        assert_eq!(
            ours,
            check_by_brute_force(&MultiValueRegister::default(), &history),
            "history {number}: {history:?}"
        );
        legal += u32::from(ours);
    }
    assert!((200..4_800).contains(&legal), "both verdicts occur: {legal}");
}

/// Returns whether the history is regular, by trying every write order and checking each read independently.
fn is_regular_by_brute_force(history: &[Operation<RegisterCall>]) -> bool {
    fn any_order_fits(
        writes: &[&Operation<RegisterCall>],
        order: &mut Vec<usize>,
        fits: &dyn Fn(&[usize]) -> bool,
    ) -> bool {
        if order.len() == writes.len() {
            return fits(order);
        }
        (0..writes.len()).any(|index| {
            let rest = (0..writes.len()).filter(|other| !order.contains(other));
            if order.contains(&index) || rest.clone().any(|other| writes[other].is_before(writes[index])) {
                return false;
            }
            order.push(index);
            let found = any_order_fits(writes, order, fits);
            order.pop();
            found
        })
    }
    let is_write = |o: &&Operation<RegisterCall>| matches!(o.input, RegisterCall::Write(_));
    let writes: Vec<&Operation<RegisterCall>> = history.iter().filter(is_write).collect();
    let fits = |order: &[usize]| {
        history.iter().filter(|o| !is_write(o)).all(|read| {
            let RegisterCall::Read(value) = read.input else { unreachable!("the others are writes") };
            // Try placing the read after `count` writes.
            (0..=order.len()).any(|count| {
                let last = order[..count].last().map(|&index| writes[index]);
                let is_over = order[count..].iter().all(|&index| !writes[index].is_before(read));
                let has_begun = last.is_none_or(|write| !read.is_before(write));
                let seen = last.map_or(RegisterCall::Write(Some(0)), |write| write.input);
                has_begun && is_over && seen == RegisterCall::Write(value)
            })
        })
    };
    any_order_fits(&writes, &mut Vec::new(), &fits)
}

#[test]
fn regularity_verdicts_match_brute_force() {
    let mut random = HistoryGenerator(2);
    let mut regular = 0;
    for number in 0..3_000 {
        let history = random.history(true);
        let ours = is_regular(Some(0), &history).expect("values are unique");
        assert_eq!(ours, is_regular_by_brute_force(&history), "history {number}: {history:?}");
        assert!(ours || !check(&ZERO_REGISTER, &history, BUDGET).is_legal(), "what is linearizable is regular");
        regular += u32::from(ours);
    }
    assert!((300..2_700).contains(&regular), "both verdicts occur: {regular}");
}

/// A history that is too complex is undecided instead of being searched forever. One that is merely long is decided.
#[test]
fn linearizability_search_stops_at_budget() {
    let mut history = Vec::new();
    for value in 0..40 {
        history.push(Operation::new(value, 1_000, RegisterCall::Write(Some(value as i64))));
    }
    history.push(Operation::new(2_000, 2_001, RegisterCall::Read(Some(77))));
    assert_eq!(check(&ZERO_REGISTER, &history, 5_000), HistoryVerdict::Undecided { states: 5_000 });
    let write = |index: u64| Operation::new(2 * index, 2 * index + 1, RegisterCall::Write(Some(index as i64)));
    let long: Vec<_> = (0..50_000).map(write).collect();
    assert_eq!(check(&ZERO_REGISTER, &long, 20_000), HistoryVerdict::Undecided { states: 20_000 });
    assert_eq!(check(&ZERO_REGISTER, &long, BUDGET), HistoryVerdict::Legal);
}

fn parse_errors(text: &str) -> String {
    parse(text, None)
        .map_or_else(|problems| problems.text("h"), |history| format!("{} operations", history.operations.len()))
}

#[test]
fn invalid_histories_are_rejected_with_line_numbers() {
    assert_eq!(parse_errors(""), "0 operations");
    let etcd = |lines: &[&str]| {
        parse_errors(&lines.iter().map(|line| format!("INFO  jepsen.util - {line}\n")).collect::<String>())
    };
    let in_flight = etcd(&["4\t:invoke\t:write\t1", "4\t:info\t:write\t:timed-out", "4\t:invoke\t:read\tnil"]);
    assert_first_error(&in_flight, "h:3: process", &["4", "in flight", "line 1"]);
    let two = etcd(&["4\t:invoke\t:write\t1", "4\t:invoke\t:read\tnil"]);
    assert_first_error(&two, "h:2: process", &["4", "in flight", "line 1"]);
    assert_only_error(&etcd(&["4\t:ok\t:write\t1"]), "h:1: process", &["4", "no matching invocation"]);
    assert_first_error(&etcd(&["4\t:invoke\t:write\tx"]), "h:1: value", &["`x`", "integer", "nil"]);
    assert_first_error(&etcd(&["4\t:invoke\t:cas\t3"]), "h:1: value", &["cas", "[from to]"]);
    assert_first_error(&etcd(&["4\t:invoke\t:wri"]), "h:1", &["four fields"]);
    let other = etcd(&["4\t:invoke\t:write\t1", "4\t:ok\t:write\t2"]);
    assert_only_error(&other, "h:2: value", &["`2`", "does not match the invocation"]);
    assert_first_error(
        &parse_errors("{:process 1, :type :invoke, :f :read}\n{:process 1, :type :o"),
        "h:2",
        &["end of file"],
    );
    assert_first_error(&parse_errors("{:process 1, :type :maybe, :f :read}"), "h:1: :type", &["`:maybe`"]);
    assert_first_error(&parse_errors("[1 2]"), "h:1", &["map"]);
    assert_first_error(&parse_errors("time,op\n1,2\n"), "h:1", &["unknown", "format"]);
    let twenty = etcd(&["x\t:ok\t:read\t1"; 25]);
    assert_eq!(twenty.lines().count(), 21);
    assert!(twenty.ends_with("h: and 5 more\n"), "{twenty}");
}

const NATIVE_HISTORY: &str = r#"{"format":"dynamo-sim history","version":1,"object":"siblings"}
{"at_ns":0,"event":"first","key":"K","write":1}
{"at_ns":5,"event":"invoke","op":1,"client":"a/0","kind":"put","key":"K"}
{"at_ns":6,"event":"write","op":1,"write":2,"context":[1]}
{"at_ns":9,"event":"invoke","op":2,"client":"a/1","kind":"get","key":"K"}
{"at_ns":12,"event":"write","op":1,"write":3,"context":[1]}
{"at_ns":14,"event":"return","op":1,"outcome":"ok","write":3}
{"at_ns":15,"event":"return","op":2,"outcome":"ok","values":[2]}
{"at_ns":20,"event":"invoke","op":3,"client":"a/1","kind":"get","key":"K"}
{"at_ns":25,"event":"return","op":3,"outcome":"ok","values":[2,3]}
"#;

/// A retried put created two versions. The second was acknowledged, and the first may be its sibling.
#[test]
fn both_versions_of_retried_put_may_be_read() {
    let history = parse_history(NATIVE_HISTORY);
    assert_eq!((history.object, history.operations.len()), (Object::Siblings, 5));
    assert!(is_legal(&history));
    assert!(
        is_legal(&parse_history(&NATIVE_HISTORY.replace("[2,3]}", "[3]}").replace("[2]}", "[1]}"))),
        "the first try never happened"
    );
    assert!(!is_legal(&parse_history(&NATIVE_HISTORY.replace("[2,3]}", "[2]}"))), "the second one did");
    assert!(!is_legal(&parse_history(&NATIVE_HISTORY.replace("[2,3]}", "[1,3]}"))), "it replaced the first value");
    assert!(!is_legal(&parse_history(&NATIVE_HISTORY.replace("[2,3]}", "[3,4]}"))), "nobody wrote that");
    let edn = to_edn(&history);
    assert!(is_legal(&parse_history(&edn)), "{edn}");
    assert!(!is_legal(&parse_history(&to_edn(&parse_history(&NATIVE_HISTORY.replace("[2,3]}", "[2]}"))))));
}

#[test]
fn invalid_native_histories_are_rejected_with_line_and_field() {
    assert_first_error(
        &parse_errors(&NATIVE_HISTORY[NATIVE_HISTORY.find('\n').unwrap() + 1..]),
        "h:1: format",
        &["first line"],
    );
    for (from, to, location, terms) in [
        (r#""version":1"#, r#""version":3"#, "h:1: version", &["1", "2"][..]),
        (r#""op":2,"client""#, r#""op":1,"client""#, "h:5: op", &["1", "line 3"]),
        (r#""at_ns":15"#, r#""at_ns":13"#, "h:8: at_ns", &["13", "14"]),
        (r#""op":3,"outcome""#, r#""op":9,"outcome""#, "h:10: op", &["9"]),
        (r#""outcome":"ok","write":3"#, r#""outcome":"ok","write":7"#, "h:7: write", &["`write`"]),
        (r#""outcome":"ok""#, r#""outcome":"fine""#, "h:7: outcome", &["`fine`"]),
        (r#""kind":"put""#, r#""kind":"cas""#, "h:3: kind", &["`cas`", "siblings"]),
        (r#""write":3,"context""#, r#""write":2,"context""#, "h:6: write", &["2", "line 4"]),
        (r#""context":[1]"#, r#""context":[-1]"#, "h:4: context", &["-1"]),
        ("siblings", "text", "h:2: event", &["text", "first"]),
        ("[2,3]}\n", "[2,", "h:10", &["truncated"]),
        (r#""values":[2]"#, r#""values":[2.5]"#, "h:8: values", &["`[2.5]`", "list"]),
    ] {
        assert_first_error(&parse_errors(&NATIVE_HISTORY.replacen(from, to, 1)), location, terms);
    }
}

#[test]
fn sessions_are_numbered_from_1_in_every_file_version() {
    let stored = [
        (&crate::common::read(crate::common::released_path("be0eea6/run/history.jsonl"))[..], 1),
        (&crate::common::read(crate::common::released_path("1b82a3f/run/history.jsonl"))[..], 1),
        (include_str!("../data/samples/history-2.jsonl"), 0),
    ];
    for (text, shift) in stored {
        let history = parse_history(text);
        let lines: Vec<&str> = text.lines().collect();
        let client_ops: Vec<_> = history.operations.iter().filter(|op| op.client != "first value").collect();
        assert!(client_ops.len() > 5 && history.notices.len() == shift, "{:?}", history.notices);
        for recorded in client_ops {
            let session: usize = recorded.client.strip_prefix("users/").unwrap().parse().unwrap();
            let line = lines[recorded.lines.0 as usize - 1];
            assert!(session > 0 && line.contains(&format!("\"users/{}\"", session - shift)), "{session}: {line}");
        }
        let clients = |history: &History| history.operations.iter().map(|op| op.client.clone()).collect::<Vec<_>>();
        assert_eq!(clients(&parse_history(&to_jsonl(&history))), clients(&history), "a conversion renumbers once");
    }
}

#[test]
fn failures_are_exported_in_jepsen_format() {
    let ours = r#"{"format":"dynamo-sim history","version":2,"object":"register"}
{"event":"invoke","op":1,"client":"a","kind":"put","key":""}
{"event":"write","op":1,"write":7}
{"event":"invoke","op":2,"client":"b","kind":"get","key":""}
{"event":"return","op":1,"outcome":"timeout"}
{"event":"return","op":2,"outcome":"timeout"}
{"event":"invoke","op":3,"client":"a","kind":"put","key":""}
{"event":"return","op":3,"outcome":"too_few_replicas"}
{"event":"invoke","op":4,"client":"a","kind":"put","key":""}
{"event":"return","op":4,"outcome":"timeout"}
{"event":"invoke","op":5,"client":"b","kind":"delete","key":""}
{"event":"return","op":5,"outcome":"timeout"}
{"event":"invoke","op":6,"client":"a","kind":"get","key":""}
"#;
    let jepsen = r#"{:process 0, :type :invoke, :f :write, :value 7, :client "a"}
{:process 1, :type :invoke, :f :read, :value nil, :client "b"}
{:process 0, :type :info, :f :write, :value 7, :error :timeout, :client "a"}
{:process 1, :type :fail, :f :read, :value nil, :error :timeout, :client "b"}
{:process 2, :type :invoke, :f :write, :value 8, :client "a"}
{:process 2, :type :fail, :f :write, :value 8, :error :too-few-replicas, :client "a"}
{:process 2, :type :invoke, :f :write, :value 9, :client "a"}
{:process 2, :type :info, :f :write, :value 9, :error :timeout, :client "a"}
{:process 1, :type :invoke, :f :write, :value nil, :client "b"}
{:process 1, :type :fail, :f :write, :value nil, :error :timeout, :client "b"}
{:process 4, :type :invoke, :f :read, :value nil, :client "a"}
{:process 4, :type :info, :f :read, :value nil, :error :unfinished, :client "a"}
"#;
    assert_eq!(to_edn(&parse_history(ours)), jepsen);
    let types = |edn: &str| edn.lines().map(|line| line.split(", ").nth(1).unwrap().to_string()).collect::<Vec<_>>();
    assert_eq!(types(&to_edn(&parse_history(jepsen))), types(jepsen), "Jepsen's own failures survive a conversion");
}

#[test]
fn unread_timed_out_writes_do_not_exhaust_budget() {
    let write = |id| format!("{id} :invoke :write {{:id {id} :replaces []}}\n{id} :info :write nil\n");
    let writes: String = (1..=40).map(write).collect();
    let verdict = |seen: &str| {
        let history = parse_history(&format!("{writes}0 :invoke :read nil\n0 :ok :read [{seen}]\n"));
        judge(&history, None, 1_000).remove(0).verdict
    };
    assert!(verdict("3 40").is_legal());
    assert!(matches!(verdict("3 41"), HistoryVerdict::Illegal { .. }));
}

fn check_history(text: &str, initial: Option<&str>) -> HistoryCheck {
    let mut options = HistoryOptions::default();
    options.initial = initial.map(String::from);
    dynamo_sim::History::from_bytes("h", text.into(), None).unwrap().check_with(&options).unwrap()
}

#[test]
fn value_of_failed_write_is_not_suggested_as_initial() {
    let read = crate::common::read("tests/data/input/read-of-a-failed-write.edn");
    let exchange = "1 :invoke :cas [3 7]\n1 :fail :cas [3 7] :mismatch\n0 :invoke :cas [7 8]\n0 :ok :cas [7 8]\n";
    for (text, line) in [(&*read, 2), (exchange, 1)] {
        let check = check_history(text, None);
        let output = check.text();
        assert_eq!(check.status(), Status::Violated, "{output}");
        assert_terms(&output, &[&format!("7 on line {line}"), "failed"]);
        assert!(!output.contains("--initial"), "{output}");
    }
    // A write explains neither a read that ended before it began nor a read of another key.
    let later = "0 :invoke :read nil\n0 :ok :read 7\n1 :invoke :write 7\n1 :fail :write 7\n";
    let other = "1 :invoke :write [a 7]\n1 :fail :write [a 7]\n0 :invoke :read [b nil]\n0 :ok :read [b 7]\n";
    for text in [later, other] {
        assert!(check_history(text, None).text().contains("`--initial 7`"), "{text}");
    }
}

#[test]
fn failed_read_error_is_not_parsed_as_value() {
    let text = "1 :invoke :read nil\n1 :fail :read :timed-out\n0 :invoke :read nil\n0 :ok :read 0\n";
    assert!(check_history(text, None).text().contains("`--initial 0`"));
    assert_eq!(check_history(text, Some("0")).status(), Status::Passed);
}

#[test]
fn stale_nil_read_is_violation_with_knossos_note() {
    let check = check_history(&crate::common::read("tests/data/input/read-of-nil.edn"), None);
    assert_eq!(check.status(), Status::Violated);
    assert_terms(&check.text(), &["Knossos", "nil"]);
    assert!(check.json()["keys"][0]["note"].as_str().unwrap().contains("Knossos"));
}

#[test]
fn jepsen_setup_and_analysis_lines_do_not_change_verdict() {
    let log = crate::common::read("tests/data/input/jepsen-log-of-today.txt");
    assert_eq!(parse_history(&log).operations[0].lines, (3, Some(4)));
    let notices = parse_history(&log).notices;
    assert_eq!(notices.len(), 1, "{notices:?}");
    assert_terms(&notices[0], &["lines", "skipped", "2"]);

    let setup = "INFO [2025-01-01 10:00:00,001] jepsen node n1 - jepsen.db Setting up\n\tat java.lang.Thread.run\n";
    let analysis = "{:valid? false,\n :op {:process 1, :type :ok, :f :read, :value 2}}\n";
    for prefix in [
        "2025-01-01 10:00:01,001{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ",
        "2025-01-01 10:00:01,001{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ",
        "INFO [2025-01-01 10:00:01,001] jepsen worker 0 - jepsen.util ",
        "INFO  jepsen.util - ",
    ] {
        for (value, status) in [(1, Status::Passed), (2, Status::Violated)] {
            // Jepsen's `:fail` did not take effect, although the register held the expected value.
            let rows = format!(
                "0\t:invoke\t:write\t[5 1]\n0\t:ok\t:write\t[5 1]\n:nemesis\t:info\t:start\t#object[\n\
                 0\t:invoke\t:cas\t[5 [1 2]]\n0\t:fail\t:cas\t[5 [1 2]]\n1\t:invoke\t:read\t[5 nil]\n1\t:ok\t:read\t[5 {value}]"
            );
            let events: String = rows.lines().map(|row| format!("{prefix}{row}\n")).collect();
            assert_eq!(check_history(&(setup.repeat(600) + &events + analysis), None).status(), status, "{prefix}");
        }
    }
    assert_only_error(&parse_errors(setup), "h:1", &["Jepsen", "history.edn"]);
}

#[test]
fn non_monotonic_times_are_ignored_with_note() {
    crate::common::copy_fixtures(&["verdicts"]).assert_exit(
        "history backwards.jsonl",
        0,
        &["ignoring timestamps", "line 1"],
    );
}
