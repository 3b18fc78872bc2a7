// The live cluster. A click adds a step at the cursor, the program runs the scenario again from its start, and the playback goes on
// from the cursor until all that the step has set off is over.
/* global el, refill, colours */
import { LiveLanes } from "./cart/lanes.js";
import { CHALLENGES, FREE_PLAY, isFreePlay } from "./challenges.js";
import { Goal } from "./goal.js";
import { isForbidden, textOf } from "./scenario.js";
import { Story } from "./story.js";
import { VIEWS } from "./views.js";
import { seconds } from "./words.js";

/** Simulated milliseconds that a second of playback shows, outside the folds. */
const SPEED = 38;
const LEGEND = [["client", "client"], ["read", "read"], ["write", "write"], ["hint", "hint"], ["repair", "repair"], ["lost", "✕ lost"]];

/** What stands in the place of the steps while there are none. */
const invitation = (challenge, { firstSteps, explanations }) => [
  isFreePlay(challenge) ? ["Each click adds a step here. Try:", el("ol", {}, firstSteps.map((step) => el("li", {}, step)))] : "Each click adds a step here.",
  explanations.map((text) => el("p", {}, text)),
];

export class Cluster {
  /**
   * `ask` sends a request to the simulator, and is never called before it has answered the last one. `saved` keeps the user's steps,
   * and `onChange` is called with each new scenario.
   */
  constructor(root, ask, { hasChoice = true, saved, onChange } = {}) {
    Object.assign(this, { root, ask, saved, onChange, at: 0, isPlaying: false, histories: new Map(), queue: Promise.resolve(), waitingCount: 0 });
    this.goal = new Goal(this, hasChoice);
    this.story = new Story(this);
    this.lanes = new LiveLanes(el("div", { class: "lanes" }), this);
    this.build();
    this.showView(FREE_PLAY);
    new ResizeObserver(() => this.refresh()).observe(root);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.recolour());
  }

  recolour() {
    colours(true);
    this.refresh();
  }

  build() {
    const button = (label, title, onclick, name) => el("button", { type: "button", class: name, title, "aria-label": label.length < 3 ? title : null, onclick }, label);
    this.playButton = button("▶ Play", "Play or stop simulated time", () => this.play(!this.isPlaying), "play");
    this.undoButton = button("Undo", "Undo the last change", () => this.undo());
    this.slider = el("input", { type: "range", min: 0, max: 1000, step: 5, "aria-label": "Time", oninput: () => this.rewindToShare(this.slider.value / 1000) });
    this.note = el("p", { class: "note", role: "status" }, "Starting the simulator …");
    const legend = el("ul", { class: "legend", "aria-hidden": "true" }, LEGEND.map(([kind, text]) => el("li", { style: `--line: var(--${kind})` }, text)));
    // Where the picture and the timeline do not fit side by side, they share one place.
    const swap = button("Timeline", "Show the timeline or the cluster", () => {
      swap.textContent = this.root.classList.toggle("with-timeline") ? "Cluster" : "Timeline";
      this.refresh();
    }, "swap");
    const [picture, actions, settings] = ["Picture", "Actions", "Settings"].map((name) => el("section", { class: name.toLowerCase(), "aria-label": name }));
    this.places = { picture, actions, settings };
    refill(this.root, this.goal.element, picture, actions,
      el("section", { class: "story", "aria-label": "What happened" },
        el("div", { class: "bar" }, el("h2", {}, "Steps"), this.undoButton, button("Start over", "Delete all steps", () => this.startOver())), this.story.list, this.note),
      el("div", { class: "bar player" }, button("‹", "Previous event", () => this.step(-1)), this.playButton, button("›", "Next event", () => this.step(1)), this.slider, swap),
      el("section", { class: "timeline", "aria-label": "Timeline" }, this.lanes.element, legend), settings);
  }

  showView({ rules }) {
    if (this.view === VIEWS[rules.view]) return;
    this.view = VIEWS[rules.view];
    this.root.dataset.view = rules.view;
    this.panel = new this.view.Panel(this);
    this.picture = new this.view.Picture(this.panel);
    refill(this.places.picture, this.picture.element);
    for (const part of ["actions", "settings"]) refill(this.places[part], this.panel[part]);
  }

  get rules() {
    return this.challenge.rules;
  }

  get challenge() {
    return CHALLENGES.find(({ name }) => name === this.recording?.scenario.name) ?? FREE_PLAY;
  }

  /** The scenarios that this challenge has had, the current one last. */
  get history() {
    if (!this.histories.has(this.challenge)) this.histories.set(this.challenge, []);
    return this.histories.get(this.challenge);
  }

  /** The scenario as a file, and its digest, once all clicks have taken effect. `rewoundTo` is in milliseconds. */
  async current() {
    await this.queue;
    const { scenario, summary } = this.recording;
    const isRewound = !this.isPlaying && this.at < this.recording.rest;
    return { name: scenario.name, text: textOf(scenario), digest: summary.digest, ...(isRewound && { rewoundTo: this.recording.ms(this.at) }) };
  }

  /**
   * Replaces the scenario. Clicks wait in line, because each needs the run of the one before. `change` returns the new `scenario`
   * and, in milliseconds, the time to play `from`; without that the cursor goes to the end. `chosen` has the settings as the user
   * chose them, before a small N limited R and W.
   */
  rerun(change) {
    this.waitingCount += 1;
    this.root.setAttribute("aria-busy", "true");
    this.queue = this.queue.then(async () => {
      this.message = undefined;
      try {
        const changed = change();
        if (changed) await this.open(changed);
      } catch (error) {
        this.message = error.message;
      }
      this.waitingCount -= 1;
      this.redraw();
      this.root.setAttribute("aria-busy", this.waitingCount > 0);
    });
    return this.queue;
  }

  async open({ scenario, from, chosen, isWatched = false, isShared = false, isUndo = false, isFresh = false }) {
    const challenge = CHALLENGES.find(({ name }) => name === scenario.name);
    const view = VIEWS[challenge.rules.view];
    const answer = await this.ask({ do: view.request, name: scenario.name, text: textOf(scenario) });
    if (answer.panic !== undefined) throw new Error(`Internal error. Please report this bug with the steps that led to it. Details: ${answer.panic}`);
    if (answer.errors) throw new Error(answer.errors[0].message);
    const recording = await view.open(scenario, answer);
    this.showView(challenge);
    if (isFresh) this.panel.resetChoices(challenge);
    // A solution from a link earns no mark, nor do further steps that leave it solved.
    const isSolved = challenge.conditions.every(([, isMet]) => isMet(recording));
    const wasForeign = this.history.at(-1)?.isShared;
    Object.assign(this, { recording, chosen, isWatched, at: from === undefined ? recording.rest : recording.ticks(from), isJudged: false });
    const last = this.history.at(-1);
    const isRepeat = last !== undefined && textOf(last.scenario) === textOf(scenario);
    if (!isUndo && !isRepeat) this.history.push({ scenario, isWatched, isShared: isSolved && (isShared || (isFresh ? !last : wasForeign)) });
    // A watched solution must not replace the user's own attempt.
    if (!isWatched) this.saved?.save(scenario);
    this.onChange?.(scenario);
    this.story.open(view, recording, invitation(challenge, view));
    if (view.hasLanes) this.lanes.open(recording);
    if (matchMedia("(prefers-reduced-motion: reduce)").matches && !isWatched) this.at = recording.rest;
    Object.assign(this, { isPlaying: this.at < recording.rest, lastFrame: undefined });
  }

  /** A watched solution stays one while any of its steps remain. */
  changed({ settings, actions = this.recording.actions }) {
    const chosen = { ...(this.chosen ?? this.rules.settingsOf(this.recording.scenario)), ...settings };
    const isWatched = this.isWatched && actions.some((action) => this.recording.actions.includes(action));
    return { scenario: this.rules.scenarioOf(this.challenge, chosen, actions), chosen, isWatched };
  }

  /** While the playback runs, an action waits for its end. That way quick clicks do what slow ones do. */
  get nextTime() {
    return this.isPlaying ? this.recording.rest : this.at;
  }

  act(action) {
    return this.rerun(() => {
      const at = Math.ceil(this.recording.ms(this.nextTime));
      const past = this.recording.actions.filter((other) => other.at < at);
      if (past.length >= this.rules.actionsMax) throw new Error(`This view is limited to ${this.rules.actionsMax} steps. Start over, or continue in the editor.`);
      // The click may have come before the buttons knew of a new challenge or fault.
      const timed = { at, ...action };
      if (!this.rules.isClickable(timed) || !this.rules.allows(past, timed) || isForbidden(this.challenge, timed)) return undefined;
      const changed = this.changed({ actions: [...past, timed] });
      return { ...changed, from: this.rules.actionsOf(changed.scenario).at(-1).at + 1e-3 };
    });
  }

  remove({ at, kind }) {
    return this.rerun(() => {
      const actions = this.recording.actions.filter((other) => other.at !== at || other.kind !== kind);
      const changed = this.changed({ actions });
      const idleCount = actions.length - this.rules.actionsOf(changed.scenario).length;
      if (idleCount > 0) this.message = `${idleCount === 1 ? "One more step" : `${idleCount} more steps`} depended on the deleted step and had to be removed too. Undo restores everything.`;
      return changed;
    });
  }

  set(name, value) {
    return this.rerun(() => this.challenge.open.includes(name) && this.changed({ settings: { [name]: value } }));
  }

  undo() {
    return this.rerun(() => this.history.length > 1 && this.history.pop() && { ...this.history.at(-1), isUndo: true });
  }

  /** Deletes the steps. The user's settings stay, but not those of a watched solution. */
  startOver() {
    return this.rerun(() => {
      const kept = ([name]) => this.isWatched || !this.challenge.open.includes(name);
      return { ...this.changed({ settings: Object.fromEntries(Object.entries(this.challenge.settings).filter(kept)), actions: [] }), isFresh: true };
    });
  }

  begin(challenge) {
    return this.rerun(() => ({ scenario: challenge.rules.scenarioOf(challenge, challenge.settings, []), isFresh: true }));
  }

  /** Shows a challenge as the user left it. */
  visit(challenge) {
    return this.rerun(() => ({ scenario: this.saved?.scenarioOf(challenge) ?? challenge.rules.scenarioOf(challenge, challenge.settings, []), isFresh: true }));
  }

  async load(scenario, { rewoundTo, isShared } = {}) {
    await this.rerun(() => ({ scenario, isShared }));
    if (Number.isFinite(rewoundTo) && this.recording) this.rewind(this.recording.ticks(rewoundTo));
  }

  watch() {
    return this.rerun(() => {
      const { challenge } = this;
      return { scenario: this.rules.scenarioOf(challenge, { ...challenge.settings, ...challenge.solvedWith }, challenge.solution), from: 0, isWatched: true };
    });
  }

  rewind(time) {
    if (!this.recording) return;
    Object.assign(this, { at: Math.min(Math.max(time, 0), this.recording.rest), isPlaying: false, message: undefined });
    this.refresh();
  }

  rewindToShare(share) {
    const { scale, rest } = this.recording ?? {};
    this.rewind(share === 1 ? rest : scale?.time(share * scale.place(rest)));
  }

  step(way) {
    const instants = this.recording?.instants ?? [];
    this.rewind((way > 0 ? instants.find((time) => time > this.at) : instants.findLast((time) => time < this.at)) ?? this.at);
  }

  play(isPlaying) {
    if (!this.recording) return;
    if (isPlaying && this.at >= this.recording.rest) this.at = 0;
    Object.assign(this, { isPlaying, lastFrame: undefined });
    this.refresh();
  }

  /** Draws everything with the next frame. */
  refresh() {
    this.isStale = true;
    this.frame ??= requestAnimationFrame((now) => this.advance(now));
  }

  /** Draws everything now, so that the next click meets buttons that know of this one. */
  redraw() {
    this.refresh();
    this.draw();
  }

  advance(now) {
    this.frame = undefined;
    if (this.isPlaying) {
      const { scale, rest } = this.recording;
      const passedSeconds = Math.min(now - (this.lastFrame ?? now), 100) / 1000;
      this.lastFrame = now;
      this.at = Math.min(scale.time(scale.place(this.at) + this.recording.ticks(SPEED * passedSeconds)), rest);
      if (this.at < rest) this.frame = requestAnimationFrame((next) => this.advance(next));
      else Object.assign(this, { isPlaying: false, isStale: true });
    }
    this.draw();
  }

  draw() {
    const { recording, at, isStale } = this;
    this.isStale = false;
    this.root.classList.toggle("starting", !recording);
    for (const part of [this.goal.element, this.places.actions, this.places.settings]) part.inert = !recording;
    if (!recording) {
      this.goal.show(FREE_PLAY);
      this.panel.show(FREE_PLAY, FREE_PLAY.settings, []);
      if (this.message) this.note.textContent = this.message;
      return;
    }
    this.picture.draw(recording, at);
    if (this.view.hasLanes) this.lanes.draw(at, isStale);
    this.slider.value = (1000 * recording.scale.place(at)) / recording.scale.place(recording.rest);
    this.drawGoal();
    if (isStale) this.drawControls();
    this.story.draw(at);
  }

  drawGoal() {
    const { recording, challenge, at } = this;
    this.isJudged ||= at >= recording.rest;
    // Nothing happens between two instants, so the findings change only at those.
    const shown = recording.shownAt?.(at) ?? at;
    const until = isFreePlay(challenge) && at < recording.rest ? (recording.instants.findLast((time) => time <= shown) ?? 0) + 1e-6 : Infinity;
    this.goal.show(challenge, this.isJudged ? recording : undefined, { isWatched: this.isWatched, isShared: this.history.at(-1).isShared, until });
  }

  drawControls() {
    const { recording, challenge, isPlaying } = this;
    const past = recording.actionsBefore(this.nextTime);
    const laterCount = recording.actions.length - past.length;
    this.panel.show(challenge, this.rules.settingsOf(recording.scenario), past);
    this.undoButton.disabled = this.history.length < 2;
    this.playButton.textContent = isPlaying ? "❚❚ Stop time" : this.at < recording.rest ? "▶ Play" : "▶ Replay";
    this.slider.setAttribute("aria-valuetext", seconds(recording.ms(this.at)));
    const rewound = laterCount > 0 && `Rewound. An action now replaces the ${laterCount === 1 ? "later step" : `${laterCount} later steps`}.`;
    this.note.textContent = this.message || rewound || "";
  }
}
