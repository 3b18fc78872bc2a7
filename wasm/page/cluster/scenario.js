// A scenario is all the state that the page has of its cluster. Each view has `RULES`, which convert between that scenario and
// what the student sees: settings, and a list of actions `{ at, kind, … }`, with `at` in whole milliseconds.

export const duration = (ms) => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`);
export const milliseconds = (text) => Number.parseInt(text, 10) * (text.endsWith("ms") ? 1 : 1000);

/** The scenario as a file, with a line for each step. */
export function textOf(scenario) {
  const line = (value) => JSON.stringify(value, null, 1).replace(/(?<=\[)\n *|\n *(?=\])/g, "").replace(/\n */g, " ");
  const lines = (open, rows, close) => (rows.length ? `${open}\n    ${rows.join(",\n    ")}\n  ${close}` : open + close);
  const field = ([name, value]) => `"${name}": ${line(value)}`;
  const top = ([name, value]) => {
    if (name === "cluster") return `"${name}": ${lines("{", Object.entries(value).map(field), "}")}`;
    return Array.isArray(value) ? `"${name}": ${lines("[", value.map(line), "]")}` : field([name, value]);
  };
  return `{\n  ${Object.entries(scenario).map(top).join(",\n  ")}\n}\n`;
}

export const isForbidden = ({ forbidden }, { kind, item }) => forbidden.includes(kind) || forbidden.includes(`${kind} ${item}`);

/** Whether these nodes can be one side of a split: each side needs a node. */
export const isSide = (side, nodes) => side.length % nodes.length > 0 && String(side) === String(nodes.filter((node) => side.includes(node)));

/** The split that is in force after some actions. */
export function cutAfter(actions) {
  const last = actions.findLast(({ kind }) => kind === "split" || kind === "heal");
  return last?.kind === "split" ? last : undefined;
}

/** Leaves out the actions that are impossible after those before them, as when an earlier one was deleted. */
export const possible = (actions, allows) => actions.reduce((past, action) => (allows(past, action) ? [...past, action] : past), []);

/**
 * A challenge of a view. `open` names the settings that may be changed, and `forbidden` the actions that may not be taken. Each of
 * the `conditions` is a text and a test of the recording; it asks whether a state was ever reached, so later steps cannot undo it.
 * Free play has none. A `solution` is clicked from the start, with `solvedWith` changed among the settings. `lesson` is shown
 * once it is solved. `formerly` has the fields with which links of version 0.9 were made.
 */
export const challengeOf = (rules, usual) => ({ settings, ...fields }) => ({ rules, open: [], forbidden: [], conditions: [], ...fields, settings: { ...usual, ...settings } });

const canonical = (value) => JSON.stringify(value, (_, part) => (part?.constructor === Object ? Object.fromEntries(Object.entries(part).sort()) : part));

function rebuilt(read, challenge) {
  const { rules } = challenge;
  const [settings, actions] = [rules.settingsOf(read), rules.actionsOf(read)];
  const isAllowed = (action) => rules.isClickable(action) && !isForbidden(challenge, action);
  const isKept = (name) => challenge.open.includes(name) || [challenge.settings[name], challenge.formerly?.settings?.[name]].includes(settings[name]);
  if (!rules.areOffered(settings) || actions.length > rules.actionsMax || !actions.every(isAllowed) || !Object.keys(settings).every(isKept)) return undefined;
  const scenario = rules.scenarioOf(challenge, settings, actions);
  // A step that was typed into the editor makes the run longer, but may not make it shorter.
  const isWhole = milliseconds(read.duration) <= milliseconds(scenario.duration);
  return isWhole && canonical({ ...read, about: "", duration: "" }) === canonical({ ...scenario, about: "", duration: "" }) ? scenario : undefined;
}

/** The scenario of a text, if clicks within the rules of one of the challenges could have made it. */
export function recognized(text, challenges) {
  try {
    const read = JSON.parse(text);
    const challenge = challenges.find(({ name }) => name === read.name);
    return rebuilt(read, challenge) ?? rebuilt(read, { ...challenge, expectations: challenge.formerly?.expectations });
  } catch {
    // It is no JSON, or has another shape.
    return undefined;
  }
}
