// The user's steps in each challenge and view. They are in the tab's session storage, so they outlast a reload, and tabs do not
// overwrite each other's.
import { CHALLENGES } from "./challenges.js";
import { recognized, textOf } from "./scenario.js";

const KEY = "dynamo-sim.cluster";

function read() {
  try {
    const { texts, last } = JSON.parse(sessionStorage.getItem(KEY));
    return { texts: new Map(texts), last };
  } catch {
    // Nothing is stored, or the browser forbids storage.
    return { texts: new Map(), last: undefined };
  }
}

export class SavedSteps {
  constructor() {
    Object.assign(this, read());
  }

  /** The challenge that was shown last, if any. */
  get lastChallenge() {
    return CHALLENGES.find(({ name }) => name === this.last);
  }

  /** The scenario that the user left a challenge with, if any. */
  scenarioOf(challenge) {
    return recognized(this.texts.get(challenge.name), CHALLENGES);
  }

  save(scenario) {
    this.texts.set(scenario.name, textOf(scenario));
    this.last = scenario.name;
    try {
      sessionStorage.setItem(KEY, JSON.stringify({ texts: [...this.texts], last: this.last }));
    } catch {
      // The storage is full or forbidden, so the steps last as long as the page.
    }
  }
}
