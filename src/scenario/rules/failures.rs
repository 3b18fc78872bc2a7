//! Rules of the section `failures`.

use super::Rules;
use crate::kernel::time::Span;
use crate::scenario::spec::Fraction;

pub(super) fn check(rules: &mut Rules<'_>) {
    let spec = rules.spec;
    let Some(failures) = &spec.failures else { return };
    if failures.disk.is_none() && failures.machine.is_none() {
        rules.fail("failures", "nothing fails: give `disk`, `machine` or both");
    }
    if let Some(disk) = &failures.disk {
        rate(rules, "failures.disk", disk.mtbf, disk.afr);
    }
    if let Some(machine) = &failures.machine {
        rate(rules, "failures.machine", machine.mtbf, machine.afr);
    }
    if failures.replaces() && spec.chaos.as_ref().is_some_and(|chaos| chaos.join.as_on().is_some()) {
        let reason = "random joins would take the nodes that replace failed ones; turn them off, or set \
                      `failures.disk.repair` to \"anti_entropy\"";
        rules.fail("chaos.join", reason);
    }
}

fn rate(rules: &mut Rules<'_>, path: &str, mtbf: Option<Span>, afr: Option<Fraction>) {
    rules.lasting(format!("{path}.mtbf"), mtbf.unwrap_or(Span::MAX));
    // The squares of weights must stay within floating point.
    if let Some(Fraction(afr)) = afr.filter(|afr| afr.0 < 1e-9) {
        rules.fail(format!("{path}.afr"), format!("too small (got {afr}, allowed at least 1e-9)"));
    }
}
