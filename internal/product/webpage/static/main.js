// Connects the parts of the page. The prefix and the selected lock are kept in the URL's fragment, so it can be shared.
import { askToRevoke, askToTransfer } from "./actions.js";
import { Activity } from "./activity.js";
import * as api from "./api.js";
import { showCluster } from "./cluster.js";
import { showDetail } from "./detail.js";
import { byId, fill, find, setPill, userText } from "./dom.js";
import { HistoryPanel } from "./history.js";
import { List } from "./list.js";
import { CAPACITY, Mirror } from "./mirror.js";
import { Totals } from "./totals.js";
import { sleep, Watch } from "./watch.js";
import { counted, number } from "./words.js";

/** Milliseconds between two requests for the status, between two drawings, and from a key to the search. */
const [POLL, FRAME, TYPING] = [1000, 250, 200];

const [search, order] = [find("#prefix", HTMLInputElement), find("#order", HTMLSelectElement)];
const [mirror, activity, totals, grants] = [new Mirror(), new Activity(), new Totals(), new HistoryPanel()];
const list = new List((name) => navigate(watch.prefix, name));

let watch = new Watch("", onEvent, onWatchState);
let selected = "";
/** The token in the panel, which may be older than the mirror's. */
let shownToken = "";
/** The prefix has too many locks, so the watch is paused until it changes. */
let isOverfull = false;
/** @type {api.Status | undefined} */
let status;
let [nextFrame, nextSearch] = [0, 0];

/** @param {api.LockEvent} event */
function onEvent(event) {
  mirror.apply(event);
  activity.note(event);
  if (event.name === selected || event.kind === "synced") grants.refresh();
  if (mirror.isOverfull) {
    isOverfull = true;
    mirror.clear();
    watch.pause();
  }
  drawSoon();
}

function onWatchState() {
  if (watch.state === "live") grants.refresh();
  drawSoon();
}

function drawSoon() {
  nextFrame ||= setTimeout(draw, FRAME);
}

function draw() {
  clearTimeout(nextFrame);
  nextFrame = 0;
  drawConnection();
  byId("detail").hidden = !selected;
  byId("activity").hidden = !!selected;
  if (selected) showDetail(selected, mirror);
  else activity.show();
  shownToken = mirror.locks.get(selected)?.grant?.token ?? "";
  const emptiness = explainEmptiness();
  byId("empty").hidden = emptiness.length === 0;
  fill(byId("empty"), ...emptiness);
  fill(byId("count"), isOverfull ? "" : counted(mirror.locks.size, "lock") + (mirror.complete ? "" : " so far"));
  list.show(mirror.sorted(order.value), selected);
}

function drawConnection() {
  const isCutOff = watch.state === "cut off";
  const live = mirror.complete ? ["good", "Live"] : ["accent", "Loading"];
  const pills = { live, connecting: ["", "Connecting"], "cut off": ["danger", "Cut off"], paused: ["", "Paused"] };
  setPill(byId("connection"), pills[watch.state][0], pills[watch.state][1]);
  document.body.classList.toggle("cut-off", isCutOff);
  byId("trouble").hidden = !isCutOff;
  fill(byId("trouble"), isCutOff ? `Cut off: ${watch.cause}. The locks below may be out of date. Trying again…` : "");
}

/** @returns {import("./dom.js").Child[]} */
function explainEmptiness() {
  if (isOverfull) {
    const advice = watch.prefix ? "Type a longer prefix." : "Type a prefix.";
    return [`The page has room for ${number(CAPACITY)} locks and waiters, and there are more. ${advice}`];
  }
  if (!mirror.complete || mirror.locks.size > 0) return [];
  if (watch.prefix) return ["No lock that begins with ", userText(watch.prefix, "name"), " is held."];
  return ["No lock is held. Try ", userText("lockd lock demo -- sleep 60", "name")];
}

/**
 * @param {string} prefix
 * @param {string} lock
 */
function navigate(prefix, lock) {
  if (prefix !== watch.prefix) {
    watch.pause();
    watch = new Watch(prefix, onEvent, onWatchState);
    isOverfull = false;
    mirror.clear();
    activity.clear();
  }
  selected = lock.startsWith(prefix) ? lock : ""; // the mirror knows no other locks
  grants.select(selected);
  followVisibility();
  draw();
  const fragment = new URLSearchParams(Object.entries({ prefix, lock: selected }).filter(([, value]) => value));
  history.replaceState(null, "", `#${fragment}`);
}

function readFragment() {
  const fragment = new URLSearchParams(location.hash.slice(1));
  search.value = fragment.get("prefix") ?? "";
  navigate(search.value, fragment.get("lock") ?? "");
}

/** A browser opens at most six connections to a member, for all its tabs together. */
function followVisibility() {
  if (document.hidden) watch.pause();
  else if (!isOverfull) watch.resume();
}

async function refreshStatus() {
  status = await api.status().catch(() => undefined);
  document.body.classList.toggle("no-status", !status);
  if (status) {
    showCluster(status);
    totals.show(status.counts);
  } else {
    setPill(byId("health"), "danger", "No answer");
    find("#transfer", HTMLButtonElement).disabled = true;
  }
}

function closeDetail() {
  navigate(watch.prefix, "");
  byId("list").focus({ preventScroll: true });
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog[open]")) return;
  if (event.target === search) {
    if (event.key === "ArrowDown" || event.key === "Enter") byId("list").focus();
  } else if (event.key === "/") {
    event.preventDefault();
    search.focus();
    search.select();
  } else if (event.key === "Escape") {
    closeDetail();
  }
}

search.addEventListener("input", () => {
  clearTimeout(nextSearch);
  nextSearch = setTimeout(() => navigate(search.value, selected), TYPING);
});
order.addEventListener("change", draw);
byId("close").addEventListener("click", closeDetail);
byId("revoke").addEventListener("click", () => askToRevoke(selected, shownToken));
byId("transfer").addEventListener("click", () => status && askToTransfer(status));
document.addEventListener("keydown", onKey);
document.addEventListener("visibilitychange", followVisibility);
window.addEventListener("hashchange", readFragment);
setInterval(() => document.hidden || drawSoon(), 1000); // ages grow without events
readFragment();
for (;;) {
  if (!document.hidden) await refreshStatus();
  await sleep(POLL);
}
