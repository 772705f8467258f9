// Moves through the rows of `[data-list-keys]` by keyboard. The current row is the one with the focus.

import { all, closest, create, enhance, isTyping } from "./ui.js";

const ROW = "[data-list-keys] > li";
const TITLE = "a.name";
/** The key, its description, and the element of a row that it needs. */
const KEYS = [
  ["j", "Next row", TITLE],
  ["k", "Previous row", TITLE],
  ["o", "Open the row", TITLE],
  ["x", "Select the row", '[type="checkbox"]'],
  ["e", "Mark as read", 'button[value="read"]'],
];

enhance("[data-list-keys]", (list, signal) => {
  const available = KEYS.filter(([, , selector]) => list.querySelector(selector));
  const entries = available.map(([key, label]) => create("span", { "data-hotkey-help": key, "data-hotkey-label": label }));
  const help = document.body.appendChild(create("div", { hidden: "", "data-keep": "" }, ...entries));
  signal.addEventListener("abort", () => help.remove());
});

document.addEventListener("keydown", (event) => {
  const selector = KEYS.find(([key]) => key === event.key)?.[2];
  if (!selector || event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return;
  if (document.querySelector("dialog[open], details.menu[open]")) return;
  const step = { j: 1, k: -1 }[event.key] ?? 0;
  const [rows, current] = [all(document, ROW), closest(event, ROW)];
  const row = step ? rows[current ? rows.indexOf(current) + step : 0] : current;
  const target = row && all(row, selector)[0];
  if (!target) return;
  event.preventDefault();
  if (step) target.focus();
  else if (!event.repeat) target.click();
});
