// Uses the live cluster as a person would. Usage: DYNAMO_SIM=PROGRAM node test.mjs PAGE FOLDER_FOR_PICTURES
// With PAGE_PROFILE=page-quick, whose module is not optimized, there are fewer random clicks and a click may take longer.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openPage, runAll } from "../browser.mjs";
import { fromLink, toLink } from "../link.js";
import { CHALLENGES, FREE_PLAY } from "./challenges.js";
import { recognized, scenarioOf, textOf } from "./cart/scenario.js";

const isQuick = process.env.PAGE_PROFILE === "page-quick";
const [RANDOM_CLICKS, CLICK_MS_MAX] = isQuick ? [60, 2000] : [200, 200];
const folder = mkdtempSync(join(tmpdir(), "live-cluster-"));
process.on("exit", () => rmSync(folder, { recursive: true }));

function program(...words) {
  const { status, stdout, stderr } = spawnSync(process.env.DYNAMO_SIM, words, { encoding: "utf8", maxBuffer: 1 << 28 });
  assert.equal(status, 0, stderr);
  return stdout;
}

/** With reduced motion, the cursor goes straight to the end of what a click sets off. */
async function open(hash = "", options = {}) {
  const opened = await openPage(hash, { viewport: { width: 1280, height: 720 }, reducedMotion: "reduce", ...options });
  const { page } = opened;
  const idle = () => page.locator("#cluster[aria-busy=false]").waitFor({ state: "attached" });
  /** "Alice Add" presses a button of a row, "Alice C" or "Settings strict" chooses, and a single name is any other button. */
  const click = async (...clicks) => {
    for (const words of clicks) {
      const [, row, name] = /^(?:(Alice|Bob|Node|Network|Settings) )?(.*)$/.exec(words);
      const within = row ? page.locator(`[aria-label="${row}"]`) : page;
      const isButton = !row || /^[A-Z][a-z]/.test(name);
      await (isButton ? within.locator("button", { hasText: new RegExp(`${name}\\b`) }) : within.getByLabel(name, { exact: true })).first().click();
      await idle();
    }
  };
  await idle();
  return { ...opened, idle, click, text: (selector) => page.innerText(selector) };
}

/** For each challenge, clicks that just miss it and clicks that solve it in another way than the solution to watch. */
const ATTEMPTS = {
  "Stale read": {
    miss: ["Network Split", "Bob B", "Alice Add", "Bob Get"],
    solve: ["Network A", "Network Split", "Alice Put", "Bob B", "Bob Get"],
  },
  "Sloppy quorum": {
    miss: ["Network Split", "Alice Put", "Bob Get"],
    solve: ["Network Split", "Bob Put", "Alice Get", "Settings sloppy"],
  },
  Siblings: {
    miss: ["Network Split", "Alice Add", "Network Heal", "Bob Add", "Bob Get"],
    solve: ["Alice Put", "Bob Put", "Alice Get"],
  },
  "Item returns": {
    // A stale read returns the book, and a later merge has nothing to do with it.
    miss: ["Network Split", "Alice Remove", "Bob Get", "Network Heal", "Bob Add", "Network Split", "Alice dvd", "Alice Add", "Bob Add", "Network Heal", "Bob Add"],
    solve: ["Network Split", "Bob Add", "Alice Remove", "Network Heal", "Bob Add"],
  },
  "Hinted handoff": {
    // Two hints are delivered, but those of the write that two replicas missed stay on nodes that are down.
    miss: [
      "Node Crash", "Bob Put", "Node Restart", "Node B", "Node Crash", "Bob Put", "Node Restart", "Node Crash", "Node A", "Node Crash", "Bob Put",
      "Node D", "Node Crash", "Node E", "Node Crash", "Node A", "Node Restart", "Node B", "Node Restart", "Bob Put",
    ],
    solve: ["Node Crash", "Node C", "Node Crash", "Alice B", "Alice Put", "Node Restart", "Node A", "Node Restart"],
  },
  "Anti-entropy": {
    miss: ["Node Wipe", "Bob Get", "Settings anti-entropy"],
    solve: ["Bob Put", "Node Wipe", "Settings anti-entropy"],
  },
  "Clock skew": {
    miss: ["Settings timestamps", "Node Clock", "Bob Put", "Alice Put"],
    solve: ["Node C", "Node Clock", "Bob Add", "Alice Add", "Settings timestamps"],
  },
};

/** The generator of Park and Miller, as numbers below a bound. */
function seeded(seed) {
  let state = seed;
  return (bound) => {
    state = (state * 48271) % 2147483647;
    return state % bound;
  };
}

/** Every event of a scenario's run before a time, as the program traces it. */
function eventsBefore(text, ms) {
  writeFileSync(join(folder, "traced.json"), text);
  const lines = program("trace", join(folder, "traced.json"), "--all").split("\n");
  return lines.filter((line) => Number(/^ *([\d.]+) ms /.exec(line)?.[1]) < ms).map((line) => line.replace(/ +/g, " "));
}

async function sharedLink({ page }) {
  await page.click("#share");
  await page.locator("#told", { hasText: "the seed and the digest" }).waitFor();
  return new URL(page.url()).hash;
}

async function assertSameDigestInProgram(opened) {
  const { digest } = await fromLink(await sharedLink(opened));
  const [download] = await Promise.all([opened.page.waitForEvent("download"), opened.page.click("#download")]);
  const file = join(folder, download.suggestedFilename());
  await download.saveAs(file);
  program("run", file, "--quiet", "--force", "--out", join(folder, "results"));
  assert.equal(JSON.parse(readFileSync(join(folder, "results/summary.json"), "utf8")).digest, digest);
}

const STALE = /Bob read \[book\]; C and stand-in D answered\.\s+Stale: Alice’s write of \[book, dvd\] was acknowledged 940 ms earlier/;

await runAll({
  async "a first visitor gets a stale read in three clicks, and nothing needs scrolling"() {
    const { page, click, text, picture, close } = await open("", { reducedMotion: "no-preference" });
    await click("Network Split", "Alice Add", "Bob Get");
    await page.locator(".verdict .bad", { hasText: "1 stale read" }).waitFor();
    // Alice begins at 2 s, and her get and put each take 5 + 10 + 10 + 5 ms. Bob begins at 3 s.
    assert.match(await text(".steps"), STALE);
    assert.deepEqual(await page.evaluate(() => [document.documentElement.scrollWidth, document.documentElement.scrollHeight]), [1280, 720]);
    await picture("cluster");
    await close();
  },

  async "the keyboard alone gets one too"() {
    const { page, idle, text, close } = await open();
    const focused = () => page.evaluate(() => `${document.activeElement.closest(".row")?.ariaLabel} ${document.activeElement.textContent}`);
    for (const [wanted, key] of [["Network Split", "Tab"], ["Alice Add", "Shift+Tab"], ["Bob Get", "Tab"]]) {
      for (let presses = 0; !(await focused()).startsWith(wanted); presses += 1) {
        assert.ok(presses < 50, `${wanted} can be reached`);
        await page.keyboard.press(key);
      }
      await page.keyboard.press("Enter");
      await idle();
    }
    assert.match(await text(".steps"), STALE);
    await close();
  },

  async "clicks solve each challenge, and no steps or a near miss do not"() {
    const { page, click, text, picture, close } = await open();
    for (const [title, { miss, solve }] of Object.entries(ATTEMPTS)) {
      await click(title);
      assert.match(await text(".aim"), /^Goal:/, `${title}: no steps`);
      await click(...miss);
      assert.match(await text(".aim"), /^Goal:/, `${title}: ${await text(".steps")}`);
      await click("Watch a solution");
      await page.locator(".timeline input").press("End");
      await page.locator(".play", { hasText: "Replay" }).waitFor();
      assert.match(await text(".aim"), /A solution:/, `${title}: ${await text(".steps")}`);
      await picture(title);
      await click("Start over", ...solve);
      assert.match(await text(".aim"), /Solved:/, `${title}: ${await text(".steps")}`);
    }
    // After his get, Bob's put leaves at 2 s + 30 ms. It reaches C 5 ms later, whose clock is 60 s ahead.
    assert.match(await text(".steps"), /Lost: no node keeps Alice’s write of .*\. It loses to \[book, pen\], stamped 62\.035 s/);
    assert.equal(await page.locator(".mark.done").count(), 7);
    await close();
  },

  async "an action after a rewind replaces the later steps, and undo brings them back"() {
    const { page, idle, click, text, close } = await open();
    const steps = () => page.locator(".steps b").allTextContents();
    await click("Node Crash", "Bob Add", "Node Restart");
    await page.getByRole("button", { name: "Rewind to before this step: Bob" }).click();
    await page.locator(".note", { hasText: "replaces the 2 later steps" }).waitFor();
    await click("Alice Get");
    assert.deepEqual(await steps(), ["A crashes", "Alice gets the cart via A"]);
    assert.match(await text(".steps"), /The read failed: A is down/);
    await click("Undo");
    assert.deepEqual(await steps(), ["A crashes", "Bob adds pen via C", "A restarts"]);
    await page.getByRole("button", { name: "Delete this step: A crashes" }).click();
    await idle();
    assert.deepEqual(await steps(), ["Bob adds pen via C"], "a restart goes with its crash");
    assert.match(await text(".note"), /One more step depended on that one/);
    await click("Settings 1", "Node Wipe", "Bob Get");
    assert.match(await text("#said"), /Bob read no cart; A answered\. Stale: it misses even the first cart, \[book\]/);
    await page.evaluate(() => ["nav button:nth-child(6)", ".split"].forEach((button) => document.querySelector(`#cluster ${button}`).click()));
    await idle();
    assert.deepEqual(await steps(), [], "a quick click cannot do what a challenge forbids");
    await close();
  },

  async "a click shows its effect quickly, with 50 steps"() {
    const { page, close } = await open();
    const times = await page.evaluate(async () => {
      const cluster = document.getElementById("cluster");
      const buttons = ['[aria-label="Alice"] .add', ".split", '[aria-label="Bob"] .add', ".crash", '[aria-label="Bob"] .get', ".crash", ".split"];
      const times = [];
      for (let step = 0; step < 71; step += 1) {
        const begin = performance.now();
        cluster.querySelector(buttons[step % buttons.length]).click();
        await new Promise((resolve) => { new MutationObserver(() => cluster.ariaBusy === "false" && resolve()).observe(cluster, { attributes: true }); });
        // Until the frame with the effect has been painted.
        await new Promise((resolve) => { requestAnimationFrame(() => setTimeout(resolve)); });
        times.push(performance.now() - begin);
      }
      return times.slice(50);
    });
    assert.equal(await page.locator(".steps b").count(), 71);
    const median = times.sort((a, b) => a - b)[10];
    console.log(`        steps 51 to 71: median ${Math.round(median)} ms, slowest ${Math.round(times.at(-1))} ms`);
    assert.ok(median <= CLICK_MS_MAX);
    await close();
  },

  async "random clicks raise no error, change no past, and give the program's digest"() {
    const opened = await open();
    const { page, idle, click, text, close } = opened;
    await page.evaluate(() => {
      const send = Worker.prototype.postMessage;
      Worker.prototype.postMessage = function (request) {
        window.scenario = request.text;
        send.call(this, request);
      };
    });
    // Alice's first step renumbers the clients.
    await click("Bob Put");
    const below = seeded(Number(process.env.SEED ?? 1));
    const places = [...Array(9).fill(".acts button"), ...Array(4).fill(".actions input"), ".settings input", ".settings input", ".steps .delete", ".story .bar button:first-of-type", "rewind"];
    let comparedCount = 0;
    for (let count = 1; count <= RANDOM_CLICKS; count += 1) {
      const place = places[below(places.length)];
      const before = await page.evaluate(() => window.scenario);
      const targets = page.locator(`${place}:enabled`);
      if (place === "rewind") await page.locator(".timeline input").fill(String(1000 - 5 * below(50)));
      else if (await targets.count()) await targets.nth(below(await targets.count())).click();
      await idle();
      assert.match(await text(".note"), /^(Rewound.*|.* depended on that one.*)?$/);
      assert.doesNotMatch(await text("#cluster"), /undefined|NaN|null/);
      if (place === ".acts button") {
        const ms = 1000 * Number.parseFloat(await page.locator(".steps .time").last().textContent()) - 1e-6;
        const past = eventsBefore(before, ms);
        assert.deepEqual(eventsBefore(await page.evaluate(() => window.scenario), ms), past);
        comparedCount += past.length;
      }
      if (count % 20 === 0) await assertSameDigestInProgram(opened);
    }
    assert.ok(comparedCount > 1000, `${comparedCount} events were compared`);
    await opened.picture("random");
    await close();
  },

  async "a link opens its steps, and one that breaks the rules of its challenge opens in the editor"() {
    const first = await open("#challenge=stale");
    await first.click("Network Split", "Alice Add", "Network Heal");
    const [link, steps] = [await sharedLink(first), await first.text(".steps")];
    await first.close();
    const { page, text, close } = await open(link);
    await page.locator("#told.good", { hasText: "the same as in the link" }).waitFor();
    assert.equal(await text(".steps"), steps);
    const shared = await fromLink(link);
    await page.evaluate((hash) => { location.hash = hash; }, await toLink({ ...shared, text: shared.text.replace('"n": 3', '"n": 4') }));
    await page.locator("#state", { hasText: "the link says digest" }).waitFor();
    await close();
  },

  async "only what clicks could have made is taken for the live cluster's scenario"() {
    const scenario = (settings, actions) => textOf(scenarioOf(FREE_PLAY, { ...FREE_PLAY.settings, ...settings }, actions));
    const split = (at, side) => [{ at, kind: "split", side }];
    assert.ok(recognized(scenario({ n: 5 }, split(1000, ["B", "D"])), CHALLENGES));
    const others = [scenario({ n: 9 }, []), scenario({ quorum: "loose" }, []), scenario({}, split(1e12, ["A"])), scenario({}, split(1000, [])), scenario({}, split(1000, ["A", "A"]))];
    for (const text of others) assert.equal(recognized(text, CHALLENGES), undefined, text);
  },

  async "the editor has the cluster's scenario, and gives changes back"() {
    const { page, click, text, close } = await open();
    await click("Alice Add", "Editor");
    await page.locator("#state", { hasText: "digest" }).waitFor();
    await page.locator(".control", { hasText: "W" }).first().locator("select").selectOption("3");
    await click("Live cluster");
    await page.locator(".steps", { hasText: "Alice wrote [book, dvd]; A, B and C acknowledged." }).waitFor();
    await click("Editor");
    await page.locator(".control", { hasText: "delay" }).locator("select").selectOption("5 ms");
    await click("Live cluster");
    assert.match(await text("#told"), /stay in the editor/);
    await close();
  },

  async "it fits a telephone, light and dark"() {
    const { page, click, picture, close } = await open("#challenge=siblings");
    await click("Network Split", "Alice Add", "Bob Add", "Network Heal", "Node E", "Node Crash", "Hint");
    for (const colorScheme of ["light", "dark"]) {
      for (const [width, height] of [[400, 800], [900, 720], [1280, 720]]) {
        await page.emulateMedia({ colorScheme });
        await page.setViewportSize({ width, height });
        assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), "nothing sticks out");
        await picture(`cluster-${colorScheme}-${width}`);
      }
    }
    assert.equal(await page.evaluate(() => document.documentElement.scrollHeight), 720, "a hint needs no scrolling either");
    await close();
  },
});
