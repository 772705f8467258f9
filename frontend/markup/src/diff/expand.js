// Loads the hidden lines of a diff in place. If that fails, the link opens the file instead.

import { visit } from "./ui.js";

/** @param {HTMLAnchorElement} link */
async function expand(link) {
  const row = link.closest("tr");
  const source = link.nextElementSibling;
  if (!row || !(source instanceof HTMLAnchorElement) || row.ariaBusy === "true") return;
  row.ariaBusy = "true";
  const response = await fetch(source.href).catch(() => null);
  if (!response?.ok || response.redirected) {
    row.ariaBusy = null;
    await visit(link.href);
    return;
  }
  const rows = document.createElement("template");
  rows.innerHTML = await response.text();
  const links = [...rows.content.querySelectorAll("a.diff-expand")];
  const next = links.find((other) => other.textContent === link.textContent) ?? links[0];
  row.replaceWith(rows.content);
  if (next instanceof HTMLElement) next.focus({ preventScroll: true });
}

document.addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a.diff-expand") : null;
  if (link instanceof HTMLAnchorElement && !event.ctrlKey && !event.metaKey) {
    event.preventDefault();
    void expand(link);
  }
});
