// The pickers of the side bar: their filters and keys, and saving when one closes.

import { all, closest, enhance, submit } from "./ui.js";

for (const [section, key] of Object.entries({ labels: "l", assignees: "a", milestone: "m", reviewers: "q" })) {
  enhance(`#side-${section} > header summary`, (summary) => Object.assign(summary.dataset, { hotkey: key, keepAttributes: "data-hotkey" }));
}

/** @param {HTMLElement} field */
function filter(field) {
  const text = /** @type {HTMLInputElement} */ (field).value.trim().toLowerCase();
  for (const label of all(field.parentElement ?? field, "label")) label.hidden = !label.textContent?.toLowerCase().includes(text);
}

enhance(".issue-picker-filter", (field, signal) => {
  field.addEventListener("input", () => filter(field), { signal });
  document.addEventListener("ui:update", () => filter(field), { signal });
});

// Enter in the filter toggles the first match, and must not submit the form.
document.addEventListener("keydown", (event) => {
  const field = closest(event, ".issue-picker-filter");
  if (!(field instanceof HTMLInputElement) || event.key !== "Enter" || event.isComposing) return;
  event.preventDefault();
  if (field.value.trim()) all(field.parentElement ?? field, "label:not([hidden]) input")[0]?.click();
  field.select();
});

enhance(".issue-side details.menu:has(form .issue-picker)", (menu, signal) => {
  const save = async () => {
    const form = menu.querySelector("form");
    const isChanged = form?.querySelector(".issue-picker :is(:checked:not([checked]), [checked]:not(:checked))");
    if (!form || !isChanged || form.hasAttribute("aria-busy")) return;
    if (!(await submit(form))) form.reset();
    else if (!menu.hasAttribute("open")) await save();
  };
  const onToggle = () => (menu.hasAttribute("open") ? all(menu, "input:not([type=hidden])")[0]?.focus() : save());
  menu.addEventListener("toggle", onToggle, { signal });
});
