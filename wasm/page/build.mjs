// Puts module, scripts and style into one page. Usage: node build.mjs MODULE PAGE
import { readFileSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { simulator } from "./simulator.js";

const [, , module, out] = process.argv;
const here = (name) => new URL(name, import.meta.url).pathname;
const read = (name) => readFileSync(here(name), "utf8");
const bundle = async (name) => {
  const { outputFiles } = await build({ entryPoints: [here(name)], bundle: true, minify: true, write: false, format: "esm", legalComments: "none" });
  // Nothing may end the element that it stands in.
  return outputFiles[0].text.replaceAll("</", "<\\/").replaceAll("<!--", "<\\!--");
};

const pages = "../../src/view/html";
const bytes = readFileSync(module);
// What the page shows before the module is compiled, it gets from the module now.
const ask = await simulator(await WebAssembly.compile(bytes), () => {});
const data = { ...ask({ do: "begin" }), worker: await bundle("worker.js") };
const packed = `<script type="text/plain" id="module">${gzipSync(bytes, { level: 9 }).toString("base64")}</script>`;
const parts = {
  title: "dynamo-sim playground",
  style: read(`${pages}/base.css`) + read("playground.css"),
  body: read("body.html"),
  data: JSON.stringify(data).replaceAll("<", "\\u003c"),
  script: `${read(`${pages}/dom.js`)}(async () => {\n${await bundle("main.js")}\n})();\n`,
};
const policy = "script-src 'unsafe-inline'";
const document = read(`${pages}/document.html`).replace("</body>", `${packed}\n</body>`).replace(policy, `${policy} 'wasm-unsafe-eval'; worker-src blob:`);
writeFileSync(out, document.replaceAll(/\{\{(\w+)\}\}/g, (_, name) => parts[name]));
