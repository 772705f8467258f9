// Selects all notifications, and keeps the focus in the list when marked ones leave it.

import { all, closest, enhance } from "./ui.js";

const checkboxes = () => /** @type {HTMLInputElement[]} */ (all(document, '.notification > [type="checkbox"]'));

enhance("#inbox-select-all", (element, signal) => {
  const toggle = /** @type {HTMLInputElement} */ (element);
  function showSelection() {
    toggle.checked = checkboxes().every((box) => box.checked);
    toggle.indeterminate = !toggle.checked && checkboxes().some((box) => box.checked);
  }
  toggle.addEventListener("change", () => checkboxes().forEach((box) => (box.checked = toggle.checked)), { signal });
  for (const name of ["change", "ui:update"]) document.addEventListener(name, showSelection, { signal });
});

document.addEventListener("ui:success", (event) => {
  if (!closest(event, "#inbox")) return;
  const row = closest(event, ".notification");
  const index = row ? all(document, ".notification").indexOf(row) : 0;
  const focused = document.activeElement;
  function focusSuccessor() {
    if (focused?.checkVisibility()) return;
    const titles = all(document, ".notification a.name");
    (titles[index] ?? titles.at(-1))?.focus({ preventScroll: true });
  }
  document.addEventListener("ui:update", focusSuccessor, { once: true });
});
