// Loads the hidden part of a long timeline, and selects all rows of a list.

import { all, closest, enhance, morph, visit } from "./ui.js";

/** The link of the gap that is still to be loaded. Earlier gaps stay, hidden, because updates would bring them back. */
const MORE = ".issue-gap.issue-entry:not([hidden]) a";

let loadedPages = 0;

/**
 * Fetches a page and returns its elements that match, with ids that do not collide with this page's.
 * @param {string} url
 * @param {string} selector
 */
export async function fetchParts(url, selector) {
  const response = await fetch(url);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const suffix = `-${++loadedPages}`;
  const names = ["for", "popovertarget", "aria-labelledby", "aria-describedby"];
  const references = names.flatMap((name) => all(page, `[${name}]`).map((element) => ({ element, name })));
  for (const { element, name } of references) {
    const id = element.getAttribute(name) ?? "";
    page.getElementById(id)?.setAttribute("id", id + suffix);
    element.setAttribute(name, id + suffix);
  }
  const found = all(page, selector);
  if (!response.ok || found.length === 0) throw new Error(`${url} has no ${selector}`);
  return found;
}

/** Shows the next piece of the timeline in place of a link's gap. @param {HTMLAnchorElement} link */
async function loadMore(link) {
  const gap = /** @type {HTMLElement} */ (link.closest(".issue-gap"));
  const entries = await fetchParts(link.href, ".issue-entry");
  if (gap.hidden) return;
  gap.hidden = true;
  gap.dataset.keepAttributes = "hidden";
  let last = gap;
  for (const entry of entries) {
    if (document.getElementById(entry.id)) break;
    Object.assign(entry.dataset, { keep: "", source: link.href });
    last.after(entry);
    last = entry;
    if (entry.matches(".issue-gap")) break;
  }
}

// New entries push old ones into the server's gap. A reader who has them on the page keeps them.
enhance(".issue-gap.issue-entry:not([data-keep])", (gap, signal) => {
  const measure = () => ({
    hidden: Number(gap.textContent?.replace(/\D/g, "")),
    entries: all(document, ".issue-gap.issue-entry ~ .issue-entry:not([data-keep])"),
  });
  let before = measure();
  const restore = () => {
    const now = measure();
    for (const entry of before.entries.slice(0, Math.max(now.hidden - before.hidden, 0))) {
      if (entry.isConnected) continue;
      entry.dataset.keep = "";
      now.entries[0]?.before(entry);
    }
    before = now;
  };
  document.addEventListener("ui:update", restore, { signal });
});

// The page that follows a form lacks the entries that were loaded later.
document.addEventListener("ui:success", async (event) => {
  const entry = closest(event, "form:not([data-fragment])")?.closest(".issue-entry[data-keep]");
  if (!entry) return;
  if (closest(event, "form[action*='/posts/'][action$='/delete']")) return entry.remove();
  const source = entry.getAttribute("data-source") ?? "";
  const [next] = await fetchParts(source, `#${entry.id}`).catch(() => []);
  next?.setAttribute("data-source", source);
  if (next) morph(entry, next);
});

/** Loads pieces until the comment in the address is on the page. */
async function revealTarget() {
  const id = location.hash.slice(1);
  if (!/^(issuecomment|event)-\d+$/.test(id) || document.getElementById(id)) return;
  let link;
  while (!document.getElementById(id) && (link = document.querySelector(MORE))) {
    await loadMore(/** @type {HTMLAnchorElement} */ (link));
  }
  // Navigating scrolls to the comment and marks it.
  if (document.getElementById(id)) location.replace(location.href);
}

document.addEventListener("click", (event) => {
  const link = closest(event, MORE);
  if (!(link instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  loadMore(link).catch(() => visit(link.href));
});

document.addEventListener("input", ({ target }) => {
  if (!(target instanceof HTMLInputElement) || !target.matches(".issue-select-all")) return;
  for (const box of all(document, '.issue-row [name="issue"]')) Object.assign(box, { checked: target.checked });
});

document.addEventListener("ui:navigate", () => void revealTarget());
addEventListener("hashchange", () => void revealTarget());
void revealTarget();
