// The editor: names that may come next, and what is wrong, at its place.
import { autocompletion } from "@codemirror/autocomplete";
import { json } from "@codemirror/lang-json";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { linter } from "@codemirror/lint";
import { EditorState } from "@codemirror/state";
import { tags } from "@lezer/highlight";
import { EditorView, basicSetup } from "codemirror";
import { findNodeAtOffset, parseTree } from "jsonc-parser";
import { complete } from "./schema.js";

/** The colours of the page, which are others in the dark. */
const COLORS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--ink)" },
  { tag: tags.string, color: "var(--t2)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--t1)" },
]);

/** The stretch of text that an error is about. */
function stretch(state, place) {
  if (!place) return { from: 0, to: state.doc.line(1).to };
  const line = state.doc.line(Math.min(place[0], state.doc.lines));
  const from = Math.min(line.from + place[1] - 1, line.to);
  const node = findNodeAtOffset(parseTree(state.doc.toString()) ?? {}, from);
  const end = node?.offset === from ? from + node.length : from + 1;
  return { from, to: Math.max(from, Math.min(end, line.to)) };
}

/** `check` gets the text and gives the errors; `changed` hears of every change. */
export function editor(parent, schema, check, changed) {
  const extensions = [
    basicSetup, json(), syntaxHighlighting(COLORS), EditorView.lineWrapping,
    EditorView.contentAttributes.of({ "aria-label": "Scenario", tabindex: "0" }),
    autocompletion({ override: [complete(schema)] }),
    linter(async ({ state }) => (await check(state.doc.toString())).map(({ place, path, message }) => (
      { ...stretch(state, place), severity: "error", message: path ? `${path}: ${message}` : message })), { delay: 300 }),
    EditorView.updateListener.of((update) => update.docChanged && changed(update.state.doc.toString())),
  ];
  const view = new EditorView({ parent, extensions });
  return {
    get text() { return view.state.doc.toString(); },
    // The event type keeps the change apart from earlier typing in the undo history.
    set text(text) { view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: text }, scrollIntoView: true, userEvent: "input.replace" }); },
    /** The text with its undo history. */
    get state() { return view.state; },
    /** Switches to another document. It has no undo history, unless `state` is an earlier state with this text. */
    open(text, state) {
      view.setState(state?.doc.toString() === text ? state : EditorState.create({ doc: text, extensions }));
      changed(this.text);
    },
  };
}
