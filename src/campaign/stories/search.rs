//! Runs the stories of a scope in the order of their number of faults, until each goal is violated or all are tried.
//!
//! Stories run in batches of a fixed size and are taken up in order, so the result does not depend on the threads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::goals::Goal;
use super::probe::{Observed, Probe};
use super::schedules::{Next, Operation, Schedule, schedules};
use super::scope::Scope;
use super::script::{Ending, KEY};
use super::state::Row;
use super::story::{Choice, Phase, Story};
use super::successors::Successors;
use crate::campaign::runs::facts::{Fact, Facts};
use crate::campaign::runs::result::{Checks, RunResult};
use crate::campaign::runs::simulate::simulate_observed;
use crate::check::opportunities::Opportunities;
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Spec;
use crate::workload::OpKind;

const BATCH: usize = 32;

/// How far a search goes in each setting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub faults: u32,
    pub stories: u64,
}

/// What the stories say about a goal.
#[derive(Clone, Debug)]
pub(crate) enum Answer {
    /// No story with fewer faults than this one violates it.
    Violated {
        story: Story,
        spec: Box<Spec>,
        example: String,
    },
    /// All stories with up to so many faults were tried; `None` if not even those without one.
    Survived(Option<u32>),
    NotTested(&'static str),
}

/// The result of a search.
pub(crate) struct Searched {
    /// In the order of the scope's goals.
    pub answers: Vec<Answer>,
    pub stories: u64,
    pub digest: u128,
}

/// A story that waits for its run.
pub(crate) struct Job {
    story: Story,
    /// The state of the nodes before its last phase.
    before: Arc<Vec<Row>>,
    /// When it was over, if it has run before and now runs until the cluster has come to rest.
    ended_at: Option<Span>,
}

pub(crate) struct StoryRun {
    seen: Observed,
    digest: u128,
    opportunities: Opportunities,
    violations: Vec<(usize, Answer)>,
}

/// Plays jobs in parallel, given the number of stories so far and the faults of these. `None` ends the search.
pub(crate) type Runner<'a> = dyn Fn(
        &[Job],
        &(dyn Fn(&Job) -> Result<StoryRun, InputError> + Sync),
        (u64, u32),
    ) -> Option<Vec<Result<StoryRun, InputError>>>
    + 'a;

pub(crate) struct Search<'a> {
    scope: &'a Scope,
    limits: Limits,
    pub(super) prunes: bool,
    /// By goal and by cast.
    schedules: Vec<Vec<Vec<Schedule>>>,
    /// What a short run is asked, and one that comes to rest.
    checks: [Arc<Checks>; 2],
    answers: Vec<Option<Answer>>,
    /// By faults, phases and choices, so that the simplest story is found first.
    queue: BTreeMap<(u32, usize, usize, u64), Job>,
    queued: u64,
    /// The states from which further choices were tried, and those from which the next phase was.
    known: [BTreeSet<u128>; 2],
    opportunities: Opportunities,
}

impl<'a> Search<'a> {
    pub fn new(scope: &'a Scope, limits: Limits) -> Search<'a> {
        let of_goal =
            |goal: &Goal| scope.casts.iter().map(|cast| schedules(goal.property, cast, scope.hides_writes)).collect();
        let schedules: Vec<Vec<Vec<Schedule>>> = scope.goals.iter().map(of_goal).collect();
        let answers = scope.goals.iter().zip(&schedules).map(|(goal, schedules)| match () {
            () if schedules.iter().all(Vec::is_empty) => {
                Some(Answer::NotTested("the clients have no operations for it"))
            }
            () if scope.unsettled.contains(&goal.property) => {
                Some(Answer::NotTested("repairs take too long; raise `settle`"))
            }
            () => None,
        });
        let checks = [false, true].map(|rests| {
            let goals = || scope.goals.iter().filter(|goal| rests || !goal.needs_rest());
            Arc::new(Checks {
                properties: goals().map(|goal| goal.property).collect(),
                queries: goals().filter_map(|goal| goal.metric.clone()).collect(),
                facts: BTreeSet::from([Fact::LateWrite, Fact::Opportunities]),
                omits_notices: true,
                ..Checks::default()
            })
        });
        let (answers, queue, known, opportunities) =
            (answers.collect(), BTreeMap::new(), Default::default(), Default::default());
        Search { scope, limits, prunes: true, schedules, checks, answers, queue, queued: 0, known, opportunities }
    }

    /// Returns `None` if the runner has ended the search.
    pub fn run(mut self, runner: &Runner<'_>) -> Option<Result<Searched, InputError>> {
        for cast in 0..self.scope.casts.len() {
            let phases = vec![Phase { at: self.scope.start(), operation: None, choices: Vec::new() }];
            self.push(Story { cast, phases }, &Arc::new(vec![Row::new(); self.scope.parts.len()]), None);
        }
        let (mut stories, mut hasher) = (0, xxhash_rust::xxh3::Xxh3Default::new());
        let mut tried = Some(self.limits.faults);
        while let Some((faults, batch)) = self.next_batch() {
            if stories + batch.len() as u64 > self.limits.stories {
                tried = faults.checked_sub(1);
                break;
            }
            let results = runner(&batch, &|job| self.play(job), (stories, faults))?;
            stories += batch.len() as u64;
            for (job, played) in batch.iter().zip(results) {
                let played = match played {
                    Ok(played) => played,
                    Err(error) => return Some(Err(error)),
                };
                hasher.update(&played.digest.to_le_bytes());
                self.take_up(job, played);
            }
        }
        let answers = self.answers.into_iter().zip(&self.scope.goals).map(|(answer, goal)| {
            let untested = self.opportunities.untested(goal.property).filter(|_| tried.is_some());
            answer.unwrap_or(untested.map_or(Answer::Survived(tried), |untested| Answer::NotTested(untested.because)))
        });
        Some(Ok(Searched { answers: answers.collect(), stories, digest: hasher.digest128() }))
    }

    /// The next stories that an open goal still needs, which all have the same number of faults.
    fn next_batch(&mut self) -> Option<(u32, Vec<Job>)> {
        let mut batch: Option<(u32, Vec<Job>)> = None;
        while let Some(entry) = self.queue.first_entry() {
            let faults = entry.key().0;
            if batch.as_ref().is_some_and(|(own, jobs)| *own != faults || jobs.len() == BATCH) {
                break;
            }
            let job = entry.remove();
            let (is_gap, is_second_run) = (job.story.last().operation.is_none(), job.ended_at.is_some());
            let is_wanted = |(goal, next): (&Goal, Option<Operation>)| match is_second_run {
                true => goal.needs_rest(),
                false => !is_gap || next.is_some() || !goal.is_of_reads(),
            };
            if self.sequels(&job.story).any(is_wanted) {
                batch.get_or_insert((faults, Vec::new())).1.push(job);
            }
        }
        batch
    }

    /// Each schedule that begins with a story's operations, as its open goal and its next operation.
    fn sequels(&self, story: &Story) -> impl Iterator<Item = (&Goal, Option<Operation>)> {
        let (operations, cast) = (story.operations(), story.cast);
        let open =
            self.scope.goals.iter().zip(&self.schedules).zip(&self.answers).filter(|(_, answer)| answer.is_none());
        let schedules =
            open.flat_map(move |((goal, schedules), _)| schedules[cast].iter().map(move |schedule| (goal, schedule)));
        schedules
            .filter_map(move |(goal, schedule)| Some((goal, schedule.strip_prefix(&operations[..])?.first().copied())))
    }

    fn push(&mut self, story: Story, before: &Arc<Vec<Row>>, ended_at: Option<Span>) {
        self.queued += 1;
        if story.faults() <= self.limits.faults {
            let place = (story.faults(), story.phases.len(), story.choices().count(), self.queued);
            self.queue.insert(place, Job { story, before: Arc::clone(before), ended_at });
        }
    }

    fn play(&self, job: &Job) -> Result<StoryRun, InputError> {
        let scope = self.scope;
        let mut played = StoryRun {
            seen: Observed::default(),
            digest: 0,
            opportunities: Opportunities::default(),
            violations: Vec::new(),
        };
        let open = || scope.goals.iter().enumerate().filter(|(at, _)| self.answers[*at].is_none());
        let mut ended_at = job.ended_at;
        if ended_at.is_none() {
            let config = scope.config_of(&scope.spec_of(&job.story, Ending::Open))?;
            let mut probe = Probe::new(config.keys.id(KEY).expect("a story has its key"), &scope.parts);
            let run = simulate_observed(&config, 0, &self.checks[0], false, vec![&mut probe]);
            // A short run may end while a coordinator still has a copy that it will turn into a hint.
            let is_suspect = open().any(|(_, goal)| goal.violation_in(&run).is_some());
            (played.digest, played.opportunities) = (run.end.digest, run.opportunities());
            (ended_at, played.seen) = (probe.seen.at.filter(|_| is_suspect), probe.seen);
        }
        let Some(at) = ended_at.map(|at| self.rounded(at)) else { return Ok(played) };
        let story = job.story.followed_by(Phase { at, operation: None, choices: Vec::new() });
        let settled = |spec: Spec| -> Result<(Spec, RunResult), InputError> {
            let run = simulate_observed(&scope.config_of(&spec)?, 0, &self.checks[1], false, Vec::new());
            Ok((spec, run))
        };
        let plain = settled(scope.spec_of(&story, Ending::Settled(at)))?;
        played.digest ^= plain.1.end.digest;
        for (number, goal) in open().filter(|(_, goal)| goal.violation_in(&plain.1).is_some()) {
            let key_in = |run: &RunResult| run.end.violations.get(goal.property.name()).map(|site| site.keys.clone());
            let is_alike =
                |(_, run): &(Spec, RunResult)| goal.violation_in(run).is_some() && key_in(run) == key_in(&plain.1);
            let with_control = (story.faults() > 0).then(|| scope.spec_of(&story, Ending::WithControl(at)));
            let with_control = with_control.and_then(|spec| settled(spec).ok()).filter(is_alike);
            let at_fixed_times = with_control.as_ref().unwrap_or(&plain);
            let in_sequence = settled(scope.in_sequence(&story, &at_fixed_times.0)).ok().filter(is_alike);
            let (spec, run) = in_sequence.as_ref().unwrap_or(at_fixed_times);
            let (story, example) = (story.clone(), goal.violation_in(run).unwrap_or_default());
            played.violations.push((number, Answer::Violated { story, spec: Box::new(spec.clone()), example }));
        }
        Ok(played)
    }

    fn rounded(&self, time: Span) -> Span {
        let pause = self.scope.pace.pause;
        pause * time.0.div_ceil(pause.0)
    }

    /// Notes the violations of a story, and queues the stories that go on from it.
    fn take_up(&mut self, Job { story, before, .. }: &Job, played: StoryRun) {
        let StoryRun { seen, opportunities, violations, .. } = played;
        self.opportunities = self.opportunities.union(opportunities);
        violations.into_iter().for_each(|(goal, answer)| _ = self.answers[goal].get_or_insert(answer));
        let Some(ended_at) = seen.at else { return };
        let (scope, operation) = (self.scope, story.last().operation);
        let mut next: Vec<Operation> = Vec::new();
        self.sequels(story)
            .filter_map(|(_, cue)| cue)
            .for_each(|cue| next.extend((!next.contains(&cue)).then_some(cue)));
        let is_last = next.is_empty() && self.sequels(story).all(|(goal, _)| goal.is_of_reads());
        // Further faults do not make a failed write succeed.
        let is_in_vain = |(goal, next): (&Goal, Option<Operation>)| {
            goal.is_of_acknowledged_writes() && next.is_none_or(|it| it.kind == OpKind::Get)
        };
        let has_failed = operation.is_some_and(|(cue, _)| cue.next == Next::AfterIt) && seen.latest_write.is_none();
        let needs_acknowledgement = self.prunes && self.sequels(story).all(is_in_vain);
        if needs_acknowledgement && has_failed || self.prunes && seen.has_waited_for(&story.last().choices) {
            return;
        }
        let is_last_read = is_last && operation.is_some_and(|(cue, _)| cue.kind == OpKind::Get);
        let moves = Successors { scope, story, seen: &seen, prunes: self.prunes };
        let (rows, mut within) =
            (scope.rows(story, &seen), scope.rows_within(story, &seen, before, is_last_read && self.prunes));
        within.iter_mut().zip(&rows).filter(|_| !is_last_read).for_each(|(row, after)| row.extend(after));
        moves.shorter_waits().into_iter().for_each(|shorter| self.push(shorter, before, None));
        if self.is_new(0, scope.key(story, &seen, &within, !is_last_read), story) {
            let has_later_write = next.iter().any(|cue| cue.kind != OpKind::Get);
            let is_idle = |choice: &Choice| needs_acknowledgement && matches!(choice, Choice::Lost(Leg::WriteAck, _));
            for choice in moves.choices(&within, is_last_read, has_later_write).into_iter().filter(|it| !is_idle(it)) {
                self.push(story.with(choice), before, None);
            }
        }
        if is_last || !self.is_new(1, scope.key(story, &seen, &rows, true), story) {
            return;
        }
        let is_with_next = operation.is_some_and(|(cue, _)| cue.next == Next::WithIt);
        let (at, rows) = (if is_with_next { ended_at } else { self.rounded(ended_at) }, Arc::new(rows));
        if operation.is_some() && !is_with_next {
            return self.push(story.followed_by(Phase { at, operation: None, choices: Vec::new() }), &rows, None);
        }
        next.retain(|cue| cue.kind == OpKind::Get || !seen.has_write_only_in_flight());
        for phase in next.into_iter().flat_map(|cue| moves.operations(at, cue, &rows)) {
            self.push(story.followed_by(phase), &rows, None);
        }
        if !is_with_next && self.sequels(story).any(|(goal, _)| goal.needs_rest()) {
            self.push(story.clone(), before, Some(ended_at));
        }
    }

    /// Whether no story has had this state before. Without pruning, only the order of choices makes no difference.
    fn is_new(&mut self, kind: usize, mut key: u128, story: &Story) -> bool {
        if !self.prunes {
            let mut phases = story.phases.clone();
            for phase in &mut phases {
                crate::kernel::sort::by_key(&mut phase.choices, |choice| (choice.node(), choice.code()));
            }
            key = xxhash_rust::xxh3::xxh3_128(format!("{} {phases:?}", story.cast).as_bytes());
        }
        self.known[kind].insert(key)
    }
}
