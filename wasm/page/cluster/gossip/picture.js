// Gossip at one moment: the calls of the last step, and who knows what.
/* global el, svg */
import { StillPicture, hue, polar } from "../drawing.js";
import { cutAfter } from "../scenario.js";
import { NODES, beliefs, isDownAfter, isNews, knowledge } from "./scenario.js";

const [RADIUS, DISC, SECTOR] = [132, 23, 360 / NODES.length];
const placeOf = (node) => polar(SECTOR * (node + 0.5), RADIUS);

/** An arrow, a little to the right of the line between two nodes, since they may call each other. A lost call gets half way. */
function arrow({ from, to, arrives }, hasNews) {
  const [[x, y], [toX, toY]] = [from, to].map(placeOf);
  const length = Math.hypot(toX - x, toY - y);
  const d = `M${DISC + 2} 5${arrives ? `H${length - DISC - 4}m-9 -5l9 5l-9 5` : `H${length / 2}m-5 -5l10 10m0 -10l-10 10`}`;
  return svg("path", { class: `call ${arrives ? (hasNews ? "news" : "") : "stopped"}`, d, transform: `translate(${x} ${y}) rotate(${(Math.atan2(toY - y, toX - x) * 180) / Math.PI})` });
}

const walls = ({ side }) => NODES.map((name, node) => side.includes(name) !== side.includes(NODES.at(node - 1)) && svg("path", { class: "wall", d: `M0 0L${polar(SECTOR * node, 165)}` }));

export class Picture extends StillPicture {
  parts(at, past) {
    const { recording } = this;
    const [nodes, news, cut] = [knowledge(recording, at), past.filter(isNews), cutAfter(past)];
    const judged = beliefs(nodes, past);
    const errorsOf = (node) => judged.filter(({ wrong }) => wrong.includes(node)).map(({ subject }) => subject);
    const viewOf = (node) => String([node.knows.map((one) => one.at), errorsOf(node)]);
    const hasView = (node) => node.isMember && !isDownAfter(past, node.name) && news.length + judged.length > 0;
    // Those that know everything are green.
    const colours = [...new Set([String([news.map((one) => one.at), []]), ...nodes.filter(hasView).map(viewOf)])];
    const colourOf = (node) => hasView(node) && hue(2 + colours.indexOf(viewOf(node)));
    const disc = (node, index) => svg("g", { class: `member${node.isMember ? "" : " outside"}${isDownAfter(past, node.name) ? " down" : ""}`, style: colourOf(node), transform: `translate(${placeOf(index)})` },
      svg("circle", { r: DISC }), svg("text", { class: "name", y: 6 }, node.name));
    const verdict = (node, { subject }) => {
      if (node.name === subject || isDownAfter(past, node.name)) return el("td", {});
      return node.suspects.includes(subject) ? el("td", { class: "suspected" }, "✕") : el("td", { class: "unknown" }, "–");
    };
    const heading = (text, { length }) => length > 0 && el("th", { scope: "col", colspan: length }, text);
    const row = (node) => el("tr", { style: colourOf(node) }, el("th", { scope: "row" }, node.name),
      news.map((one) => (node.knows.includes(one) ? el("td", { class: "known" }, "✓") : el("td", { class: "unknown" }, "–"))), judged.map((subject) => verdict(node, subject)));
    return [
      svg("svg", { class: "circle", viewBox: "-168 -168 336 336", role: "img", "aria-label": "The nodes and their gossip exchanges" }, cut && walls(cut), past.length > 0 && this.calls(past, at), nodes.map(disc)),
      news.length + judged.length === 0 ? el("p", {}, "A to E are members and all know each other. F, G and H can join.") : el("table", {},
        el("tr", {}, el("td", { rowspan: 2 }), heading("knows of join", news), heading("thinks down", judged)),
        el("tr", {}, [...news.map(({ node }) => node), ...judged.map(({ subject }) => subject)].map((name) => el("th", { scope: "col" }, name))),
        nodes.filter(({ isMember }) => isMember).map(row)),
    ];
  }

  calls(past, at) {
    const action = past.at(-1);
    const [before, now] = [action.at - 0.5, at].map((time) => knowledge(this.recording, time));
    const taught = (teacher, pupil) => [action, ...before[teacher].knows].some((news) => now[pupil].knows.includes(news) && !before[pupil].knows.includes(news));
    const messages = this.recording.after(action, "gossip", at);
    const isAnswered = ({ from, to }) => messages.some((other) => other.isAnswer && other.from === to && other.to === from);
    const isTold = isNews(action) || this.recording.settings.mode !== "pull";
    return messages.filter(({ isAnswer }) => !isAnswer).map((call) => arrow({ ...call, arrives: call.arrives && !isDownAfter(past, NODES[call.to]) }, (isTold && taught(call.from, call.to)) || (isAnswered(call) && taught(call.to, call.from))));
  }
}
