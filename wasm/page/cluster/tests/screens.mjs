// Every view on a desk and on a telephone, light and dark.
import assert from "node:assert/strict";
import axe from "axe-core";
import { open } from "./student.mjs";

const CLICKS = {
  cart: ["Siblings", "Network Split", "Alice Add", "Bob Add", "Network Heal", "Node E", "Node Slow"],
  ring: ["Ring", "Settings 4", "Node Join"],
  gossip: ["Gossip", "Two rumours", "Tell F joins", "Network Split", "Tell D", "Tell G joins", "Next round"],
  trees: ["Merkle", "Key Damage on B", "Key k4", "Key Damage on A", "Key Exchange"],
};

async function seriousFindings(page) {
  const { violations } = await page.evaluate(() => window.axe.run({ iframes: false }));
  return violations.filter(({ impact }) => ["serious", "critical"].includes(impact)).flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}

export default {
  async "a click and its effect are in view together, and axe finds nothing serious"() {
    const { page, click, picture, close } = await open();
    await page.evaluate(axe.source);
    const faults = [];
    for (const [view, clicks] of Object.entries(CLICKS)) {
      await click(...clicks);
      for (const [width, height] of [[1280, 720], [900, 720], [375, 667]]) {
        await page.setViewportSize({ width, height });
        const [goal, actions] = await Promise.all([".goal", ".actions"].map((part) => page.locator(part).boundingBox()));
        const size = await page.evaluate(() => [document.documentElement.scrollWidth, document.documentElement.scrollHeight]);
        if (size[0] > width || (width === 1280 ? size[1] : actions.y + actions.height - goal.y) > height) faults.push(`${view} does not fit ${width}: ${size}`);
        for (const colorScheme of ["dark", "light"]) {
          await page.emulateMedia({ colorScheme });
          if (width === 1280) faults.push(...await seriousFindings(page));
          await picture(`${view}-${colorScheme}-${width}`);
        }
      }
    }
    await click("Editor");
    await page.locator("#state", { hasText: "digest" }).waitFor();
    assert.deepEqual([...faults, ...await seriousFindings(page)], []);
    await close();
  },
};
