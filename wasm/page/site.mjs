// Uses the site as a reader would, in Chromium and below a path. Usage: node site.mjs SITE PICTURES [quick]
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { chromium } from "playwright-core";

const [, , site, pictures, extent] = process.argv;
const tried = (all) => (extent === "quick" ? all.slice(0, 1) : all);
const PATH = "/some/path/";
const TYPES = { ".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml" };
const files = new Map(readdirSync(site, { recursive: true }).filter(extname).map((file) => [PATH + file, join(site, file)]));
const server = createServer((request, response) => {
  const file = files.get(request.url.split("?")[0]);
  if (!file) return response.writeHead(404).end();
  return response.writeHead(200, { "content-type": TYPES[extname(file)] ?? "text/plain" }).end(readFileSync(file));
});
await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
const origin = `http://127.0.0.1:${server.address().port}`;
const base = origin + PATH;

const browser = await chromium.launch({ executablePath: execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim() });
const page = await browser.newPage();
const wrong = [];
page.on("pageerror", (error) => wrong.push(error.stack));
page.on("response", (response) => response.ok() || wrong.push(`${response.url()} is missing`));
await page.route((url) => url.origin !== origin, (route) => {
  wrong.push(`${route.request().url()} is loaded from elsewhere`);
  return route.abort();
});

/** Runs in the browser: the anchors of a page, what it links to and what it loads. */
async function references(address) {
  const parsed = new DOMParser().parseFromString(await (await fetch(address)).text(), "text/html");
  const all = (selector) => [...parsed.querySelectorAll(selector)];
  const target = (one) => new URL(one.getAttribute("href") ?? one.getAttribute("src"), address).href;
  return { ids: all("[id]").map((one) => one.id), links: all("a[href]").map(target), loads: all("link[href], [src]").map(target) };
}

/** On a busy machine, Chromium can crash if a page is left while its worker unpacks the simulator. */
async function visit(address) {
  await page.locator("p.live-cluster").first().waitFor({ state: "detached", timeout: 300_000 });
  await page.goto(address);
}

const tests = {
  async "no link or anchor is broken, and nothing is loaded from elsewhere"() {
    await visit(`${base}index.html`);
    const pages = new Map();
    for (const path of files.keys()) if (path.endsWith(".html")) pages.set(path, await page.evaluate(references, origin + path));
    assert.ok(pages.size > 70);
    for (const [path, { links, loads }] of pages) {
      for (const link of [...links.filter((one) => one.startsWith(origin)), ...loads.filter((one) => !one.startsWith("data:"))]) {
        const { pathname, hash } = new URL(link);
        const hasAnchor = !hash || /^#(run|challenge)=/.test(hash) || pages.get(pathname)?.ids.includes(decodeURIComponent(hash.slice(1)));
        if (!link.startsWith(base) || !files.has(pathname) || !hasAnchor) wrong.push(`${path} refers to ${link}`);
      }
    }
  },

  async "a search finds the pages on hinted handoff"() {
    await visit(`${base}docs/glossary.html?search=hinted+handoff`);
    for (const name of ["course", "mechanisms", "glossary"]) await page.locator(`#mdbook-searchresults a[href*="${name}.html"]`).first().waitFor();
    await page.screenshot({ path: `${pictures}/search.png` });
    for (const words of ["consistent+hashing", "virtual+node", "eventual+consistency", "CAP+theorem"]) {
      await visit(`${base}docs/glossary.html?search=${words}`);
      await page.locator("#mdbook-searchresults a[href*='course.html']").first().waitFor();
    }
  },

  async "the first page and the course have live clusters, which share one simulator"() {
    await page.emulateMedia({ reducedMotion: "reduce" });
    for (const [name, count, challenge, verdict] of [["index", 1, "live-cluster", "1 stale read"], ["docs/course", 11, "stale", "Solved"]]) {
      await visit(`${base}${name}.html`);
      const cluster = page.frameLocator(`iframe[data-challenge=${challenge}]`);
      for (const button of [".split", "[aria-label=Alice] .add", "[aria-label=Bob] .get"]) await cluster.locator(button).click({ timeout: 300_000 });
      await cluster.locator(".goal", { hasText: verdict }).waitFor();
      assert.deepEqual([await page.locator("iframe.live-cluster").count(), page.workers().length], [count, 1]);
      await page.screenshot({ path: `${pictures}/${name.replaceAll("/", "-")}-cluster.png` });
    }
    const heights = await page.$$eval("iframe.live-cluster", (frames) => frames.map((frame) => frame.offsetHeight));
    assert.ok(Math.max(...heights) <= 670, `each frame fits below the menu of a laptop: ${heights}`);
    await page.click("#mdbook-theme-toggle");
    await page.click("#mdbook-theme-navy");
    const ink = await page.frameLocator("iframe.live-cluster >> nth=0").locator("body").evaluate((body) => getComputedStyle(body).color);
    assert.equal(ink, "rgb(232, 234, 237)", "the frames follow the site's theme");
    await page.locator("iframe.live-cluster >> nth=0").scrollIntoViewIfNeeded();
    await page.screenshot({ path: `${pictures}/dark-cluster.png` });
    await page.evaluate(() => localStorage.clear());
    assert.ok(readFileSync(join(site, "playground.html")).length < 2e6, "the playground has no simulator of its own");
    await page.frameLocator("iframe.live-cluster >> nth=0").locator(".onward a").click();
    await page.locator("#told", { hasText: "the same as in the link" }).waitFor({ timeout: 300_000 });
    await page.click("#manual");
    await page.waitForURL(`${base}index.html`);
  },

  async "pages fit a telephone and a desk"() {
    for (const width of tried([400, 1280])) {
      await page.setViewportSize({ width, height: 1400 });
      for (const name of ["docs/reference/cluster", ...tried(["docs/course", "index", "gallery", "docs/scenarios"])]) {
        await visit(`${base}${name}.html`);
        assert.ok(await page.$eval("main", (main) => main.scrollWidth <= main.clientWidth), `${name} at ${width}`);
        const clipped = await page.$$eval(".reference .table-wrapper", (tables) => tables.filter((table) => table.scrollWidth > table.clientWidth).length);
        assert.equal(clipped, 0, `tables of ${name} at ${width}`);
        await page.screenshot({ path: `${pictures}/${name.replaceAll("/", "-")}-${width}.png` });
      }
    }
  },

  async "each experiment of the course runs from its link"() {
    await visit(`${base}docs/course.html`);
    const links = await page.$$eval("main details > p > a[href*='#run=']", (all) => all
      .filter((one) => one.closest("details").firstElementChild.textContent === "Result").map((one) => [one.firstElementChild.textContent, one.href]));
    assert.equal(links.length, 8);
    for (const [name, link] of tried(links)) {
      await visit("about:blank");
      await visit(link);
      await page.frameLocator("#results iframe").locator("h1", { hasText: name }).waitFor({ state: "attached", timeout: 300_000 });
      await page.locator("#stop:disabled").waitFor({ timeout: 300_000 });
      assert.match(await page.textContent("#state"), /^passed .* s$/, name);
      await page.screenshot({ path: `${pictures}/${name}.png` });
    }
  },
};

for (const [name, test] of Object.entries(tests)) {
  await test();
  assert.deepEqual(wrong, []);
  console.log(`ok: ${name}`);
}
await browser.close();
server.close();
