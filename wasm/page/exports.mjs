// Reads what the program exports with the parsers of others: sequence diagrams with Mermaid's own, in Chromium, and histories
// with a reader of EDN. Usage: node exports.mjs PROGRAM
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { parseEDNString } from "edn-data";
import { chromium } from "playwright-core";

const [, , program] = process.argv;
const traced = (scenario, format) =>
  execFileSync(program, ["trace", scenario, "--seed", "1", "--setting", "0", "--format", format], { encoding: "utf8", maxBuffer: 1 << 28 });
const SCRIPTS = ["one-write", "cart-split-brain", "ce-2-failed-write-visible", "ce-3-sloppy-stale-after-ack", "hint-exercise"];

const executablePath = execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
const browser = await chromium.launch({ executablePath });
try {
  const page = await browser.newPage();
  await page.addScriptTag({ path: new URL(import.meta.resolve("mermaid/dist/mermaid.min.js")).pathname });
  const parsed = (text) => page.evaluate((diagram) => mermaid.parse(diagram), text);
  await assert.rejects(parsed("sequenceDiagram\nA ->"), "it reads indeed");
  for (const name of SCRIPTS) {
    const { diagramType } = await parsed(traced(name, "mermaid"));
    assert.equal(diagramType, "sequence", name);
  }
  console.log(`${SCRIPTS.length} sequence diagrams: Mermaid reads them`);
} finally {
  await browser.close();
}

const history = parseEDNString(`[${traced("chaos", "edn")}]`, { mapAs: "object", keywordAs: "string" });
const types = new Set(history.map((event) => event.type));
assert.ok(history.length > 100 && ["invoke", "ok", "info"].every((type) => types.has(type)), [...types].join());
const ofClients = history.filter((event) => event.process !== "nemesis");
assert.equal(2 * ofClients.filter((event) => event.type === "invoke").length, ofClients.length, "every operation is completed");
assert.ok(history.some((event) => event.process === "nemesis"), "faults are in it");
console.log(`a history of ${history.length} events: an EDN reader reads it`);
