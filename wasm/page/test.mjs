// Uses the playground as a person would, in Chromium without a network. Usage: node test.mjs PAGE [FOLDER for pictures]
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { chromium } from "playwright-core";

const [, , file, pictures] = process.argv;
const executablePath = execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
const browser = await chromium.launch({ executablePath });
const address = `file://${resolve(file)}`;
const QUICKSTART = /digest ([0-9a-f]{32})/;

/** A page that nothing goes wrong on. */
async function open(hash = "", options = {}) {
  const context = await browser.newContext({ viewport: { width: 1200, height: 1000 }, offline: true, ...options });
  const page = await context.newPage();
  const wrong = [];
  page.on("console", (message) => wrong.push(message.text()));
  page.on("pageerror", (error) => wrong.push(error.stack));
  await page.goto(address + hash);
  const state = (pattern) => page.waitForFunction(
    (source) => new RegExp(source).test(document.getElementById("state").textContent), pattern.source, { timeout: 300_000 },
  ).then(() => page.textContent("#state"));
  const picture = (name) => pictures && page.screenshot({ path: `${pictures}/${name}.png` });
  const close = async () => {
    assert.deepEqual(wrong, [], "no message, nothing fails");
    await context.close();
  };
  return { page, state, picture, close };
}

/** Puts a scenario into the editor. */
async function write(page, text) {
  await page.click(".cm-content");
  await page.keyboard.press("Control+A");
  await page.keyboard.insertText(text);
}

const tests = {
  async "the first example runs by itself"() {
    const { page, state, picture, close } = await open();
    const said = await state(QUICKSTART);
    assert.match(said, /^passed · seed 1 · digest/);
    await page.frameLocator("#results iframe").locator("h2", { hasText: "Figures" }).waitFor();
    await picture("quickstart");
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
    await page.keyboard.press("Enter");
    await state(/stopped/);
    // Half a second, and more where the machine is busy with other things.
    assert.ok(performance.now() - begin < 2000, "at once");
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    await close();
  },

  async "a bug of the program is told with its seed, and the page goes on"() {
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
    const said = await state(/has a bug/);
    assert.match(said, /seed 2 of this scenario.*panicked at .*nothing that it knows/s);
    await page.click("#run");
    await state(/seed 2 · digest/);
    await close();
  },

  async "a script plays itself, and settings change its text"() {
    const { page, state, picture, close } = await open();
    await page.selectOption("#example", "clock-divergence");
    await state(/recorded/);
    const played = page.frameLocator("#playback iframe");
    await played.locator("canvas, svg").first().waitFor();
    await picture("clock-divergence");
    await page.selectOption("#example", "smallest");
    await state(QUICKSTART);
    await page.locator(".control", { hasText: "R" }).first().locator("select").selectOption("1");
    assert.match(await page.textContent(".cm-content"), /"r": 1/);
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
    await state(/recorded/);
    assert.match(await page.textContent(".cm-content"), /"n": 1, "r": 1, "w": 1/, "R and W follow N, and the focus stays");
    await state(/recorded/);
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
    await page.locator("#errors", { hasText: "a page reads no files" }).waitFor();
    await close();
  },

  async "a link of a released version opens"() {
    const link = readFileSync(new URL("../../tests/released/1b82a3f/playground-link.txt", import.meta.url), "utf8");
    const { state, close } = await open(link.trim());
    assert.match(await state(/the link/), /^passed · seed 2 · digest/);
    await close();
  },

  async "a link carries scenario, seed and digest"() {
    const { page, state, close } = await open();
    await page.selectOption("#example", "smallest");
    await state(/seed 1 .*digest/);
    await page.click("#again");
    const [, digest] = QUICKSTART.exec(await state(/seed 2 .*digest/));
    await page.click("#share");
    await state(/contains the scenario/);
    const link = new URL(page.url()).hash;
    await close();
    const again = await open(link);
    assert.match(await again.state(/the same as in the link/), new RegExp(`seed 2 .*${digest}`));
    const other = await again.page.evaluate(async (hash) => {
      const bytes = Uint8Array.from(atob(hash.slice(5).replaceAll("-", "+").replaceAll("_", "/")), (one) => one.charCodeAt(0));
      const through = (stream, data) => new Response(new Blob([data]).stream().pipeThrough(stream)).arrayBuffer();
      const shared = JSON.parse(new TextDecoder().decode(await through(new DecompressionStream("deflate-raw"), bytes)));
      shared.digest = "0".repeat(32);
      const packed = new Uint8Array(await through(new CompressionStream("deflate-raw"), new TextEncoder().encode(JSON.stringify(shared))));
      const text = btoa(Array.from(packed, (one) => String.fromCharCode(one)).join(""));
      return `#run=${text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
    }, link);
    await again.close();
    const wrong = await open(other);
    await wrong.state(/the link says digest 0{32}/);
    await wrong.close();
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

let failed = 0;
for (const [name, test] of Object.entries(tests)) {
  try {
    await test();
    console.log(`ok      ${name}`);
  } catch (error) {
    failed += 1;
    console.log(`FAILED  ${name}\n${error.stack}`);
  }
}
await browser.close();
console.log(`${Object.keys(tests).length - failed} passed, ${failed} failed`);
process.exit(failed ? 1 : 0);
