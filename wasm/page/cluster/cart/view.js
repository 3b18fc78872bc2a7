// The view of one shopping cart: quorums, clocks and hints.
/* global el */
import { counted } from "../words.js";
import { Notes, described } from "./notes.js";
import { Panel } from "./panel.js";
import { Picture } from "./picture.js";
import { Recording } from "./recording.js";
import { lostCount, returnedItems } from "./states.js";

const [GET, PUT, OK] = [0, 1, 1];

/** The checker counts the whole run, so what happens after `at` is subtracted. */
function findings(recording, at) {
  const count = (name) => recording?.summary.metrics[name] ?? 0;
  if (count("ops.count") === 0) return "The checker verifies every read and write.";
  const { run } = recording;
  const { kind, part, lasts, missed, outcome } = run.operations;
  const later = [...kind.keys()].filter((operation) => lasts[operation] && run.endOf(operation) > at && (part[operation] || kind[operation] === GET || kind[operation] === PUT));
  const failed = ["timeout", "too_few_replicas", "no_coordinator", "refused"].reduce((sum, reason) => sum + count(`ops.failures.${reason}`), 0);
  const counts = [
    [count("stale.reads"), later.filter((operation) => missed[operation]), "stale read"],
    [lostCount(recording.summary.metrics), new Notes(recording).onLosses().filter((loss) => loss.at > at), "lost write"],
    [count("resurrected.items"), returnedItems(recording).filter(({ operation }) => run.endOf(operation) > at), "removed item came back", "removed items came back"],
    [failed, later.filter((operation) => outcome[operation] !== OK), "failed operation"],
  ].map(([total, future, ...words]) => [Math.max(total - future.length, 0), ...words]);
  return ["The checker counts:", counts.map(([number, ...words]) => el("span", { class: number > 0 ? "bad" : null }, counted(number, ...words)))];
}

export const VIEW = {
  title: "Cart", request: "record", open: Recording.open, hasLanes: true, Panel, Picture, described, findings,
  notes: (recording) => new Notes(recording).all(),
  firstSteps: ["Split the network.", "Let Alice add the dvd.", "Let Bob get the cart: it is stale."],
  explanations: [
    "N nodes are the replicas of the cart. A read waits for R responses, and a write for W.",
    "The timeline shows each node’s cart with its vector clock, such as {A: 1}. Grey columns are idle time, which is skipped.",
  ],
};
