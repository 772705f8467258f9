// Helpers for elements and fields.
//
// A field hides the property of its form that has its name, such as `id`, `action` or `remove`. So the layer reads
// attributes, and changes the tree through parents.

/** @typedef {HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement} Field */

/**
 * Returns the nearest element at or above an event's target that matches a selector.
 * @param {Event} event
 * @param {string} selector
 * @returns {HTMLElement | null}
 */
export function closest(event, selector) {
  return event.target instanceof Element ? event.target.closest(selector) : null;
}

/**
 * @param {ParentNode} parent
 * @param {string} selector
 * @returns {HTMLElement[]}
 */
export function all(parent, selector) {
  return Array.from(/** @type {NodeListOf<HTMLElement>} */ (parent.querySelectorAll(selector)));
}

/** @param {string} tag @param {Record<string, string>} attributes @param {...(Node | string)} children */
export function create(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** @param {EventTarget} target @param {string} type */
export const emit = (target, type) => target.dispatchEvent(new Event(type, { bubbles: true }));

/** Returns whether a key goes to a field that takes text. @param {Event} event */
export const isTyping = (event) => closest(event, "input:not([type=checkbox], [type=radio]), textarea, select, [contenteditable]") !== null;

/** The path of the front page, with a trailing slash. */
export const ROOT = new URL("../../..", import.meta.url).pathname;

/** Returns the id of the signed-in user. */
export const userOf = (page = document) => page.documentElement.dataset.user;

/** @param {ParentNode} page */
export const csrfToken = (page = document) => page.querySelector("input[type=hidden][name=token]")?.getAttribute("value") ?? "";

/** @param {unknown} node @returns {node is Field} */
export const isField = (node) => node instanceof HTMLInputElement || node instanceof HTMLTextAreaElement || node instanceof HTMLSelectElement;

/** @param {HTMLFormElement} form */
export const fieldsOf = (form) => Array.from(form.elements).filter(isField);

/** @param {Element} field */
export const isCheckable = (field) => field.matches("[type=checkbox], [type=radio]");

/** Returns what a field holds, for comparisons. @param {Field} field */
export function valueOf(field) {
  if (field instanceof HTMLSelectElement) return Array.from(field.selectedOptions, (option) => option.value).join("\n");
  return isCheckable(field) ? String(field.matches(":checked")) : field.value;
}

/** Returns whether a field differs from what the server rendered. @param {Field} field */
export function isEdited(field) {
  if (field instanceof HTMLSelectElement) {
    const options = Array.from(field.options);
    if (!field.multiple && !options.some((option) => option.defaultSelected)) return field.selectedIndex > 0;
    return options.some((option) => option.selected !== option.defaultSelected);
  }
  return isCheckable(field) ? field.matches(":checked") !== field.hasAttribute("checked") : field.value !== field.defaultValue;
}

/** Gives a field the value that the server rendered. @param {Field} field */
export function resetField(field) {
  if (!isEdited(field)) return;
  if (field instanceof HTMLSelectElement) for (const option of field.options) option.selected = option.defaultSelected;
  else if (field instanceof HTMLInputElement && isCheckable(field)) field.checked = field.defaultChecked;
  else field.value = field.defaultValue;
}

/** Hidden fields that differ between two renderings of one form. */
const VOLATILE = /^(token|_\w+|back|redirect_to|\w*version|old-.+)$/;

/** Returns what tells a form from all others on the site. @param {Element} form */
export function formKey(form) {
  const hidden = all(form, "input[type=hidden]:not([data-base-of])").map((field) => [field.getAttribute("name") ?? "", field.getAttribute("value")]);
  const fields = hidden.filter(([name]) => !VOLATILE.test(name ?? ""));
  return form.getAttribute("data-draft") ?? JSON.stringify([form.getAttribute("action") || location.pathname, fields]);
}

/** Focuses any element, without scrolling. @param {HTMLElement} element */
export function moveFocus(element) {
  if (element.tabIndex < 0) element.tabIndex = -1;
  element.focus({ preventScroll: true });
}
