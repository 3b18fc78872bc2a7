// Files that a user has chosen: at most one scenario, with its bases and data files.
import { parse } from "jsonc-parser";

/** The program's limit for a file. */
const BYTES_MAX = 64 << 20;

/** Editors on Windows may save UTF-16. */
function textOf(bytes) {
  const marks = { "255,254": "utf-16le", "254,255": "utf-16be" };
  return new TextDecoder(marks[bytes.slice(0, 2)] ?? "utf-8").decode(bytes);
}

/** A text with a character for each byte, as requests carry files. */
function packed(bytes) {
  const parts = Array.from({ length: Math.ceil(bytes.length / 8192) }, (_, at) => bytes.subarray(at * 8192, (at + 1) * 8192));
  return parts.map((part) => String.fromCharCode(...part)).join("");
}

/**
 * Returns the `scenario`, if there is one, and the other `files` by name. Of several scenarios it is the one that no other
 * names, nor the `current` text. Throws if that leaves more than one.
 */
export async function opened(chosen, current) {
  const large = chosen.find((file) => file.size > BYTES_MAX);
  if (large) throw new Error(`${large.name} exceeds the size limit of 64 MiB.`);
  const twin = chosen.find((file, at) => chosen.findIndex(({ name }) => name === file.name) < at);
  if (twin) throw new Error(`Two files are named ${twin.name}, but the page identifies files by name only. Rename one of them.`);
  const all = await Promise.all(chosen.map(async (file) => ({ name: file.name, bytes: new Uint8Array(await file.arrayBuffer()) })));
  const texts = all.filter(({ name }) => /\.jsonc?$/i.test(name)).map((file) => ({ ...file, text: textOf(file.bytes) }));
  const bases = [current, ...texts.map(({ text }) => text)].map((text) => String(parse(text)?.extends).split(/[/\\]/).at(-1));
  const scenarios = texts.filter(({ name }) => !bases.includes(name));
  if (scenarios.length > 1) throw new Error(`Select only one scenario and its files. Found several scenarios: ${scenarios.map(({ name }) => name).join(", ")}.`);
  const [scenario] = scenarios;
  const files = Object.fromEntries(all.filter(({ name }) => name !== scenario?.name).map(({ name, bytes }) => [name, packed(bytes)]));
  return { scenario: scenario && { name: scenario.name.replace(/\.jsonc?$/i, ""), text: scenario.text }, files };
}
