// The editor's tab: a scenario, what may be chosen beside it, and what the program makes of it.
/* global DATA, el, refill, plain, announce */
import { parse } from "jsonc-parser";
import { showControls, single, withSeeds } from "./controls.js";
import { fileName, save } from "./download.js";
import { editor } from "./editor.js";
import { shippedFiles } from "./files.js";
import { Hand } from "./hand.js";
import { comparedWithLink, hasOldAxes } from "./link.js";
import { opened } from "./opening.js";
import { checkWords, kindOf, ofCheck, ofRun } from "./outcome.js";
import { append, filesOf, lastRevision, rememberLast, scenarios, setDeleted, timeOf } from "./revisions.js";
import { offer, pngOf } from "./saving.js";

const $ = (id) => document.getElementById(id);
const FIRST = ["quickstart", "quorum-choice", "clock-divergence", "cart-split-brain"];
const MANY = 20n;
const CHECKED = ["1", "100"];
/** The value in the menu of examples that stands for the live cluster's scenario. */
const CLUSTER = "cluster:";
/** The values in that menu for the user's own texts begin with this. */
const OWN = "own:";
/** A text is saved after so long a pause in typing, and whenever it leaves the editor or the page is hidden. */
const SAVE_AFTER_MS = 1000;
const SKELETON = `{ "version": 2, "duration": "10s",
  "cluster": { "nodes": 5, "replication": { "n": 3, "r": 2, "w": 2 } },
  "clients": [ { "name": "app", "rate": "200/s", "keys": 100 } ],
  "script": [ { "at": "3s", "for": "3s", "crash": "n1" } ],
  "expect": [ "lost.writes = 0", "get.latency.p50 < 10ms" ]
}`;
const UNKEPT = {
  text: "This browser cannot save your scenario because its storage is full or blocked. Download the scenario before you leave the page.",
  files: "This browser saved your scenario, but has no room for its files. Open them again next time.",
};

/** The fields of a text, however malformed it is. The parser throws only on nesting that overflows its stack. */
function fieldsOf(text) {
  try {
    return parse(text) ?? {};
  } catch {
    return {};
  }
}

const axesOf = (text) => JSON.stringify(fieldsOf(text).sweep?.axes);

/** In a frame without an address, a link to a section would load the outer page. */
const SECTION_LINKS = `<script>addEventListener("click", (event) => {
  const href = event.target.closest("a[href^='#']")?.getAttribute("href");
  if (!href) return;
  event.preventDefault();
  location.hash = href;
});</script>`;

function frame(tab, html) {
  refill($(tab), el("iframe", { title: tab, sandbox: "allow-scripts allow-downloads", srcdoc: html + SECTION_LINKS }));
}

function fillMenu() {
  const option = ({ name, text }) => {
    const { about } = parse(text);
    return el("option", { value: name, title: about }, `${name}: ${about.length > 100 ? `${about.slice(0, 99)}…` : about}`);
  };
  const first = FIRST.map((name) => DATA.examples.find((example) => example.name === name));
  refill($("example"), el("option", { value: CLUSTER }, "the live cluster, with your steps"),
    el("option", { value: "", hidden: true }, "a new scenario"),
    el("optgroup", { label: "Yours, saved in this browser", id: "own", hidden: true }),
    el("optgroup", { label: "Start here" }, first.map(option)),
    el("optgroup", { label: "All examples" }, DATA.examples.filter((example) => !first.includes(example)).map(option)),
    el("optgroup", { label: "Deleted; choose one to restore it", id: "deleted", hidden: true }));
}

export class Workbench {
  /** `currentCluster` gives the name and the text of the live cluster's scenario, and `onChange` hears of every new text. */
  constructor(module, currentCluster, onChange) {
    // One worker runs the scenario, and the other checks what is typed meanwhile.
    Object.assign(this, { module, runner: new Hand(module, DATA.worker), checker: new Hand(module, DATA.worker), requestCount: 0 });
    // `source` is what was last put into the editor, with the `revision` that was last saved of it. `undoHistories` are by scenario.
    Object.assign(this, { source: { name: "scenario", text: "", files: {} }, undoHistories: new Map() });
    const change = async (write) => {
      const { text } = this;
      const written = await write((duration) => this.milliseconds(duration));
      if (text !== this.text) return undefined;
      this.editor.text = written;
      return this.wasCheckAsked ? this.checkProperties() : this.run();
    };
    this.editor = editor($("editor"), DATA.schema, (text) => this.check(text), (text) => {
      // Whoever sets the text also sets its source, and does so next.
      queueMicrotask(() => {
        // The text is saved first, so that no failure to interpret it can lose it.
        this.onText();
        onChange(text);
        showControls($("controls"), text, change);
      });
    });
    fillMenu();
    this.listSaved();
    /** The revision that the editor had when the page was left. */
    this.resumed = lastRevision();
    $("example").onchange = async ({ target: { value } }) => {
      if (value === CLUSTER) return this.openCluster(await currentCluster());
      if (!value.startsWith(OWN)) return this.openExample(value);
      this.saveRevision();
      return this.openRevision(scenarios().find(({ id }) => OWN + id === value).latest);
    };
    $("version").onchange = ({ target: { value } }) => this.openRevision(scenarios().flatMap(({ all }) => all).find(({ id }) => id === value));
    addEventListener("storage", () => this.listSaved());
    for (const event of ["pagehide", "visibilitychange", "blur"]) addEventListener(event, () => this.saveRevision());
    $("new").onclick = () => this.openNew();
    $("forget").onclick = () => this.forget();
    $("run").onclick = () => this.run();
    $("again").onclick = () => this.runWithSeeds((seeds) => {
      const [first, last] = seeds.map(BigInt);
      const next = BigInt.asUintN(64, last + 1n);
      return [next, next + last - first].map(String);
    });
    $("many").onclick = () => this.runWithSeeds(() => ["1", String(MANY)]);
    $("properties").onclick = () => this.checkProperties();
    $("stop").onclick = () => this.runner.stop();
    $("open").onclick = () => $("files").click();
    $("files").onchange = () => this.openFiles();
    $("save").onclick = () => this.save(this.chosenFile());
    $("setting").onchange = ({ target: { selectedIndex } }) => this.play({ ...this.shown.played, setting: selectedIndex > 0 ? selectedIndex - 1 : undefined });
    $("to-results").onclick = () => this.show("results");
    $("to-playback").onclick = () => this.show("playback");
    $("program").textContent = DATA.program;
    addEventListener("beforeunload", (event) => {
      this.saveRevision();
      if (this.isUnkept) event.preventDefault();
    });
    // Before the editor gets the key, which would insert a line.
    addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey) || $("workbench").hidden) return;
      event.preventDefault();
      event.stopPropagation();
      this.run();
    }, { capture: true });
  }

  get text() {
    return this.editor.text;
  }

  /** Whether the user has changed the text since it was put into the editor. */
  get isEdited() {
    return this.text !== this.source.text && this.text.trim() !== "";
  }

  /** A text has the name that it states. Otherwise it keeps the name of its example until it is about something else. */
  get name() {
    const [now, before] = [this.text, this.source.text].map(fieldsOf);
    if (!this.source.isOwn && !this.isEdited) return this.source.name;
    if (typeof now.name === "string" && /^[\p{L}\p{N}][\p{L}\p{M}\p{N}_-]*$/u.test(now.name)) return now.name;
    return this.source.isOwn || (now.about && now.about === before.about) ? this.source.name : "scenario";
  }

  /** The scenario as the module takes it. It has the name of its download, so the commands in answers work on that. */
  get request() {
    return { name: fileName(this.name, this.text), text: this.text, files: this.source.files, hasOldAxes: this.hasOldAxes };
  }

  /** The axes of an old link keep their old meaning until they are edited. */
  get hasOldAxes() {
    return this.source.oldAxes !== undefined && this.source.oldAxes === axesOf(this.text);
  }

  get hasCluster() {
    return $("example").value === CLUSTER;
  }

  /** Whether the results on the page are of another text, or of other files. */
  get isOutdated() {
    const { request } = this.shown ?? {};
    return Boolean(request) && (request.text !== this.text || request.files !== this.source.files);
  }

  /** The single run that the tab Playback shows, if the results are of more. */
  get playedRun() {
    return $("playback").hidden || this.isOutdated ? undefined : this.shown?.playedRun;
  }

  /** What Share and Download hand on: what the page shows, or else the text as it is now, without a digest. */
  current() {
    const { name, text, shown, playedRun } = this;
    if (playedRun) return { name: playedRun.name, text: playedRun.text, seeds: playedRun.seeds, digest: playedRun.digest, tab: "playback" };
    const scenario = this.hasOldAxes ? { name, text, hasOldAxes: true } : { name, text };
    return shown && !this.isOutdated ? { ...scenario, seeds: shown.seeds, digest: shown.digest, isCheck: shown.isCheck } : scenario;
  }

  /** Says what is going on, or what has gone wrong. */
  say(text, kind = "") {
    this.isVerdictShown = false;
    refill($("state"), text);
    $("verdict").className = kind;
    this.markAge();
    announce(text);
  }

  sayVerdict() {
    const { parts: [status, ...details], kind } = this.playedRun ?? this.shown;
    this.isVerdictShown = true;
    announce(refill($("state"), el("strong", {}, status), ["", ...details].join(" · ")).textContent);
    $("verdict").className = kind;
    this.markAge();
  }

  markAge() {
    const isOld = this.isOutdated;
    $("shown").classList.toggle("old", isOld);
    $("verdict").classList.toggle("old", isOld && this.isVerdictShown);
    $("outdated").hidden = !(isOld && this.isVerdictShown);
    $("download").textContent = this.playedRun && !$("workbench").hidden ? `Download seed ${this.playedRun.seeds[0]}${this.playedRun.isSweep ? " of all settings" : ""}` : "Download";
  }

  /** Has the text saved soon if it is the user's, and marks the results of another. */
  onText() {
    const { source, text } = this;
    const isOwn = source.isOwn || this.isEdited;
    // An editor that has been emptied is about to get another text, and the one before it is still to be saved.
    if (text.trim() !== "") {
      const isSaved = source.revision?.text === text && source.revision.files === source.files;
      this.unsaved = isOwn && !isSaved ? { name: this.name, text, oldAxes: source.oldAxes, files: source.files } : undefined;
      if (!this.unsaved) rememberLast(isOwn ? source.revision : undefined);
    }
    clearTimeout(this.saveTimer);
    this.saveTimer = setTimeout(() => this.saveRevision(), SAVE_AFTER_MS);
    $("forget").hidden = !isOwn;
    this.markAge();
  }

  saveRevision() {
    const { source, unsaved } = this;
    if (!unsaved) return;
    this.unsaved = undefined;
    const wasChosen = source.revision && $("example").value === OWN + source.revision.scenario;
    source.revision = append(source.revision, unsaved);
    rememberLast(source.revision);
    const { lacks } = source.revision;
    this.isUnkept ||= lacks === "text";
    Object.assign($("unkept"), { textContent: UNKEPT[lacks] ?? "", hidden: !lacks });
    this.listSaved(wasChosen);
  }

  /** Fills the menus with the user's scenarios, and with the versions of the one in the editor. `isChosen` selects that one. */
  listSaved(isChosen = false) {
    const { revision } = this.source;
    const value = isChosen ? OWN + revision.scenario : $("example").value;
    const all = scenarios();
    for (const [group, isWanted] of [["own", false], ["deleted", true]]) {
      const options = all.flatMap(({ id, latest, isDeleted }, at) => (isDeleted === isWanted ? el("option", { value: OWN + id }, `${at + 1}: ${latest.name}`) : []));
      refill($(group), options).hidden = options.length === 0;
    }
    $("example").value = value;
    const versions = all.find(({ id }) => id === revision?.scenario)?.all ?? [];
    refill($("version"), versions.toReversed().map((one) => el("option", { value: one.id, selected: one.id === revision.id }, new Date(timeOf(one)).toLocaleString())));
    $("versions").hidden = versions.length < 2;
  }

  /** Makes the text one of the user's own scenarios, and selects it in the menu. */
  keep() {
    Object.assign(this.source, { name: this.name, text: this.text, isOwn: true });
    this.onText();
    this.saveRevision();
    this.listSaved(Boolean(this.source.revision));
  }

  async forget() {
    this.saveRevision();
    if (this.source.revision) setDeleted(this.source.revision, true);
    await this.openNew();
  }

  /** The live cluster has taken over the text. */
  release() {
    this.saveRevision();
    this.source = { ...this.source, text: this.text, revision: undefined };
    this.onText();
  }

  put(source) {
    this.saveRevision();
    if (this.source.revision) this.undoHistories.set(this.source.revision.scenario, this.editor.state);
    this.source = { files: {}, ...source };
    this.editor.open(source.text, this.undoHistories.get(source.revision?.scenario));
    // The editor has line ends of its own.
    this.source.text = this.text;
    this.listSaved(Boolean(source.revision));
  }

  /** Opens a saved text, which also restores it if it was deleted. */
  putRevision(saved) {
    const revision = { ...saved, files: filesOf(saved) };
    setDeleted(revision, false);
    this.put({ name: revision.name, text: revision.text, oldAxes: revision.oldAxes, files: revision.files, isOwn: true, revision });
  }

  openRevision(revision) {
    this.putRevision(revision);
    return this.run();
  }

  /** The length of a duration as the program reads it; 0 if it is none. */
  async milliseconds(text) {
    this.parser ??= new Hand(this.module, DATA.worker);
    return (await this.parser.ask({ do: "duration", text }))?.ms ?? 0;
  }

  open(source, link) {
    this.put(source);
    return this.run(link);
  }

  openNew() {
    $("example").value = "";
    return this.open({ name: "scenario", text: SKELETON });
  }

  /** Opens the text that the user has left the page with. */
  resume() {
    return this.openRevision(this.resumed);
  }

  openCluster({ name, text }) {
    return this.open({ name, text }, { tab: "results" });
  }

  openExample(name) {
    const { text, files } = DATA.examples.find((example) => example.name === name);
    return this.open({ name, text: name === "quorum-choice" ? single(text) : text, files });
  }

  /** A link of the manual has no digest, and may leave the seeds to its scenario. */
  async openLink(shared) {
    // The sender's own page still has the files that the link lacks.
    const saved = scenarios().flatMap(({ all }) => all).findLast(({ text }) => text === shared.text);
    const files = { ...shippedFiles(shared.text), ...(saved && filesOf(saved)) };
    this.put({ name: shared.name, text: shared.text, files, oldAxes: hasOldAxes(shared) ? axesOf(shared.text) : undefined });
    $("example").value = shared.name;
    if (shared.isCheck) return this.checkProperties(shared);
    return (shared.seeds ? this.runWithSeeds(() => shared.seeds.map(String), shared) : this.run(shared));
  }

  async openFiles() {
    const ask = (request) => this.ask(request, "opening");
    const found = await opened([...$("files").files], this.text, ask).catch((error) => this.say(error.message, "bad"));
    // Or choosing the same file again would do nothing.
    $("files").value = "";
    if (!found) return;
    if (found.scenario) {
      // A base may be the one that was opened before.
      this.put({ ...found.scenario, files: { ...this.source.files, ...found.files }, isOwn: true });
      this.keep();
    } else this.source.files = { ...this.source.files, ...found.files };
    this.onText();
    await this.check(this.text);
    await this.run();
  }

  /** Shows errors as the program prints them, and what to know before believing the numbers. */
  async check(text) {
    // The editor is empty until its first scenario arrives.
    if (!this.source.text && !text) return [];
    const answer = await this.checker.ask({ do: "check", ...this.request, text });
    if (!answer) return [];
    const errors = answer.errors ?? (answer.panic ? [{ message: answer.panic }] : []);
    $("errors").textContent = errors[0]?.text ?? errors.map((error) => error.message).join("\n");
    $("errors").hidden = !errors.length;
    if (!errors.length) $("properties").textContent = `Check ${checkWords(answer.drawsFaults)}`;
    refill($("notices"), (answer.notices ?? []).map((notice) => el("li", {}, notice)));
    return errors;
  }

  /** The answer to a request. Without one the page says why, unless a later request has taken its place. */
  async ask(request, activity) {
    const number = ++this.requestCount;
    $("stop").disabled = false;
    // A request about the results on the page would cancel the run that is to replace them.
    const lockResults = (isLocked) => document.querySelectorAll("#to-playback, #save, #setting, #failing button").forEach((control) => { control.disabled = isLocked; });
    lockResults(activity === "running" || activity === "checking");
    // Before its first work the module is being compiled.
    let begin = performance.now();
    this.module.then(() => { begin = performance.now(); });
    this.say(`${activity} …`);
    const answer = await this.runner.ask(request, (share) => this.say(`${activity}: ${Math.floor(share * 100)} %`));
    if (number !== this.requestCount) return undefined;
    $("stop").disabled = true;
    lockResults(false);
    if (!answer) this.say("stopped");
    else if (answer.panic !== undefined) {
      const seed = request.do === "play" ? `seed ${request.seeds[0]}` : "the seeds";
      this.say(`Internal error while running ${seed} of this scenario. Please report this bug with the scenario and the seed. Details: ${answer.panic}`, "bad");
    } else if (answer.errors) this.say(answer.errors[0].text ?? answer.errors[0].message, "bad");
    else return { ...answer, seconds: plain((performance.now() - begin) / 1000) };
    return undefined;
  }

  /** Shows the results or the playback of the last run. A playback is recorded when it is first wanted. */
  async show(wanted) {
    for (const tab of ["results", "playback"]) {
      $(tab).hidden = tab !== wanted;
      $(`to-${tab}`).setAttribute("aria-selected", tab === wanted);
    }
    const { shown } = this;
    $("which").hidden = wanted !== "playback" || !shown?.hasChoice;
    if (shown && this.isVerdictShown) this.sayVerdict();
    if (wanted !== "playback" || !shown || shown.isRecorded) return;
    const { played, settings } = shown;
    const activity = `${shown.parts.join(" · ")} · recording seed ${played.seed}`;
    const isPart = shown.isCheck || shown.seeds[0] !== shown.seeds[1] || played.setting !== undefined;
    const playedRun = isPart ? await this.runAlone(played, activity) : undefined;
    if (isPart && !playedRun) return;
    const request = { do: "play", ...(playedRun?.request ?? shown.request), seeds: [played.seed, played.seed] };
    const answer = await this.ask(request, activity);
    if (!answer) return;
    Object.assign(shown, { playedRun, isRecorded: true, hasChoice: settings.length > 1 });
    const isCutShort = played.setting === undefined && answer.settings < settings.length;
    const together = isCutShort ? `the first ${answer.settings} of ${settings.length}; more do not fit on a page` : "side by side";
    refill($("setting"), [together, ...settings].map((label, at) => el("option", { selected: at === (played.setting ?? -1) + 1 }, label)));
    $("which").hidden = !shown.hasChoice || $("playback").hidden;
    frame("playback", answer.page);
    this.sayVerdict();
  }

  /** Makes one seed of the results, in one setting or in all, a scenario of its own, and runs it. So what is played is what can be handed on. */
  async runAlone({ seed, setting }, activity) {
    const { request: whole, isCheck, drawsFaults, seeds: all } = this.shown;
    const seeds = [seed, seed];
    const text = isCheck || setting !== undefined ? (await this.ask({ do: "write_out", ...whole, seeds, setting }, activity))?.text : withSeeds(whole.text, seeds, all);
    if (text === undefined) return undefined;
    const name = `${whole.name.replace(/\.jsonc?$/, "")}-seed-${seed}`;
    const request = { ...whole, name: fileName(name, text), text };
    const answer = await this.ask({ do: "run", ...request }, activity);
    if (!answer) return undefined;
    const { parts, digest, violated, settings } = ofRun(answer);
    if (drawsFaults) parts[1] += " with random faults";
    if (violated.length > 0) parts[1] += ` violates ${violated.join(", ")}`;
    return { name, text, request, seeds, digest, parts, kind: kindOf(parts), isSweep: settings.length > 1 };
  }

  /** Plays a seed, in one setting if that is given. */
  play(played) {
    Object.assign(this.shown, { played, isRecorded: false, playedRun: undefined });
    return this.show("playback");
  }

  async save({ file, text, figure, ending }) {
    const { shown } = this;
    const request = { do: "save", ...shown.request, figure, ending: ending === "png" ? "svg" : ending };
    const answer = text ? { text } : await this.ask(request, `${shown.parts.join(" · ")} · drawing`);
    if (!answer) return;
    save(`${shown.request.name.replace(/\.jsonc?$/, "")}-${file}.${ending}`, ending === "png" ? await pngOf(answer.text) : answer.text);
    this.sayVerdict();
  }

  /** Writes other seeds into the text, and runs it. `choose` gets the first and the last seed that it has now. */
  async runWithSeeds(choose, link) {
    const { request, isEdited } = this;
    const own = await this.ask({ do: "check", ...request }, "running");
    if (!own) return;
    const seeds = choose(own.seeds);
    if (String(seeds) !== String(own.seeds) && request.text === this.text) {
      this.editor.text = withSeeds(request.text, seeds, own.seeds);
      // The seeds of a link belong to its scenario. Those that the user chooses are an edit, and are saved.
      if (link && !isEdited) this.source.text = this.text;
    }
    await this.run(link);
  }

  /** Takes over the outcome of a run or a check. Its playback is that of the first failing seed. */
  present(request, outcome, link) {
    const compared = link.digest && comparedWithLink(link, outcome.digest, DATA.program);
    const parts = [...outcome.parts, ...(compared ? [compared.text] : [])];
    const kind = compared && !compared.isSame ? "bad" : kindOf(parts);
    this.shown = { ...outcome, request, parts, kind, played: outcome.failing[0] ?? { seed: outcome.seeds[0] } };
    // The menu must not go on naming the example that a new text has replaced.
    if (this.isEdited && this.name !== this.source.name) this.keep();
    refill($("playback"));
    refill($("failing"), outcome.failing.length > 0 && ["Play a failing run: ", outcome.failing.map((run) => el("button", { onclick: () => this.play(run) }, run.label))]);
    this.chosenFile = offer(outcome.files, $("saved"), $("format"));
    $("saving").hidden = false;
    this.sayVerdict();
  }

  /** Runs the scenario. A `link` may expect a digest, and name the tab to show. */
  async run(link = {}) {
    this.wasCheckAsked = false;
    const { request } = this;
    const answer = await this.ask({ do: "run", ...request }, "running");
    if (!answer) return;
    frame("results", answer.page);
    this.present(request, ofRun(answer), link);
    await this.show(link.tab === "playback" || (answer.opensPlayback && link.tab !== "results") ? "playback" : "results");
  }

  async checkProperties(link = {}) {
    this.wasCheckAsked = true;
    const { request } = this;
    const answer = await this.ask({ do: "properties", ...request, seeds: CHECKED }, "checking");
    if (!answer) return;
    refill($("results"), el("pre", {}, `$ dynamo-sim check ${request.name} --seeds ${CHECKED[1]}\n${answer.text}`));
    this.present(request, ofCheck(answer, CHECKED), link);
    await this.show("results");
  }
}
