// The user's texts and their files in the browser's storage. Each text has a key of its own, so windows do not overwrite
// each other's.

const [TEXT, FILES, LAST] = ["text.", "files.", "last"].map((name) => `dynamo-sim.editor.${name}`);

/** What `act` returns; nothing if the browser forbids storage, or has no room. */
function attempt(act) {
  try {
    return act(localStorage);
  } catch {
    return undefined;
  }
}

/** The stored texts, oldest first, and the one that was in the editor last. */
export function storedTexts() {
  const read = (key) => attempt((storage) => {
    const id = key.slice(TEXT.length);
    const { name, text, oldAxes } = JSON.parse(storage.getItem(key));
    const files = JSON.parse(storage.getItem(FILES + id) ?? "{}");
    return [name, text].every((part) => typeof part === "string") && { name, text, files, oldAxes, isOwn: true, stored: { id, record: storage.getItem(key), files } };
  });
  const all = (attempt(Object.keys) ?? []).filter((key) => key.startsWith(TEXT)).sort().map(read).filter(Boolean);
  return { all, last: all.find(({ stored }) => stored.id === attempt((storage) => storage.getItem(LAST))) };
}

/** Stores a source with this name and text. Returns what could not be stored: "text", "files" or nothing. */
export function store(source, name, text) {
  const stored = attempt((storage) => {
    // If another window has changed it meanwhile, both versions stay.
    const isOurs = source.stored && storage.getItem(TEXT + source.stored.id) === source.stored.record;
    const own = isOurs ? source.stored : { id: `${Date.now()}-${crypto.getRandomValues(new Uint32Array(1))}` };
    const record = JSON.stringify({ name, text, oldAxes: source.oldAxes });
    storage.setItem(TEXT + own.id, record);
    return { ...own, record };
  });
  if (!stored) return "text";
  source.stored = stored;
  rememberLast(source);
  if (stored.files !== source.files) {
    stored.files = source.files;
    // Older files of these names must not return in place of those that find no room.
    attempt((storage) => storage.removeItem(FILES + stored.id));
    stored.lacksFiles = Object.keys(source.files).length > 0 && !attempt((storage) => storage.setItem(FILES + stored.id, JSON.stringify(source.files)) ?? true);
  }
  return stored.lacksFiles ? "files" : undefined;
}

/** The editor begins with this source next time, if it is stored. */
export function rememberLast({ stored }) {
  attempt((storage) => (stored ? storage.setItem(LAST, stored.id) : storage.removeItem(LAST)));
}

export function forget(source) {
  if (source.stored) for (const key of [TEXT, FILES]) attempt((storage) => storage.removeItem(key + source.stored.id));
  source.stored = undefined;
}
