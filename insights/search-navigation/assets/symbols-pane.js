// The pane that shows an outline or a lookup beside the page. It stays open while one follows its links.

import { markWord } from "./symbols-words.js";
import { OFFLINE, all, announce, closest, create, errorOf, get } from "./ui.js";

/** @typedef {import("./symbols-words.js").Source} Source */

const body = create("div", { class: "symbols-body" });
const closer = create("button", { type: "button", class: "button small", "aria-label": "Close the symbols" }, "Close");
const header = create("header", {}, create("strong", {}, "Symbols"), closer);
const pane = create("aside", { class: "symbols-pane", "aria-label": "Symbols", tabindex: "-1", "data-keep": "" }, header, body);

/** @type {Source | undefined} The file that the content is about. */
let source;
/** @type {AbortController | undefined} */
let loading;
/** @type {Element | null} What had the focus before the pane. */
let opener = null;
/** @type {{link: HTMLAnchorElement, top: number} | undefined} The link that leads to the next page, and the list's position. */
let followed;

/** @param {MouseEvent} event */
export const isModified = (event) => event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;

/** Adds or removes the pane. Lines may then wrap differently, so it keeps a place in view. @param {() => void} change @param {Range | Element | null} [place] */
function reflow(change, place = document.elementFromPoint(innerWidth / 2, innerHeight / 3)) {
  const before = place?.getBoundingClientRect().top ?? 0;
  change();
  if (!place) return;
  const { top, bottom } = place.getBoundingClientRect();
  const paneTop = pane.getBoundingClientRect().top;
  const covered = place instanceof Range && paneTop > 0 ? bottom + (bottom - top) - paneTop : -Infinity;
  scrollBy(0, Math.max(top - before, covered));
}

function close() {
  const hadFocus = pane.contains(document.activeElement);
  loading?.abort();
  markWord("symbols-chosen");
  reflow(() => pane.remove());
  body.replaceChildren();
  if (hadFocus && opener instanceof HTMLElement) opener.focus({ preventScroll: true });
}

/** Loads an outline or a lookup into the pane. @param {URL} url @param {boolean} takesFocus */
async function load(url, takesFocus) {
  loading?.abort();
  const { signal } = (loading = new AbortController());
  if (takesFocus) pane.focus({ preventScroll: true });
  if (!body.querySelector(".symbols")) body.replaceChildren(create("p", { class: "faint" }, "Loading…"));
  body.setAttribute("aria-busy", "true");
  const reply = await get(url, { signal, wantsFragment: true }).catch(() => undefined);
  if (signal.aborted) return;
  const hasFocus = pane.contains(document.activeElement);
  body.removeAttribute("aria-busy");
  if (reply?.fragment === undefined) body.replaceChildren(create("p", { role: "alert" }, reply ? errorOf(reply) : OFFLINE));
  else body.innerHTML = reply.fragment;
  if (hasFocus) (all(body, ".symbols-line")[0] ?? all(body, "input")[0] ?? pane).focus({ preventScroll: true });
  const counts = all(body, "h2").map(({ textContent }) => textContent);
  if (counts.length > 0) announce(counts.join(", "));
}

/** Opens the pane. @param {URL} url @param {Source} from @param {{takesFocus: boolean, place?: Range}} options */
export function openPane(url, from, { takesFocus, place }) {
  source = from;
  if (!pane.contains(document.activeElement)) opener = document.activeElement;
  if (!pane.isConnected) reflow(() => document.body.append(pane), place);
  void load(url, takesFocus);
}

/** Goes to a link's line if this page shows it, and returns whether it does. @param {HTMLElement} link */
function jumpInPage(link) {
  const line = source?.link.isConnected && link.dataset.line ? document.getElementById(source.prefix + link.dataset.line) : null;
  if (!line?.checkVisibility()) return false;
  location.hash = line.id;
  line.scrollIntoView();
  link.focus({ preventScroll: true });
  return true;
}

closer.addEventListener("click", close);

pane.addEventListener("click", (event) => {
  const link = closest(event, "a[href]");
  if (!(link instanceof HTMLAnchorElement) || isModified(event)) return;
  if (link.matches(".symbols-open")) {
    event.preventDefault();
    markWord("symbols-chosen");
    return void load(new URL(link.href), true);
  }
  for (const other of all(pane, "[aria-current]")) other.removeAttribute("aria-current");
  link.setAttribute("aria-current", "true");
  if (jumpInPage(link)) event.preventDefault();
  else followed = { link, top: body.querySelector(".symbols-scroll")?.scrollTop ?? 0 };
});

pane.addEventListener("submit", (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  const url = new URL(form.action);
  url.searchParams.set("name", String(new FormData(form).get("name")));
  event.preventDefault();
  markWord("symbols-chosen");
  void load(url, true);
});

// Menus and dialogs close first, so this must look before they do.
addEventListener("keydown", (event) => {
  if (event.key !== "Escape" || !pane.isConnected || document.querySelector("dialog[open], details.menu[open]")) return;
  if (closest(event, ".symbols-pane") || !closest(event, "input, textarea, select, button")) close();
}, true);

document.addEventListener("ui:navigate", () => {
  const last = followed;
  followed = undefined;
  loading?.abort();
  body.removeAttribute("aria-busy");
  markWord("symbols-chosen");
  if (last?.link.pathname !== location.pathname) return body.replaceChildren();
  document.body.append(pane);
  body.querySelector(".symbols-scroll")?.scrollTo(0, last.top);
  last.link.focus({ preventScroll: true });
});
