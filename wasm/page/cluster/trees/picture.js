// The trees of both replicas at one moment, and how far an exchange has gone down them.
/* global el, svg */
import { StillPicture } from "../drawing.js";
import { DEPTH, KEYS, NODES } from "./scenario.js";

const [WIDTH, LEVEL_HEIGHT, BOX] = [400, 31, { x: -20, y: -10, width: 40, height: 20, rx: 4 }];
const placeOf = (level, index) => [(WIDTH * (index + 0.5)) / 2 ** level, 12 + LEVEL_HEIGHT * level];

const treesAt = (recording, time) => NODES.map((_, node) => recording.latest("stored", time, node).tree);

/** The messages with hashes that follow an action, each with the places in its level that the receiver compared. */
export function comparisons(recording, action) {
  const [ours, theirs] = treesAt(recording, action.at);
  return ["roots", "children"].flatMap((kind) => recording.after(action, kind)).map(({ arrives, from, parents, level: above = -1 }) => {
    const [level, indexes] = [above + 1, parents?.flatMap((parent) => [2 * parent, 2 * parent + 1]) ?? [0]];
    return { at: arrives, from, level, places: indexes.map((index) => ({ index, differs: ours[level][index] !== theirs[level][index] })) };
  });
}

export class Picture extends StillPicture {
  parts(at, past) {
    const trees = treesAt(this.recording, at);
    const compared = past.length > 0 ? comparisons(this.recording, past.at(-1)).filter((message) => message.at <= at) : [];
    const classOf = (level, index) => {
      const place = compared[level]?.places.find((other) => other.index === index);
      return `hash ${place ? (place.differs ? "descended" : "equal") : ""} ${trees[0][level][index] === trees[1][level][index] ? "" : "unequal"}`;
    };
    const legend = [["unequal", "differs now"], ["descended", "differed before repair"], ["equal", "was equal"]].map(([kind, text]) => el("span", { class: kind }, text));
    return [trees.map((tree, node) => this.tree(node, tree, at, classOf)), el("p", { class: "marks" }, legend)];
  }

  tree(node, levels, at, classOf) {
    const held = this.recording.latest("stored", at, node).keys.map((key) => this.recording.keys[key]);
    const each = (draw) => levels.map((hashes, level) => hashes.map((hash, index) => draw(level, index, hash)));
    const box = (level, index, hash) => {
      const key = level === DEPTH && KEYS[index];
      const onclick = key && (() => this.panel.cluster.act({ kind: "damage", node: NODES[node], key }));
      return svg("g", { class: classOf(level, index), "data-key": key, transform: `translate(${placeOf(level, index)})`, onclick },
        svg("rect", BOX), svg("text", { y: 4.5 }, hash.slice(0, 3)), key && svg("text", { class: held.includes(key) ? "leaf" : "leaf missing", y: 24 }, key));
    };
    return svg("svg", { class: "tree", viewBox: `0 0 ${WIDTH} 134`, role: "img", "aria-label": `The tree of ${NODES[node]}, which holds ${held.join(", ") || "nothing"}` },
      svg("text", { class: "name", x: 24, y: 18 }, NODES[node]),
      each((level, index) => level > 0 && svg("path", { class: "branch", d: `M${placeOf(level, index)}L${placeOf(level - 1, index >> 1)}` })), each(box));
  }
}
