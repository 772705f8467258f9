// Submits forms without a page load. A form is posted once: no failure makes the script send it again.

import { ROOT, all, closest, create, csrfToken, emit, fieldsOf, formKey, resetField, userOf, valueOf } from "./ui-dom.js";
import { clearDrafts, discardDraft, saveDraft } from "./ui-drafts.js";
import { clearError, keepError, showError } from "./ui-feedback.js";
import { morphElement, resetDetails } from "./ui-morph.js";
import { addressOf, follow, holdRefreshes, refresh, setAddress, showPage, watchDeparture } from "./ui-navigation.js";
import { OFFLINE, errorOf, get, isPageAddress, loadFully, needsFullLoad, request, usablePage, withProgress } from "./ui-request.js";
import { applyFragment, forbidsMorph, morphPage, rememberFocus, update } from "./ui-update.js";

/**
 * @typedef {import("./ui-request.js").Reply} Reply
 * @typedef {Map<import("./ui-dom.js").Field, string>} Values
 */

const SUBMISSION_FIELD = "_submission";

/** @type {WeakMap<Element, string>} An id lasts until a success, so the server recognises a retry after a lost response. */
const submissionIds = new WeakMap();
/** Signing in again, in any tab, changes the CSRF token. */
let mayHaveOldToken = false;
/** The numbers of the last result that was requested, and of the last that was shown. */
let [lastRequested, lastShown] = [0, 0];

/** Returns an attribute that the button may override. @param {Element} form @param {Element | null} button @param {string} name */
const setting = (form, button, name) => button?.getAttribute(`form${name}`) ?? form.getAttribute(name) ?? "";

/** Returns whether the browser posts a form, as for signing in and giving consent. @param {Element} form */
const isNative = (form) => !userOf() || needsFullLoad(form) || form.closest(".narrow") !== null;

/** Encodes fields as the browser does. @param {FormData} data */
function urlEncode(data) {
  return new URLSearchParams(Array.from(data, ([name, value]) => [name, value instanceof File ? value.name : value.replace(/\r?\n/g, "\r\n")]));
}

async function renewToken() {
  const { page } = await get(new URL(`${ROOT}-/theme`, location.href), { isBackground: true });
  if (!page || userOf(page) !== userOf()) return;
  for (const field of all(document, "input[type=hidden][name=token]")) field.setAttribute("value", csrfToken(page));
  mayHaveOldToken = false;
}

/** @param {HTMLFormElement} form @param {HTMLElement | null} button @param {URL} url */
async function send(form, button, url) {
  const [fields, data] = [new FormData(form, button), new FormData()];
  const id = submissionIds.get(form) ?? crypto.getRandomValues(new Uint32Array(4)).join("-");
  submissionIds.set(form, id);
  if (mayHaveOldToken) await renewToken();
  // The server reads these two before any file, so the id must change with the files.
  data.set("token", csrfToken());
  const files = [...fields.values()].flatMap((value) => (value instanceof File && value.name ? [value.size, value.lastModified] : []));
  data.set(SUBMISSION_FIELD, [id, ...files].join("-"));
  for (const [name, value] of fields) if (name !== "token" && name !== SUBMISSION_FIELD) data.append(name, value);
  const body = setting(form, button, "enctype") === "multipart/form-data" ? data : urlEncode(data);
  return request(url, { method: "POST", body, wantsFragment: [form, button].some((part) => part?.hasAttribute("data-fragment")) });
}

/** @param {Reply} reply */
function isSignedOut({ redirect, url, page, response }) {
  return (redirect ?? url).pathname === `${ROOT}login` || (page !== undefined && !userOf(page) && [401, 403, 404].includes(response.status));
}

/** Returns the rendering of a form in another page. @param {HTMLFormElement} form @param {Document} page */
function counterpart(form, page) {
  const forms = Array.from(page.forms).filter((other) => other.getAttribute("action") === form.getAttribute("action"));
  return forms.find((other) => formKey(other) === formKey(form)) ?? (forms.length === 1 ? forms[0] : undefined);
}

/** Shows why the server refused a form. @param {HTMLFormElement} form @param {Reply} reply */
function showRefusal(form, reply) {
  mayHaveOldToken ||= reply.response.status === 403 || isSignedOut(reply);
  if (isSignedOut(reply)) {
    const link = create("a", { href: `${ROOT}login`, target: "_blank" }, "Sign in in a new tab");
    return showError(form, "Your session has ended. ", link, ", then send this again.");
  }
  const [message, page, options] = [errorOf(reply), usablePage(reply), { submitted: form }];
  const next = page && form.isConnected && !forbidsMorph() ? counterpart(form, page) : undefined;
  if (reply.fragment !== undefined && form.isConnected) return applyFragment(reply.fragment, options);
  if (!page || !next) return showError(form, message);
  page.getElementById("flash")?.remove();
  // The page may explain a conflict outside the form. A page that has only this form must not replace the others.
  const isSamePage = page.title === document.title;
  const known = all(document, ".alert");
  if (isSamePage) morphPage(page, options);
  else if (next.className === form.className) update(() => morphElement(form, next, options));
  saveDraft(form);
  const alerts = all(document, "main [role=alert]").filter((alert) => alert.checkVisibility());
  const alert = alerts.find((alert) => form.contains(alert)) ?? alerts.find((alert) => alert.textContent === message);
  if (alert?.matches(".alert") && !known.includes(alert)) keepError(form, alert);
  if (alert) alert.scrollIntoView({ block: "nearest" });
  else showError(form, message);
  all(form, "[aria-invalid]")[0]?.focus();
}

/** Closes the dialog, menu or fold around a form. @param {HTMLFormElement} form */
function closeAround(form) {
  if (form.hasAttribute("data-stay-open")) return;
  form.closest("dialog")?.close();
  const [details, parent] = [form.closest("details"), form.parentElement];
  if (!details || !(details.matches(".menu") || details === parent || details === parent?.parentElement)) return;
  const hadFocus = details.contains(document.activeElement);
  if (!resetDetails(details) && hadFocus) details.querySelector("summary")?.focus({ preventScroll: true });
}

/** Clears a form that was accepted, except for what was typed since it was sent. @param {HTMLFormElement} form @param {Values} sent */
function accept(form, sent) {
  const unchanged = [...sent.keys()].filter((field) => valueOf(field) === sent.get(field));
  discardDraft(form);
  if (unchanged.length === sent.size) {
    HTMLFormElement.prototype.reset.call(form);
    closeAround(form);
  } else {
    unchanged.forEach(resetField);
    saveDraft(form);
  }
  emit(form, "ui:success");
}

/** Shows a page that has no address of its own, such as a preview or a new token. @param {HTMLFormElement} form @param {Document} page @param {Values} sent */
function showStep(form, page, sent) {
  const isUnchanged = [...sent].every(([field, value]) => valueOf(field) === value);
  const known = all(document, "main .alert").map((alert) => alert.textContent);
  discardDraft(form);
  form.closest("dialog")?.close();
  emit(form, "ui:success");
  morphPage(page, { submitted: form, isAccepted: isUnchanged });
  if (form.isConnected) saveDraft(form);
  else scrollTo(0, 0);
  all(document, "main .alert").find((alert) => !known.includes(alert.textContent))?.scrollIntoView({ block: "nearest" });
}

/** Shows the page to which a form has led. @param {HTMLFormElement} form @param {Reply} reply */
function showResult(form, reply) {
  const [page, url] = [usablePage(reply), reply.redirect ?? reply.url];
  if (!page) return loadFully(url);
  if (!userOf(page)) clearDrafts();
  if (url.pathname !== location.pathname || userOf(page) !== userOf()) return showPage(page, url);
  const isElsewhere = addressOf(url) !== addressOf(location);
  if (isElsewhere && page.title !== document.title) return showPage(page, url);
  if (isElsewhere) setAddress(url);
  morphPage(page, { submitted: form });
}

/** Saves a response that is a file. @param {Response} response */
async function download(response) {
  const name = response.headers.get("content-disposition")?.match(/filename="?([^";]+)/)?.[1] ?? "";
  const href = URL.createObjectURL(new Blob([await response.blob()], { type: "application/octet-stream" }));
  create("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/** Posts a form, shows the outcome, and returns whether it was accepted. @param {HTMLFormElement} form @param {HTMLElement | null} button @param {URL} url */
async function post(form, button, url) {
  const editable = fieldsOf(form).filter((field) => field.type !== "hidden");
  const [hasLeft, sent] = [watchDeparture(), new Map(editable.map((field) => [field, valueOf(field)]))];
  const first = await send(form, button, url).catch(() => undefined);
  const number = ++lastRequested;
  const reply = first?.redirect && isPageAddress(first.redirect) ? await get(first.redirect).catch(() => undefined) : first;
  form.removeAttribute("aria-busy");
  if (!first || !reply) return (showError(form, OFFLINE), false);
  if (!first.response.ok || isSignedOut(first) || reply.page?.querySelector("#flash .danger")) return (showRefusal(form, reply), false);

  // Handlers leave their redirects to this script. One that `fetch` followed to a page, such as a required change of
  // password, has saved nothing, so the draft stays.
  if (first.response.redirected && first.page) return (hasLeft() || showResult(form, first), false);
  submissionIds.delete(form);
  const [isRedirected, restoreFocus] = [first.redirect || first.response.redirected, rememberFocus()];
  if (reply.page && !isRedirected) return (hasLeft() || showStep(form, reply.page, sent), true);
  accept(form, sent);
  if (hasLeft()) return true;
  if (reply.fragment !== undefined) applyFragment(reply.fragment, { submitted: form });
  else if (isRedirected && (number > lastShown || reply.url.pathname !== location.pathname)) showResult(form, reply);
  else if (reply.response.headers.has("content-disposition")) await download(reply.response);
  else void refresh();
  lastShown = Math.max(lastShown, number);
  restoreFocus();
  return true;
}

/** Submits a form in place, unless it is under way. Returns whether it succeeded. @param {HTMLFormElement} form @param {HTMLElement | null} button */
export async function submit(form, button = null) {
  const url = new URL(setting(form, button, "action"), location.href);
  if (setting(form, button, "method").toLowerCase() !== "post") {
    url.search = urlEncode(new FormData(form, button)).toString();
    return follow(url, form, button);
  }
  if (form.hasAttribute("aria-busy")) return false;
  form.setAttribute("aria-busy", "true");
  clearError(form);
  const posting = post(form, button, url);
  holdRefreshes(posting);
  const isAccepted = await withProgress(posting);
  if (!isAccepted) emit(form, "ui:failure");
  return isAccepted;
}

addEventListener("submit", (event) => {
  const { target: form, submitter: button } = event;
  if (event.defaultPrevented || !(form instanceof HTMLFormElement)) return;
  const [url, method] = [new URL(setting(form, button, "action"), location.href), setting(form, button, "method").toLowerCase()];
  if (url.pathname === `${ROOT}logout`) clearDrafts();
  if (method === "dialog" || setting(form, button, "target")) return;
  if (!isPageAddress(url) || needsFullLoad(button ?? form) || (method === "post" && isNative(form))) return discardDraft(form);
  event.preventDefault();
  void submit(form, button);
});

/** @type {Element | null | undefined} */
let lastClicked;

// After a quick response, the second half of a double click would hit "Reopen" where "Close" was.
addEventListener("click", (event) => {
  const form = closest(event, "button:not([type=button])")?.closest("form[method=post]");
  if (event.detail > 1 && form && form === lastClicked) event.preventDefault();
  lastClicked = form;
});

// A module's script that posts the same fields twice means it.
addEventListener("formdata", ({ target, formData }) => target instanceof Element && !isNative(target) && formData.delete(SUBMISSION_FIELD), true);
