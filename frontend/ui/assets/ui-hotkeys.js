// Keyboard shortcuts, and the dialog that lists those of the current page.

import { all, closest, create, isField, isTyping } from "./ui-dom.js";

/** @typedef {{keys: string[], label: string, group: string, target?: HTMLElement}} Hotkey */

/** The longest pause within a sequence such as `g p`. */
const SEQUENCE_MS = 1500;
const IS_APPLE = /Mac|iPhone|iPad/.test(navigator.userAgent);

/** @param {string} path */
const tab = (path) => `.repository-banner .tabs a:not(:first-child)[href$="/${path}"]`;

/** The group, keys, label and element of the shortcuts of the frames. */
const COMMON = [
  ["Site", "?", "Show this list", "#show-hotkeys"],
  ["Site", "/,s,Mod+k", "Search", "#site-search"],
  ["Site", "g d", "Go to the dashboard", "a.brand"],
  ["Site", "g n", "Go to notifications", '.top-bar a[href$="/notifications"]'],
  ["Repository", "g c", "Go to the code", ".repository-name a:last-of-type"],
  ["Repository", "g i", "Go to issues", tab("issues")],
  ["Repository", "g p", "Go to pull requests", tab("pulls")],
  ["Repository", "g a", "Go to actions", tab("actions")],
  ["Repository", "g b", "Go to projects", `${tab("projects")}, ${tab("boards")}`],
  ["Repository", "g w", "Go to the wiki", tab("wiki")],
  ["Repository", "g s", "Go to security", tab("security")],
];

/** @param {string} keys */
const alternatives = (keys) => keys.split(",").map((key) => key.trim());

/** Returns the shortcuts that work now. The page's own come first, and visible elements before others. @returns {Hotkey[]} */
function hotkeys() {
  const elements = all(document, "[data-hotkey]:not(:disabled), [data-hotkey-help]");
  const own = elements.sort((a, b) => Number(b.checkVisibility()) - Number(a.checkVisibility())).map((element) => {
    const { hotkey, hotkeyHelp = "", hotkeyLabel } = element.dataset;
    const label = hotkeyLabel ?? element.getAttribute("aria-label") ?? element.textContent ?? "";
    return { group: "This page", keys: alternatives(hotkey ?? hotkeyHelp), label, target: hotkey ? element : undefined };
  });
  const common = COMMON.map(([group, keys, label, selector]) => ({ group, keys: alternatives(keys), label, target: all(document, selector)[0] }));
  return [...own, ...common.filter(({ target }) => target)];
}

/** @param {Hotkey} hotkey */
function renderHotkey({ keys, label }) {
  const renderKey = (/** @type {string} */ key) => create("kbd", {}, key.replace("Mod", IS_APPLE ? "⌘" : "Ctrl"));
  const parts = keys.flatMap((sequence) => [" or ", ...sequence.split(" ").map(renderKey)]).slice(1);
  return [create("dt", {}, label), create("dd", {}, ...parts)];
}

function showList() {
  const distinct = [...new Map(hotkeys().map((hotkey) => [`${hotkey.group} ${hotkey.keys}`, hotkey])).values()];
  const sections = [...new Set(distinct.map(({ group }) => group))].flatMap((name) => [
    create("h3", {}, name),
    create("dl", {}, ...distinct.filter(({ group }) => group === name).flatMap(renderHotkey)),
  ]);
  const title = "Keyboard shortcuts";
  const header = create("form", { method: "dialog", class: "row" }, create("h2", {}, title), create("button", { class: "button small end" }, "Close"));
  const dialog = /** @type {HTMLDialogElement} */ (create("dialog", { class: "hotkeys", "aria-label": title, "data-keep": "" }, header, ...sections));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.appendChild(dialog).showModal();
}

document.addEventListener("click", (event) => closest(event, "#show-hotkeys") && showList());

let prefix = { key: "", time: 0 };

/** @param {KeyboardEvent} event */
function handleKey(event) {
  if (event.defaultPrevented || event.altKey || event.isComposing || event.repeat || isTyping(event)) return;
  if ((IS_APPLE ? event.ctrlKey : event.metaKey) || document.querySelector("dialog[open], details.menu[open]")) return;
  const key = `${event.ctrlKey || event.metaKey ? "Mod+" : ""}${event.key}`;
  const [typed, available] = [prefix.key ? `${prefix.key} ${key}` : key, hotkeys()];
  const startsSequence = available.some(({ keys }) => keys.some((sequence) => sequence.startsWith(`${typed} `)));
  prefix = { key: startsSequence ? typed : "", time: event.timeStamp };
  const target = available.find(({ keys }) => keys.includes(typed))?.target;
  if (!target) return;
  event.preventDefault();
  activate(target);
}

/** @param {HTMLElement} target */
function activate(target) {
  if (isField(target) || target.matches("summary")) target.focus();
  if (!isField(target) || target.type === "checkbox") target.click();
}

/** Returns the page's own shortcuts as commands, once each. */
export function commands() {
  const own = hotkeys().flatMap(({ group, label, keys, target }) => (target && group === "This page" ? [{ label, keys, run: () => activate(target) }] : []));
  const distinct = own.filter(({ label }, index) => own.findIndex((other) => other.label === label) === index);
  return [...distinct, { label: "Keyboard shortcuts", keys: ["?"], run: showList }];
}

// Modules see a single key first, and never the second key of a sequence.
addEventListener("keydown", handleKey);
addEventListener(
  "keydown",
  (event) => {
    if (event.timeStamp - prefix.time > SEQUENCE_MS || isTyping(event)) prefix.key = "";
    if (!prefix.key) return;
    event.stopPropagation();
    handleKey(event);
  },
  true,
);
