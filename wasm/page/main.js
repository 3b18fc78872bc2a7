// The playground: the live cluster and the editor as two tabs, and the links and files that carry the scenario of either. `DATA` is
// that of all pages.
import { CHALLENGES, FREE_PLAY } from "./cluster/challenges.js";
import { Cluster } from "./cluster/cluster.js";
import { SavedSteps } from "./cluster/saved.js";
import { recognized, textOf } from "./cluster/scenario.js";
import { AND } from "./cluster/words.js";
import { download } from "./download.js";
import { openedFiles, shippedFiles } from "./files.js";
import { Hand, compiled } from "./hand.js";
import { clusterLink, comparedWithLink, fromLink, toLink } from "./link.js";
import { Workbench } from "./workbench.js";

const $ = (id) => document.getElementById(id);
const tell = (text, kind = "") => Object.assign($("told"), { textContent: text, className: kind });

// It stands at the end of the page, which is shown before all of it is read. On the site, embed.js has it for all pages.
const packed = new Promise((resolve) => { addEventListener("DOMContentLoaded", () => resolve($("module")?.textContent ?? globalThis.dynamoSimModule)); });
const module = packed.then((text) => compiled(DATA.worker, text));
module.catch((error) => tell(`The simulator failed to start in this browser: ${error.message}`, "bad"));

const recorder = new Hand(module, DATA.worker);
const saved = new SavedSteps();
const cluster = new Cluster($("cluster"), (request) => recorder.ask(request), { saved, onChange: dropOutdatedClusterLink });
/** Made when its tab is first opened. */
let workbench;
/** The cluster's scenario, as the editor last got it or gave it back. */
let handedOver;
let hasUsedCluster = false;
/** The text that the page's address carries, if the editor has it. */
let linked;
/** If the address is a link to the live cluster: whether a scenario is still the one that it opens. */
let isLinkedCluster;

function dropLink() {
  [linked, isLinkedCluster] = [];
  history.replaceState(history.state, "", location.href.split("#")[0]);
}

/** A reload would replace the user's later steps with those of the link. */
function dropOutdatedClusterLink(scenario) {
  if (isLinkedCluster && !isLinkedCluster(scenario)) dropLink();
}

/** A reload opens the address again, so that must not keep a text that the editor has left behind. */
function dropOutdatedLink(text) {
  if (linked !== undefined && text !== linked) dropLink();
}

function showTab(wanted) {
  for (const tab of ["cluster", "workbench"]) {
    $(tab).hidden = tab !== wanted;
    $(`to-${tab}`).setAttribute("aria-selected", tab === wanted);
  }
  tell("");
  // It outlasts a reload, and no more.
  history.replaceState({ tab: wanted }, "");
  if (wanted === "workbench") workbench ??= new Workbench(module, () => cluster.current(), dropOutdatedLink);
  workbench?.markAge();
}

$("to-workbench").onclick = async () => {
  const isFirst = !workbench;
  showTab("workbench");
  // Steps on the live cluster are more recent than a stored text.
  if (isFirst && workbench.resumed && !hasUsedCluster) {
    workbench.resume();
    return;
  }
  const current = await cluster.current();
  // An example that somebody has opened stays.
  if (!workbench.hasCluster || current.text === handedOver) return;
  // So does what somebody has written. The menu leads to the cluster's scenario.
  if (workbench.isEdited) {
    workbench.keep();
    return;
  }
  handedOver = current.text;
  workbench.openCluster(current);
};

$("to-cluster").onclick = async () => {
  showTab("cluster");
  if (!workbench?.hasCluster || workbench.text === (await cluster.current()).text) return;
  const edited = recognized(workbench.text, CHALLENGES);
  if (!edited) return tell("The live cluster cannot show your edits, so they apply only in the editor.");
  workbench.release();
  await cluster.load(edited);
  handedOver = (await cluster.current()).text;
};

async function putIntoAddress() {
  const shared = $("cluster").hidden ? workbench.current() : clusterLink(await cluster.current());
  history.replaceState(history.state, "", await toLink({ ...shared, program: DATA.program }));
  linked = workbench?.text ?? "";
  isLinkedCluster = shared.tab === "cluster" ? (scenario) => textOf(scenario) === shared.text : undefined;
  return shared;
}

/** Safari copies only during the click itself, so it gets the promise of a text. */
async function copy(text) {
  if (!globalThis.ClipboardItem) return navigator.clipboard.writeText(await text);
  return navigator.clipboard.write([new ClipboardItem({ "text/plain": text.then((ready) => new Blob([ready], { type: "text/plain" })) })]);
}

$("share").onclick = async () => {
  const sharing = putIntoAddress();
  const copied = await copy(sharing.then(() => location.href)).then(() => true, () => false);
  const shared = await sharing;
  const ran = shared.isCheck ? "the scenario and its check" : "the scenario, the seed and the digest";
  const contents = shared.digest ? ran : "the scenario, which has not run yet";
  const own = $("cluster").hidden ? openedFiles(shared.text, workbench.source.files) : [];
  const lacks = own.length > 0 ? ` It lacks ${AND.format(own)}, which you must send too.` : "";
  tell((copied ? `Link copied. It contains ${contents}.` : `The address of this page now contains ${contents}.`) + lacks);
};
$("download").onclick = async () => {
  if (!$("cluster").hidden) return download(await cluster.current());
  const current = workbench.current();
  const own = openedFiles(current.text, workbench.source.files);
  download(current, Object.fromEntries(Object.entries(shippedFiles(current.text)).filter(([name]) => !own.includes(name))));
  const check = current.isCheck && `This verdict comes from "dynamo-sim check ${workbench.request.name} --seeds ${current.seeds[1]}". To download one failing run, play it first.`;
  tell([check, own.length > 0 && `Save the scenario where its paths resolve to ${AND.format(own)}.`].filter(Boolean).join(" "));
};
$("cluster").addEventListener("click", () => {
  hasUsedCluster = true;
  tell("");
});
$("workbench").addEventListener("click", () => tell(""));

const challengeOf = (hash) => CHALLENGES.find(({ name }) => hash === `#challenge=${name}`);

async function openChallenge(challenge) {
  await cluster.visit(challenge);
  isLinkedCluster = ({ name }) => name === challenge.name;
}

async function openLink(hash) {
  const challenge = challengeOf(hash);
  isLinkedCluster = undefined;
  const shared = await fromLink(hash);
  const live = shared?.tab === "cluster" && recognized(shared.text, CHALLENGES);
  if (shared && !live) {
    showTab("workbench");
    linked = undefined;
    const opening = workbench.openLink(shared);
    if (!$("own").hidden) tell("This scenario comes from the link. Your own scenarios are in the Scenario menu.");
    await opening;
    linked = workbench.isEdited ? "" : workbench.text;
    return dropOutdatedLink(workbench.text);
  }
  hasUsedCluster ||= Boolean(live);
  showTab("cluster");
  if (live) {
    await cluster.load(live, { rewoundTo: shared.rewoundTo, isShared: true });
    isLinkedCluster = (scenario) => textOf(scenario) === textOf(live);
    if (!shared.digest) return;
    const { text, isSame } = comparedWithLink(shared, (await cluster.current()).digest, DATA.program);
    tell(isSame ? "This run is the same as in the link." : `This run differs: ${text}.`, isSame ? "good" : "bad");
  } else if (challenge) await openChallenge(challenge);
  else if (hash.length > 1) tell("This link is corrupt or truncated, so its scenario cannot be opened. Ask for the whole link.", "bad");
}

addEventListener("hashchange", () => openLink(location.hash));
const firstChallenge = challengeOf(location.hash);
if (firstChallenge) openChallenge(firstChallenge);
else cluster.visit(saved.lastChallenge ?? FREE_PLAY);
if (!location.hash && history.state?.tab === "workbench") $("to-workbench").click();
else if (!firstChallenge) await openLink(location.hash);
