//! Validates the `failures` section.

use dynamo_sim_core::kernel::Span;

use super::RuleChecker;
use crate::spec::{FailureDomain, Fraction};

/// The maximum number of entries in each of `rack`, `region` and `burst`.
const MAX_ENTRIES: usize = 4;

pub(super) fn check(rules: &mut RuleChecker<'_>) {
    let spec = rules.spec;
    let Some(failures) = &spec.failures else { return };
    let entries = failures.entries();
    if entries.is_empty() {
        rules.fail("failures", "no failures are configured; add `disk`, `machine`, `rack`, `region` or `burst`");
    }
    if spec.cluster.data.zip(failures.data).is_some_and(|(left, right)| left != right) {
        rules
            .fail("failures.data", "is an alias of `cluster.data`, which has a different value; remove one of the two");
    }
    for entry in &entries {
        let path = format!("failures.{}", entry.name);
        check_rate(rules, &path, entry.mtbf, entry.afr);
        if entry.failure_domain == FailureDomain::Burst(0.0) {
            rules.fail(format!("{path}.share"), "must be greater than 0");
        }
        if entry.name.ends_with(&format!(".{MAX_ENTRIES}")) {
            rules.fail(path, format!("too many entries: the limit is {MAX_ENTRIES}"));
        }
    }
    if failures.replaces_nodes() && spec.chaos.as_ref().is_some_and(|chaos| chaos.join.as_on().is_some()) {
        let reason = "random joins would use the spares that replace failed nodes; disable joins, or set \
                      `failures.disk.repair` to \"anti_entropy\"";
        rules.fail("chaos.join", reason);
    }
}

fn check_rate(rules: &mut RuleChecker<'_>, path: &str, mtbf: Option<Span>, afr: Option<Fraction>) {
    rules.require_nonzero(format!("{path}.mtbf"), mtbf.unwrap_or(Span::MAX));
    // `nines` squares the statistical weights that it derives from this rate, and a smaller rate could take them out of
    // floating-point range.
    if let Some(Fraction(afr)) = afr.filter(|afr| afr.0 < 1e-9) {
        rules.fail(format!("{path}.afr"), format!("must be at least 1e-9, got {afr}"));
    }
}
