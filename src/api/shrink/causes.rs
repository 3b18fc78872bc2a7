//! Makes `shrink` keep the violation that `check` explains, and tests that the result has the same fix.

use dynamo_sim_core::check::Subject;
use dynamo_sim_scenario::source::Edited;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_search::Examiner;
use dynamo_sim_search::check::Overrides;
use dynamo_sim_search::shrink::{Case, Target, Verdict};
use dynamo_sim_trace::explain::Symptom;

use crate::api::{Scenario, Status};

/// The script from which shrinking starts.
pub(super) struct IsolatedViolation {
    /// `None` if no script has the violation.
    pub spec: Option<Spec>,
    pub runs: u64,
    symptom: Symptom,
    /// The overrides that remove the original violation.
    pub cure: Option<Overrides>,
}

impl Scenario {
    /// Isolates the first violation of `start` within a budget of small scripts, and makes `case` keep its cause. Returns `None`
    /// if the violation has no explanation.
    pub(super) fn isolate_violation<'a>(
        &'a self,
        case: &mut Case<'a>,
        start: &Spec,
        budget: u64,
        changed: &dyn Fn(&Overrides) -> Option<Spec>,
    ) -> Option<IsolatedViolation> {
        let symptom = match case.target {
            Target::Property(property) => Symptom::of_property(property),
            Target::Metric => self.limited_symptom(start)?,
            Target::Step(_) => return None,
        };
        // An isolated script puts values that are already merged, so it would fail with the right merge too.
        if case.is_regression_test && symptom.is_about_returning_items() {
            return None;
        }
        let is_stopped = &|| self.host.is_stopped();
        let examiner = Examiner { files: self.loader(), symptom: &symptom, is_stopped };
        let config = examiner.config(start)?;
        let violation = examiner.examine(&config, None)?;
        let explanation = violation.explanation.clone()?;
        let (replay, runs) = examiner.isolate(start, &violation, budget);
        let spec = replay.as_ref().and_then(|replay| Some(Spec { expect: start.expect.clone(), ..replay.spec()? }));
        let spec = spec.filter(|spec| case.verdict(&spec.to_string()) == Verdict::Fails);
        let kept = symptom.clone();
        case.has_same_cause = Some(Box::new(move |config, end| {
            let examiner = Examiner { files: self.loader(), symptom: &kept, is_stopped: &|| self.host.is_stopped() };
            examiner.has_same_cause(config, end, &explanation)
        }));
        let cure = examiner.find_cure((start, &violation), replay.as_ref(), &|| &[], changed, &|_, _| Some(()));
        Some(IsolatedViolation { spec, runs, symptom, cure: cure.map(|(cure, ())| cure.overrides) })
    }

    /// Returns the events that the only expectation of `spec` counts, if they are harms.
    fn limited_symptom(&self, spec: &Spec) -> Option<Symptom> {
        let (loaded, _) = self.derive(&spec.to_string()).load_validated().ok()?;
        match &dynamo_sim_campaign::verdicts::expectations(&loaded).ok()?.first()?.subject {
            Subject::Metric { query, .. } => Symptom::of_query(query),
            Subject::Property { .. } => None,
        }
    }

    /// Returns why `shrunk` may have another cause than the original violation. A script has no client groups to
    /// change, so only a fix to the cluster is tested.
    pub(super) fn doubt_about_cause(&self, original: &IsolatedViolation, shrunk: &Spec) -> Option<String> {
        let symptom = &original.symptom;
        if original.spec.is_none() {
            return Some("the mechanism is the same, but the original violation could not be isolated".into());
        }
        let cure = original.cure.as_ref()?;
        let text = shrunk.to_string();
        let loaded = dynamo_sim_scenario::load(&Edited { name: "shrunk.json", text: &text, of: self.loader() }, cure);
        let examiner = Examiner { files: self.loader(), symptom, is_stopped: &|| self.host.is_stopped() };
        let config = examiner.config(&loaded.ok()?.settings.first()?.spec)?;
        examiner.examine(&config, None)?;
        Some(format!("{} removes the original violation, but not this one", describe_cure(cure)))
    }

    /// Returns a warning if the regression test with this text does not pass with the fix of the original violation.
    pub(super) fn doubt_about_test(&self, original: &IsolatedViolation, test: &str) -> Option<String> {
        let cure = original.cure.as_ref()?;
        let fixed = cure.iter().try_fold(self.derive(test), |test, (path, value)| test.set(path, value)).ok()?;
        let status = fixed.run().ok()?.status();
        (status != Status::Passed).then(|| {
            format!("the test cannot pass with {}, although that removes the original violation", describe_cure(cure))
        })
    }
}

fn describe_cure(cure: &Overrides) -> String {
    Vec::from_iter(cure.iter().map(|(path, value)| format!("{path}={value}"))).join(" with ")
}
