// The steps in words, each with what came of it. A step can be deleted, and its time rewinds to just before it.
/* global el, refill, announce */
import { seconds } from "./words.js";

export class Story {
  /** `cluster` can `rewind` to a time and `remove` an action. */
  constructor(cluster) {
    this.cluster = cluster;
    this.list = el("ol", { class: "steps", tabindex: 0, "aria-label": "Steps" });
  }

  open(view, recording, invitation) {
    Object.assign(this, { view, recording, invitation, notes: view.notes(recording), drawn: undefined });
  }

  draw(at) {
    const { recording, list } = this;
    const size = `${list.clientWidth} ${list.clientHeight}`;
    const pastCount = recording.actionsBefore(at).length;
    const notes = this.notes.filter((note) => note.at <= at);
    if (this.drawn?.pastCount === pastCount && this.drawn.noteCount === notes.length && this.drawn.size === size) return;
    this.drawn = { pastCount, noteCount: notes.length, size };
    const actionOf = (note) => note.action ?? recording.actions.findLast((action) => recording.ticks(action.at) <= note.at);
    const notesOf = Map.groupBy(notes, actionOf);
    announce((notesOf.get(recording.actions[pastCount - 1]) ?? []).map(({ text }) => text).join(" "));
    // The rows are made anew, and the keyboard keeps its place among them.
    const focused = [...list.querySelectorAll("button")].indexOf(document.activeElement);
    const rows = recording.actions.map((action, index) => this.row(action, notesOf.get(action) ?? [], index >= pastCount));
    refill(list, rows.length ? rows : el("li", { class: "invitation" }, this.invitation));
    const latest = rows[Math.max(pastCount - 1, 0)];
    list.scrollTop = latest ? latest.offsetTop + latest.offsetHeight - list.clientHeight + (pastCount < rows.length ? 30 : 0) : 0;
    if (focused >= 0) (list.querySelectorAll("button")[focused] ?? list).focus({ preventScroll: true });
  }

  row(action, notes, isFuture) {
    const text = this.view.described(action);
    const button = (name, label, title, onclick) => el("button", { type: "button", class: name, title, "aria-label": `${title}: ${text}, at ${seconds(action.at)}`, onclick }, label);
    return el("li", { class: isFuture ? "future" : null },
      button("time", seconds(action.at), "Rewind to before this step", () => this.cluster.rewind(this.recording.ticks(action.at))),
      el("b", {}, text),
      // The second click of a double click lands on the step that has moved up.
      button("delete", "✕", "Delete this step", (event) => event.detail < 2 && this.cluster.remove(action)),
      notes.map((note) => el("p", { class: note.isBad ? "bad" : note.action ? "answer" : null }, note.text)));
  }
}
