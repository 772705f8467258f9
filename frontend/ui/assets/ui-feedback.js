// Messages for the reader: errors in forms, toasts and announcements for screen readers.

import { all, create } from "./ui-dom.js";

const TOAST_MS = 8000;

/** Screen readers only watch a region that stays in the document. */
export const announcer = create("div", { "aria-live": "polite", class: "visually-hidden", "data-keep": "" });
document.body.append(announcer);

/** @param {string} text */
export function announce(text) {
  const message = create("p", {}, text);
  announcer.replaceChildren(message);
  setTimeout(() => message.remove(), TOAST_MS);
}

/** Shows an alert above the page for a while. @param {Element} alert */
export function toast(alert) {
  document.querySelector(".toast")?.remove();
  const box = document.body.appendChild(create("div", { class: "toast", "data-keep": "" }, alert));
  setTimeout(() => box.remove(), TOAST_MS);
}

/** @type {WeakMap<Element, Element>} The error of each refused form, which may stand outside it. */
const keptErrors = new WeakMap();

/** Protects an error that the server rendered from refreshes of the page. @param {Element} form @param {Element} alert */
export function keepError(form, alert) {
  alert.setAttribute("data-keep", "");
  keptErrors.set(form, alert);
}

/** @param {Element} place */
export function clearError(place) {
  keptErrors.get(place)?.remove();
  for (const alert of all(place, ".request-error")) alert.remove();
}

/**
 * Shows an error in a form or another container. If that is out of sight or has no room, a toast shows it.
 * @param {Element | null} place
 * @param {...(Node | string)} message
 */
export function showError(place, ...message) {
  const text = create("div", { class: "sentence" }, ...message);
  text.classList.toggle("verbatim", /^\S*[./_-]\w/.test(text.textContent ?? ""));
  const alert = create("div", { class: "alert danger request-error", role: "alert", "data-keep": "" }, text);
  if (!place?.checkVisibility() || place.matches("a, button, input, textarea, table, tbody, tr, .button-group > *")) return toast(alert);
  clearError(place);
  place.insertBefore(alert, place.querySelector(":scope > .actions"));
  alert.scrollIntoView({ block: "nearest" });
}

document.addEventListener("reset", ({ target }) => target instanceof Element && clearError(target));
