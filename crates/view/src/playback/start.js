// The page: what it is about, and which of its runs is played.

/** The runs of a page: one is played, and others of further settings and seeds are a click away. */
class Stage {
  constructor() {
    this.place = el("div", { id: "play-run" });
    this.meta = el("p", { class: "meta" });
    const axes = [...new Set(DATA.settings.flat().map(([axis]) => axis))];
    this.axes = axes.filter((axis) => new Set(DATA.settings.map((_, at) => this.value(at, axis))).size > 1);
    this.visibility = DATA.visibility.length ? new Visibility(this) : null;
    fill(document.getElementById("head"), {}, [el("h1", {}, DATA.name), this.meta, DATA.about && el("p", { class: "lead" }, DATA.about)]);
    refill(document.getElementById("main"), this.axes.length > 0 && el("div", { class: "settings" }, this.axes.map((axis) => this.chooser(axis))), this.visibility?.element, this.place);
  }

  value(setting, axis) {
    return (DATA.settings[setting].find(([name]) => name === axis) || [])[1];
  }

  chooser(axis) {
    const values = [...new Set(DATA.settings.map((_, at) => this.value(at, axis)))];
    const option = (value) => el("label", { class: "option" }, el("input", { type: "radio", name: axis, value, onchange: () => this.play(this.nearest(axis, value)) }), el("span", {}, value.replace(/_/g, " ")));
    return el("fieldset", { class: "axis" }, el("legend", {}, axis.length === 1 ? axis.toUpperCase() : axis.replace(/_/g, " ")), values.map(option));
  }

  /** The setting with this value that is otherwise most like the present one. */
  nearest(axis, value) {
    const near = (one, other) => (one === other ? 1 : 0.5 / (1 + Math.abs(one - other)) || 0);
    const likeness = (setting) => this.axes.reduce((sum, name) => sum + near(this.value(setting, name), this.value(this.setting, name)), 0);
    const fitting = [...DATA.settings.keys()].filter((setting) => this.value(setting, axis) === value);
    return fitting.reduce((best, setting) => (likeness(setting) > likeness(best) ? setting : best));
  }

  /** Marks what is chosen, and dashes what would change another choice too. */
  mark() {
    for (const axis of this.axes) {
      for (const input of document.getElementsByName(axis)) {
        input.checked = input.value === this.value(this.setting, axis);
        const nearest = this.nearest(axis, input.value);
        input.parentElement.classList.toggle("other", this.axes.some((name) => name !== axis && this.value(nearest, name) !== this.value(this.setting, name)));
      }
    }
  }

  async play(setting, seed = this.seed) {
    Object.assign(this, { setting, seed });
    const turn = this.turn = {};
    if (typeof DATA.runs[seed] === "string") DATA.runs[seed] = JSON.parse(await unpacked(DATA.runs[seed]));
    const run = await Run.open(DATA.runs[seed][setting]);
    // Somebody may have chosen another one meanwhile.
    if (this.turn !== turn) return this.player;
    run.values = DATA.settings[setting];
    this.visibility?.choose(run);
    if (this.player) this.player.close();
    this.mark();
    const said = run.values.filter(([axis]) => !this.axes.includes(axis)).map(([axis, value]) => `${axis} = ${value}`);
    const operations = run.operations.part.filter((part) => !part).length;
    const counted = this.visibility ? `${DATA.settings.length} settings (configurations), ${DATA.seeds.length} seeds each` : `${plain(run.total)} message${run.total === 1 ? "" : "s"}, ${plain(operations)} operation${operations === 1 ? "" : "s"}`;
    this.meta.textContent = [...said, `seed ${DATA.seeds[seed]}`, counted].join(" · ");
    this.player = new Player(run, this.player);
    this.visibility?.show(this.player);
    return this.player;
  }
}

/** For whoever looks from outside. */
const stage = window.stage = new Stage();
/** The player of the first run, once that is unpacked. */
window.playback = stage.play(DATA.opens, 0);
window.playback.catch((error) => refill(stage.place, el("p", {}, `This browser cannot show the run: ${error.message}`)));
