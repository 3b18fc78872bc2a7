// The ring, gossip and Merkle trees: in random clicks, the page's numbers are the program's, and the past stays as it was.
import assert from "node:assert/strict";
import { CHALLENGES } from "../challenges.js";
import { milliseconds, recognized } from "../scenario.js";
import { RANDOM_CLICKS, assertSameDigestInProgram, eventsBefore, open, seeded } from "./student.mjs";

/** The numbers under the goal are these metrics. Of every ten actions, the first two are a `cause`, and most others its `sequel`. */
const agreesWith = (view, names, cause, sequel) => async () => {
  const opened = await open(`#challenge=${view}`);
  const { page, idle, click, text, close } = opened;
  const [below, seen] = [seeded(Number(process.env.SEED ?? 1)), new Set()];
  const clickAny = async (place) => {
    const targets = page.locator(`${place}:enabled`);
    if (await targets.count()) await targets.nth(below(await targets.count())).click();
    await idle();
  };
  let before;
  for (let count = 0; count < RANDOM_CLICKS / 3; count += 1) {
    if (count % 10 === 0) {
      await click("Start over");
      await clickAny(".settings [type=radio]");
    }
    await clickAny(".actions input");
    await clickAny(count % 10 < 2 ? cause : below(4) === 0 ? ".acts button:not(.crash)" : sequel);
    const { metrics, text: scenario } = await assertSameDigestInProgram(opened);
    const numbers = (await text(".verdict")).match(/\d+/g)?.map(Number) ?? [];
    assert.deepEqual(numbers, names.flatMap((name) => metrics[name] ?? []), scenario);
    assert.doesNotMatch(await text("#cluster"), /undefined|NaN|null/);
    assert.ok(recognized(scenario, CHALLENGES), scenario);
    if (count % 10 > 0) assert.deepEqual(...[scenario, before].map((one) => eventsBefore(one, milliseconds(JSON.parse(before).duration))));
    before = scenario;
    seen.add(String(numbers));
  }
  assert.ok(seen.size > 1);
  await close();
};

export default {
  "the ring has the program's moved keys": agreesWith("ring", ["movement.keys"], ".acts button", ".acts button"),
  "gossip has the program's rounds": agreesWith("gossip", ["gossip.convergence.rounds"], ".join", ".round"),
  "the trees have the program's hashes": agreesWith("trees", ["anti_entropy.hashes", "anti_entropy.keys"], ".damage", ".acts button"),

  async "each node comes to its own verdict on a crashed node, and revises it after the restart"() {
    const opened = await open("#challenge=gossip");
    const { page, click, text, picture, close } = opened;
    const suspecting = () => page.locator(".still .suspected").count();
    const rounds = async (count) => {
      const seen = [];
      while (seen.length < count) seen.push(await click("Next round").then(suspecting));
      return seen;
    };
    await click("Tell B", "Tell Crash");
    // Phi exceeds 2 only after 2 ln 10 = 4.6 mean intervals of silence.
    const whileDown = await rounds(10);
    assert.deepEqual([whileDown[1], whileDown.at(-1)], [0, 4]);
    await picture("gossip-crash");
    await page.setViewportSize({ width: 375, height: 667 });
    await picture("gossip-crash-375");
    await click("Tell Restart");
    assert.equal((await rounds(5)).at(-1), 0);
    assert.match(await text(".steps"), /B down[^]*B up again/);
    const { metrics, text: scenario } = await assertSameDigestInProgram(opened);
    assert.equal(metrics["suspicions.crashed"], 4);
    assert.ok(recognized(scenario, CHALLENGES));
    await close();
  },

  async "a typed key lies at its MD5, and stays text"() {
    const { page, idle, text, close } = await open("#challenge=ring");
    // The MD5 of "abc" begins with 0x9001, which is 202.5° (RFC 1321).
    for (const [key, shown] of [["abc", "abchashes to 202°"], ["<b>[ x ]", "<b>[ x ]"], ["k7", "k7"], ["__proto__", "__proto__"]]) {
      await page.getByLabel("Your key").fill(key);
      await idle();
      assert.ok((await page.textContent(".circle")).includes(shown), `${key}: ${await text(".note")}`);
    }
    await close();
  },
};
