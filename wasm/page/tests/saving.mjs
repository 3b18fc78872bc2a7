// The editor loses no text, whatever two tabs do.
import assert from "node:assert/strict";
import { seeded } from "../cluster/tests/student.mjs";
import { toLink } from "../link.js";

const scenario = (about) => JSON.stringify({ version: 2, about, duration: "10ms", cluster: { nodes: 3 }, clients: [{ rate: "100/s" }] });
const leave = (page) => page.evaluate(() => dispatchEvent(new Event("blur")));
const values = (page, selector) => page.locator(selector).evaluateAll((options) => options.map(({ value }) => value));
const hasText = (page) => page.locator(".cm-content", { hasText: "{" }).waitFor();

async function secondTab(page) {
  const second = await page.context().newPage();
  await second.goto(page.url());
  await second.click("#to-workbench");
  await hasText(second);
  return second;
}

async function reload(page) {
  await page.reload();
  await hasText(page);
}

export default ({ open, write, text }) => ({
  async "in random work in two tabs, each tab keeps its text, and every saved text can be opened"() {
    const { page, close } = await open();
    const tabs = [page, await secondTab(page)];
    const [below, saved] = [seeded(Number(process.env.SEED ?? 1)), new Set()];
    const actions = {
      async edit(tab, step) {
        await write(tab, scenario(`step ${step}`));
        await leave(tab);
        saved.add(await text(tab));
      },
      async "edit, clear and switch"(tab, step) {
        await write(tab, scenario(`step ${step}`));
        saved.add(await text(tab));
        await tab.keyboard.press("Control+A");
        await tab.keyboard.press("Delete");
        await tab.click("#new");
      },
      undo: (tab) => tab.locator(".cm-content").press("Control+z"),
      async switch(tab) {
        const own = await values(tab, "#own option, #deleted option");
        await tab.selectOption("#example", own[below(own.length + 1)] ?? "smallest");
      },
      async reload(tab) {
        const before = await text(tab);
        await reload(tab);
        if (saved.has(before)) assert.equal(await text(tab), before);
      },
      delete: async (tab) => await tab.isVisible("#forget") && tab.click("#forget"),
    };
    const kinds = ["edit", "edit", "switch", ...Object.keys(actions)];
    for (let step = 0; step < 40; step += 1) await actions[kinds[below(kinds.length)]](tabs[below(2)], step);
    await leave(tabs[1]);

    await reload(page);
    for (const value of await values(page, "#own option, #deleted option")) {
      await page.selectOption("#example", value);
      saved.delete(await text(page));
      for (const version of await values(page, "#versions:not([hidden]) option")) {
        await page.selectOption("#version", version);
        saved.delete(await text(page));
      }
    }
    assert.deepEqual([...saved], []);
    await close();
  },

  async "Delete hides only the version that the tab shows, and can be undone"() {
    const { page, picture, close } = await open();
    await write(page, scenario("first"));
    await leave(page);
    const second = await secondTab(page);
    await write(second, scenario("second").replace("{", '{"name":"mine",'));
    await leave(second);
    await page.locator("#own option", { hasText: "1: mine" }).waitFor({ state: "attached" });
    await picture("versions");
    await page.setViewportSize({ width: 375, height: 667 });
    await picture("versions-375");
    await page.click("#forget");
    assert.equal((await values(page, "#own option")).length, 1);
    await second.click("#forget");
    assert.deepEqual(await values(second, "#own option"), []);
    await second.selectOption("#example", { label: "1: mine" });
    assert.match(await text(second), /second/);
    assert.equal((await values(second, "#own option")).length, 1);
    await close();
  },

  async "a text of an earlier version opens, and full storage drops only the oldest revisions"() {
    const { page, state, close } = await open();
    const old = scenario("old").replace("{", '{"network":{"within_region":{"samples":{"file":"d.csv"}}},');
    await page.evaluate((written) => {
      const set = (key, value) => localStorage.setItem(`dynamo-sim.editor.${key}`, value);
      set("text.1700000000000-7", JSON.stringify({ name: "old", text: written }));
      set("files.1700000000000-7", JSON.stringify({ "d.csv": "1ms\n2ms\n" }));
      set("last", "1700000000000-7");
      sessionStorage.clear();
    }, old);
    await reload(page);
    await state(/digest/);
    assert.equal(await text(page), old);

    await page.click("#new");
    for (let number = 0; number < 6; number += 1) {
      if (number === 3) {
        await page.evaluate(() => {
          for (let size = 1 << 22; size > 0; size >>= 1) {
            try {
              localStorage.setItem(`filler ${size}`, "x".repeat(size));
            } catch {
              // A smaller one may still fit.
            }
          }
        });
      }
      await write(page, scenario(`number ${number}`));
      await leave(page);
    }
    const stored = await page.evaluate(() => Object.values(localStorage).filter((value) => value.startsWith('{"name"')).join());
    assert.deepEqual(["old", "number 0", "number 5"].map((about) => stored.includes(about)), [true, false, true]);
    await close();
  },

  async "a link finds the files of examples, names those that it lacks, and leaves them with the sender"() {
    const { page, state, close } = await open();
    await page.selectOption("#example", "trace-replay");
    await state(/digest/);
    const other = await open(await toLink({ name: "scenario", text: await text(page) }));
    await other.state(/digest/);
    await other.close();

    await write(page, '{ "extends": "base.json", "seed": 9 }');
    await page.setInputFiles("#files", { name: "base.json", mimeType: "application/json", buffer: Buffer.from(scenario("base")) });
    await state(/seed 9 · digest/);
    await page.click("#share");
    await page.locator("#told", { hasText: "lacks base.json" }).waitFor();
    await page.reload();
    await state(/the same as in the link/);
    await close();
  },
});
