//! Tries every small story on a scenario's cluster, and finds the fewest faults that violate each property.

use super::host::Abort;
use super::{Error, Progress, Scenario, Status};
use crate::campaign::Campaign;
use crate::campaign::stories::{Goal, Limits, Scope, Search, Searched};
use crate::results::files::pretty;
use crate::scenario::combinations::labels;
use crate::scenario::input_error::InputError;
use crate::scenario::swarm::{Additions, Swarm};
use crate::view::ci;
use crate::view::stories::Report;
pub use crate::view::stories::StoryFinding;

/// Options of [`Scenario::check_exhaustively_with`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ExhaustiveOptions {
    /// The most faults in a story; by default 3.
    pub faults: u32,
    /// The most stories in each setting; by default 200 000. A search that needs more is inconclusive.
    pub budget: u64,
    /// Ends the search once this many findings fail the check. The unfinished findings are inconclusive.
    pub fail_fast: Option<u64>,
}

impl Default for ExhaustiveOptions {
    fn default() -> ExhaustiveOptions {
        ExhaustiveOptions { faults: 3, budget: 200_000, fail_fast: None }
    }
}

/// The result of trying every small story.
pub struct ExhaustiveCheck {
    pub(super) scenario: Scenario,
    pub(crate) report: Report,
}

impl Scenario {
    /// Tries every story of a few operations on one key with up to three faults, of the kinds that `chaos` has on.
    pub fn check_exhaustively(&self) -> Result<ExhaustiveCheck, Error> {
        self.check_exhaustively_with(&ExhaustiveOptions::default())
    }

    /// Tries every small story, like [`check_exhaustively`](Scenario::check_exhaustively), with options.
    pub fn check_exhaustively_with(&self, options: &ExhaustiveOptions) -> Result<ExhaustiveCheck, Error> {
        let check = self.check_exhaustively_until_stopped(options)?;
        if check.report.is_interrupted {
            self.host.say(check.text().trim_end());
            return Err(Error::interrupted());
        }
        Ok(check)
    }

    /// If the host stops it, the result has the numbers of faults and the settings that were finished.
    pub(crate) fn check_exhaustively_until_stopped(
        &self,
        options: &ExhaustiveOptions,
    ) -> Result<ExhaustiveCheck, Error> {
        self.refuse_a_choice()?;
        let swarm = Swarm::read(self.sharing_source(), &self.set, Additions::Chaos)?;
        if swarm.is_built_in() {
            return Err(self.error("the built-in profile has no cluster of its own; name a scenario".into()));
        } else if self.seeds.is_some() {
            return Err(self.error("stories draw nothing, so they take no seeds".into()));
        }
        let seed = swarm.own_seed();
        let limits = Limits { faults: options.faults, stories: options.budget };
        let draft = swarm.undrawn()?;
        let campaign =
            Campaign::without_nines(draft.understand()?, Some((seed, seed))).map_err(|why| self.error(why))?;
        let mut report = Report::new(&campaign.loaded, limits);
        let failures_max = options.fail_fast.unwrap_or(u64::MAX).max(1);
        let mut drafts = draft.combinations();
        for setting in &campaign.loaded.settings {
            let (_, draft) =
                drafts.find(|(values, _)| *values == labels(&setting.values)).expect("settings keep their order");
            let scope = Scope::new(&campaign, &swarm, (setting, draft), self.sharing_source())
                .map_err(|why| self.error(why.into()))?;
            let place = (setting.number as usize, campaign.loaded.settings.len());
            let announce = |goal: &Goal, faults: u32| {
                self.host.progress(Progress::Counterexample { line: &report.announcement(setting, goal, faults) });
            };
            let mut search = Search::new(&scope, limits);
            search.failures_left = failures_max.saturating_sub(report.failure_count());
            search.on_failure = &announce;
            let searched = self.search_stories(search, limits, place)?;
            report.add(setting, &scope, searched).map_err(|why| self.error(why.into()))?;
        }

        // The properties that `check` adds are one expectation, after those of the file.
        let written_count = campaign.expectations.len() - usize::from(swarm.has_added_properties());
        report.finish(&campaign.loaded, &campaign.expectations[..written_count]);
        Ok(ExhaustiveCheck { scenario: self.clone(), report })
    }

    fn search_stories(
        &self,
        search: Search<'_>,
        limits: Limits,
        (setting, settings): (usize, usize),
    ) -> Result<Searched, Error> {
        let host = &*self.host;
        let panic = std::cell::Cell::new(None);
        let searched = search.run(&|jobs, play, (done, faults)| {
            host.progress(Progress::Stories { setting, settings, faults, done, budget: limits.stories });
            let played: Result<Vec<Result<_, InputError>>, Abort> =
                host.map(jobs, |job| host.guarded(|| play(job))).into_iter().collect();
            played.map_err(|abort| panic.set(if let Abort::Panic(why) = abort { Some(why) } else { None })).ok()
        });
        match panic.take() {
            Some(why) => Err(Error::from_panic(&why)),
            None => searched.map_err(|why| self.error(why.into())),
        }
    }
}

impl ExhaustiveCheck {
    /// The overall verdict.
    pub fn status(&self) -> Status {
        self.report.status()
    }

    /// What the stories say about each property in each setting.
    pub fn findings(&self) -> &[StoryFinding] {
        &self.report.findings
    }

    /// What to know about the scenario before believing the result.
    pub fn notices(&self) -> &[String] {
        &self.report.notices
    }

    /// The number of stories that were run.
    pub fn story_count(&self) -> u64 {
        self.report.stories
    }

    /// The summary that the command line prints: the verdict, the fewest faults, and the first violating stories.
    pub fn text(&self) -> String {
        self.report.text(false)
    }

    /// The summary with every violating story, as `--details` prints it.
    pub fn details(&self) -> String {
        self.report.text(true)
    }

    /// The whole result as JSON.
    pub fn json(&self) -> String {
        pretty(&self.report.json())
    }

    /// JUnit XML for CI systems, with a test case for each property in each setting.
    pub fn junit(&self) -> String {
        ci::stories::suite(&self.report).xml()
    }

    /// Markdown for a pull request, with the verdict first.
    pub fn markdown(&self) -> String {
        ci::stories::markdown(&self.report)
    }
}
