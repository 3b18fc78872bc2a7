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
    const [, afterSummary, ...repeats] = (await text(".steps")).split("All running members know that B is down");
    assert.deepEqual([/considers? B down/.test(afterSummary), repeats.length], [false, 0]);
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

  async "in random clicks, the sentence on gossip, the table and the colours agree"() {
    const { page, idle, click, text, picture, close } = await open("#challenge=gossip");
    const below = seeded(Number(process.env.SEED ?? 1));
    const check = async () => {
      const sentence = await text(".verdict");
      const { columns, rows, down } = await page.evaluate(() => ({
        columns: Array.from(document.querySelectorAll(".still tr:nth-child(2) th"), ({ textContent }) => textContent),
        rows: Array.from(document.querySelectorAll(".still tr:has([scope=row])"), (row) => ({ cells: Array.from(row.cells, ({ textContent }) => textContent), colour: row.style.cssText })),
        down: Array.from(document.querySelectorAll(".member.down .name"), ({ textContent }) => textContent),
      }));
      const joinCount = await page.locator(".steps > li:not(.future) > b", { hasText: "joins" }).count();
      const joins = rows.flatMap(({ cells }) => cells.slice(1, 1 + joinCount));
      if (joinCount > 0) assert.equal(sentence.includes("All members know of every join"), joins.every((cell) => cell === "✓"), sentence);
      const isWrong = ({ cells }) => columns.some((subject, at) => at >= joinCount && cells[at + 1] === (down.includes(subject) ? "–" : "✕"));
      assert.equal(/Not all know|wrongly think/.test(sentence), rows.some(isWrong), sentence);
      for (const row of rows.filter(({ cells }) => !down.includes(cells[0]))) {
        assert.equal(row.colour.includes("area-2"), !isWrong(row) && !row.cells.slice(1, 1 + joinCount).includes("–"), sentence);
      }
    };
    for (const step of ["Tell F joins", "Next round", "Next round", "Tell Crash", ...Array(6).fill("Next round")]) await click(step).then(check);
    await picture("gossip-beliefs");
    for (let count = 0; count < RANDOM_CLICKS / 5; count += 1) {
      const targets = page.locator(below(2) ? ".round" : ".actions :is(button, input):enabled");
      await targets.nth(below(await targets.count())).click();
      await idle();
      await check();
    }

    await click("Start over", "Tell F joins", "Tell G joins", "Tell H joins", ...Array(4).fill("Next round"), "Network Split", ...Array(9).fill("Next round"));
    for (const [width, height] of [[1280, 720], [375, 667]]) {
      await page.setViewportSize({ width, height });
      await picture(`gossip-split-${width}`);
      const [place, circle, table] = await Promise.all([".picture", ".circle", ".still table"].map((part) => page.locator(part).boundingBox()));
      assert.ok(circle.width > 120 && table.x + table.width <= place.x + place.width + 1 && table.height <= place.height, JSON.stringify([circle, table]));
    }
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
