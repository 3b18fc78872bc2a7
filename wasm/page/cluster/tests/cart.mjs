// The view of the cart, and what all views share: rewinding, links and the editor.
import assert from "node:assert/strict";
import { fromLink, toLink } from "../../link.js";
import { CHALLENGES, FREE_PLAY } from "../challenges.js";
import { recognized, textOf } from "../scenario.js";
import { CLICK_MS_MAX, RANDOM_CLICKS, assertSameDigestInProgram, eventsBefore, open, seeded, sharedLink } from "./student.mjs";

const STALE = /Bob read \[book\]; C and stand-in D responded in 130 ms\. The coordinator first waited for A and B but got no response\.\s+Stale: Alice’s write of \[book, dvd\] was acknowledged 940 ms earlier/;

export default {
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

  async "the steps tell a hint's delivery, read repair and the rule of a stale read"() {
    const { click, text, close } = await open();
    await click("Node B", "Node Crash", "Alice Add", "Node Restart");
    assert.match(await text(".steps"), /D delivers its hint to B|B gets \[book, dvd\], from a hint/);
    await click("Start over", "Network Split", "Bob D", "Bob Get");
    assert.match(await text(".steps"), /Read repair leaves \[book\] as a hint at D/);
    assert.doesNotMatch(await text(".steps"), /The write leaves/);
    await click("Alice Add", "Bob Get");
    assert.match(await text(".steps"), /R \+ W = 4 is above N = 3/);
    await close();
  },

  async "the summary and a link follow the slider"() {
    const opened = await open();
    const { page, click, close } = opened;
    await click("Network Split", "Alice Add", "Bob Get");
    await page.locator(".verdict", { hasText: "1 stale read" }).waitFor();
    await page.getByRole("button", { name: "Rewind to before this step: Bob" }).click();
    await page.locator(".verdict", { hasText: "0 stale reads" }).waitFor();
    const other = await open(await sharedLink(opened));
    await other.page.locator(".steps .future", { hasText: "Bob gets" }).waitFor();
    await other.page.locator(".verdict", { hasText: "0 stale reads" }).waitFor();
    await Promise.all([other.close(), close()]);
  },

  async "a loss that a later write covers keeps its note, and the counter follows the notes"() {
    const { page, click, text, picture, close } = await open();
    await click("Bob A", "Bob Add", "Alice Put", "Bob Put");
    await picture("two-losses");
    for (const [step, count] of [[undefined, 2], ["Bob puts", 1], ["Alice puts", 0], ["Bob adds", 0]]) {
      if (step) await page.getByRole("button", { name: `Rewind to before this step: ${step}` }).click();
      await page.locator(".verdict", { hasText: `${count} lost write` }).waitFor();
      assert.equal((await text(".steps")).split("Lost:").length - 1, count);
    }
    await close();
  },

  async "each view has its own undo, and a double click deletes one step"() {
    const { page, idle, click, close } = await open();
    const steps = () => page.locator(".steps .delete").count();
    await click("Alice Add", "Ring", "Node Join", "Cart", "Undo");
    assert.deepEqual([await page.getAttribute("#cluster", "data-view"), await steps()], ["cart", 0]);
    assert.ok(await page.getByRole("button", { name: "Undo" }).isDisabled());
    await click("Ring");
    assert.equal(await steps(), 1);
    await click("Cart", "Alice Get", "Bob Get");
    await page.locator(".steps .delete").first().dblclick({ delay: 150 });
    await idle();
    assert.equal(await steps(), 1);
    await close();
  },

  async "siblings show their clocks, and a shared solution earns no mark"() {
    const opened = await open("#challenge=siblings");
    await opened.click("Watch a solution");
    await opened.page.locator(".aim", { hasText: "✓" }).waitFor();
    const other = await open(await sharedLink(opened));
    await other.page.locator(".aim", { hasText: "✓" }).waitFor();
    assert.match(await other.text(".steps"), /Their clocks are \{.*\} and \{.*\}/);
    await other.picture("siblings");
    await other.click("Alice Get");
    assert.equal(await other.page.locator(".mark.done").count(), 0);
    await Promise.all([other.close(), opened.close()]);
  },

  async "R and W outlast a smaller N and Start over, and a watched solution earns no mark"() {
    const { page, idle, click, text, close } = await open();
    const chosen = () => Promise.all(["N", "R", "W"].map((name) => page.locator(`[aria-label="${name}"] :checked`).inputValue()));
    await click("R 3", "Settings 1");
    assert.deepEqual(await chosen(), ["1", "1", "1"]);
    await click("Settings 3", "Alice Add", "Start over");
    assert.deepEqual(await chosen(), ["3", "3", "2"]);
    await click("Stale read", "Watch a solution");
    await page.locator(".player input").press("End");
    await idle();
    await click("Bob Get");
    await page.locator(".aim", { hasText: "A solution:" }).waitFor();
    assert.equal(await page.locator(".mark.done").count(), 0, await text(".aim"));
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
    assert.match(await text(".note"), /One more step depended on the deleted step/);
    await click("Settings 1", "Node Wipe", "Bob Get");
    assert.match(await text("#said"), /Bob read no cart; A responded in 30 ms\. Stale: it misses even the initial cart, \[book\]/);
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
    const places = [...Array(9).fill(".acts button"), ...Array(4).fill(".actions .row input"), ".settings input", ".settings input", ".steps .delete", ".story .bar button:first-of-type", "rewind"];
    let comparedCount = 0;
    for (let count = 1; count <= RANDOM_CLICKS; count += 1) {
      const place = places[below(places.length)];
      const before = await page.evaluate(() => window.scenario);
      const targets = page.locator(`${place}:enabled`);
      if (place === "rewind") await page.locator(".player input").fill(String(1000 - 5 * below(50)));
      else if (await targets.count()) await targets.nth(below(await targets.count())).click();
      await idle();
      assert.match(await text(".note"), /^(Rewound.*|.* depended on the deleted step.*)?$/);
      assert.doesNotMatch(await text("#cluster"), /undefined|NaN|null/);
      if (place === ".acts button") {
        const ms = 1000 * Number.parseFloat(await page.locator(".steps .time").last().textContent()) - 1e-6;
        const past = eventsBefore(before, ms);
        assert.deepEqual(eventsBefore(await page.evaluate(() => window.scenario), ms), past);
        comparedCount += past.length;
      }
      if (count % 20 > 0) continue;
      const { metrics } = await assertSameDigestInProgram(opened);
      await page.locator(".player input").press("End");
      await page.locator(".play", { hasText: "Replay" }).waitFor();
      assert.equal(await page.locator(".steps p", { hasText: "came back" }).count(), metrics["resurrected.items"] ?? 0);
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
    await page.locator("#state", { hasText: "the link has digest" }).waitFor();
    await close();
  },

  async "only what clicks could have made is taken for the live cluster's scenario"() {
    const scenario = (settings, actions) => textOf(FREE_PLAY.rules.scenarioOf(FREE_PLAY, { ...FREE_PLAY.settings, ...settings }, actions));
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
    await page.locator(".steps", { hasText: "Alice wrote [book, dvd]; A, B and C acknowledged in 30 ms." }).waitFor();
    await click("Editor");
    await page.locator(".control", { hasText: "delay" }).locator("select").selectOption("5 ms");
    await click("Live cluster");
    assert.match(await text("#told"), /apply only in the editor/);
    await close();
  },

  async "each surprise has its reason"() {
    const { click, text, close } = await open();
    // A hop takes 5 ms from a client, 10 ms between nodes, and 40 ms to or from a slow one.
    for (const [clicks, reason] of [
      [["Alice Put", "Bob A", "Bob Put"], /Lost: .*\[dvd\]\. The clock \{A: 3\} of Bob’s write of \[pen\] covers its \{A: 2\}/],
      [["Settings strict", "W 3", "Node B", "Node Crash", "Alice Put"], /only 2 of 3 acknowledged \(A and C\)/],
      [["Settings strict", "R 3", "Node B", "Node Pause", "Alice E", "Alice Get"], /only 2 of 3 responded \(A and C\)/],
      [["Node Pause", "Alice Get"], /timed out .*: A did not respond/],
      [["Alice Add", "Bob Put", "Alice Get"], /The book came back in this read: Bob’s write of \[pen\] had removed it, but \[book, dvd\] still had it/],
      [["Alice Add", "Bob Put", "Alice Add"], /sibling of \[book, dvd\], which its writer had not read[^]*brings back the book/],
      [["Settings 1", "Node Wipe", "Alice Remove"], /Lost: no node stores the initial cart \[book\]\. Its last copy was on that disk/],
      [["Alice E", "Alice Put"], /E is not a replica, so it forwarded the write, and C coordinated it/],
      [["Node C", "Node Slow", "Alice Get", "R 1"], /A responded in 10 ms\.$/],
      [["Node C", "Node Slow", "Alice Get"], /A and B responded in 30 ms\.$/],
      [["Node C", "Node Slow", "Alice Get", "R 3"], /in 90 ms\. That includes the wait for slow C/],
    ]) {
      await click("Start over", "Settings 3", "R 2", "W 2", "Settings sloppy", ...clicks);
      assert.match(await text(".steps"), reason);
    }
    await close();
  },
};
