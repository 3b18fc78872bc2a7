// Uses the live cluster as a person would. Usage: DYNAMO_SIM=PROGRAM node test.mjs PAGE FOLDER_FOR_PICTURES
// With PAGE_PROFILE=page-quick, whose module is not optimized, there are fewer random clicks and a click may take longer.
import { runAll } from "../browser.mjs";
import cart from "./tests/cart.mjs";
import challenges from "./tests/challenges.mjs";
import mechanisms from "./tests/mechanisms.mjs";
import screens from "./tests/screens.mjs";

await runAll({ ...cart, ...challenges, ...mechanisms, ...screens });
