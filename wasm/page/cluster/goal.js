// The choice of a challenge, its goal, and how far the run has come.
/* global el, refill */
import { CHALLENGES, isFreePlay } from "./challenges.js";
import { VIEWS } from "./views.js";

const STORAGE_KEY = "dynamo-sim solved";
const NUMBERED = CHALLENGES.filter((challenge) => !isFreePlay(challenge));

/** Adds the names that earlier visits and other frames have stored, and stores them all. */
function remember(solved) {
  try {
    for (const name of localStorage.getItem(STORAGE_KEY)?.split(" ") ?? []) solved.add(name);
    if (solved.size > 0) localStorage.setItem(STORAGE_KEY, [...solved].join(" "));
  } catch {
    // The browser forbids storage, so the marks last as long as the page.
  }
  return solved;
}

export class Goal {
  /** `cluster` can `visit` a challenge and `watch` its solution. An embedded cluster has one challenge, and no choice. */
  constructor(cluster, hasChoice) {
    this.solved = remember(new Set());
    this.views = new Map(CHALLENGES.filter(isFreePlay).map((free) => [free.rules, el("button", { type: "button", onclick: () => this.challenge.rules !== free.rules && cluster.visit(free) }, VIEWS[free.rules.view].title)]));
    this.choices = new Map(CHALLENGES.map((challenge) => [challenge, el("button", { type: "button", onclick: () => cluster.visit(challenge) })]));
    this.text = el("p", { class: "aim" });
    this.verdict = el("div", { class: "verdict" });
    this.hintButton = el("button", { type: "button", onclick: () => this.showHint(!this.isHinting) }, "Hint");
    this.help = el("div", { class: "help" }, this.hintButton, el("button", { type: "button", onclick: () => cluster.watch() }, "Watch a solution"));
    this.box = el("div", { class: "goal", role: "status" }, this.text, this.verdict, this.help);
    const choices = el("div", { class: "choices" }, el("nav", { class: "views", "aria-label": "Views" }, [...this.views.values()]), el("nav", { "aria-label": "Challenges" }, [...this.choices.values()]));
    this.element = el("section", { class: "challenge", "aria-label": "Challenge" }, hasChoice && choices, this.box);
  }

  showHint(isHinting) {
    this.isHinting = isHinting;
    this.draw();
  }

  /**
   * There is no `recording` until a run has been played to its end. A solution that is watched or shared earns no mark. The findings
   * of free play are those up to the time `until`.
   */
  show(challenge, recording, { isWatched, isShared, until = Infinity } = {}) {
    if (challenge === this.challenge && recording === this.recording && until === this.until) return;
    const isNew = challenge !== this.challenge;
    if (isNew) this.isHinting = false;
    const met = challenge.conditions.map(([, isMet]) => Boolean(recording && isMet(recording)));
    Object.assign(this, { challenge, recording, isWatched, until, met, isSolved: !isFreePlay(challenge) && met.every(Boolean) });
    if (this.isSolved) {
      this.isHinting = false;
      if (!isWatched && !isShared) remember(this.solved.add(challenge.name));
    }
    this.draw();
    if (isNew) this.choices.get(challenge).scrollIntoView({ block: "nearest", inline: "nearest" });
  }

  draw() {
    const { challenge, isSolved } = this;
    for (const [rules, button] of this.views) button.setAttribute("aria-current", rules === challenge.rules);
    for (const [other, button] of this.choices) {
      const isDone = this.solved.has(other.name);
      const mark = !isFreePlay(other) && el("span", { class: isDone ? "mark done" : "mark" }, isDone ? "✓" : String(NUMBERED.indexOf(other) + 1));
      refill(button, mark, other.title).setAttribute("aria-current", other === challenge);
      button.hidden = other.rules !== challenge.rules;
    }
    this.box.classList.toggle("solved", isSolved);
    this.help.hidden = isFreePlay(challenge);
    this.hintButton.setAttribute("aria-pressed", this.isHinting);
    refill(this.text, !isFreePlay(challenge) && el("b", {}, isSolved ? (this.isWatched ? "✓ A solution: " : "✓ Solved: ") : "Goal: "), challenge.goal);
    refill(this.verdict, this.isHinting ? el("span", { class: "tip" }, challenge.hint) : isSolved ? challenge.lesson : this.conditions());
  }

  conditions() {
    const { challenge, recording, met } = this;
    if (isFreePlay(challenge)) return VIEWS[challenge.rules.view].findings(recording, this.until);
    return challenge.conditions.map(([text], index) => el("span", { class: met[index] ? "met" : null }, `${met[index] ? "✓" : "○"} ${text}`));
  }
}
