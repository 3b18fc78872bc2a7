// Files that a user has chosen: at most one scenario, with its bases and data files.
import { parse } from "jsonc-parser";

/** The program's limit for a file. */
const BYTES_MAX = 64 << 20;

/** A text with a character for each byte, as requests carry files. */
function packed(bytes) {
  const parts = Array.from({ length: Math.ceil(bytes.length / 8192) }, (_, at) => bytes.subarray(at * 8192, (at + 1) * 8192));
  return parts.map((part) => String.fromCharCode(...part)).join("");
}

/**
 * Returns the `scenario`, if there is one, and the other `files` by name. Of several scenarios it is the one that no other
 * names, nor the `current` text. Throws if that leaves more than one. `ask` sends a request to the program, and reports
 * its errors; then nothing is returned.
 */
export async function opened(chosen, current, ask) {
  const large = chosen.find((file) => file.size > BYTES_MAX);
  if (large) throw new Error(`${large.name} exceeds the size limit of 64 MiB.`);
  const twin = chosen.find((file, at) => chosen.findIndex(({ name }) => name === file.name) < at);
  if (twin) throw new Error(`Two files are named ${twin.name}, but the page identifies files by name only. Rename one of them.`);
  const all = await Promise.all(chosen.map(async (file) => [file.name, packed(new Uint8Array(await file.arrayBuffer()))]));
  const json = all.filter(([name]) => /\.jsonc?$/i.test(name));
  const decoded = json.length > 0 ? await ask({ do: "decode", files: Object.fromEntries(json) }) : { texts: {} };
  if (!decoded) return undefined;
  const texts = Object.entries(decoded.texts).map(([name, text]) => ({ name, text }));
  const bases = [current, ...texts.map(({ text }) => text)].map((text) => String(parse(text)?.extends).split(/[/\\]/).at(-1));
  const scenarios = texts.filter(({ name }) => !bases.includes(name));
  if (scenarios.length > 1) throw new Error(`Select only one scenario and its files. Found several scenarios: ${scenarios.map(({ name }) => name).join(", ")}.`);
  const [scenario] = scenarios;
  const files = Object.fromEntries(all.filter(([name]) => name !== scenario?.name));
  return { scenario: scenario && { name: scenario.name.replace(/\.jsonc?$/i, ""), text: scenario.text }, files };
}
