// Which states a recorded run of the cart has reached.

const [GET, OK] = [0, 1];
const [BY_HINT, BY_ANTI_ENTROPY] = [3, 4];

const written = ({ run: { versions } }) => [...versions.at.keys()].filter((version) => versions.operation[version]);
const acknowledged = (recording) => written(recording).filter((version) => recording.run.versions.acked[version]);
const acknowledgedAt = ({ run: { versions } }, version) => versions.at[version] + versions.acked[version] - 1;
const reads = ({ run: { operations } }) => [...operations.kind.keys()].filter((operation) => operations.kind[operation] === GET && operations.outcome[operation] === OK);

/** A version, and all whose writers had seen it. */
function descendants(recording, version) {
  const found = new Set([version]);
  for (const later of written(recording)) if (recording.run.parents(later).some((parent) => found.has(parent))) found.add(later);
  return found;
}

/** As on the program's screens, a loss counts even if a later write has covered it up. */
export function lostCount(metrics) {
  const count = (name) => metrics[name] ?? 0;
  return count("lost.writes") + count("shadowed.writes") - count("shadowed.lost") + count("masked.writes") + count("lost.initial_values");
}

/** The reads behind the checker's `resurrected.items`, as `{ operation, item, removal }`. */
export function returnedItems(recording) {
  const { run } = recording;
  const itemsOf = (versions) => [...new Set(versions.flatMap((version) => recording.items(version)))];
  const onlyIn = (these, those) => itemsOf(these).filter((item) => !itemsOf(those).includes(item));
  const [removals, returns] = [new Map(), []];
  const add = (version) => onlyIn([version], run.parents(version)).forEach((item) => removals.delete(item));
  const remove = (version) => onlyIn(run.parents(version), [version]).forEach((item) => removals.set(item, version));
  const read = (operation) => {
    for (const item of itemsOf(run.read(operation))) {
      if (!removals.has(item) || acknowledgedAt(recording, removals.get(item)) > run.operations.begins[operation]) continue;
      returns.push({ operation, item, removal: removals.get(item) });
      removals.delete(item);
    }
  };
  const events = [
    ...written(recording).map((version) => [run.versions.at[version], add, version]),
    ...acknowledged(recording).map((version) => [acknowledgedAt(recording, version), remove, version]),
    ...reads(recording).map((operation) => [run.endOf(operation), read, operation]),
  ];
  for (const [, apply, subject] of events.sort(([a], [b]) => a - b)) apply(subject);
  return returns;
}

const hasBook = (recording, version) => recording.items(version).includes("book");
const isStored = ({ copies }, version) => copies.some(({ versions }) => versions.includes(version));

export const bookRemoved = (recording) => written(recording).some((version) => isStored(recording, version) && !hasBook(recording, version)
  && recording.run.parents(version).some((parent) => hasBook(recording, parent)));

export const bookMergedBack = (recording) => written(recording).some((version) => isStored(recording, version) && hasBook(recording, version)
  && recording.run.parents(version).some((parent) => !hasBook(recording, parent)));

const writesWithoutTwo = (recording) => acknowledged(recording)
  .map((version) => ({ version, down: recording.having("crash", recording.owners, recording.run.versions.at[version]) }))
  .filter(({ down }) => down.length >= 2);

export const writtenWithoutTwo = (recording) => writesWithoutTwo(recording).length > 0;

export const handedToBoth = (recording) => writesWithoutTwo(recording).some(({ version, down }) => {
  const bearers = descendants(recording, version);
  const handed = recording.copies.filter(({ by, versions }) => by === BY_HINT && versions.some((held) => bearers.has(held)));
  return down.filter((replica) => handed.some(({ lane }) => lane === replica)).length >= 2;
});

export const replicaWiped = ({ copies }) => copies.some(({ before, versions }) => before.length > 0 && versions.length === 0);

export const restoredInBackground = ({ copies }) => copies.some(({ before, by }) => before.length === 0 && by === BY_ANTI_ENTROPY);

export const quorumsOverlap = ({ scenario: { cluster: { replication: { n, r, w } } } }) => r + w > n;

export const freshBesideSlow = (msMax) => (recording) => reads(recording).some((operation) => {
  const { run } = recording;
  const { begins, missed } = run.operations;
  const isNew = !missed[operation] && run.read(operation).some((version) => run.versions.operation[version]);
  return isNew && run.ms(run.endOf(operation) - begins[operation]) <= msMax && recording.having("slow", recording.owners, begins[operation]).length > 0;
});
