// Opens the form of a card in a dialog above its board.

import { all, closest, create, enhance, get, visit } from "./ui.js";

/** @param {HTMLAnchorElement} link */
async function openCard(link) {
  const reply = await get(new URL(link.href), {}).catch(() => undefined);
  const content = reply?.response.ok ? reply.page?.querySelector("main .medium:has(.board-path)") : undefined;
  if (!link.isConnected || document.querySelector(".board-dialog")) return;
  if (!content) return void visit(link.href);
  content.querySelector(".board-path")?.remove();
  // The board's own forms have the same generated ids.
  for (const name of ["id", "for", "aria-describedby", "aria-labelledby", "popovertarget"]) {
    for (const element of all(content, `[${name}]`)) element.setAttribute(name, `card-${element.getAttribute(name)}`);
  }
  const attributes = { class: "board-dialog", "aria-label": link.ariaLabel ?? "", "data-keep": "" };
  const dialog = /** @type {HTMLDialogElement} */ (create("dialog", attributes, content));
  dialog.addEventListener("close", () => dialog.remove());
  dialog.addEventListener("ui:success", () => dialog.close());
  dialog.addEventListener("click", (event) => {
    if (!closest(event, ".discard-draft")) return;
    event.preventDefault();
    dialog.close();
  });
  document.body.appendChild(dialog).showModal();
  all(dialog, "[name=title], [name=column]")[0]?.focus();
}

enhance(".board-columns", (board) => {
  board.addEventListener("click", (event) => {
    const link = closest(event, "a.board-edit");
    if (!(link instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    void openCard(link);
  });
});

enhance(".board-new", (details) => details.addEventListener("toggle", () => all(details, "[open] [name=title]")[0]?.focus()));
