// Keys and filters for menus, and modal dialogs. Both also work without scripts.

import { all, closest } from "./ui-dom.js";

/** @param {Event} event Closes the open menus that do not contain its target. */
function closeOtherMenus(event) {
  for (const menu of all(document, "details.menu[open]")) {
    if (!event.composedPath().includes(menu)) menu.removeAttribute("open");
  }
}

/**
 * Handles the keys of an open menu.
 * @param {KeyboardEvent} event
 * @param {HTMLElement} menu
 */
function navigateMenu(event, menu) {
  const items = all(menu, ".menu-panel :is(a, button, input)").filter((item) => item.offsetParent);
  const at = items.findIndex((item) => item === document.activeElement);
  if (event.key === "Escape") {
    menu.removeAttribute("open");
    menu.querySelector("summary")?.focus();
  } else if (event.key === "ArrowDown") {
    items[(at + 1) % items.length]?.focus();
  } else if (event.key === "ArrowUp") {
    items.at(Math.max(at, 0) - 1)?.focus();
  } else if (event.key === "Enter" && closest(event, ".menu-filter")) {
    items[1]?.click();
  } else {
    return;
  }
  event.preventDefault();
}

document.addEventListener("focusin", closeOtherMenus);

document.addEventListener("click", (event) => {
  closeOtherMenus(event);

  // A modal dialog keeps the focus, which a popover does not.
  const toggle = closest(event, "[popovertarget]");
  const dialog = document.getElementById(toggle?.getAttribute("popovertarget") ?? "");
  if (dialog instanceof HTMLDialogElement) {
    event.preventDefault();
    if (dialog.open) dialog.close();
    else dialog.showModal();
  }
});

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || closest(event, "dialog")) return;
  const [menu] = all(document, "details.menu[open]");
  const movesCursor = event.key !== "Escape" && closest(event, "textarea, select");
  if (menu && !movesCursor && !event.defaultPrevented) navigateMenu(event, menu);
});

document.addEventListener("input", (event) => {
  const panel = closest(event, ".menu-filter")?.parentElement;
  if (!panel || !(event.target instanceof HTMLInputElement)) return;
  const text = event.target.value.trim().toLowerCase();
  const links = all(panel, ".menu-items > a");
  for (const link of links) link.hidden = !link.textContent?.toLowerCase().includes(text);
  for (const note of all(panel, ".menu-empty")) note.hidden = links.some((link) => !link.hidden);
});

// The event does not bubble, so it is captured.
document.addEventListener(
  "toggle",
  (event) => {
    const menu = closest(event, "details.menu[open]");
    if (menu && menu === event.target) all(menu, ".menu-filter")[0]?.focus();
  },
  true,
);
