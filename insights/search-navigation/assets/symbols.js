// Opens the pane of symbols from a click on a name, from the outline button and from the keyboard.

import { isModified, openPane } from "./symbols-pane.js";
import { markWord, pointedWord, selectedWord, sourceOf } from "./symbols-words.js";
import { ROOT, all, closest, enhance, isTyping } from "./ui.js";

/** How long a click waits for a second one, which selects the word instead, in milliseconds. */
const CLICK_PAUSE = 250;
/** How long the pointer rests before the name under it is underlined, in milliseconds. */
const HOVER_PAUSE = 40;

let [clickTimer, hoverTimer] = [0, 0];

/** @param {import("./symbols-words.js").Word} word @param {boolean} takesFocus */
function lookUp(word, takesFocus) {
  const url = new URL(word.source.link.href);
  // The owner, the repository and `symbols` come first.
  const segments = url.pathname.slice(ROOT.length).split("/");
  segments.splice(3, 0, "search");
  url.pathname = ROOT + segments.join("/");
  url.search = String(new URLSearchParams({ name: word.name, line: word.line, column: String(word.column) }));
  markWord("symbols-chosen", word);
  openPane(url, word.source, { takesFocus, place: word.range });
}

/** @param {import("./symbols-words.js").Source} source */
function showOutline(source) {
  markWord("symbols-chosen");
  openPane(new URL(source.link.href), source, { takesFocus: true });
}

/** Returns the file of this page, or the one of a diff that has the focus or is in view. */
function currentSource() {
  const isInView = (/** @type {Element} */ diff) => diff.getBoundingClientRect().bottom > innerHeight / 4;
  const diffs = all(document, ".diff-file:has(> .diff-symbols)").filter(isInView);
  const diff = diffs.find((it) => it.contains(document.activeElement)) ?? diffs[0];
  return sourceOf(diff) ?? sourceOf(diff, "L");
}

document.addEventListener("pointerdown", () => clearTimeout(clickTimer));

document.addEventListener("click", (event) => {
  if (event.defaultPrevented || isModified(event)) return;
  const source = closest(event, ".symbols-outline") && sourceOf();
  if (source) {
    event.preventDefault();
    return showOutline(source);
  }
  const word = event.detail === 1 ? pointedWord(event) : undefined;
  if (!word) return;
  clickTimer = setTimeout(() => word.source.link.isConnected && getSelection()?.isCollapsed !== false && lookUp(word, false), CLICK_PAUSE);
});

document.addEventListener("pointermove", (event) => {
  clearTimeout(hoverTimer);
  if (event.pointerType !== "mouse") return;
  hoverTimer = setTimeout(() => markWord("symbols-hover", event.buttons ? undefined : pointedWord(event)), HOVER_PAUSE);
});

document.addEventListener("keydown", (event) => {
  const isPlain = !(event.ctrlKey || event.metaKey || event.altKey || event.repeat || event.defaultPrevented);
  if (event.key !== "r" || !isPlain || isTyping(event) || document.querySelector("dialog[open], details.menu[open]")) return;
  const [word, source] = [getSelection()?.isCollapsed ? undefined : selectedWord(), currentSource()];
  if (word) lookUp(word, true);
  else if (source) showOutline(source);
  else return;
  event.preventDefault();
});

document.addEventListener("keydown", (event) => {
  const symbols = closest(event, ".symbols");
  if (!symbols || event.isComposing || event.ctrlKey || event.metaKey || event.altKey) return;
  const stops = all(symbols, "input, li:not([hidden]) .symbols-link");
  const at = stops.indexOf(closest(event, ".symbols-entries li")?.querySelector("a") ?? /** @type {HTMLElement} */ (event.target));
  if (at >= 0 && event.key === "ArrowDown") stops[at + 1]?.focus();
  else if (at >= 0 && event.key === "ArrowUp") stops[at - 1]?.focus();
  else if (at === 0 && event.key === "Enter" && stops[1]?.closest(".symbols-entries")) bestEntry(stops).click();
  else return;
  event.preventDefault();
});

/** Returns the entry that has the typed name, or else the first. @param {HTMLElement[]} stops The field, and the entries that match it. */
function bestEntry([field, ...entries]) {
  const { value } = /** @type {HTMLInputElement} */ (field);
  return entries.find((entry) => entry.querySelector(".symbols-name")?.textContent === value.trim()) ?? entries[0];
}

document.addEventListener("input", (event) => {
  const [field, symbols] = [closest(event, ".symbols-find input"), closest(event, ".symbols")];
  if (!(field instanceof HTMLInputElement) || !symbols) return;
  const [typed, entries] = [field.value.trim().toLowerCase(), all(symbols, ".symbols-entries li")];
  for (const entry of entries) entry.hidden = !entry.querySelector(".symbols-name")?.textContent?.toLowerCase().includes(typed);
  for (const note of all(symbols, ".symbols-unmatched")) note.hidden = !typed || entries.some(({ hidden }) => !hidden);
});

enhance(".symbols-outline, .diff-symbols", (link) => {
  const hotkeyLabel = "Show the outline, or look up the selected name";
  Object.assign(link.dataset, { hotkeyHelp: "r", hotkeyLabel, keepAttributes: "data-hotkey-help data-hotkey-label" });
});
