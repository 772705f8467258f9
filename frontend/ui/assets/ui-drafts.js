// Keeps unsent text in the browser's storage, for each user.

import { ROOT, all, closest, create, emit, fieldsOf, formKey, isEdited, userOf } from "./ui-dom.js";
import { enhance } from "./ui-enhance.js";

/**
 * @typedef {HTMLInputElement | HTMLTextAreaElement} TextField
 * @typedef {{text: string, base: string, saved: number, form: string | null}} Draft `base` is the hash of the server's text.
 */

const PREFIX = `devflow-draft ${ROOT} `;
const LIFE_MS = 14 * 86_400_000;
const TEXT_FIELDS = ":is(textarea, input[type=text], input:not([type]))[name]:not([readonly], [autocomplete=one-time-code])";
const SECRET_NAME = /secret|token|passw|passc|passphrase|credential|authorization|signature|(^|[^a-z])(key|code|confirm)$/i;
const SECRET_FORM = ":has([type=password]), [action*='/actions/'][action*='/secrets']";
const SECRET_TEXT = /PRIVATE KEY( BLOCK)?-----|^\w+:\/\/[^/\s]+@\S*$/;

/** Uses the storage, which may be forbidden or full. @template T @param {(storage: Storage) => T} use */
function withStorage(use) {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}

/** @param {string} key @returns {Draft | undefined} */
const read = (key) => withStorage((storage) => JSON.parse(storage.getItem(key) ?? "null"));
/** @param {string} key */
const remove = (key) => withStorage((storage) => storage.removeItem(key));
const userPrefix = () => `${PREFIX}${userOf()} `;
const storedKeys = (prefix = userPrefix()) => (withStorage(Object.keys) ?? []).filter((key) => key.startsWith(prefix));

/** Returns the length and the FNV-1a hash of a text. @param {string} text */
function hash(text) {
  let sum = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193);
  return `${text.length}.${sum >>> 0}`;
}

/** @param {unknown} field @returns {field is TextField} */
const isText = (field) => field instanceof Element && field.matches(TEXT_FIELDS);

/** Returns the key of a field's draft, if it may have one. @param {TextField} field */
function keyOf(field) {
  const { form, name } = field;
  if (!userOf() || !form?.matches("[method=post], [data-draft]") || field.closest("[data-no-draft]")) return undefined;
  if (SECRET_NAME.test(name) || form.matches(SECRET_FORM)) return undefined;
  const index = fieldsOf(form).filter((other) => other.name === name).indexOf(field);
  return `${userPrefix()}${hash(formKey(form))} ${name} ${index}`;
}

/** @type {WeakMap<Element, string>} Where each field was last saved. Its key changes with the hidden fields of its form. */
const savedKeys = new WeakMap();
/** @type {WeakSet<Element>} The fields whose text did not fit into the storage. */
const unsaved = new WeakSet();

/** @param {TextField} field */
function discard(field) {
  for (const key of [savedKeys.get(field), keyOf(field)]) if (key) remove(key);
  unsaved.delete(field);
}

/** @param {TextField} field */
function save(field) {
  const key = keyOf(field);
  // An untouched field leaves the draft of another tab alone.
  if (!key || (!isEdited(field) && !savedKeys.has(field))) return;
  discard(field);
  if (!isEdited(field) || SECRET_TEXT.test(field.value)) return;
  const draft = { text: field.value, base: hash(field.defaultValue), saved: Date.now(), form: field.form?.getAttribute("data-draft") };
  savedKeys.set(field, key);
  if (!withStorage((storage) => (storage.setItem(key, JSON.stringify(draft)), true))) unsaved.add(field);
}

/** @param {TextField} field @param {string} text */
function fill(field, text) {
  field.value = text;
  emit(field, "input");
}

/** Adds a note whose buttons each put a text into the field. @param {TextField} field @param {string} message @param {Record<string, string>} choices */
function offer(field, message, choices) {
  const note = create("p", { class: "draft-note", "data-keep": "" }, message);
  for (const [label, text] of Object.entries(choices)) {
    note.appendChild(create("button", { type: "button", class: "button small" }, label)).addEventListener("click", () => {
      discard(field);
      fill(field, text);
      field.focus();
      note.remove();
    });
  }
  field.after(note);
}

/** @param {TextField} field */
function restore(field) {
  const key = keyOf(field);
  const draft = key && read(key);
  if (!draft || isEdited(field) || draft.text === field.value) return;
  if (draft.base !== hash(field.defaultValue)) {
    return offer(field, "This text has changed since your unsaved draft.", { "Use draft": draft.text, "Discard draft": field.value });
  }
  if (field.value) offer(field, "Your unsaved draft was restored.", { "Discard draft": field.value });
  for (let at = field.parentElement; at; at = at.parentElement) if (at.matches("details:not(.menu)")) at.setAttribute("open", "");
  fill(field, draft.text);
}

/** Stores the drafts of the edited fields of a form. @param {HTMLFormElement} form */
export const saveDraft = (form) => fieldsOf(form).filter(isText).forEach(save);

/** @param {HTMLFormElement} form */
export function discardDraft(form) {
  fieldsOf(form).filter(isText).forEach(discard);
  for (const note of all(form, ".draft-note")) note.remove();
}

/** Returns the `data-draft` keys of the forms that have a draft. */
export const draftKeys = () => [...new Set(storedKeys().flatMap((key) => read(key)?.form ?? []))];

/** Removes all drafts of the user. */
export const clearDrafts = () => storedKeys().forEach(remove);

for (const key of storedKeys(PREFIX)) if (Date.now() - (read(key)?.saved ?? 0) > LIFE_MS) remove(key);

// Restoring waits until the scripts of modules listen for `input`.
document.addEventListener("DOMContentLoaded", () => enhance(TEXT_FIELDS, (field) => isText(field) && restore(field)));
document.addEventListener("input", ({ target }) => isText(target) && save(target));
document.addEventListener("reset", ({ target }) => target instanceof HTMLFormElement && discardDraft(target));

document.addEventListener("click", (event) => {
  const form = closest(event, ".discard-draft, dialog [popovertarget]")?.closest("form");
  if (form) discardDraft(form);
});

addEventListener("beforeunload", (event) => {
  if (all(document, TEXT_FIELDS).some((field) => unsaved.has(field))) event.preventDefault();
});
