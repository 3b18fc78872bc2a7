// Puts a live cluster in the place of each `<p class="live-cluster" data-challenge="NAME"><a href="PLAYGROUND">…</a></p>` of a page.
// Frames keep the styles apart, and one simulator answers them all. build.mjs defines `EMBEDDED`.
/* global EMBEDDED */
import { Hand, compiled } from "./hand.js";

function embed() {
  const module = compiled(EMBEDDED.worker, EMBEDDED.module);
  const simulator = new Hand(module, EMBEDDED.worker);
  const frames = [];
  let queue = Promise.resolve();

  addEventListener("message", ({ source, data, ports: [reply] }) => {
    if (!frames.some((frame) => frame.contentWindow === source)) return;
    queue = queue.then(async () => reply.postMessage(await simulator.ask(data.request)));
  });

  // Where the module does not compile, the links stay.
  module.then(() => {
    for (const place of document.querySelectorAll("p.live-cluster")) {
      const frame = Object.assign(document.createElement("iframe"), { className: "live-cluster", title: "Live cluster", srcdoc: EMBEDDED.page });
      Object.assign(frame.dataset, { challenge: place.dataset.challenge, playground: place.querySelector("a").href });
      frames.push(frame);
      place.replaceWith(frame);
    }
  });
}

// The site's playground loads this script too, so that a browser fetches the simulator once.
globalThis.dynamoSimModule = EMBEDDED.module;
if (document.querySelector("p.live-cluster")) embed();
