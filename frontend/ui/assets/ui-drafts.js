// Keeps unsent text in the browser's storage, for each user.

import { ROOT, all, closest, create, emit, fieldsOf, formKey, isEdited, userOf } from "./ui-dom.js";
import { enhance } from "./ui-enhance.js";

/**
 * @typedef {HTMLInputElement | HTMLTextAreaElement} TextField
 * @typedef {Record<string, string>} Bases The values by which the server knows what a text was written against.
 *
 * @typedef {object} Draft
 * @property {string} text
 * @property {string} base The hash of the server's text.
 * @property {Bases} [bases]
 * @property {number} saved
 * @property {string | null} form
 * @property {string} [page] The path and query of the page.
 * @property {string} [title] The title of the page.
 * @property {string} [label] The label of the field.
 */

const PREFIX = `devflow-draft ${ROOT} `;
const LIFE_MS = 14 * 86_400_000;
export const TEXT_FIELDS = ":is(textarea, input[type=text], input:not([type]))[name]:not([readonly], [autocomplete=one-time-code])";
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
export const read = (key) => withStorage((storage) => JSON.parse(storage.getItem(key) ?? "null"));
/** @param {string} key */
const remove = (key) => withStorage((storage) => storage.removeItem(key));
/** Returns whether the draft was stored. @param {string} key @param {Draft} draft */
export const write = (key, draft) => withStorage((storage) => (storage.setItem(key, JSON.stringify(draft)), true)) ?? false;
export const currentPage = () => location.pathname + location.search;
const userPrefix = () => `${PREFIX}${userOf()} `;
export const storedKeys = (prefix = userPrefix()) => (withStorage(Object.keys) ?? []).filter((key) => key.startsWith(prefix));

/** Returns the length and the FNV-1a hash of a text. @param {string} text */
function hash(text) {
  let sum = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) sum = Math.imul(sum ^ text.charCodeAt(at), 0x01000193);
  return `${text.length}.${sum >>> 0}`;
}

/** @param {unknown} field @returns {field is TextField} */
export const isText = (field) => field instanceof Element && field.matches(TEXT_FIELDS);

/** Returns the key of a field's draft, if it may have one. @param {TextField} field */
export function keyOf(field) {
  const { form, name } = field;
  if (!userOf() || !form?.matches("[method=post], [data-draft]") || field.closest("[data-no-draft]")) return undefined;
  if (SECRET_NAME.test(name) || form.matches(SECRET_FORM)) return undefined;
  const index = fieldsOf(form).filter((other) => other.name === name).indexOf(field);
  return `${userPrefix()}${hash(formKey(form))} ${name} ${index}`;
}

/** The hidden field of an edit form that has the base of each field, as a query string. */
const RENDERED = "_rendered";

/** Returns the hidden fields that hold a field's base. @param {TextField} field */
function baseFields({ form, name }) {
  const hidden = form ? fieldsOf(form).filter((other) => other.type === "hidden") : [];
  return hidden.filter((other) => other.dataset.baseOf === name || other.name === RENDERED || (other.name === "version" && name === "body"));
}

/** @param {TextField} field @returns {Bases} */
function basesOf(field) {
  const entries = baseFields(field).map(({ name, value }) => [name, name === RENDERED ? new URLSearchParams(value).get(field.name) : value]);
  return Object.fromEntries(entries.filter(([, value]) => value !== null));
}

/** Without its base, an older text would undo what others have changed since. @param {TextField} field @param {Bases} bases */
function setBases(field, bases = {}) {
  for (const hidden of baseFields(field).filter(({ name }) => name in bases)) {
    if (hidden.name === RENDERED) {
      const rendered = new URLSearchParams(hidden.value);
      rendered.set(field.name, bases[RENDERED]);
      hidden.value = rendered.toString();
    } else {
      hidden.value = bases[hidden.name];
    }
  }
}

/** @type {WeakMap<Element, {key: string, draft: Draft}>} What each field last saved. Its key changes with the hidden fields of its form. */
export const lastSaved = new WeakMap();
/** @type {WeakSet<Element>} The fields whose text did not fit into the storage. */
const unsaved = new WeakSet();
/** @type {WeakMap<Element, HTMLElement>} */
const notes = new WeakMap();

/** @param {TextField} field */
export function discard(field) {
  for (const key of [lastSaved.get(field)?.key, keyOf(field)]) if (key) remove(key);
  lastSaved.delete(field);
  unsaved.delete(field);
}

/** Stores a field's text. @param {TextField} field @param {string} key @param {Omit<Draft, "text" | "saved">} details */
export function store(field, key, details) {
  const draft = { ...details, text: field.value, saved: Date.now() };
  lastSaved.set(field, { key, draft });
  unsaved.delete(field);
  if (SECRET_TEXT.test(draft.text)) remove(key);
  else if (!write(key, draft)) unsaved.add(field);
}

/** @param {TextField} field */
function save(field) {
  const key = keyOf(field);
  // An untouched field leaves the draft of another tab alone.
  if (!key || (!isEdited(field) && !lastSaved.has(field))) return;
  // After Back, the browser may put the text into a newer form by itself.
  const earlier = lastSaved.has(field) ? undefined : read(key);
  if (earlier?.text === field.value) setBases(field, earlier.bases);
  discard(field);
  if (!isEdited(field)) return;
  store(field, key, {
    base: hash(field.defaultValue),
    bases: basesOf(field),
    form: field.form?.getAttribute("data-draft") ?? null,
    page: currentPage(),
    title: document.title,
    label: field.ariaLabel ?? field.labels?.[0]?.firstChild?.textContent?.trim(),
  });
}

/** @typedef {Pick<Draft, "text" | "bases">} Version */

/** @param {TextField} field @param {Version} version */
function fill(field, { text, bases }) {
  setBases(field, bases);
  field.value = text;
  emit(field, "input");
}

/** Adds a note whose buttons each put a text into the field. @param {TextField} field @param {string} message @param {Record<string, Version>} choices */
function offer(field, message, choices) {
  const note = create("p", { class: "draft-note", "data-keep": "" }, message);
  for (const [label, version] of Object.entries(choices)) {
    note.appendChild(create("button", { type: "button", class: "button small" }, label)).addEventListener("click", () => {
      discard(field);
      fill(field, version);
      field.focus();
      note.remove();
    });
  }
  notes.get(field)?.remove();
  notes.set(field, note);
  // Below a tall field, the note would be out of sight.
  if (Number(field.getAttribute("rows")) > 10) field.before(note);
  else field.after(note);
}

/** Fills a field with its draft, or offers that if the server's text has changed. @param {TextField} field */
export function restore(field) {
  const key = keyOf(field);
  const draft = key && read(key);
  if (draft && draft.text === field.value) return save(field);
  if (!draft || isEdited(field)) return;
  const rendered = { text: field.value, bases: basesOf(field) };
  for (let at = field.parentElement; at; at = at.parentElement) if (at.matches("details:not(.menu)")) at.setAttribute("open", "");
  if (draft.base !== hash(field.defaultValue)) {
    return offer(field, "This text has changed since your unsaved draft.", { "Use draft": draft, "Discard draft": rendered });
  }
  if (field.value) offer(field, "Your unsaved draft was restored.", { "Discard draft": rendered });
  fill(field, draft);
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

// The lines for a conflict are only shown, and used, with their radio button.
document.addEventListener("input", ({ target }) => {
  const choice = isText(target) && isEdited(target) && target.closest(".conflict")?.querySelector("input[value=text]");
  if (choice instanceof HTMLInputElement) choice.checked = true;
});

document.addEventListener("click", (event) => {
  const form = closest(event, ".discard-draft, dialog [popovertarget]")?.closest("form");
  if (form) discardDraft(form);
});

addEventListener("beforeunload", (event) => {
  if (all(document, TEXT_FIELDS).some((field) => unsaved.has(field))) event.preventDefault();
});
