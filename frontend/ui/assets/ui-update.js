// Puts pages and fragments from the server into the document.

import { all, emit, moveFocus } from "./ui-dom.js";
import { enhanceDocument } from "./ui-enhance.js";
import { announcer, toast } from "./ui-feedback.js";
import { morphElement } from "./ui-morph.js";

/** @type {[string, InsertPosition][]} */
const PLACES = [["data-before", "beforebegin"], ["data-after", "afterend"], ["data-append", "beforeend"]];

/** Returns a function that gives a lost focus back to its element, or to the nearest ancestor that is left. */
export function rememberFocus() {
  /** @type {HTMLElement[]} */
  const path = [];
  for (let at = document.activeElement; at instanceof HTMLElement && at !== document.body; at = at.parentElement) path.push(at);
  return () => {
    if (document.activeElement !== document.body) return;
    const nearest = path.find((element) => element.checkVisibility());
    if (nearest) moveFocus(nearest);
  };
}

/** Makes a change, and tells the scripts of modules. @param {() => void} change */
export function update(change) {
  const restoreFocus = rememberFocus();
  change();
  enhanceDocument();
  restoreFocus();
  emit(document, "ui:update");
}

/** @param {Element} old @param {Element} next */
export const morph = (old, next) => update(() => morphElement(old, next));

/** @param {Document} page */
function adoptHead(page) {
  document.title = page.title;
  delete document.documentElement.dataset.user;
  Object.assign(document.documentElement.dataset, page.documentElement.dataset);
}

/** Replaces all elements by those of another page. @param {Document} page @param {() => void} position Sets the scroll and the focus. */
export function replacePage(page, position) {
  update(() => {
    adoptHead(page);
    for (const child of Array.from(document.body.childNodes)) if (child !== announcer) document.body.removeChild(child);
    document.body.prepend(...page.body.childNodes);
    position();
  });
  emit(document, "ui:navigate");
}

/** Returns whether the page's own script holds state that a morph would corrupt. */
export const forbidsMorph = () => document.querySelector("[data-no-morph]") !== null;

/** Shows a newer rendering of this page. @param {Document} page @param {import("./ui-morph.js").Options} [options] */
export function morphPage(page, options) {
  const [flash, top] = [page.getElementById("flash"), scrollY];
  const isTopHidden = (document.querySelector("main")?.getBoundingClientRect().top ?? 0) < 0;
  if (isTopHidden) flash?.remove();
  if (forbidsMorph()) {
    replacePage(page, () => scrollTo({ top }));
  } else {
    adoptHead(page);
    update(() => morphElement(document.body, page.body, options));
  }
  if (isTopHidden && flash?.firstElementChild) toast(flash.firstElementChild);
}

/** Updates, inserts or removes the top-level elements of `html`. @param {string} html @param {import("./ui-morph.js").Options} [options] */
export function applyFragment(html, options) {
  update(() => {
    for (const next of parseFragment(html)) {
      const old = document.getElementById(next.getAttribute("id") ?? "");
      const place = PLACES.find(([name]) => next.hasAttribute(name));
      if (next.hasAttribute("data-remove")) old?.parentNode?.removeChild(old);
      else if (old) morphElement(old, next, options);
      else if (place) document.getElementById(next.getAttribute(place[0]) ?? "")?.insertAdjacentElement(place[1], next);
    }
  });
}

/** Returns the top-level elements. Each is parsed on its own, because table rows and other elements do not mix. @param {string} html */
function parseFragment(html) {
  const elements = [];
  let [start, depth, outer] = [0, 0, ""];
  // The server escapes angle brackets in text and attributes.
  for (const { 0: tag, 1: slash, 2: name, index } of html.matchAll(/<(\/?)([\w-]+)[^>]*>/g)) {
    if (depth === 0) [start, outer] = [index, name];
    if (name !== outer) continue;
    if (!/^(input|img|hr|br)$/.test(name)) depth += slash ? -1 : 1;
    if (depth > 0) continue;
    const { content } = Object.assign(document.createElement("template"), { innerHTML: html.slice(start, index + tag.length) });
    for (const fallback of all(content, "noscript")) fallback.replaceChildren();
    elements.push(...content.children);
  }
  return elements;
}
