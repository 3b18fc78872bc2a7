// Of a sweep over cases, such as drills: their table as the terminal has it, its figure, and what it assumes.
/* global DATA, el, scroller, section */

const CASE_COLUMNS = ["failed operations", "stale reads during the fault", "stale reads during recovery", "read P99 (ms)", "write P99 (ms)", "recovered after"];

function caseTable(label, rows) {
  const head = [DATA.summary.axes.find((axis) => axis.cases).name, "target", ...CASE_COLUMNS];
  const row = ([setting, [name, target, ...numbers]]) =>
    el("tr", { "data-setting": setting }, el("th", { scope: "row" }, name), el("td", {}, target), numbers.map((text) => el("td", { class: "number" }, text)));
  return scroller(label, el("table", { class: "cases" }, el("thead", {}, el("tr", {}, head.map((text) => el("th", { scope: "col" }, text)))), el("tbody", {}, rows.map(row))));
}

/** A sentence in which names between backticks are code. */
const withCode = (text) => text.split("`").map((part, at) => (at % 2 ? el("code", {}, part) : part));

/** `before` is what stands above the table, such as an answer; `notices` is their list. */
// eslint-disable-next-line no-unused-vars -- page.js calls it, and the scripts of a page share one scope
function caseSections(before, figure, notices) {
  const { rows, all, losses, findings, legend, assumptions } = DATA.cases;
  return [
    section("summary", "Results", before, caseTable("Results", rows),
      losses && el("p", { class: "warning" }, `${losses}.`),
      findings.length > 0 && el("ul", { class: "findings" }, findings.map((text) => el("li", {}, `${text}.`))),
      el("p", { class: "small-print" }, legend),
      all && el("details", { id: "all-cases" }, el("summary", {}, `All ${all.length} cases`), caseTable("All cases", all)),
      figure),
    section("assumptions", "Assumptions", el("p", {}, withCode(assumptions)),
      notices.length > 0 && el("ul", { class: "notices" }, notices.map((text) => el("li", {}, withCode(text))))),
  ];
}
