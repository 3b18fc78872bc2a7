// When a write is seen: one read at several times after it, what came of it in this run and why, and how often in many runs.

const percent = (share) => `${plain(Number((100 * share).toPrecision(share < 0.1 ? 2 : 3)))} %`;

class Visibility {
  constructor(stage) {
    this.stage = stage;
    this.read = 0;
    const count = DATA.visibility[0].reads.length;
    this.slider = el("input", { type: "range", min: 0, max: count - 1, value: 0, "aria-label": "When the read begins", oninput: () => this.to(Number(this.slider.value)) });
    this.shares = el("div", { class: "shares" });
    this.verdict = el("div", { class: "verdict", role: "status" });
    this.share = el("p", {});
    const again = () => stage.play(stage.setting, (stage.seed + 1) % DATA.seeds.length);
    this.element = el("section", { class: "visibility", style: `--reads: ${count}`, "aria-label": "Does the read see the write?" },
      el("div", {}, this.verdict, DATA.seeds.length > 1 && el("button", { type: "button", id: "again", onclick: again }, "Next seed")),
      el("div", {}, this.shares, this.slider, this.share));
  }

  get asked() {
    return DATA.visibility[this.stage.setting];
  }

  to(read) {
    this.read = read;
    this.slider.value = read;
    return this.stage.play(this.stage.setting);
  }

  /** Leaves the chosen read alone with the write. */
  choose(run) {
    run.hide(this.asked.reads.filter((_, at) => at !== this.read).map(({ step }) => step));
  }

  show(player) {
    const { run, words } = player;
    const { reads, write } = this.asked;
    const [written, read] = [write, reads[this.read].step].map((step) => run.operations.step.indexOf(step + 1));
    player.fold(false);
    player.look(0, Math.max(run.endOf(read), run.endOf(written)) * 1.1);
    player.go(run.endOf(read));
    player.operation = read;
    refill(this.verdict, ...this.judged(run, words, written, read));
    this.drawShares();
  }

  /** What came of the read, and why. */
  judged(run, words, written, read) {
    const { outcome, counted } = run.operations;
    const names = (lanes) => lanes.map((lane) => words.lane(lane)).join(", ");
    const [acked, answered] = [written, read].map((operation) => [...counted.of(operation)]);
    const failed = [written, read].find((operation) => outcome[operation] !== 1);
    if (failed !== undefined) return [el("strong", { class: "bad" }, failed === read ? "Read failed" : "Write failed"), el("p", {}, `The ${failed === read ? "read" : "write"} fails: ${OUTCOMES[outcome[failed]] || "no response yet"}.`)];
    const { from, leg, operation } = run.messages;
    const said = (lane) => {
      const answer = [...from.keys()].find((at) => operation[at] === read && from[at] === lane && run.legs[leg[at]][0] === "read response");
      return answer === undefined ? "" : `: ${run.carried(answer).map((version) => words.value(version)).join(" | ") || "not found"}`;
    };
    const common = answered.filter((lane) => acked.includes(lane));
    const isStale = run.isStale(read);
    const why = isStale ? `The write had not reached ${names(answered)} when the read arrived.` : common.length ? `${names(common)} ${common.length > 1 ? "are" : "is"} in both quorums.` : `The write had reached ${names(answered)} by then, although not as part of the write quorum.`;
    return [el("strong", { class: isStale ? "bad" : "good" }, isStale ? "Stale" : "Fresh"),
      el("p", {}, `The write completed when ${names(acked)} had acknowledged it.`),
      el("p", {}, `The read used the first ${answered.length > 1 ? "responses" : "response"}, from ${answered.map((lane) => words.lane(lane) + said(lane)).join(", from ")}.`), el("p", {}, why)];
  }

  /** How often each of the reads is stale, and what the model says. */
  drawShares() {
    const { reads, predicted, runs, written } = this.asked;
    const share = ({ ok, stale }) => (ok ? stale / ok : 0);
    refill(this.shares, reads.map((read, at) => el("button", { type: "button", tabindex: -1, "aria-pressed": String(at === this.read), title: `${plain(read.after_ms)} ms: ${plain(read.stale)} of ${plain(read.ok)} reads are stale`, onclick: () => this.to(at) },
      el("span", { class: "bar" }, el("i", { style: `height: ${100 * share(read)}%` }), predicted && el("b", { style: `bottom: ${100 * predicted[at]}%` })), plain(read.after_ms), el("span", { class: "unit" }, " ms"))));
    const now = reads[this.read];
    const after = now.after_ms ? `${plain(now.after_ms)} ms after the write completes` : "as the write completes";
    const model = predicted ? [" The PBS model predicts ", el("b", {}, percent(predicted[this.read])), " (the line)."] : " The PBS model does not cover this case.";
    const failed = [["writes", written], ["reads", now.ok]].filter(([, ok]) => ok < runs).map(([what, ok]) => `${plain(runs - ok)} ${what} failed. `);
    refill(this.share, `Across ${plain(runs)} seeds, `, el("b", { id: "share" }, percent(share(now))), ` of the reads that begin ${after} are stale.`, model, " ", failed);
  }
}
