// Runs a script's set-up for each of its elements, whenever one enters the document.

import { all } from "./ui-dom.js";

/**
 * @typedef {(element: HTMLElement, signal: AbortSignal) => unknown} SetUp
 * @typedef {{selector: string, setUp: SetUp, active: Map<HTMLElement, AbortController>}} Enhancer
 */

/** With more new elements than this, one search of the document is faster than one of each. */
const MOST_ROOTS = 100;

/** @type {Enhancer[]} */
const enhancers = [];

/** @param {Enhancer} enhancer @param {HTMLElement} root */
function start({ selector, setUp, active }, root) {
  for (const element of [...(root.matches(selector) ? [root] : []), ...all(root, selector)]) {
    if (active.has(element) || !element.isConnected) continue;
    const controller = new AbortController();
    active.set(element, controller);
    try {
      setUp(element, controller.signal);
    } catch (error) {
      reportError(error);
    }
  }
}

/** @param {HTMLElement[]} roots */
function update(roots) {
  for (const { selector, active } of enhancers) {
    for (const [element, controller] of active) {
      if (element.isConnected && element.matches(selector)) continue;
      active.delete(element);
      controller.abort();
    }
  }
  for (const enhancer of enhancers) for (const root of roots) start(enhancer, root);
}

const observer = new MutationObserver((records) => {
  const added = records.flatMap((record) => Array.from(record.addedNodes)).filter((node) => node instanceof HTMLElement);
  update(added.length > MOST_ROOTS ? [document.body] : added);
});
observer.observe(document.body, { childList: true, subtree: true });

/** Catches up with all changes at once, including those of attributes. */
export function enhanceDocument() {
  observer.takeRecords();
  update([document.body]);
}

/**
 * Calls `setUp` once for each matching element, now or later. Its signal aborts when the element is gone.
 * @param {string} selector
 * @param {SetUp} setUp
 */
export function enhance(selector, setUp) {
  const enhancer = { selector, setUp, active: new Map() };
  enhancers.push(enhancer);
  start(enhancer, document.body);
}
