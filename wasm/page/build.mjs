// Puts module, scripts and style into one page, and into one script that embeds live clusters in other pages.
// Usage: node build.mjs MODULE PAGE SCRIPT NOTICES
import { readFileSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { simulator } from "./simulator.js";

const [, , module, out, embedOut, noticesFile] = process.argv;
const here = (name) => new URL(name, import.meta.url).pathname;
const read = (name) => readFileSync(here(name), "utf8");
const bundle = async (name) => {
  const { outputFiles } = await build({ entryPoints: [here(name)], bundle: true, minify: true, write: false, format: "esm", legalComments: "none" });
  // Nothing may end the element that it stands in.
  return outputFiles[0].text.replaceAll("</", "<\\/").replaceAll("<!--", "<\\!--");
};

const shared = (...names) => names.map((name) => read(`../../crates/view/src/${name}`)).join("");
// The live cluster looks things up in the playback's model, and draws its lanes.
const playback = ["decode", "model", "words", "scale", "paint", "rates", "lanes", "space"].map((name) => `playback/${name}.js`);

async function page({ title, style, body, data, entry }) {
  const parts = {
    title, body,
    style: shared("html/base.css", "playback/colours.css") + read("cluster/cluster.css") + read("cluster/mechanisms.css") + style,
    data: JSON.stringify(data).replaceAll("<", "\\u003c"),
    script: `${shared("html/dom.js", ...playback)}(async () => {\n${await bundle(entry)}\n})();\n`,
  };
  return shared("html/document.html").replaceAll(/\{\{(\w+)\}\}/g, (_, name) => parts[name]);
}

const bytes = readFileSync(module);
// What the page shows before the module is compiled, it gets from the module now.
const ask = await simulator(await WebAssembly.compile(bytes), () => {});
const data = { ...ask({ do: "begin" }), worker: await bundle("worker.js") };
const packed = gzipSync(bytes, { level: 9 }).toString("base64");

const notices = ["../../LICENSE-MIT", "../../crates/plot/DejaVuSans-LICENSE.txt"].map(read).concat(readFileSync(noticesFile, "utf8")).join("\n\n");
const licences = `<details><summary>Licences</summary><pre style="white-space: pre-wrap">${notices.replaceAll("&", "&amp;").replaceAll("<", "&lt;")}</pre></details>`;

const playground = await page({ title: "dynamo-sim playground", style: read("playground.css"), body: read("body.html").replace("</footer>", (end) => licences + end), data, entry: "main.js" });
const policy = "script-src 'unsafe-inline'";
writeFileSync(out, playground
  .replace(/<\/body>\s*<\/html>\s*$/, (end) => `<script type="text/plain" id="module">${packed}</script>\n${end}`)
  .replace(policy, `${policy} 'wasm-unsafe-eval'; worker-src blob:`));

const frame = { title: "Live cluster", style: read("cluster/embedded.css"), body: '<div id="cluster"></div>', data: { program: data.program }, entry: "cluster/embedded.js" };
const embedded = { page: await page(frame), worker: data.worker, module: packed };
writeFileSync(embedOut, `/*!\n${notices.replaceAll("*/", "* /").replaceAll("</", "< /")}\n*/\n(() => {\nconst EMBEDDED = ${JSON.stringify(embedded)};\n${await bundle("embed.js")}})();\n`);
