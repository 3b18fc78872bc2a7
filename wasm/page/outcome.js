// What the editor's tab says of the program's answer to a run or a check, and what can be played or saved of it.

/** Of more failing runs, the others get no button. */
const FAILING_MAX = 10;

/** Whoever only wants numbers has done nothing wrong, so this has no colour. */
const MEASURED = "measured, without expectations";

const seedWords = ([first, last]) => (first === last ? `seed ${first}` : `seeds ${first} to ${last}`);

/** The exit status 0 does not say that anything was tested. */
function statusWords({ status, expect, steps = [], has_step_expectations: hasSteps }) {
  if (status !== "held") return status === "broken" ? "violated" : status;
  if (expect.some(({ decision }) => decision === "not_tested")) return "a property was not tested";
  return expect.length > 0 || hasSteps || steps.some(({ held }) => typeof held === "boolean") ? "passed" : MEASURED;
}

export function ofRun({ summary: json, seeds, digest, seconds, page }) {
  // JavaScript's numbers do not hold all seeds.
  const summary = JSON.parse(json, (key, value, context) => (key === "seed" ? context?.source ?? String(value) : value));
  const settings = (summary.settings ?? []).map(({ values }) => Object.entries(values).map((pair) => pair.join("=")).join(" "));
  const failing = (summary.violating_runs ?? []).map(({ seed, setting }) => (
    settings.length > 1 ? { seed, setting, label: `${settings[setting]}, seed ${seed}` } : { seed, label: `seed ${seed}` }));
  const drawn = [...new DOMParser().parseFromString(page.replaceAll(/<(svg|script|style)\b.*?<\/\1>|<link [^>]*>|<meta [^>]*>/gs, ""), "text/html").querySelectorAll("figure[data-figure]")];
  const figures = drawn.map((figure) => ({ figure: figure.dataset.figure, title: figure.querySelector("h3").textContent }));
  const labelOf = ({ figure, title }) => (figures.filter((other) => other.title === title).length > 1 ? `${title} (${figure})` : title);
  const files = [
    { label: "Report", file: "report", text: page, formats: ["HTML"] },
    ...(summary.settings ? [{ label: "Table", file: "table", formats: ["CSV", "Markdown", "LaTeX"] }] : []),
    ...figures.map((one) => ({ label: labelOf(one), file: one.figure, figure: one.figure, formats: ["SVG", "PNG", "CSV"] })),
  ];
  // The reason for `all` begins with the property.
  const violations = summary.expect.filter(({ decision }) => decision === "violated");
  const violated = [...new Set(violations.map(({ text, because }) => /^\w+(?= was violated)/.exec(because)?.[0] ?? text))];
  // The program prints a digest only for a single run. That of several runs serves only to compare links.
  const extent = summary.settings ? `${summary.settings.reduce((sum, { runs }) => sum + runs, 0)} runs` : `digest ${digest}`;
  return { seeds, digest, settings, failing, files, violated, parts: [statusWords(summary), seedWords(seeds), extent, `${seconds} s`] };
}

export function ofCheck({ status, failing, markdown, seconds, digest, drawsFaults }, seeds) {
  return {
    seeds, digest, settings: [], isCheck: true, drawsFaults,
    // A seed may fail in several settings.
    failing: [...new Set(failing)].slice(0, FAILING_MAX).map((seed) => ({ seed, label: `seed ${seed}` })),
    files: [{ label: "Report", file: "check", text: markdown, formats: ["Markdown"] }],
    parts: [status, `check of ${seedWords(seeds)} ${checkWords(drawsFaults)}`, `${new Set(failing).size} failing`, `${seconds} s`],
  };
}

/** A scenario with faults of its own gets no random ones. */
export const checkWords = (drawsFaults) => (drawsFaults ? "with random faults" : "as written");

/** The colour of a verdict. */
export const kindOf = ([status]) => ({ passed: "good", violated: "bad", [MEASURED]: "" })[status] ?? "open";
