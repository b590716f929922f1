// Steps through the rows of the page. Text from the trace is only ever assigned to `textContent`.
"use strict";

const LISTED_MAX = 12;
const byId = (id) => document.getElementById(id);
const rows = [...byId("rows").children];
const messages = [...document.querySelectorAll(".message")].map((arrow) => {
  const { sent, since, ended, mailbox, value } = arrow.dataset;
  return { arrow, sent: +sent, since: +since, ended: +(ended ?? Infinity), text: `${mailbox} ← ${value}` };
});
const states = [...document.querySelectorAll("#monitors li")];
let current = 0;

function list(id, texts) {
  const shown = texts.slice(-LISTED_MAX);
  if (texts.length > shown.length) shown.unshift(`(${texts.length - shown.length} earlier)`);
  byId(id).replaceChildren(...shown.map((textContent) => Object.assign(document.createElement("li"), { textContent })));
}

function select(at) {
  if (!rows[at]) return;
  rows[current].classList.remove("selected");
  current = at;
  rows[at].classList.add("selected");
  for (const { arrow, sent, ended } of messages) arrow.classList.toggle("selected", sent === at || ended === at);
  byId("step").textContent = `Step ${rows[at].dataset.step}`;
  byId("event").textContent = rows[at].textContent;
  list("mail", messages.filter(({ since, ended }) => since <= at && at < ended).map(({ text }) => text));
  const told = rows.slice(0, at + 1).filter((row) => "told" in row.dataset);
  list("told", told.map(({ children: [task, text] }) => `${task.textContent} ${text.textContent}`));
  const past = states.filter(({ dataset }) => +dataset.step <= +rows[at].dataset.step);
  const latest = new Map(past.map((state) => [state.dataset.monitor, state]));
  for (const state of states) state.hidden = latest.get(state.dataset.monitor) !== state;
  rows[at].scrollIntoView({ block: "nearest" });
}

const isMarked = (row) => row.matches(".delay, .fault, .loop, .failure");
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
  select(moves[event.key]());
});
byId("rows").addEventListener("click", (event) => select(rows.indexOf(event.target.closest("li"))));
select(0);
