// Enhancements for the pages of a repository's code: line ranges, shortcuts and live filters.

import { announce, closest, copyText, enhance, showError } from "./ui.js";

/** How long a copy button shows its check mark, in milliseconds. */
const COPIED_PAUSE = 1500;

/** The time without typing after which a filter is applied, in milliseconds. */
const TYPING_PAUSE = 120;

/** @returns {[number, number] | null} The lines that the address selects. */
function selectedLines() {
  const match = /^#L(\d+)(?:C\d+)?(?:-L?(\d+)(?:C\d+)?)?$/.exec(location.hash);
  return match ? [Number(match[1]), Number(match[2] ?? match[1])] : null;
}

/** @param {boolean} scroll Whether to bring the selected lines into view. */
function showSelection(scroll) {
  const lines = selectedLines();
  const [first, last] = lines ? [Math.min(...lines), Math.max(...lines)] : [0, 0];
  document.querySelector(".code-lines")?.classList.toggle("has-selection", lines !== null);
  for (const row of document.querySelectorAll(".code-lines tr[id]")) {
    const number = Number(row.id.slice(1));
    row.classList.toggle("selected", first <= number && number <= last);
  }
  for (const link of document.querySelectorAll("a.keeps-lines, a#permalink")) {
    if (link instanceof HTMLAnchorElement) link.hash = location.hash;
  }
  if (scroll && lines) document.getElementById(`L${first}`)?.scrollIntoView();
}

/**
 * Replaces an element by its counterpart on this page with one query parameter changed, as one types.
 * @param {HTMLInputElement} input
 * @param {string} parameter
 * @param {string} selector
 * @returns {() => Promise<void>} A function that does so at once.
 */
function filterLive(input, parameter, selector) {
  let timer = 0;
  const update = async () => {
    clearTimeout(timer);
    if (!input.isConnected) return;
    const text = input.value;
    const url = new URL(location.href);
    url.searchParams.set(parameter, text);
    const response = await fetch(url).catch(() => null);
    if (!response?.ok) return;
    const fresh = new DOMParser().parseFromString(await response.text(), "text/html").querySelector(selector);
    if (!fresh || !input.isConnected || input.value !== text) return;
    document.querySelector(selector)?.replaceWith(fresh);
    const note = input.parentElement?.querySelector(".menu-empty");
    if (note instanceof HTMLElement) note.hidden = fresh.childElementCount > 0;
  };
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(update, TYPING_PAUSE);
  });
  return update;
}

/**
 * @param {HTMLInputElement} input
 * @param {AbortSignal} signal
 */
function enhanceFileFinder(input, signal) {
  const update = filterLive(input, "q", "#found-files");
  const links = () => [...document.querySelectorAll("#found-files a")].filter((link) => link instanceof HTMLElement);
  input.form?.addEventListener("submit", async (event) => {
    event.preventDefault();
    await update();
    links()[0]?.click();
  });
  document.addEventListener("keydown", (event) => {
    const stops = [input, ...links()];
    const current = stops.findIndex((stop) => stop === event.target);
    if (current < 0 || (event.key !== "ArrowDown" && event.key !== "ArrowUp")) return;
    event.preventDefault();
    stops[current + (event.key === "ArrowDown" ? 1 : -1)]?.focus();
  }, { signal });
}

document.addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest(".code-lines tr[id] .line-number a") : null;
  if (!link || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  const line = Number(link.textContent);
  const anchor = event.shiftKey ? selectedLines()?.[0] : undefined;
  const range = anchor && anchor !== line ? `${Math.min(anchor, line)}-L${Math.max(anchor, line)}` : line;
  history.replaceState(history.state, "", `#L${range}`);
  showSelection(false);
});

document.addEventListener("click", (event) => {
  const permalink = closest(event, "a#permalink");
  if (!(permalink instanceof HTMLAnchorElement)) return;
  event.preventDefault();
  history.replaceState(history.state, "", permalink.pathname + location.search + location.hash);
});

/**
 * @param {string} url
 * @param {string | undefined} encoding
 */
async function copyFile(url, encoding) {
  const text = fetch(url).then(async (response) => {
    if (!response.ok) throw new Error(response.statusText);
    return new TextDecoder(encoding).decode(await response.arrayBuffer());
  });
  if (!navigator.clipboard?.write) return copyText(await text);
  // Safari allows copying only if it starts during the click.
  const blob = text.then((content) => new Blob([content], { type: "text/plain" }));
  await navigator.clipboard.write([new ClipboardItem({ "text/plain": blob })]);
  announce("Copied");
}

document.addEventListener("click", async (event) => {
  const button = closest(event, "[data-copy-file]");
  const raw = button?.parentElement?.querySelector(".raw-file");
  if (!button || !(raw instanceof HTMLAnchorElement)) return;
  try {
    await copyFile(raw.href, button.dataset.copyFile);
  } catch {
    return showError(button, "The file could not be copied. Use “Raw” instead.");
  }
  button.classList.add("copied");
  setTimeout(() => button.classList.remove("copied"), COPIED_PAUSE);
});

addEventListener("hashchange", () => showSelection(true));
document.addEventListener("ui:navigate", () => location.hash && showSelection(true));
document.addEventListener("ui:update", () => location.hash && showSelection(false));
if (location.hash) showSelection(true);

enhance("#file-finder", (input, signal) => {
  if (input instanceof HTMLInputElement) enhanceFileFinder(input, signal);
});

enhance(".ref-switcher[data-partial] .menu-filter", (input) => {
  if (input instanceof HTMLInputElement) filterLive(input, "ref_filter", ".ref-switcher .menu-items");
});

enhance(".ref-switcher summary", (summary) => {
  Object.assign(summary.dataset, { hotkey: "w", hotkeyLabel: "Switch branch or tag", keepAttributes: "data-hotkey data-hotkey-label" });
});
