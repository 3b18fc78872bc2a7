// Uses the playground's editor as a person would. Usage: node test.mjs PAGE FOLDER_FOR_PICTURES
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { openPage, runAll } from "./browser.mjs";
import { seeded } from "./cluster/tests/student.mjs";
import { fromLink, toLink } from "./link.js";
import exampleTests from "./tests/examples.mjs";
import savingTests from "./tests/saving.mjs";

const QUICKSTART = /digest ([0-9a-f]{32})/;

/** The editor's tab, which a link opens by itself. */
async function open(hash = "", options = {}) {
  const { page, picture, close } = await openPage(hash, { viewport: { width: 1200, height: 1000 }, ...options });
  const state = (pattern) => page.waitForFunction(
    (source) => new RegExp(source).test(document.getElementById("state").textContent), pattern.source, { timeout: 300_000 },
  ).then(() => page.textContent("#state"));
  if (!hash) {
    await page.click("#to-workbench");
    await state(QUICKSTART);
  }
  return { page, state, picture, close };
}

/** Puts a scenario into the editor. */
async function write(page, text) {
  await page.click(".cm-content");
  await page.keyboard.press("Control+A");
  await page.keyboard.insertText(text);
}

const folder = mkdtempSync(join(tmpdir(), "editor-"));
const program = (...words) => spawnSync(resolve(process.env.DYNAMO_SIM), words, { cwd: folder, encoding: "utf8" });
const read = (name) => readFileSync(join(folder, name), "utf8");
const text = (page) => page.locator(".cm-content").innerText();

/** Clicks a button, and returns the name of the file that it saves. */
async function downloaded(page, button) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.click(button)]);
  await download.saveAs(join(folder, download.suggestedFilename()));
  return download.suggestedFilename();
}

async function saved(page, label, format) {
  await page.selectOption("#saved", { label });
  await page.selectOption("#format", { label: format });
  return readFileSync(join(folder, await downloaded(page, "#save")), format === "PNG" ? null : "utf8");
}

/** Whether all of an element lies within the window. */
const isInView = (page, selector) => page.locator(selector).evaluate((element) => {
  const { top, bottom, height } = element.getBoundingClientRect();
  return height > 0 && top >= 0 && bottom <= innerHeight + 1;
});

/** Without faults it passes. Random ones make a read stale in some seeds. */
const CART = `{ "version": 2, "duration": "4s", "settle": "30s", "cluster": { "nodes": 5 },
  "clients": [ { "name": "app", "count": 3, "rate": "20/s", "keys": 3, "mix": { "get": 0.5, "update": 0.5 } } ], "expect": [ "regular" ] }`;

/** Seeds 1 and 2 pass, and 3 is the first that violates. */
const SLOPPY = `{ "version": 2, "duration": "10s", "settle": "30s", "cluster": { "nodes": 5, "replication": { "r": 2, "w": 2 } },
  "network": { "within_region": { "exponential": { "mean": "5ms" } } }, "clients": [ { "rate": "50/s", "keys": 10 } ],
  "chaos": {}, "expect": [ "read_your_writes" ] }`;

const tests = {
  async "the download and the link of every result give its verdict and its violation in the program"() {
    const { page, state, close } = await open();
    const playFailing = (at) => () => page.locator("#failing button").nth(at).click();
    const press = (button) => () => page.click(button);
    for (const [scenario, act, shows, command] of [
      [SLOPPY, press("#run"), /^passed · seed 1 /, ["run"]],
      [undefined, press("#again"), /^passed · seed 2 /, ["run"]],
      [undefined, press("#many"), /^violated · seeds 1 to 20 /, ["run"]],
      [undefined, playFailing(1), /^violated · seed \d+ violates \w.* · digest/, ["run"]],
      [CART, press("#properties"), /^violated · check of/, ["check", "--seeds", "100"]],
      [undefined, playFailing(0), /^violated · seed \d+ with random faults violates \w.* · digest/, ["run"]],
    ]) {
      if (scenario) await write(page, scenario);
      await act();
      const said = await state(shows);
      const name = await downloaded(page, "#download");
      const { status, stdout } = program(command[0], name, ...command.slice(1), ...(command[0] === "run" ? ["--force", "-o", "handed"] : []));
      assert.equal(status, said.startsWith("passed") ? 0 : 1, stdout);
      if (status) assert.match(stdout, /read_your_writes|regular/);
      if (/seed \d/.test(said)) assert.equal(QUICKSTART.exec(stdout)[1], QUICKSTART.exec(said)[1]);
      await page.click("#share");
      await page.locator("#told", { hasText: /contains/ }).waitFor();
      const link = new URL(page.url()).hash;
      assert.equal((await fromLink(link)).text, read(name));
      const other = await open(link);
      assert.match(await other.state(/the same as in the link/), new RegExp(`^${said.split(" ")[0]} `));
      await other.close();
    }
    const played = JSON.parse(read(await downloaded(page, "#download")));
    assert.ok(played.script.length > 0 && !played.chaos, "the faults are steps");
    await page.click("#to-results");
    assert.equal(read(await downloaded(page, "#download")), CART);
    await close();
  },

  async "a sweep shows no digest, and its chosen run downloads alone with the program's digest"() {
    const { page, state, close } = await open();
    await write(page, `{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "50/s" } ],
      "expect": [ "get.latency.max < 1us" ], "sweep": { "seeds": 2, "axes": { "r": [1, 2] } } }`);
    await page.click("#run");
    assert.doesNotMatch(await state(/^violated · seeds 1 to 2 · 4 runs/), /digest/);
    await page.click("#to-playback");
    await page.selectOption("#setting", { index: 2 });
    await state(/^violated · seed 1 .*digest [^·]*· [^·]* s$/);
    assert.equal(JSON.parse(read(await downloaded(page, "#download"))).sweep?.axes, undefined);
    await page.locator("#failing button", { hasText: "r=1, seed 2" }).click();
    const [, digest] = QUICKSTART.exec(await state(/^violated · seed 2 .*digest [^·]*· [^·]* s$/));
    const name = await downloaded(page, "#download");
    assert.equal(JSON.parse(program("run", name, "--format", "json", "--force", "-o", "alone").stdout).digest, digest);
    assert.equal(QUICKSTART.exec(program("run", name, "--set", "r=1", "--force", "-o", "alone").stdout)[1], digest);
    await close();
  },

  async "on a telephone the comparison of two settings needs no scrolling"() {
    const { page, state, close } = await open();
    await write(page, `{ "version": 2, "duration": "2s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "500/s" } ], "sweep": { "seeds": 5, "axes": { "r": [1, 3] } } }`);
    await page.click("#run");
    await state(/10 runs/);
    await page.setViewportSize({ width: 375, height: 667 });
    const report = page.frameLocator("#results iframe");
    const settings = report.locator("#settings .scroll");
    // Chromium sends no scroll events to a frame that is out of view.
    await page.locator("#results iframe").scrollIntoViewIfNeeded();
    await settings.scrollIntoViewIfNeeded();
    await settings.evaluate((box) => { box.scrollLeft = box.scrollWidth; });
    await settings.locator("tbody .pinned").first().waitFor();
    assert.equal(await settings.evaluate((box) => box.querySelector("tbody td").getBoundingClientRect().left - box.getBoundingClientRect().left), 0);
    await settings.screenshot({ path: `${process.argv[3]}/settings-on-a-telephone.png` });
    await report.locator("#pin").click();
    await report.locator(".option:has(input:not(:checked))").first().click();
    const table = report.locator(".meets:has(.difference)");
    assert.ok(await table.evaluate(({ parentElement }) => parentElement.scrollWidth <= parentElement.clientWidth));
    await table.screenshot({ path: `${process.argv[3]}/comparison-on-a-telephone.png` });
    await close();
  },

  async "a delay from percentiles gives the run of the program"() {
    const { page, state, close } = await open();
    await write(page, `{ "version": 2, "seed": 7, "duration": "2s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "50/s" } ],
      "network": { "within_region": { "percentiles": { "p50": "0.8ms", "p99": "9ms", "p99.9": "35ms" } } } }`);
    await page.click("#run");
    const said = await state(/seed 7 .*digest/);
    const { stdout } = program("run", await downloaded(page, "#download"), "--force", "-o", "percentiles");
    assert.equal(QUICKSTART.exec(stdout)[1], QUICKSTART.exec(said)[1]);
    await close();
  },

  async "texts and files survive a reload, a link and a second window"() {
    const { page, state, close } = await open();
    const withFile = SLOPPY.replace('{ "exponential": { "mean": "5ms" } }', '{ "samples": { "file": "kept.csv" } }');
    await write(page, withFile);
    await page.setInputFiles("#files", { name: "kept.csv", mimeType: "text/csv", buffer: Buffer.from("1ms\n2ms\n") });
    await page.locator("#example :checked", { hasText: "1: scenario" }).waitFor({ state: "attached" });
    await page.click("#share");
    await page.locator("#told", { hasText: /contains/ }).waitFor();
    await write(page, withFile.replace("10s", "7s"));
    await page.waitForURL((address) => !address.hash);
    await page.reload();
    await state(/seed 1 · digest/);
    assert.match(await text(page), /"7s"/);
    const second = await page.context().newPage();
    await second.goto(page.url() + await toLink({ name: "theirs", text: CART }));
    await second.locator("#told", { hasText: "in the Scenario menu" }).waitFor();
    await write(second, CART.replace("4s", "3s"));
    await second.locator("#own option").nth(1).waitFor({ state: "attached" });
    await write(page, withFile.replace("10s", "6s"));
    await page.reload();
    await state(/seed 1 · digest/);
    assert.match(await text(page), /"6s"/);
    assert.equal(await page.locator("#own option").count(), 2);
    await page.click("#forget");
    await page.reload();
    await state(/seed 1 · digest/);
    assert.equal(await page.locator("#own option").count(), 1);
    await close();
  },

  async "a text of any shape is saved, and outdates the verdict"() {
    const { page, state, close } = await open();
    const below = seeded(1);
    const values = [null, true, 7, -1, 1e12, "x", [], [null], [7], [[]], {}, { toString: 1 }, [{ points: 7 }], [{ points: [null] }], { at: "1s", crash: "n1" }];
    const paths = ["name", "about", "duration", "script", "cluster", "cluster.nodes", "cluster.regions", "cluster.replication", "cluster.replication.n", "network", "sweep", "sweep.axes"];
    const drawn = (path) => {
      const scenario = JSON.parse(CART);
      const [last, ...parents] = path.split(".").reverse();
      parents.reduceRight((object, name) => (object[name] ??= {}), scenario)[last] = values[below(values.length)];
      return JSON.stringify(scenario);
    };
    const withoutBrackets = CART.replace('"expect"', '"script": { "at": "1s", "crash": "n1" }, "expect"');
    const texts = [...paths.flatMap((path) => Array.from({ length: 5 }, () => drawn(path))), "null", "7", "{ ]", '{ "name": 5 }', withoutBrackets];
    for (const written of texts) {
      await write(page, written);
      await page.evaluate(() => dispatchEvent(new Event("blur")));
      const stored = await page.evaluate(() => JSON.parse(localStorage.getItem(`dynamo-sim.editor.text.${localStorage.getItem("dynamo-sim.editor.last")}`)));
      assert.deepEqual([stored?.text, typeof stored?.name], [written, "string"]);
      assert.ok(await page.isVisible("#outdated"), written);
    }
    await page.reload();
    await state(/script/);
    assert.equal(await text(page), withoutBrackets);
    await close();
  },

  async "each scenario has its own undo history"() {
    const { page, state, close } = await open();
    const undo = () => page.locator(".cm-content").press("Control+z");
    await write(page, SLOPPY);
    await page.locator(".control", { hasText: "R" }).first().locator("select").selectOption("3");
    await state(/^passed · seed 1 /);
    await page.selectOption("#example", "smallest");
    const example = await text(page);
    await undo();
    assert.equal(await text(page), example);
    await page.selectOption("#example", { label: "1: scenario" });
    await undo();
    assert.equal(await text(page), SLOPPY);
    await page.reload();
    await state(/seed 1 · digest/);
    await page.selectOption("#example", "smallest");
    await page.selectOption("#example", { label: "1: scenario" });
    await undo();
    await page.reload();
    await state(/seed 1 · digest/);
    assert.equal(await text(page), SLOPPY);
    await close();
  },

  async "turning a fault on and off leaves the scenario as it was"() {
    const { page, close } = await open();
    const crash = page.locator(".control", { hasText: "crash" }).locator("select");
    const own = { ...JSON.parse(CART), duration: "1min", series: ["ops.count"], show: { metrics: ["get.latency.p50"] } };
    const current = async () => JSON.parse(read(await downloaded(page, "#download")));
    for (const scenario of [own, { ...own, script: [{ at: "1s", for: "1s", pause: "n2" }] }]) {
      await write(page, JSON.stringify(scenario));
      await crash.selectOption("on");
      await page.locator(".cm-content", { hasText: '"crash"' }).waitFor();
      assert.deepEqual((await current()).script.at(-1), { name: "crash", at: "20000ms", for: "10000ms", crash: "n1" });
      await crash.selectOption("off");
      await page.locator(".cm-content", { hasNotText: '"crash"' }).waitFor();
      assert.deepEqual(await current(), scenario);
    }
    await write(page, JSON.stringify({ ...own, script: [{ name: "crash", at: "1s", for: "1s", crash: "n1" }], show: { metrics: ["ops.count in crash"] } }));
    assert.ok(await crash.isDisabled(), "`show` needs the step");
    await close();
  },

  async "another seed of a link or an example outlasts a reload"() {
    for (const hash of [await toLink({ name: "theirs", text: CART, seeds: ["4", "4"] }), ""]) {
      const { page, state, close } = await open(hash);
      if (!hash) await page.selectOption("#example", "quickstart");
      const seed = Number(/seed (\d+) · digest/.exec(await state(/seed \d+ · digest/))[1]);
      await page.click("#again");
      const [, digest] = QUICKSTART.exec(await state(new RegExp(`seed ${seed + 1} · digest`)));
      await page.reload();
      assert.equal(QUICKSTART.exec(await state(QUICKSTART))[1], digest);
      await close();
    }
  },

  async "a browser that keeps nothing says so, and the editor works"() {
    const { page, state, close } = await open();
    await page.evaluate(() => { Storage.prototype.setItem = () => { throw new DOMException("full", "QuotaExceededError"); }; });
    await write(page, SLOPPY);
    await page.locator("#unkept", { hasText: "Download" }).waitFor();
    await page.addInitScript(() => Object.defineProperty(window, "localStorage", { get() { throw new DOMException("no", "SecurityError"); } }));
    page.once("dialog", (dialog) => dialog.accept());
    await page.reload();
    await state(QUICKSTART);
    await close();
  },

  async "on a telephone the verdict and an error are in view, and old results look old"() {
    const { page, state, picture, close } = await open("", { viewport: { width: 375, height: 667 } });
    await page.click("#new");
    await state(/^passed · seed 1/);
    assert.match(await text(page), /"version": 2/);
    assert.equal(await page.locator(".cm-line").count(), 6);
    await picture("new-375");
    await write(page, CART.replace("nodes", "nodez"));
    await page.locator("#errors", { hasText: "did you mean" }).waitFor();
    assert.ok(await isInView(page, "#errors") && await isInView(page, "#verdict"));
    assert.match(await page.textContent("#verdict"), /earlier version/);
    assert.ok(await page.locator("#shown").evaluate((shown) => getComputedStyle(shown).opacity < 0.6));
    await page.screenshot({ path: `${process.argv[3]}/error-375.png` });
    await write(page, CART);
    await page.locator("#properties", { hasText: "random faults" }).click();
    await state(/checking/);
    assert.ok(await isInView(page, "#verdict"));
    await state(/^violated · check of seeds 1 to 100 with random faults/);
    assert.ok(await isInView(page, "#verdict"));
    await page.screenshot({ path: `${process.argv[3]}/check-375.png` });
    const [menu, tabs] = await Promise.all(["#saved", "#to-playback"].map((part) => page.locator(part).boundingBox()));
    assert.ok(menu.y + menu.height <= tabs.y, "the tabs do not cover the menu");
    await page.locator("#shown").screenshot({ path: `${process.argv[3]}/saving-375.png` });
    await page.locator(".control", { hasText: "R" }).first().locator("select").selectOption("3");
    await state(/checking/);
    await state(/ · check of seeds 1 to 100 with random faults/);
    await write(page, CART.replace('"expect"', '"script": [ { "at": "1s", "crash": "n1" } ], "expect"'));
    await page.locator("#properties", { hasText: "as written" }).waitFor();
    await close();
  },

  async "a download has the seed of the page, and a failing seed is played at a click"() {
    const { page, state, picture, close } = await open();
    await write(page, SLOPPY);
    await page.click("#again");
    await state(/^passed · seed 2 /);
    await page.click("#again");
    const [, digest] = QUICKSTART.exec(await state(/^violated · seed 3 /));
    assert.equal(await downloaded(page, "#download"), "scenario.json");
    const run = program("run", "scenario.json", "--format", "json", "-o", "one");
    assert.deepEqual([run.status, JSON.parse(run.stdout).digest], [1, digest]);
    await page.click("#many");
    await state(/^violated · seeds 1 to 20 /);
    await downloaded(page, "#download");
    const seeds = [...program("run", "scenario.json", "-o", "many", "--details").stdout.matchAll(/--seed (\d+)/g)].map(([, seed]) => `seed ${seed}`);
    assert.deepEqual((await page.locator("#failing button").allTextContents()).slice(0, 3), seeds);
    await page.click("#to-playback");
    await page.frameLocator("#playback iframe").locator("header", { hasText: "seed 3 " }).waitFor();
    await page.locator("#failing button").nth(1).click();
    await page.frameLocator("#playback iframe").locator("header", { hasText: `${seeds[1]} ` }).waitFor();
    await picture("failing-seed");
    await close();
  },

  async "Check says what the program says of the download, and plays the faults that it drew"() {
    const { page, state, picture, close } = await open();
    await write(page, SLOPPY.replace('"chaos": {}, ', "").replace('"10s"', '"4s"').replace("50/s", "20/s"));
    await page.click("#properties");
    await state(/^violated · check of seeds 1 to 100 with random faults · [1-9]/);
    await picture("check");
    await downloaded(page, "#download");
    const check = program("check", "scenario.json", "--seeds", "100");
    assert.equal(check.status, 1);
    assert.equal(await page.textContent("#results pre"), `$ dynamo-sim check scenario.json --seeds 100\n${check.stdout}`);
    assert.match(await saved(page, "Report", "Markdown"), /^### ❌/);
    await page.locator("#failing button").first().click();
    await page.frameLocator("#playback iframe").locator("button:enabled", { hasText: "stale read" }).waitFor();
    await close();
  },

  async "a scenario opens with its base and its data, and its figures, table and report are saved"() {
    const { page, state, picture, close } = await open();
    const files = {
      "grid.json": '{ "extends": "base.json", "sweep": { "seeds": 2, "axes": { "r": [1, 2, 3], "w": [1, 2, 3] } } }',
      "base.json": `{ "version": 2, "duration": "2s", "cluster": { "nodes": 3 }, "clients": [ { "rate": "200/s", "keys": 2 } ],
        "network": { "within_region": { "samples": { "file": "delays.csv" } } } }`,
      "delays.csv": Buffer.from("\ufeff1ms\r\n2ms\r\n30ms\r\n", "utf16le"),
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    await page.setInputFiles("#files", ["grid.json", "base.json"].map((name) => join(folder, name)));
    await state(/base.json:2:.*delays.csv.*select it with Open/s);
    await page.setInputFiles("#files", Array(2).fill({ name: "delays.csv", mimeType: "text/csv", buffer: files["delays.csv"] }));
    await state(/Two files are named delays.csv/);
    await page.setInputFiles("#files", { name: "ansi.json", mimeType: "application/json", buffer: Buffer.from('{\n"about": "\xcf\xf0" }', "latin1") });
    await state(/ansi.json: line 2 .*UTF-8/);
    await page.setInputFiles("#files", join(folder, "delays.csv"));
    await state(/^measured, without expectations · seeds 1 to 2 /);
    await picture("opened");
    program("run", "grid.json", "-o", "grid");
    const title = await page.frameLocator("#results iframe").locator("#figure-trade-off h3").textContent();
    for (const [label, format, file, ...options] of [[title, "SVG", "own.svg", "--figure", "trade-off"], ["Table", "LaTeX", "table.tex"], ["Table", "CSV", "own.csv", "--kind", "table"]]) {
      program("plot", "grid", "-o", file, ...options);
      assert.equal(await saved(page, label, format), read(file), label);
    }
    program("plot", "grid", "-o", "own.png", "--figure", "trade-off");
    const png = await saved(page, title, "PNG");
    // The signature, the width and the height.
    assert.deepEqual(png.subarray(0, 24), readFileSync(join(folder, "own.png")).subarray(0, 24));
    writeFileSync(join(process.argv[3], "saved.png"), png);
    program("report", "grid", "-o", "own.html");
    assert.ok(await saved(page, "Report", "HTML") === read("own.html"), "the report");
    await page.click("#to-playback");
    await page.locator("#setting :checked", { hasText: "the first 6 of 9" }).waitFor({ state: "attached" });
    await page.selectOption("#setting", { label: "r=3 w=2" });
    await state(/seed 1 · digest [^·]*· [^·]* s$/);
    await page.frameLocator("#playback iframe").locator("body", { hasText: "grid-seed-1" }).waitFor();
    const { r, w = 2 } = JSON.parse(read(await downloaded(page, "#download"))).cluster.replication;
    assert.deepEqual([r, w], [3, 2]);
    await picture("setting");
    await close();
  },

  async "a user's text survives the live cluster and the examples"() {
    const { page, state, close } = await open();
    await write(page, SLOPPY);
    await page.click("#to-cluster");
    await page.locator("#cluster button:enabled", { hasText: /^put/i }).first().click();
    await page.click("#to-workbench");
    await page.locator("#example :checked", { hasText: "1: scenario" }).waitFor({ state: "attached" });
    assert.match(await text(page), /read_your_writes/);
    await page.selectOption("#example", "trace-replay");
    await state(QUICKSTART);
    const names = [];
    page.on("download", (download) => names.push(download.suggestedFilename()));
    await Promise.all([page.waitForEvent("download", () => names.length > 1), page.click("#download")]);
    assert.deepEqual(names.sort(), ["trace-replay.csv", "trace-replay.json"]);
    await page.selectOption("#example", { label: "1: scenario" });
    await state(/^passed · seed 1 /);
    assert.match(await text(page), /read_your_writes/);
    await close();
  },

  async "an example runs once it is chosen, and a link to a section of its report leads there"() {
    const { page, state, picture, close } = await open();
    assert.match(await page.textContent("#example [value=smallest]"), /^smallest: \w+/);
    await page.selectOption("#example", "quickstart");
    const said = await state(QUICKSTART);
    assert.match(said, /^passed · seed 1 · digest/);
    await page.frameLocator("#results iframe").locator("h2", { hasText: "Figures" }).waitFor();
    await picture("quickstart");
    assert.equal(await page.locator(".control", { hasText: "cut" }).locator(":checked").textContent(), "as written");
    assert.equal(await page.locator(".control", { hasText: "crash" }).locator(":checked").textContent(), "off");
    const report = await (await page.$("#results iframe")).contentFrame();
    await report.locator("#nav a").last().click();
    await report.waitForFunction(() => scrollY > 100 && document.querySelector(":target"));
    await close();
  },

  async "millions of operations are stopped at once, and the page goes on, by keyboard too"() {
    const { page, state, close } = await open();
    await write(page, `{ "version": 1, "duration": "2000s", "cluster": { "nodes": 5 },
      "clients": [ { "name": "users", "arrival": { "open": { "rate": "1000/s" } } } ] }`);
    await page.focus("#run");
    await page.keyboard.press("Enter");
    await state(/running: [1-9]/);
    const begin = performance.now();
    await page.keyboard.press("Tab");
    await page.keyboard.press("Tab");
    await page.keyboard.press("Tab");
    await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    await state(/stopped/);
    // Half a second, and more where the machine is busy with other things.
    assert.ok(performance.now() - begin < 2000, "at once");
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    await close();
  },

  async "a bug of the program is told, and the page goes on"() {
    const { page, state, close } = await open();
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    await page.evaluate(() => {
      const send = Worker.prototype.postMessage;
      Worker.prototype.postMessage = function (message) {
        if (message.do !== "run") return send.call(this, message);
        Worker.prototype.postMessage = send;
        send.call(this, { ...message, do: "nothing that it knows" });
      };
    });
    await page.click("#again");
    const said = await state(/Internal error/);
    assert.match(said, /the seeds of this scenario.*panicked at .*nothing that it knows/s);
    await page.click("#run");
    await state(/seed 2 · digest/);
    await close();
  },

  async "a script plays itself, and settings change its text"() {
    const { page, state, picture, close } = await open();
    await page.selectOption("#example", "clock-divergence");
    await page.frameLocator("#playback iframe").locator("canvas, svg").first().waitFor();
    await state(/^passed · .*3 runs .* s$/);
    await picture("clock-divergence");
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    await page.locator(".control", { hasText: "R" }).first().locator("select").selectOption("1");
    assert.match(await page.textContent(".cm-content"), /"r": 1/);
    await close();
  },

  async "short forms run, and their axes lock the settings"() {
    const { page, state, close } = await open();
    await write(page, `{ "version": 2, "duration": "1s", "cluster": { "nodes": 5 }, "clients": [ { "rate": "100/s", "keys": 10 } ],
      "script": [ { "at": "0.5s", "crash": "n2" } ], "expect": [ "get.count > 1000" ], "sweep": { "axes": { "r": [1, 2] } } }`);
    await page.click("#run");
    await state(/^violated/);
    const setting = (name) => page.locator(".control", { hasText: name }).first().locator("select");
    await setting("R").locator(":scope:disabled").waitFor();
    assert.ok(await setting("W").isEnabled());
    await write(page, '{ "version": 2, "store": "cassandra-4.1", "duration": "1s", "cluster": { "nodes": 3 } }');
    assert.equal(await setting("W").locator(":checked").textContent(), "–", "the store's level is not 2");
    await close();
  },

  async "a choice of R plays the protocol anew, and reads are no longer stale"() {
    const { page, state, picture, close } = await open();
    await page.selectOption("#example", "quorum-choice");
    const stale = page.frameLocator("#playback iframe").locator("button", { hasText: "stale read" });
    await stale.locator(":scope:enabled").waitFor();
    await picture("quorum-choice");
    await page.locator(".control", { hasText: "R" }).first().locator("select").selectOption("2");
    await page.locator(".control", { hasText: "W" }).first().locator("select").selectOption("2");
    await stale.locator(":scope:disabled").waitFor();
    await page.locator(".control", { hasText: "N" }).first().locator("select").focus();
    await page.keyboard.press("ArrowUp");
    await page.keyboard.press("ArrowUp");
    assert.match(await page.textContent(".cm-content"), /"n": 1, "r": 1, "w": 1/, "R and W follow N, and the focus stays");
    await state(/(digest|runs) .* s$/);
    await close();
  },

  async "an error stands at its place, in the program's words"() {
    const { page, picture, close } = await open();
    await write(page, '{ "version": 1, "duration": "1s", "cluster": { "nodez": 3 } }');
    await page.locator("#errors", { hasText: "did you mean `nodes`?" }).waitFor();
    await page.locator(".cm-lintRange-error").first().waitFor();
    await picture("error");
    await write(page, `{ "version": 1, "duration": "1s", "cluster": { "nodes": 3 }, "network": { "round_trips": { "file": "rtt.csv" } },
      "clients": [ { "name": "u", "arrival": "closed" } ] }`);
    await page.locator("#errors", { hasText: "select it with Open" }).waitFor();
    await close();
  },

  async "a link of a released version opens"() {
    const archive = readFileSync(new URL("../../tests/released/1b82a3f.tar.gz", import.meta.url));
    const link = spawnSync("tar", ["-xzOf", "-", "1b82a3f/playground-link.txt"], { input: archive, encoding: "utf8" }).stdout;
    const { state, close } = await open(link.trim());
    assert.match(await state(/the link/), /^measured, without expectations · seed 2 · digest/);
    await close();
  },

  async "`on` in an axis resets a mechanism only in links from before 0.14"() {
    const base = { version: 2, duration: "1s", cluster: { nodes: 3, anti_entropy: { every: "100ms" } }, clients: [{ rate: "20/s" }] };
    writeFileSync(join(folder, "switch.json"), JSON.stringify(base));
    const text = JSON.stringify({ ...base, sweep: { axes: { "cluster.anti_entropy": ["on"] } } });
    for (const [version, every] of [["0.13.0", "1min"], ["0.14.0", "100ms"]]) {
      const [, digest] = QUICKSTART.exec(program("run", "switch.json", "--set", `cluster.anti_entropy.every=${every}`).stdout);
      const { state, close } = await open(await toLink({ name: "switch", text, seeds: ["1", "1"], digest, program: `dynamo-sim ${version}` }));
      assert.match(await state(/the link/), /the same as in the link/);
      await close();
    }
  },

  async "a link carries scenario, seed and digest"() {
    const { page, state, close } = await open();
    await page.selectOption("#example", "smallest");
    await state(/seed 1 .*digest/);
    await page.click("#again");
    const [, digest] = QUICKSTART.exec(await state(/seed 2 .*digest/));
    await page.click("#share");
    await page.locator("#told", { hasText: "the seed and the digest" }).waitFor();
    const link = new URL(page.url()).hash;
    await close();
    const again = await open(link);
    assert.match(await again.state(/the same as in the link/), new RegExp(`seed 2 .*${digest}`));
    await again.close();
    const wrong = await open(await toLink({ ...await fromLink(link), digest: "0".repeat(32) }));
    await wrong.state(/the link has digest 0{32}/);
    await wrong.close();
  },

  async "Share has the text as it is now, and Ctrl+Enter runs it"() {
    const { page, state, close } = await open();
    const text = '{ "version": 1, "seed": 7, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [ { "name": "u", "arrival": "closed", "operations": 9 } ] }';
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    await write(page, text);
    await page.click("#share");
    await page.locator("#told", { hasText: "has not run yet" }).waitFor();
    const shared = await fromLink(new URL(page.url()).hash);
    assert.deepEqual([shared.text, shared.digest], [text, undefined]);
    await page.click(".cm-content");
    await page.keyboard.press("Control+Enter");
    await state(/seed 7 · digest/);
    assert.equal(await page.locator(".cm-line").count(), 1);
    await close();
  },

  async "a link that is cut short says so"() {
    const link = await toLink({ name: "smallest", text: readFileSync(new URL("../../scenarios/smallest.json", import.meta.url), "utf8") });
    const { page, close } = await open(link.slice(0, -20));
    await page.locator("#told.bad", { hasText: "corrupt or truncated" }).waitFor();
    await close();
  },

  async "it is dark where the reader's system is, and fits a telephone"() {
    const { page, state, picture, close } = await open("", { colorScheme: "dark", viewport: { width: 400, height: 800 } });
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), "nothing sticks out");
    await picture("dark-400");
    await close();
  },
};

await runAll({ ...tests, ...savingTests({ open, write, text }), ...exampleTests({ open, write, program, downloaded }) });
