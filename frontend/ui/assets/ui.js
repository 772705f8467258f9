// Enhancements for menus, dialogs and copy buttons. Every page works without them.

/**
 * Returns the nearest element at or above an event's target that matches a selector.
 * @param {Event} event
 * @param {string} selector
 * @returns {HTMLElement | null}
 */
function closest(event, selector) {
  return event.target instanceof Element ? event.target.closest(selector) : null;
}

/**
 * @param {ParentNode} parent
 * @param {string} selector
 * @returns {HTMLElement[]}
 */
function all(parent, selector) {
  return Array.from(/** @type {NodeListOf<HTMLElement>} */ (parent.querySelectorAll(selector)));
}

/** @param {Event} event Closes the open menus that do not contain its target. */
function closeOtherMenus(event) {
  for (const menu of all(document, "details.menu[open]")) {
    if (!event.composedPath().includes(menu)) menu.removeAttribute("open");
  }
}

/** @param {HTMLElement} button */
async function copy(button) {
  const text = button.dataset.copy ?? "";
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
  } else {
    // Pages served over plain HTTP have no clipboard API.
    const area = Object.assign(document.createElement("textarea"), { value: text, className: "visually-hidden" });
    button.after(area);
    area.select();
    document.execCommand("copy");
    area.remove();
    button.focus();
  }
  button.classList.add("copied");
  setTimeout(() => button.classList.remove("copied"), 1500);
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
  const copyButton = closest(event, "[data-copy]");
  if (copyButton) void copy(copyButton);
  if (event.target instanceof HTMLInputElement && closest(event, ".copy-field")) event.target.select();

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
  if (menu) {
    navigateMenu(event, menu);
  } else if (event.key === "/" && !closest(event, "input, textarea, select")) {
    event.preventDefault();
    document.getElementById("site-search")?.focus();
  }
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

// Signing in leads back to this page.
const signIn = document.querySelector("a.sign-in");
const home = document.querySelector("a.brand");
if (signIn instanceof HTMLAnchorElement && home instanceof HTMLAnchorElement) {
  const here = location.pathname.slice(home.pathname.length - 1) + location.search;
  const isSignInPage = document.querySelector(".narrow") !== null;
  if (here.length > 1 && !isSignInPage) signIn.search = `redirect_to=${encodeURIComponent(here)}`;
}

// On a phone, the side menu is a scrolling row, and the current entry may be outside it.
for (const menu of all(document, ".side-menu")) {
  const [current] = all(menu, "[aria-current]");
  if (!current) continue;
  const center = () => (menu.scrollLeft = current.offsetLeft - (menu.clientWidth - current.offsetWidth) / 2);
  new ResizeObserver(center).observe(menu);
}
