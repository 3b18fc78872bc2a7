// The challenges of all views. The first of each view is its free play.
import { CHALLENGES as CART } from "./cart/challenges.js";
import { CHALLENGES as GOSSIP } from "./gossip/scenario.js";
import { CHALLENGES as RING } from "./ring/scenario.js";
import { CHALLENGES as TREES } from "./trees/scenario.js";

export const CHALLENGES = [...CART, ...RING, ...GOSSIP, ...TREES];
export const [FREE_PLAY] = CHALLENGES;
export const isFreePlay = ({ conditions }) => conditions.length === 0;
