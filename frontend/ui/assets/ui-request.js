// Fetches pages and fragments, and decides which addresses need a page load. The server's side is `in_place.rs`.

import { ROOT, all } from "./ui-dom.js";

/**
 * @typedef {object} Reply
 * @property {URL} url
 * @property {Response} response
 * @property {URL} [redirect]
 * @property {Document} [page]
 * @property {string} [fragment]
 *
 * @typedef {RequestInit & {wantsFragment?: boolean, isBackground?: boolean}} Options
 */

const MOST_REDIRECTS = 10;

/** Addresses that should be requested only once. Any other file is recognised by its response. */
const NOT_PAGES = [
  /^(api|v2|login|logout|attachments|avatars|user\/(oauth2|saml))(\/|$)/,
  /^[^/]+\/[^/]+\/(raw|media|archive|attachments|releases\/download)\//,
  /\/(download|export|(artifacts|files)\/\d+)$/,
];

/** @param {URL} url */
export function isPageAddress(url) {
  const isLocal = url.href.startsWith(location.origin + ROOT);
  return isLocal && !NOT_PAGES.some((pattern) => pattern.test(url.pathname.slice(ROOT.length)));
}

/** Returns whether a link, form or button, or the whole page, has opted out. @param {Element} element */
export const needsFullLoad = (element) => Boolean(element.closest("[data-full-load]") ?? document.querySelector("[data-full-load=page]"));

/** @param {Document} page */
const assetsOf = (page) => all(page.head, "script, link[rel=stylesheet]").map((tag) => tag.getAttribute("src") ?? tag.getAttribute("href"));

/** Returns the reply's page if it works with the scripts and styles that are loaded. @param {Reply} reply */
export function usablePage({ page, response }) {
  const loaded = assetsOf(document);
  return page && !response.headers.has("refresh") && assetsOf(page).every((asset) => loaded.includes(asset)) ? page : undefined;
}

/** Sends one request. @param {URL} url @param {Options} options @returns {Promise<Reply>} */
export async function request(url, { wantsFragment, isBackground, ...init } = {}) {
  const headers = new Headers({ accept: "text/html, */*", "x-devflow-in-place": isBackground ? "background" : "1" });
  if (wantsFragment) headers.set("x-devflow-fragment", "1");
  const response = await fetch(url, { ...init, headers });
  const reply = { response, url: response.redirected ? new URL(url.hash, response.url) : url };
  const kind = response.headers.get("x-devflow-content");
  if (!kind) return reply;
  const text = await response.text();
  const target = kind === "redirect" ? response.headers.get("location") : response.headers.get("refresh")?.match(/^0; url=(.+)/)?.[1];
  if (target) {
    const redirect = new URL(target, reply.url);
    if (url.hash) redirect.hash ||= url.hash;
    return { ...reply, redirect };
  }
  if (kind === "fragment") return { ...reply, fragment: text };
  const page = new DOMParser().parseFromString(text, "text/html");
  for (const fallback of all(page, "noscript")) fallback.replaceChildren();
  return { ...reply, page };
}

/** Gets an address, and follows redirects to pages. The content of a file is not read. @param {URL} url @param {Options} [options] */
export async function get(url, options) {
  let reply = await request(url, options);
  for (let count = 0; reply.redirect && isPageAddress(reply.redirect) && count < MOST_REDIRECTS; count += 1) {
    reply = await request(reply.redirect, options);
  }
  if (!reply.response.bodyUsed) await reply.response.body?.cancel();
  return reply;
}

export const OFFLINE = "The server could not be reached. Check your connection and try again.";

/** Returns the reason that a failed reply gives. @param {Reply} reply */
export function errorOf({ page, response }) {
  const reason = page?.querySelector(".error-page .sentence, main [role=alert]:not([hidden], [hidden] *)")?.textContent;
  return reason || `The server responded with status ${response.status}. Try again in a moment.`;
}

let waiting = 0;

/** Shows the progress bar during some work. @template T @param {Promise<T>} work */
export async function withProgress(work) {
  document.documentElement.toggleAttribute("data-loading", ++waiting > 0);
  try {
    return await work;
  } finally {
    document.documentElement.toggleAttribute("data-loading", --waiting > 0);
  }
}

/** Leaves an address to the browser. @param {URL} url */
export function loadFully(url, replace = false) {
  const isHere = url.href.split("#")[0] === location.href.split("#")[0];
  if (isHere) location.reload();
  else if (replace) location.replace(url);
  else location.assign(url);
}
