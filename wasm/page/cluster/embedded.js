// The live cluster in a frame of the manual. The outer page runs the simulator for all its frames: see ../embed.js.
/* global DATA, el */
import { clusterLink, toLink } from "../link.js";
import { CHALLENGES, FREE_PLAY } from "./challenges.js";
import { Cluster } from "./cluster.js";

const ask = (request) => new Promise((resolve) => {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = ({ data }) => resolve(data);
  parent.postMessage({ request }, "*", [port2]);
});

const { challenge, playground } = frameElement.dataset;
const cluster = new Cluster(document.getElementById("cluster"), ask, { hasChoice: false });
cluster.begin(CHALLENGES.find(({ name }) => name === challenge) ?? FREE_PLAY);

// The site has a choice of themes, which the frame follows in place of the system's.
const darkRules = [...document.styleSheets[0].cssRules].filter(({ media }) => media?.mediaText.includes("prefers-color-scheme: dark"));
function followTheme() {
  const isDark = parent.getComputedStyle(frameElement).colorScheme === "dark";
  for (const { media } of darkRules) media.mediaText = isDark ? "all" : "not all";
  document.documentElement.style.colorScheme = isDark ? "dark" : "light";
  cluster.recolour();
}
followTheme();
new MutationObserver(followTheme).observe(parent.document.documentElement, { attributeFilter: ["class"] });

const openPlayground = async (event) => {
  event.preventDefault();
  parent.location.href = playground.split("#")[0] + await toLink({ ...clusterLink(await cluster.current()), program: DATA.program });
};
document.body.append(el("p", { class: "onward" }, el("a", { href: playground, onclick: openPlayground }, "Continue in the playground"), ", which has all the challenges and lets you share and download your steps."));
new ResizeObserver(() => { frameElement.style.height = `${Math.ceil(document.documentElement.getBoundingClientRect().height)}px`; }).observe(document.documentElement);
