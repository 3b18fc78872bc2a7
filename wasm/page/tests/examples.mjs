// Every example of the menu works, in each of its settings.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { unpacked } from "../link.js";
import { simulator } from "../simulator.js";

const DIGEST = /digest ([0-9a-f]{32})/;

export default ({ open, write, program, downloaded }) => ({
  async "every example of the menu is valid, and so is the scenario of each of its settings"() {
    const [, packed] = /id="module">([^<]*)/.exec(readFileSync(process.argv[2], "utf8"));
    const ask = await simulator(await WebAssembly.compile(await unpacked(packed)), () => {});
    const { examples } = ask({ do: "begin" });
    const errors = [];
    for (const { name, text, files } of examples) {
      const request = { name: `${name}.json`, text, files };
      const { settings, seeds: [seed] } = ask({ do: "check", ...request });
      // Each request loads the whole sweep, so the Rust tests cover the settings of the large ones.
      for (let setting = 0; setting < settings; setting += settings > 40 ? 100 : 1) {
        const alone = ask({ do: "write_out", ...request, seeds: [seed, seed], setting });
        const [error] = alone.errors ?? ask({ do: "check", ...request, text: alone.text }).errors ?? [];
        if (error) errors.push(`${name}, setting ${setting}: ${error.message}`);
      }
    }
    assert.deepEqual(errors, []);
    const names = examples.map(({ name }) => name);
    assert.ok(names.length > 50 && ["racks-and-regions", "tokens-and-repair", "pbs-wan"].every((name) => !names.includes(name)), String(names));
  },

  async "a setting of an example with `where` plays, with the program's digest"() {
    const { page, state, close } = await open();
    for (const [example, label] of [["cart-split-brain", "variant=blind"], ["clock-divergence", undefined]]) {
      await page.selectOption("#example", example);
      await state(/ runs · [^·]* s$/);
      await page.click("#to-playback");
      await page.selectOption("#setting", label ? { label } : { index: 2 });
      const [, digest] = DIGEST.exec(await state(/seed 1 .*digest [^·]*· [^·]* s$/));
      const where = await page.textContent("#setting :checked");
      assert.equal(DIGEST.exec(program("replay", example, "--where", where, "--seed", "1").stdout)[1], digest);
      assert.equal(DIGEST.exec(program("replay", await downloaded(page, "#download")).stdout)[1], digest);
    }
    await close();
  },

  async "Another seed keeps the number of a sweep's seeds, and Playback waits for a run"() {
    const { page, state, close } = await open();
    await write(page, '{ "version": 2, "duration": "100ms", "cluster": { "nodes": 3 }, "clients": [ { "rate": "50/s" } ], "sweep": { "seeds": 3 } }');
    await page.click("#again");
    await state(/seeds 4 to 6 · 3 runs/);
    await write(page, '{ "version": 2, "duration": "2000s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "1000/s" } ] }');
    await page.click("#run");
    await state(/running/);
    assert.ok(await page.isDisabled("#to-playback"));
    await page.click("#stop");
    await page.locator("#to-playback:enabled").waitFor();
    await close();
  },
});
