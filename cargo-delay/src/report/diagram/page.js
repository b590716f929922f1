// Steps through the rows of the page. Text from the trace is only ever assigned to `textContent`.
"use strict";

const LISTED_MAX = 12;
const byId = (id) => document.getElementById(id);
// The rows of the trace, and then those of the passing schedule if there is one.
const schedules = [...document.querySelectorAll(".rows")].map((list) => [...list.children]);
let rows = schedules[0];
const messages = [...document.querySelectorAll(".message")].map((arrow) => {
  const { sent, since, ended, mailbox, value } = arrow.dataset;
  return { arrow, sent: +sent, since: +since, ended: +(ended ?? Infinity), text: `${mailbox} ← ${value}` };
});
const states = [...document.querySelectorAll("#monitors li")];
let current = 0;

function list(id, texts) {
  const shown = texts.slice(-LISTED_MAX);
  if (texts.length > shown.length) shown.unshift(`(${texts.length - shown.length} earlier)`);
  byId(id)?.replaceChildren(...shown.map((textContent) => Object.assign(document.createElement("li"), { textContent })));
}

// The index of the same event in the `other` schedule, or -1. A pool may have given the event another connection there.
function counterpart(other) {
  const key = (row) => row.textContent.replace(/ \((connection|in|lock) [^)]*\)/g, "");
  const alike = (list) => list.filter((row) => key(row) === key(rows[current]));
  return other.indexOf(alike(other)[alike(rows).indexOf(rows[current])]);
}

function describe(row) {
  byId("step").textContent = `Step ${row.dataset.step}${row.dataset.time ? `, at ${row.dataset.time}` : ""}`;
  byId("event").textContent = row.textContent;
  byId("source")?.replaceChildren(row.title);
}

function select(at, schedule = rows) {
  if (!schedule[at]) return;
  for (const row of document.querySelectorAll(".rows :is(.selected, .counterpart)")) row.classList.remove("selected", "counterpart");
  [rows, current] = [schedule, at];
  rows[at].classList.add("selected");
  for (const other of schedules.filter((other) => other !== rows)) {
    const row = other[counterpart(other)];
    row?.classList.add("counterpart");
    row?.scrollIntoView({ block: "nearest" });
  }
  for (const { arrow, sent, ended } of messages) arrow.classList.toggle("selected", sent === at || ended === at);
  describe(rows[at]);
  list("mail", messages.filter(({ since, ended }) => since <= at && at < ended).map(({ text }) => text));
  const told = rows.slice(0, at + 1).filter((row) => "told" in row.dataset);
  list("told", told.map(({ children: [task, text] }) => `${task.textContent} ${text.textContent}`));
  const past = states.filter(({ dataset }) => +dataset.step <= +rows[at].dataset.step);
  const latest = new Map(past.map((state) => [state.dataset.monitor, state]));
  for (const state of states) state.hidden = latest.get(state.dataset.monitor) !== state;
  rows[at].scrollIntoView({ block: "nearest" });
}

const isMarked = (row) => row.matches(".delay, .fault, .loop, .difference, .failure");
const moves = {
  ArrowDown: () => current + 1,
  ArrowUp: () => current - 1,
  ArrowLeft: () => messages.find(({ ended }) => ended === current)?.sent,
  ArrowRight: () => messages.find(({ sent }) => sent === current)?.ended,
  n: () => rows.findIndex((row, at) => at > current && isMarked(row)),
  p: () => rows.findLastIndex((row, at) => at < current && isMarked(row)),
  Home: () => 0,
  End: () => rows.length - 1,
};

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || !moves[event.key]) return;
  event.preventDefault();
  const side = schedules.length > 1 && schedules[["ArrowLeft", "ArrowRight"].indexOf(event.key)];
  if (!side) return select(moves[event.key]());
  const same = counterpart(side);
  select(same < 0 ? Math.min(current, side.length - 1) : same, side);
});
document.querySelectorAll(".rows").forEach((list, side) => {
  list.addEventListener("click", (event) => select(schedules[side].indexOf(event.target.closest("li")), schedules[side]));
  if (!byId("source")) return;
  list.addEventListener("mouseover", (event) => describe(event.target.closest("li") ?? rows[current]));
  list.addEventListener("mouseleave", () => describe(rows[current]));
});
// The page opens where the two schedules differ, or else where the execution fails or ends.
const opening = [".difference", ".failure"].map((kind) => rows.findIndex((row) => row.matches(kind))).find((at) => at >= 0);
select(opening ?? rows.length - 1);
for (const row of document.querySelectorAll("li.selected, li.counterpart")) row.scrollIntoView({ block: "center" });
