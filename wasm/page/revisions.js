// The user's scenarios in the browser's storage. Saving only adds: each text is a new revision under a key of its own, so no tab
// can overwrite or remove what another has saved. Revisions go only to make room.

const [TEXT, FILES, DELETED, LAST] = ["text.", "files.", "deleted.", "last"].map((name) => `dynamo-sim.editor.${name}`);

/** Revisions for which the browser has no room, or no permission. They last as long as the page. */
const unsaved = [];
/** Revisions that have been read, by their IDs. They never change. */
const known = new Map();
/** The IDs that were deleted while the browser could not store that. */
const deletedHere = new Set();

/** Returns what `act` returns, or nothing if the browser forbids storage or has no room. */
function attempt(act) {
  try {
    return act();
  } catch {
    return undefined;
  }
}

const item = (key) => attempt(() => localStorage.getItem(key)) ?? undefined;

function read(id) {
  // Before 0.18, a scenario had one text, and one ID for itself, that text and its files.
  const { name, text, oldAxes, scenario = id, filesId = id } = JSON.parse(item(TEXT + id));
  return [name, text, scenario].every((part) => typeof part === "string") ? { id, name, text, oldAxes, scenario, filesId } : undefined;
}

/** Returns all revisions, oldest first. */
function revisions() {
  const ids = (attempt(() => Object.keys(localStorage)) ?? []).filter((key) => key.startsWith(TEXT)).map((key) => key.slice(TEXT.length));
  for (const id of ids) if (!known.has(id)) known.set(id, attempt(() => read(id)));
  return [...ids.map((id) => known.get(id)).filter(Boolean), ...unsaved].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Returns the scenarios, oldest first. A deletion concerns one revision, so a later one from another tab stays in view. */
export function scenarios() {
  return Array.from(Map.groupBy(revisions(), ({ scenario }) => scenario), ([id, all]) => {
    const latest = all.at(-1);
    return { id, all, latest, isDeleted: deletedHere.has(latest.id) || item(DELETED + latest.id) !== undefined };
  }).sort((a, b) => (a.id < b.id ? -1 : 1));
}

export const timeOf = ({ id }) => Number.parseInt(id, 10);

export const filesOf = (revision) => revision.files ?? attempt(() => JSON.parse(item(FILES + revision.filesId))) ?? {};

/**
 * Frees `size` characters: first by the oldest revisions that are not a scenario's last, then by deleted scenarios. Removes nothing
 * if all of those would not be enough.
 */
function makeRoom(size) {
  const all = scenarios();
  const earlier = all.flatMap((scenario) => scenario.all.slice(0, -1)).sort((a, b) => timeOf(a) - timeOf(b));
  const users = Map.groupBy(revisions(), ({ filesId }) => filesId);
  const keys = [];
  let freed = 0;
  for (const revision of [...earlier, ...all.filter(({ isDeleted }) => isDeleted).map(({ latest }) => latest)]) {
    users.set(revision.filesId, users.get(revision.filesId).filter((other) => other !== revision));
    const own = [TEXT + revision.id, DELETED + revision.id, ...(users.get(revision.filesId).length === 0 ? [FILES + revision.filesId] : [])];
    keys.push(...own);
    freed += own.reduce((sum, key) => sum + (item(key) === undefined ? 0 : key.length + item(key).length), 0);
    if (freed >= size) return keys.forEach((key) => localStorage.removeItem(key));
  }
  return undefined;
}

/** Returns whether the value could be stored. */
function add(key, value) {
  const set = () => attempt(() => localStorage.setItem(key, value) ?? true);
  if (set()) return true;
  attempt(() => makeRoom(key.length + value.length));
  return Boolean(set());
}

/**
 * Adds a revision after `base`, which is absent for a new scenario. If `base` is not its scenario's latest revision, as when another
 * tab has gone on from it, a new scenario begins. The revision's `lacks` says what could not be stored: "text", "files" or nothing.
 */
export function append(base, { name, text, oldAxes, files }) {
  const all = revisions();
  // The clock may stand still or go back, but the order of the IDs must not.
  const id = `${Math.max(Date.now(), (timeOf(all.at(-1) ?? { id: 0 }) || 0) + 1)}-${crypto.getRandomValues(new Uint32Array(1))}`;
  const isNext = base && all.findLast(({ scenario }) => scenario === base.scenario)?.id === base.id;
  const hasStoredFiles = base?.files === files && item(FILES + base.filesId) !== undefined;
  const record = { name, text, oldAxes, scenario: isNext ? base.scenario : id, filesId: hasStoredFiles ? base.filesId : id };
  const revision = { ...record, id, files };
  if (!add(TEXT + id, JSON.stringify(record))) {
    unsaved.push(revision);
    return { ...revision, lacks: "text" };
  }
  if (hasStoredFiles || Object.keys(files).length === 0 || add(FILES + id, JSON.stringify(files))) return revision;
  known.set(id, revision);
  return { ...revision, lacks: "files" };
}

export function setDeleted({ id }, isDeleted) {
  deletedHere.delete(id);
  if (!isDeleted) attempt(() => localStorage.removeItem(DELETED + id));
  else if (!add(DELETED + id, "")) deletedHere.add(id);
}

/** This tab opens the revision after a reload, and a new tab opens the one that any tab showed last. */
export function rememberLast(revision) {
  for (const storage of ["sessionStorage", "localStorage"]) attempt(() => globalThis[storage].setItem(LAST, revision?.id ?? ""));
}

export function lastRevision() {
  const id = attempt(() => sessionStorage.getItem(LAST)) ?? item(LAST);
  return revisions().find((revision) => revision.id === id);
}
