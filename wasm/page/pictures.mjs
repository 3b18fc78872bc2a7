// Takes the manual's screenshots of playback pages. Usage: node pictures.mjs FOLDER_OF_PAGES FOLDER_FOR_PICTURES
import { openPage, runAll } from "./browser.mjs";

const [, , , pictures] = process.argv;

/** Returns a task that saves the top of the page NAME.html, or only the element that `selector` finds. */
const screenshot = (name, height, selector) => async () => {
  const { page, close } = await openPage(`/${name}.html`, { viewport: { width: 1280, height }, reducedMotion: "reduce" });
  await page.locator(".who").waitFor();
  await (selector ? page.locator(selector) : page).screenshot({ path: `${pictures}/${name}.png` });
  await close();
};

await runAll({
  playback: screenshot("playback", 1030),
  "quorum-choice": screenshot("quorum-choice", 1000),
  ring: screenshot("ring", 1000, ".who"),
});
