// When a challenge counts as solved.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { toLink } from "../../link.js";
import { RANDOM_CLICKS, assertSameDigestInProgram, eventsBefore, open, seeded, sharedLink } from "./student.mjs";

/** For each challenge, clicks that just miss it and clicks that solve it in another way than the solution to watch, and look around. */
const ATTEMPTS = {
  "Stale read": {
    miss: ["Network Split", "Bob B", "Alice Add", "Bob Get"],
    solve: ["Node C", "Node Crash", "Alice Add", "Node Restart", "Bob Get", "Bob Get"],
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
    solve: ["Network Split", "Bob Add", "Alice Remove", "Network Heal", "Bob Add", "Alice Remove"],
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
    miss: ["Node D", "Node Wipe", "Settings anti-entropy", "Settings anti-entropy", "Node A", "Node Wipe", "Bob Get"],
    solve: ["Bob Add", "Node Wipe", "Settings anti-entropy", "Bob Get"],
  },
  "Clock skew": {
    miss: ["Settings timestamps", "Node Clock", "Bob Put", "Alice Put"],
    solve: ["Node C", "Node Clock", "Bob Add", "Alice Add", "Settings timestamps"],
  },
  "Slow replica": {
    miss: ["Node B", "Node Slow", "Alice Put", "Bob Get", "R 2"],
    solve: ["W 3", "R 1", "Node C", "Node Slow", "Alice Put", "Alice Get", "Bob Get"],
  },
  "Share the load": { view: "Ring", miss: ["Node Join", "Node G", "Node Join"], solve: ["Node H", "Node Join", "Settings 64"] },
  "Two rumours": {
    view: "Gossip",
    miss: ["Tell F joins", "Tell G joins", ...Array(6).fill("Next round")],
    solve: ["Network Split", "Tell F joins", "Next round", "Tell E", "Tell H joins", "Network Heal", ...Array(6).fill("Next round"), "Tell G joins"],
  },
  "Fewest hashes": {
    view: "Merkle",
    miss: ["Key k2", "Key Damage on B", "Key k3", "Key Damage on B", "Key Exchange"],
    solve: ["Key k7", "Key Damage on A", "Key k8", "Key Damage on B", "Key Exchange", "Key Damage on A"],
  },
};

/** Whether a trace has an acknowledged write that hints bring to two replicas which were down when it was made. */
function hintsReachTwo(events) {
  const [down, writes] = [new Set(), []];
  for (const event of events) {
    const [, node, verb] = / ms ([ABC]) (CRASHES|is up again)/.exec(event) ?? [];
    if (node) down[verb === "CRASHES" ? "add" : "delete"](node);
    if (/ ms bob \S+ put cart: ok/.test(event)) writes.push({ down: new Set(down), reached: new Set() });
    // Bob's later writes include his earlier ones.
    const [, replica] = / ms ([ABC]) \S+ stores .*hinted/.exec(event) ?? [];
    for (const write of writes) if (write.down.has(replica)) write.reached.add(replica);
  }
  return writes.some(({ reached }) => reached.size >= 2);
}

export default {
  async "clicks solve each challenge, and no steps or a near miss do not"() {
    const { page, idle, click, text, picture, close } = await open();
    for (const [title, { view = "Cart", miss, solve }] of Object.entries(ATTEMPTS)) {
      await click(view, title);
      assert.match(await text(".aim"), /^Goal:/, `${title}: no steps`);
      await click(...miss);
      assert.match(await text(".aim"), /^Goal:/, `${title}: ${await text(".steps")}`);
      await click("Watch a solution");
      await page.locator(".player input").press("End");
      await page.locator(".play", { hasText: "Replay" }).waitFor();
      assert.match(await text(".aim"), /A solution:/, `${title}: ${await text(".steps")}`);
      await picture(title);
      await click("Start over", ...solve);
      assert.match(await text(".aim"), /Solved:/, `${title}: ${await text(".steps")}`);
      // After his get, Bob's put leaves at 2 s + 30 ms. It reaches C 5 ms later, whose clock is 60 s ahead.
      if (title === "Clock skew") assert.match(await text(".steps"), /Lost: no node stores Alice’s write of .*\. It loses to \[book, pen\], stamped 62\.035 s/);
    }
    await page.reload();
    await idle();
    assert.equal(await page.locator(".mark.done").count(), 11, "the marks outlast a reload");
    await close();
  },

  async "steps outlast a reload, another view, a watched solution and their link"() {
    const opened = await open("#challenge=stale");
    const { page, idle, click, text, close } = opened;
    const reload = () => page.reload().then(idle);
    await click("Network Split", "Alice Add");
    const attempt = await text(".steps");
    await click("Watch a solution");
    await reload();
    assert.equal(await text(".steps"), attempt);

    await click("Ring", "Node Join");
    const ring = await text(".steps");
    await reload();
    assert.equal(await text(".steps"), ring);
    await click("Cart", "Stale read");
    assert.equal(await text(".steps"), attempt);

    // After a reload, the address is the link that the steps came from.
    for (const reloadsFirst of [false, true]) {
      await sharedLink(opened);
      if (reloadsFirst) await reload().then(() => page.locator("#told.good").waitFor());
      await click("Bob Get");
      const longer = await text(".steps");
      assert.notEqual(longer, attempt);
      await reload();
      assert.equal(await text(".steps"), longer);
    }
    await click("Ring");
    assert.equal(await text(".steps"), ring);
    await close();
  },

  async "in random clicks, the verdict is that of the program's trace"() {
    const opened = await open("#challenge=hints");
    const { page, idle, click, text, close } = opened;
    const [below, verdicts] = [seeded(Number(process.env.SEED ?? 1)), new Set()];
    for (let round = 0; round < RANDOM_CLICKS / 12; round += 1) {
      await click("Start over", "Node Crash");
      for (let count = 0; count < 8; count += 1) {
        await click(`Node ${"AABBD"[below(5)]}`);
        await page.click(".crash");
        await idle();
        if (count < 3) await click("Bob Put");
      }
      const isSolved = (await text(".aim")).includes("Solved");
      assert.equal(isSolved, hintsReachTwo(eventsBefore((await assertSameDigestInProgram(opened)).text, Infinity)), await text(".steps"));
      verdicts.add(isSolved);
    }
    assert.equal(verdicts.size, 2);
    await close();
  },

  async "released links open with their digests, and are judged by the goal"() {
    const { page, text, close } = await open();
    for (const line of readFileSync(new URL("released-links.jsonl", import.meta.url), "utf8").trim().split("\n")) {
      const { isSolved, ...shared } = JSON.parse(line);
      await page.click(".aim");
      await page.evaluate((hash) => { location.hash = hash; }, await toLink({ ...shared, tab: "cluster" }));
      await page.locator("#told:not(:empty)").waitFor();
      assert.match(await text("#told"), /This run is the same/, shared.text);
      assert.equal((await text(".aim")).includes("Solved"), isSolved, shared.text);
    }
    await close();
  },
};
