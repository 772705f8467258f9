// Opens the forms for comments in place, also those that have a draft.

import { fileAt, removeNote } from "./review-threads.js";
import { all, announce, closest, discardDraft, draftKeys, enhance, load } from "./ui.js";

/** The parameters that tell one form from another. */
const SUBJECT = ["edit", "reply", "path", "line", "start", "commit"];

/** @param {string | URL} address */
function subjectOf(address) {
  const { searchParams } = new URL(address, location.href);
  return JSON.stringify(SUBJECT.map((name) => searchParams.get(name) ?? ""));
}

/** @type {Map<string, Promise<boolean>>} */
const loading = new Map();

/** Opens a form once, and returns its text area. @param {string | URL} url @param {HTMLElement} [source] What the reader pressed. */
async function open(url, source) {
  const subject = subjectOf(url);
  const find = () => all(document, ".review-form > form").find((form) => subjectOf(form.dataset.draft ?? "") === subject);
  if (!find() && !loading.has(subject)) loading.set(subject, load(url, source).finally(() => loading.delete(subject)));
  await loading.get(subject);
  const text = find()?.querySelector("textarea");
  text?.closest("details")?.setAttribute("open", "");
  if (source) text?.focus();
  return text;
}

/** Opens the form for a new thread in a file. @param {Element} file @param {Record<string, string>} place @param {HTMLElement} [source] */
export async function startThread(file, place, source) {
  const [form, updates] = [file.querySelector(".review-start"), document.getElementById("review-updates")];
  if (!(form instanceof HTMLFormElement && updates instanceof HTMLFormElement)) return undefined;
  const url = new URL(form.action);
  const fields = [...new FormData(form), ...new URL(updates.action).searchParams, ...Object.entries(place)];
  for (const [name, value] of fields) url.searchParams.set(name, String(value));
  return open(url, source);
}

/** Removes an inline form and its draft. The focus goes to where one opens it. @param {Element} part */
export function closeForm(part) {
  const box = part.closest(".review-form[data-keep]");
  const form = box?.querySelector("form");
  if (!box || !form) return;
  const [opener] = all(box.closest(".review-thread") ?? box.closest(".diff-file") ?? box, box.closest(".review-thread") ? ".review-reply-link" : ".diff-comment");
  if (box.contains(document.activeElement)) opener?.focus({ preventScroll: true });
  discardDraft(form);
  removeNote(box);
}

/** Inserts a suggestion block with the commented lines. @param {HTMLElement} button */
function suggest(button) {
  const [text, lines] = [button.closest("form")?.querySelector("textarea"), button.dataset.lines ?? ""];
  if (!text) return;
  const fence = "`".repeat(Math.max(2, ...(lines.match(/`+/g) ?? []).map((run) => run.length)) + 1);
  const block = `${/(^|\n)$/.test(text.value) ? "" : "\n"}${fence}suggestion\n${lines}${fence}\n`;
  text.focus();
  text.setSelectionRange(text.value.length, text.value.length);
  // Unlike setting the value, this can be undone.
  document.execCommand("insertText", false, block);
  const end = text.value.length - fence.length - 2;
  text.setSelectionRange(end, end);
}

document.addEventListener("click", (event) => {
  const target = closest(event, "a, button");
  if (!target || event.ctrlKey || event.metaKey) return;
  const [file, finish] = [target.closest(".diff-file"), document.getElementById("review-finish")];
  if (target.matches(".review-open")) void open(target.getAttribute("href") ?? "", target);
  else if (file && target.matches(".review-start > button")) void startThread(file, {}, target);
  else if (target.matches(".review-suggest")) suggest(target);
  else if (target.matches(".review-form[data-keep] .review-cancel")) closeForm(target);
  else if (finish && target.matches(".review-finish-link")) finish.click();
  else return;
  event.preventDefault();
});

document.addEventListener("keydown", (event) => {
  const text = closest(event, ".review-form textarea");
  if (event.key === "Escape" && text instanceof HTMLTextAreaElement && text.value === text.defaultValue) closeForm(text);
});

document.addEventListener("ui:success", (event) => {
  const text = closest(event, ".review-form")?.querySelector("textarea");
  if (!text) return;
  announce("The comment was saved.");
  // What was typed while the form was under way stays.
  if (text.value === text.defaultValue) closeForm(text);
});

document.addEventListener("ui:update", () => {
  const isReviewing = String(document.querySelector("#review-pending > *, .review-finishing") !== null);
  for (const part of all(document, "[data-reviewing]")) part.hidden = part.dataset.reviewing !== isReviewing;
});

/** Opens the forms of this page that have drafts. */
function reopenDrafts() {
  for (const key of draftKeys().filter((key) => key.includes("/files/comment?"))) {
    const { pathname, searchParams } = new URL(key, location.href);
    const link = all(document, ".review-open").map((link) => link.getAttribute("href") ?? "").find((href) => subjectOf(href) === subjectOf(key));
    const file = fileAt(searchParams.get("path"));
    if (link) void open(link);
    else if (file && `${location.pathname}/comment`.endsWith(pathname)) void startThread(file, Object.fromEntries(searchParams));
  }
}

enhance("#review-pending", reopenDrafts);
