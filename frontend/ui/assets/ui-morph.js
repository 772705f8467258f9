// Changes an element into a newer rendering of it, and keeps what the reader has typed, opened or focused.

import { all, csrfToken, fieldsOf, formKey, isCheckable, isEdited, isField, resetField, valueOf } from "./ui-dom.js";
import { enhance } from "./ui-enhance.js";

/**
 * @typedef {object} Options
 * @property {HTMLFormElement} [submitted] The form to which the new rendering responds.
 * @property {boolean} [isAccepted] Whether the server's values replace what was typed into that form.
 */

/** @type {WeakMap<Element, boolean>} Whether the server rendered each `details` open. */
const renderedOpen = new WeakMap();
enhance("details", (details) => renderedOpen.set(details, details.hasAttribute("open")));

/** Opens or closes a `details` as the server rendered it. @param {Element} details */
export const resetDetails = (details) => details.toggleAttribute("open", renderedOpen.get(details) ?? false);

/** @param {Node} node */
const isKept = (node) => node instanceof Element && node.hasAttribute("data-keep");

/** @param {Element} element */
const hasTypedText = (element) => all(element, "textarea, input[type=text]").filter(isField).some(isEdited);

/** Returns whether an element is a changed form whose values must stay with their base or their errors. @param {Element} element */
function isBeingEdited(element) {
  return element instanceof HTMLFormElement && element.matches(":has([name=_rendered], [data-base-of], .field-error)") && fieldsOf(element).some(isEdited);
}

/** Returns an element's id, unless it holds the number of a form, which shifts. @param {Element} element */
function stableId(element) {
  const id = element.getAttribute("id");
  return !id || (isField(element) && element.name) || /^dialog-\d|-\d+-(notes|list)$/.test(id) ? null : id;
}

/** Returns the keys of the ids and forms at or below an element. @param {Element} element */
function contentKeys(element) {
  return [element, ...all(element, "[id], form")].flatMap((part) => stableId(part) ?? (part.localName === "form" ? formKey(part) : []));
}

/** @param {Element} element */
function kindOf(element) {
  if (isField(element)) return `${element.type} ${element.name} ${isCheckable(element) ? element.value : ""}`;
  return element.getAttribute("data-draft") ?? element.getAttribute("action") ?? element.getAttribute("value") ?? element.classList[0] ?? "";
}

/** @param {Element} element */
const isAnonymous = (element) => !stableId(element) && !isKept(element);

/** @type {((element: Element) => string[])[]} The keys by which children are paired, the most certain first. */
const MATCHERS = [
  (element) => [stableId(element) ?? []].flat(),
  (element) => (isAnonymous(element) ? contentKeys(element) : []),
  (element) => (isAnonymous(element) ? [kindOf(element)] : []),
  // A toggle such as "Star" changes its action, and should keep the focus.
  (element) => (isAnonymous(element) && element.matches("form:not(:has(textarea, select, input:not([type=hidden]))), button") ? [""] : []),
];

/** Returns the old child for each new one that has one, and the other old children. @param {Element} old @param {Element} next */
function pairChildren(old, next) {
  /** @type {Map<Node, Element>} */
  const pairs = new Map();
  const [unused, unpaired] = [new Set(old.children), new Set(next.children)];
  for (const matcher of MATCHERS) {
    if (!unused.size || !unpaired.size) break;
    const keysOf = (/** @type {Element} */ element) => matcher(element).map((key) => `${element.localName} ${key}`);
    /** @type {Map<string, Element[]>} */
    const candidates = new Map();
    for (const child of unused) {
      for (const key of keysOf(child)) if (!candidates.get(key)?.push(child)) candidates.set(key, [child]);
    }
    for (const child of unpaired) {
      for (const key of keysOf(child)) {
        const match = candidates.get(key)?.shift();
        if (!match || !unused.delete(match)) continue;
        pairs.set(child, match);
        unpaired.delete(child);
        break;
      }
    }
  }
  return { pairs, unused };
}

/** @param {Element} old @param {Element} next @param {Options} options */
function morphChildren(old, next, options) {
  const { pairs, unused } = pairChildren(old, next);
  for (const child of unused) if (!isKept(child)) old.removeChild(child);
  let cursor = old.firstChild;
  /** Passes the elements that scripts have added, and removes outdated text. @param {boolean} stopsAtText */
  const advance = (stopsAtText) => {
    while (cursor && (cursor instanceof Element ? unused.has(cursor) : !stopsAtText)) {
      const passed = cursor;
      cursor = cursor.nextSibling;
      if (!isKept(passed)) old.removeChild(passed);
    }
  };
  for (const child of Array.from(next.childNodes)) {
    advance(child instanceof Text);
    const match = child instanceof Text && cursor instanceof Text ? cursor : pairs.get(child);
    if (match === cursor) cursor = match.nextSibling;
    else old.insertBefore(match ?? child, cursor);
    if (match instanceof Text) {
      if (match.nodeValue !== child.nodeValue) match.nodeValue = child.nodeValue;
    } else if (match && !isKept(match)) {
      morphElement(match, /** @type {Element} */ (child), options);
    }
  }
  advance(false);
}

/** @param {Element} old @param {Element} next @param {string[]} kept */
function copyAttributes(old, next, ...kept) {
  kept.push("style", "open", "data-keep", "data-keep-attributes", ...(old.getAttribute("data-keep-attributes")?.split(" ") ?? []));
  if (old.localName === "form") kept.push("aria-busy");
  if (old === document.activeElement) kept.push("tabindex");
  for (const name of old.getAttributeNames()) if (!next.hasAttribute(name) && !kept.includes(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value && !kept.includes(name)) old.setAttribute(name, value);
}

/** @param {import("./ui-dom.js").Field} old @param {import("./ui-dom.js").Field} next @param {Options} options */
function morphField(old, next, options) {
  const [isSubmitted, value] = [old.form === options.submitted, valueOf(old)];
  // Typed text stays with the version that it is based on, so that the server notices a conflict.
  if (old.type === "hidden" && old.name !== "token" && !isSubmitted && old.form && hasTypedText(old.form)) return;
  const keepsValue = isEdited(old) && !(isSubmitted && options.isAccepted && value !== valueOf(next));
  if (keepsValue && !(old instanceof HTMLSelectElement)) return copyAttributes(old, next, "value", ...(isSubmitted ? ["checked"] : []));
  copyAttributes(old, next);
  morphChildren(old, next, options);
  if (!keepsValue) resetField(old);
  else for (const option of old.querySelectorAll("option")) option.selected = value.split("\n").includes(option.value);
}

/** Morphs `old` into `next`, which is used up. @param {Element} old @param {Element} next @param {Options} options */
export function morphElement(old, next, options = {}) {
  const { submitted = null } = options;
  const isInvolved = old.contains(submitted) || submitted?.contains(old);
  if (!isInvolved && old.localName !== "template" && old.isEqualNode(next)) return;
  if (old.localName !== next.localName) return void old.replaceWith(next);
  if (isField(old) && isField(next)) return morphField(old, next, options);
  if (!isInvolved && isBeingEdited(old)) return old.querySelector("[type=hidden][name=token]")?.setAttribute("value", csrfToken(next));
  // The button that opens a dialog refers to its new id.
  if (old.matches("dialog[open]") && !isInvolved) return void (old.id = next.id);
  if (next instanceof HTMLDetailsElement && renderedOpen.get(old) !== next.open) {
    renderedOpen.set(old, next.open);
    if (next.open || !(hasTypedText(old) || old.querySelector(".alert[data-keep]"))) resetDetails(old);
  }
  copyAttributes(old, next);
  if (old instanceof HTMLTemplateElement && next instanceof HTMLTemplateElement) old.content.replaceChildren(next.content);
  else morphChildren(old, next, options);
}
