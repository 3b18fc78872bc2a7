// Tables as the page carries them: varints, deflated, in base64, or short lists. `columns.rs` writes them.

async function inflated(text) {
  const stream = new Blob([Uint8Array.fromBase64(text)]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** The numbers behind varints. Those beyond 32 bits need multiplication, since shifts would cut them. */
function varints(bytes) {
  let count = 0;
  for (let at = 0; at < bytes.length; at += 1) count += bytes[at] < 0x80 ? 1 : 0;
  const numbers = new Float64Array(count);
  for (let at = 0, to = 0; to < count; to += 1) {
    let byte = bytes[at++];
    let number = byte;
    for (let factor = 0x80; byte >= 0x80; factor *= 0x80) {
      byte = bytes[at++];
      // Each byte but the last has counted its eighth bit, which is taken back here.
      number += (byte - 1) * factor;
    }
    numbers[to] = number;
  }
  return numbers;
}

function areSmall(bytes) {
  for (let at = 0; at < bytes.length; at += 1) if (bytes[at] >= 0x80) return false;
  return true;
}

function unzigzag(code) {
  const half = Math.floor(code / 2);
  return half * 2 === code ? half : -half - 1;
}

/** A column in its form: whole numbers, in as little room as they fit in. */
async function column([form, source]) {
  const isShort = Array.isArray(source);
  const bytes = isShort ? null : await inflated(source);
  // Of most columns all numbers are small, and the bytes are the numbers.
  if (form === "plain" && !isShort && areSmall(bytes)) return bytes;
  const numbers = isShort ? Float64Array.from(source) : varints(bytes);
  const [isSigned, isSum] = [form === "signed" || form === "walking", form === "rising" || form === "walking"];
  let [last, most] = [0, 0];
  for (let at = 0; at < numbers.length; at += 1) {
    const number = isSigned ? unzigzag(numbers[at]) : numbers[at];
    last = isSum ? last + number : number;
    numbers[at] = last;
    if (last > most) most = last;
    else if (-last > most) most = -last;
  }
  return most < 2 ** 31 ? new Int32Array(numbers) : numbers;
}

/** A list of numbers for each row. */
class Lists {
  constructor(counts, items) {
    this.items = items;
    this.ends = new Uint32Array(counts);
    for (let at = 1; at < counts.length; at += 1) this.ends[at] += this.ends[at - 1];
  }
  of(row) {
    return this.items.subarray(row > 0 ? this.ends[row - 1] : 0, this.ends[row]);
  }
}

/** A table with all of its columns: `[form, numbers]`, or two of those for a list a row. What is none is left as it is, and so are
 * the texts of `values`, of which two may look like a column. */
async function table(packed) {
  const isColumn = (one) => Array.isArray(one) && one.length === 2 && typeof one[0] === "string" && FORMS_OF_COLUMNS.has(one[0]);
  const open = async (one) => {
    if (isColumn(one)) return column(one);
    if (Array.isArray(one) && one.length === 2 && one.every(isColumn)) return new Lists(await column(one[0]), await column(one[1]));
    return one;
  };
  const entries = await Promise.all(Object.entries(packed).map(async ([name, one]) => [name, name === "values" ? one : await open(one)]));
  return Object.fromEntries(entries);
}

const FORMS_OF_COLUMNS = new Set(["plain", "signed", "rising", "walking"]);

const unpacked = async (text) => new TextDecoder().decode(await inflated(text));

/** Texts; at least one, which is empty where there is none. */
const lines = async (texts) => (Array.isArray(texts) ? [...texts, ...(texts.length ? [] : [""])] : (await unpacked(texts)).split("\n"));

/** The first place in a rising column whose number is not below `wanted`. */
function lowerBound(numbers, wanted, from = 0, to = numbers.length) {
  while (from < to) {
    const middle = (from + to) >> 1;
    if (numbers[middle] < wanted) from = middle + 1;
    else to = middle;
  }
  return from;
}
