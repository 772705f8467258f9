// Follows links and the browser's history without a page load, and refreshes the page in the background.

import { all, closest, moveFocus, userOf } from "./ui-dom.js";
import { announce, showError } from "./ui-feedback.js";
import { morphElement } from "./ui-morph.js";
import { OFFLINE, errorOf, get, isPageAddress, loadFully, needsFullLoad, usablePage, withProgress } from "./ui-request.js";
import { applyFragment, morphPage, replacePage, update } from "./ui-update.js";

const REFRESH_TIMEOUT_MS = 30_000;
const MOST_POSITIONS = 200;

/** @param {URL | Location} url */
export const addressOf = (url) => url.pathname + url.search;

/** The address of the page in the document. After Back, `location` is ahead of it. */
let shown = addressOf(location);
let isTraversing = false;
/** @type {AbortController | undefined} The visit under way. */
let visiting;
/** Aborts when the document shows another address. */
let staying = new AbortController();
/** @type {Map<string, number>} How far recent pages were scrolled. */
const positions = new Map();
/** @type {Promise<unknown>} Settles with all submissions so far. */
let submissions = Promise.resolve();
let refreshes = Promise.resolve(true);

/** Returns a function that tells whether the reader has left this page, or is about to. */
export function watchDeparture() {
  const { signal } = staying;
  return () => signal.aborted || visiting !== undefined;
}

/** Makes refreshes wait for a submission. @param {Promise<unknown>} submission */
export function holdRefreshes(submission) {
  submissions = Promise.allSettled([submissions, submission]).then(() => {});
}

function rememberPosition() {
  if (isTraversing) return;
  // A module may have changed the address with `replaceState`.
  shown = addressOf(location);
  positions.delete(shown);
  positions.set(shown, scrollY);
  if (positions.size > MOST_POSITIONS) positions.delete([...positions.keys()][0]);
}

/** Makes `url` the address of the document. @param {URL} url */
export function setAddress(url, replace = false) {
  rememberPosition();
  if (replace || url.href === location.href) {
    history.replaceState(null, "", url);
  } else {
    // On Back, the browser would scroll before the content is there.
    history.scrollRestoration = "manual";
    history.pushState(null, "", url);
  }
  history.scrollRestoration = "auto";
  [shown, isTraversing] = [addressOf(url), false];
  staying.abort();
  staying = new AbortController();
}

/** Shows another page. @param {Document} page @param {URL} url @param {{replace?: boolean, top?: number}} options */
export function showPage(page, url, { replace, top } = {}) {
  setAddress(url, replace);
  replacePage(page, () => {
    const start = all(document, "[autofocus]").find((field) => field.checkVisibility()) ?? document.querySelector("main");
    if (start) moveFocus(start);
    scrollTo(0, top ?? 0);
    // Unlike `pushState`, this scrolls to the anchor and sets `:target`.
    if (url.hash && top === undefined) location.replace(url);
  });
  announce(document.title);
}

/** @typedef {{replace?: boolean, morph?: boolean, top?: number}} VisitOptions */

/** @param {URL} url @param {VisitOptions} options */
async function go(url, options) {
  visiting?.abort();
  const { signal } = (visiting = new AbortController());
  const reply = await get(url, { signal }).catch(() => undefined);
  if (signal.aborted) return;
  visiting = undefined;
  if (!reply && !navigator.onLine && !isTraversing) return showError(null, OFFLINE);
  const page = reply && usablePage(reply);
  if (!page || userOf(page) !== userOf()) return loadFully(reply?.redirect ?? reply?.url ?? url, options.replace);
  if (!options.morph || !reply.response.ok) return showPage(page, reply.url, options);
  setAddress(reply.url, options.replace);
  morphPage(page);
}

/** Goes to an address, in place if possible. @param {string | URL} address @param {VisitOptions} options */
export async function visit(address, options = {}) {
  const url = new URL(address, location.href);
  if (isPageAddress(url)) await withProgress(go(url, options));
  else loadFully(url, options.replace);
}

/** Gets a fragment and applies it. Returns whether it did. @param {string | URL} address @param {Element} [source] The link or form that asked. */
export async function load(address, source) {
  const { signal } = staying;
  const reply = await get(new URL(address, location.href), { signal, wantsFragment: true, isBackground: true }).catch(() => undefined);
  if (signal.aborted) return false;
  if (reply?.response.ok && reply.fragment !== undefined) {
    const known = all(document, "[autofocus]");
    applyFragment(reply.fragment);
    if (source) all(document, "[autofocus]").find((field) => !known.includes(field))?.focus();
    return true;
  }
  if (source && reply?.response.ok) await visit(reply.redirect ?? reply.url);
  else if (source) showError(source, reply ? errorOf(reply) : OFFLINE);
  return false;
}

/** @param {URL} url @param {string[] | undefined} ids @param {AbortSignal} signal @returns {Promise<boolean>} */
async function fetchAndMorph(url, ids, signal) {
  const awaited = submissions;
  await awaited;
  const reply = await get(url, { isBackground: true, signal: AbortSignal.any([signal, AbortSignal.timeout(REFRESH_TIMEOUT_MS)]) });
  if (signal.aborted || isTraversing || !reply.response.ok) return false;
  // The reply may be older than what a form has changed since.
  if (awaited !== submissions) return fetchAndMorph(url, ids, signal);
  if (reply.fragment !== undefined) return (applyFragment(reply.fragment), true);
  const page = usablePage(reply);
  if (!page || userOf(page) !== userOf() || reply.url.pathname !== url.pathname) return false;
  const flash = document.getElementById("flash");
  if (flash) page.querySelector("main")?.prepend(flash.cloneNode(true));
  if (addressOf(url) === addressOf(location)) document.title = page.title;
  const pairs = ids?.map((id) => [document.getElementById(id), page.getElementById(id)]) ?? [[document.body, page.body]];
  const outermost = pairs.filter(([old]) => !pairs.some(([other]) => other !== old && other?.contains(old)));
  update(() => {
    for (const [old, next] of outermost) {
      if (old && next) morphElement(old, next);
      else old?.parentNode?.removeChild(old);
    }
  });
  return true;
}

/** Gets a page and morphs the document, or only the elements with these ids. Returns whether it did. @param {string[]} [ids] */
export function refresh(address = location.href, ids) {
  const [url, { signal }] = [new URL(address, location.href), staying];
  return (refreshes = refreshes.then(() => fetchAndMorph(url, ids && [...new Set(ids)], signal)).catch(() => false));
}

/** Opens the address of a link or a GET form. @param {URL} url @param {Element} source @param {Element | null} [button] */
export async function follow(url, source, button) {
  const has = (/** @type {string} */ name) => source.hasAttribute(name) || button?.hasAttribute(name);
  if (has("data-fragment")) return withProgress(load(url, source));
  await visit(url, { morph: has("data-morph") });
  return true;
}

addEventListener("click", (event) => {
  const link = closest(event, "a[href]:not([download], [target])");
  const isModified = event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!link || event.defaultPrevented || isModified || needsFullLoad(link)) return;
  const href = link.getAttribute("href") ?? "";
  if (!URL.canParse(href, location.href)) return;
  const url = new URL(href, location.href);
  const isAnchor = href.includes("#") && addressOf(url) === addressOf(location) && !link.hasAttribute("data-fragment");
  if (isAnchor || !isPageAddress(url)) return;
  event.preventDefault();
  link.closest("details.menu")?.removeAttribute("open");
  void follow(url, link);
});

addEventListener("click", rememberPosition, true);
addEventListener("scroll", rememberPosition, { passive: true });

addEventListener("popstate", () => {
  visiting?.abort();
  visiting = undefined;
  isTraversing = addressOf(location) !== shown;
  if (isTraversing) void visit(location.href, { replace: true, top: positions.get(addressOf(location)) });
});
