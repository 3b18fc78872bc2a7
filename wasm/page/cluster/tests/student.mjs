// What the tests of the live cluster share: clicks by their names, and the program to compare with.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openPage } from "../../browser.mjs";
import { fromLink } from "../../link.js";

const isQuick = process.env.PAGE_PROFILE === "page-quick";
export const [RANDOM_CLICKS, CLICK_MS_MAX] = isQuick ? [60, 2000] : [200, 200];
const folder = mkdtempSync(join(tmpdir(), "live-cluster-"));
process.on("exit", () => rmSync(folder, { recursive: true }));

export function program(...words) {
  const { status, stdout, stderr } = spawnSync(process.env.DYNAMO_SIM, words, { encoding: "utf8", maxBuffer: 1 << 28 });
  assert.ok(status === 0 || status === 1, `1 is a challenge that is not solved: ${stderr}`);
  return stdout;
}

/** With reduced motion, the cursor goes straight to the end of what a click sets off. */
export async function open(hash = "", options = {}) {
  const opened = await openPage(hash, { viewport: { width: 1280, height: 720 }, reducedMotion: "reduce", ...options });
  const { page } = opened;
  const idle = () => page.locator("#cluster[aria-busy=false]").waitFor({ state: "attached" });
  /** "Alice Add" presses a button of a row, "Alice C" or "Settings strict" chooses, and a single name is any other button. */
  const click = async (...clicks) => {
    for (const words of clicks) {
      const [, row, name] = /^(?:(Alice|Bob|Node|Network|Settings|Tell|Key|R|W) )?(.*)$/.exec(words);
      const tab = page.locator(`.tabs:visible [value="${row}"]`);
      if (await tab.count()) await tab.click();
      const within = row ? page.locator(`[aria-label="${row}"]`) : page;
      const isButton = !row || /^[A-Z] ?[a-z]/.test(name);
      await (isButton ? within.locator("button:visible", { hasText: new RegExp(`${name}\\b`) }) : within.getByLabel(name, { exact: true })).first().click();
      await idle();
    }
  };
  await idle();
  return { ...opened, idle, click, text: (selector) => page.innerText(selector) };
}

/** The generator of Park and Miller, as numbers below a bound. */
export function seeded(seed) {
  let state = seed;
  return (bound) => {
    state = (state * 48271) % 2147483647;
    return state % bound;
  };
}

/** Every event of a scenario's run before a time, as the program traces it. */
export function eventsBefore(text, ms) {
  writeFileSync(join(folder, "traced.json"), text);
  const lines = program("trace", join(folder, "traced.json"), "--all").split("\n");
  return lines.filter((line) => Number(/^ *([\d.]+) ms /.exec(line)?.[1]) < ms).map((line) => line.replace(/ +/g, " "));
}

export async function sharedLink({ page }) {
  await page.click("#share");
  await page.locator("#told", { hasText: "the seed and the digest" }).waitFor();
  return new URL(page.url()).hash;
}

/** Returns the download, and its metrics in the program. */
export async function assertSameDigestInProgram(opened) {
  const { digest } = await fromLink(await sharedLink(opened));
  const [download] = await Promise.all([opened.page.waitForEvent("download"), opened.page.click("#download")]);
  const file = join(folder, download.suggestedFilename());
  await download.saveAs(file);
  program("run", file, "--quiet", "--force", "--out", join(folder, "results"));
  const summary = JSON.parse(readFileSync(join(folder, "results/summary.json"), "utf8"));
  assert.equal(summary.digest, digest);
  return { metrics: summary.metrics, text: readFileSync(file, "utf8") };
}
