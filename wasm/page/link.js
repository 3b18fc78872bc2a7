// A link that carries a scenario, its seeds and what came out.

async function through(stream, bytes) {
  return new Uint8Array(await new Response(new Blob([bytes]).stream().pipeThrough(stream)).arrayBuffer());
}

/** Bytes that were packed by gzip and written as base 64. */
export const unpacked = async (text) => through(new DecompressionStream("gzip"), Uint8Array.fromBase64(text));

export async function toLink(shared) {
  const packed = await through(new CompressionStream("deflate-raw"), new TextEncoder().encode(JSON.stringify(shared)));
  return `#run=${packed.toBase64({ alphabet: "base64url", omitPadding: true })}`;
}

/** What a link carries; nothing if it is none, or damaged. */
export async function fromLink(hash) {
  const [, packed] = /^#run=([\w-]+)$/.exec(hash) ?? [];
  if (!packed) return undefined;
  try {
    const bytes = await through(new DecompressionStream("deflate-raw"), Uint8Array.fromBase64(packed, { alphabet: "base64url" }));
    const shared = JSON.parse(new TextDecoder().decode(bytes));
    const [first, last] = (shared.seeds ?? [0, 0]).map(BigInt);
    return first <= last && [shared.text, shared.name].every((text) => typeof text === "string") ? shared : undefined;
  } catch {
    return undefined;
  }
}

/** Whether `on` in the axes of a link resets the settings of a mechanism, as it did before version 0.14. */
export function hasOldAxes(shared) {
  const [, minor] = / 0\.(\d+)\./.exec(shared.program) ?? [];
  return shared.hasOldAxes === true || Number(minor) < 14;
}

/** What a link to the live cluster carries. */
export const clusterLink = (current) => ({ ...current, seeds: ["1", "1"], tab: "cluster" });

/** Whether a run has the digest that a link expects, and words for it. */
export function comparedWithLink(shared, digest, program) {
  if (shared.digest === digest) return { isSame: true, text: "the same as in the link" };
  const by = shared.program === program ? "" : `; the link was created by ${shared.program}, but this page runs ${program}`;
  return { isSame: false, text: `the link has digest ${shared.digest}${by}` };
}
