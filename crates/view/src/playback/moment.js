// The moment in words, and what happened just before and happens next.

const BEFORE = 6;
const AFTER = 5;

class Moment {
  constructor(run, words, player) {
    Object.assign(this, { run, words, player });
    this.now = el("div", { class: "now", id: "moment" });
    this.log = el("ol", { class: "log" });
    this.element = el("section", { "aria-label": "This moment" }, el("h2", {}, "This moment"), this.now, this.log);
  }

  draw(at) {
    const { words, player } = this;
    const { story } = player;
    const last = story.placeAt(at);
    const time = last >= 0 ? story.times[last] : at;
    const shown = player.message === null ? time : this.run.messages.sent[player.message];
    const first = lowerBound(story.times, time);
    const now = story.events.slice(first, last + 1);
    const isChosen = ({ kind, of }) => (kind === "operation" && of === player.operation) || (kind === "lost" && this.run.versions.operation[of] - 1 === player.operation);
    const chosen = player.operation === null ? [] : now.filter(isChosen);
    const said = (chosen.length ? chosen : now).slice(0, 4).map((event) => this.sentence(event));
    refill(this.now, el("p", { class: "when" }, words.time(shown, 1000)), ...(player.message === null ? said : this.about(player.message)), now.length > 4 && !chosen.length && player.message === null ? el("p", { class: "when" }, `and ${now.length - 4} more`) : "");
    const isMarked = (event) => (player.message === null ? event === chosen[0] : event.kind === "message" && event.of === player.message);
    const place = now.findIndex(isMarked);
    const marked = place < 0 ? last : first + place;
    const begin = Math.max(Math.min(last - BEFORE, story.events.length - BEFORE - AFTER - 1), 0);
    refill(this.log, ...story.events.slice(begin, begin + BEFORE + AFTER + 1).map((event, place) => this.row(event, begin + place, marked, last)));
  }

  sentence(event) {
    const { who, what, isBad } = this.words.said(event);
    const counted = event.kind === "operation" && this.words.counted(event.of);
    return [el("p", { class: isBad ? "bad" : null }, el("b", {}, who), " ", what), counted && el("p", { class: "when" }, counted)];
  }

  /** All about one message: what it says, how long it takes, why it was sent, what it belongs to. */
  about(message) {
    const { words, run } = this;
    const { messages } = run;
    const cause = messages.cause[message];
    const operation = messages.operation[message];
    const took = words.isLost(message) ? "never arrives" : `takes ${words.length(messages.takes[message])}`;
    const line = (label, text) => el("p", { class: "when" }, `${label}: `, text);
    return [this.sentence({ kind: "message", of: message }), line("Timing", `sent at ${words.time(messages.sent[message], 1000)}, ${took}`),
      cause > 0 && line("Triggered by", el("button", { type: "button", class: "link", onclick: () => this.player.select(message - cause) }, `${words.lane(messages.from[message - cause])} → ${words.lane(messages.to[message - cause])} ${words.leg(message - cause)}`)),
      run.isOfTimer(message) && !run.left_out && line("Triggered by", "a timer"),
      operation >= 0 && line("Part of", `${words.client(operation)}: ${words.operation(operation)}`)].filter(Boolean);
  }

  row(event, place, marked, last) {
    const { who, what, isBad } = this.words.said(event);
    const state = [place === marked && "is-now", place > last && "is-future", isBad && "bad"].filter(Boolean).join(" ");
    const go = () => (event.kind === "message" ? this.player.select(event.of) : this.player.go(event.at));
    return el("li", { class: state || null, "aria-current": place === marked ? "time" : null },
      el("button", { type: "button", onclick: go }, el("span", { class: "at" }, this.run.ms(event.at).toFixed(3)), el("span", {}, `${who} ${what}`)));
  }
}
