// The views. Each names its `request` to the simulator, and can `open` the answer as a recording. It has a `Panel` of controls, a
// `Picture`, and words: an action `described`, `notes` on what came of the actions, and the `findings` of free play.
import { VIEW as cart } from "./cart/view.js";
import { VIEW as gossip } from "./gossip/view.js";
import { VIEW as ring } from "./ring/view.js";
import { VIEW as trees } from "./trees/view.js";

export const VIEWS = { cart, ring, gossip, trees };
