// Shows drafts whose form is gone, such as a reply to a deleted thread, and hands them back if it returns.

import { ROOT, all, create, isEdited } from "./ui-dom.js";
import { TEXT_FIELDS, currentPage, discard, isText, keyOf, lastSaved, read, restore, store, storedKeys, write } from "./ui-drafts.js";
import { enhance } from "./ui-enhance.js";
import { announce } from "./ui-feedback.js";

/**
 * @typedef {import("./ui-drafts.js").Draft} Draft
 * @typedef {import("./ui-drafts.js").TextField} TextField
 * @typedef {{parent: HTMLElement, child: Element, next: Element | null}} Place
 */

/** The time that the scripts of modules get to open the forms that have drafts. */
const REOPEN_MS = 1000;
const GONE = "Its form is no longer on this page.";
const LAST_PAGE = `devflow-last-page ${ROOT}`;

/** @type {WeakMap<Element, Place[]>} Where a field and its ancestors were, up to `main`. */
const places = new WeakMap();
/** @type {Element | undefined} The control that had the focus last. An update moves a lost focus to a container. */
let lastFocused;

const textFields = () => all(document, TEXT_FIELDS).filter(isText);

/** @param {Element} field */
function rememberPlace(field) {
  const found = [];
  for (let child = field; child.parentElement && child.localName !== "main"; child = child.parentElement) {
    found.push({ parent: child.parentElement, child, next: child.nextElementSibling });
  }
  places.set(field, found);
}

/** Shows a draft in a card, and returns its text area. @param {string} key @param {Draft} draft @param {Node | string} hint @param {Place} [place] */
function show(key, draft, hint, place) {
  const label = `Unsent text${draft.label ? `: ${draft.label}` : ""}`;
  const rows = String(Math.min(draft.text.split("\n").length + 2, 12));
  const area = /** @type {HTMLTextAreaElement} */ (create("textarea", { name: "unsent", rows, "aria-label": label }));
  const [copy, close] = ["Copy", "Discard"].map((text) => create("button", { type: "button", class: "button small" }, text));
  const header = create("header", {}, create("strong", {}, label), create("span", { class: "grow faint" }, hint), copy, close);
  const card = create("section", { class: "card unsent", "data-keep": "" }, header, create("div", { class: "inside" }, area));
  area.value = draft.text;
  lastSaved.set(area, { key, draft });
  area.addEventListener("input", () => store(area, key, draft));
  copy.addEventListener("click", () => (copy.dataset.copy = area.value));
  close.addEventListener("click", () => (discard(area), card.remove()));
  if (!place) document.querySelector("main")?.prepend(card);
  else if (place.child.parentNode === place.parent) place.parent.insertBefore(card, place.child.nextSibling);
  else place.parent.insertBefore(card, place.next?.parentNode === place.parent ? place.next : null);
  rememberPlace(area);
  return area;
}

/** @param {TextField} from @param {TextField} to */
function moveCaret(from, to) {
  to.focus({ preventScroll: true });
  to.setSelectionRange(from.selectionStart, from.selectionEnd);
}

/** Keeps the text of a field that was removed, near its place. @param {TextField} field */
function rescue(field) {
  const saved = lastSaved.get(field);
  const remaining = places.get(field)?.filter(({ parent }) => document.querySelector("main")?.contains(parent));
  // After a navigation, no ancestor remains.
  if (!saved || !remaining?.length || field.isConnected || !isEdited(field) || !field.value.trim()) return;
  const hasRoom = (/** @type {Place} */ { parent }) =>
    parent.matches("main, div, section, article, li, td") && !parent.closest("form, details.menu, dialog") && parent.checkVisibility();
  const hadFocus = lastFocused === field && !document.activeElement?.matches("a, button, input, select, textarea, summary");
  const area = show(saved.key, { ...saved.draft, text: field.value }, GONE, remaining.find(hasRoom));
  store(area, saved.key, saved.draft);
  if (hadFocus) moveCaret(field, area);
  handBack();
  if (area.isConnected) announce(`Your unsent text was kept. ${GONE}`);
  if (area.isConnected && hadFocus) area.scrollIntoView({ block: "nearest" });
}

/** Removes the cards whose drafts have a form again. */
function handBack() {
  for (const area of all(document, ".unsent textarea").filter(isText)) {
    const key = lastSaved.get(area)?.key;
    const field = key && textFields().find((other) => keyOf(other) === key);
    if (!field) continue;
    restore(field);
    const isOffered = !isEdited(field) && read(key)?.text === area.value;
    if (field.value !== area.value && !isOffered) continue;
    if (document.activeElement === area) moveCaret(area, field);
    lastSaved.delete(area);
    area.closest(".unsent")?.remove();
  }
}

/** Returns the stored drafts that no field of this page has, the oldest first. */
function draftsWithoutField() {
  const shown = new Set(textFields().flatMap((field) => [keyOf(field), lastSaved.get(field)?.key]));
  const drafts = storedKeys().flatMap((key) => {
    const draft = shown.has(key) ? undefined : read(key);
    return draft?.text.trim() ? [{ key, draft }] : [];
  });
  return drafts.sort((one, other) => one.draft.saved - other.draft.saved);
}

/** Moves drafts to the page to which a reload was redirected, as after a transfer or rename. */
function followRedirect() {
  const [load] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  const from = load?.type === "reload" && load.redirectCount > 0 && sessionStorage.getItem(LAST_PAGE);
  for (const { key, draft } of from ? draftsWithoutField() : []) if (draft.page === from) write(key, { ...draft, page: currentPage() });
}

/** Lets the account menu show the drafts of other pages, which may not exist any more. @param {HTMLElement} signOut @param {AbortSignal} signal */
function addMenuItem(signOut, signal) {
  const [menu, button] = [signOut.closest("details"), create("button", { type: "button", class: "button", "data-keep": "" })];
  menu?.addEventListener("toggle", () => {
    const count = draftsWithoutField().length;
    button.textContent = `Unsent drafts (${count})`;
    if (count) signOut.after(button);
    else button.remove();
  }, { signal });
  button.addEventListener("click", () => {
    menu?.removeAttribute("open");
    const link = (/** @type {Draft} */ { page, title }) => (page ? create("a", { href: location.origin + page }, title ?? page) : "");
    draftsWithoutField().map(({ key, draft }) => show(key, draft, link(draft))).at(-1)?.focus();
  });
}

document.addEventListener("input", ({ target }) => isText(target) && rememberPlace(target));
document.addEventListener("focusin", ({ target }) => target instanceof HTMLElement && target.tabIndex >= 0 && (lastFocused = target));
document.addEventListener("ui:update", handBack);

// Where the storage is forbidden, there are no drafts either.
addEventListener("pagehide", () => storedKeys().length && sessionStorage.setItem(LAST_PAGE, currentPage()));

document.addEventListener("DOMContentLoaded", () => {
  if (storedKeys().length) followRedirect();
  enhance(TEXT_FIELDS, (field, signal) => {
    queueMicrotask(handBack);
    // The listeners of `ui:update` may still put the field back.
    signal.addEventListener("abort", () => queueMicrotask(() => isText(field) && rescue(field)));
  });
  enhance("main", (_, signal) => {
    setTimeout(() => {
      for (const { key, draft } of signal.aborted ? [] : draftsWithoutField()) if (draft.page === currentPage()) show(key, draft, GONE);
    }, REOPEN_MS);
  });
  enhance(`.menu-items > form[action="${ROOT}logout"]`, addMenuItem);
});
