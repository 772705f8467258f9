// Keeps an open merge form on the commit that it was opened for, and shows restored resolutions of conflicts.

import { closest, enhance, refresh } from "./ui.js";

enhance(".merge-action > details:not(.menu)", (details, signal) => {
  const head = details.querySelector("input[name=head]");
  const release = () => head?.removeAttribute("data-keep-attributes");
  // Otherwise "Confirm merge" would take commits that were pushed a moment before the click.
  document.addEventListener("live:change", () => details.hasAttribute("open") && head?.setAttribute("data-keep-attributes", "value"), { signal });
  details.addEventListener("submit", release);
  details.addEventListener("toggle", () => {
    if (details.hasAttribute("open") || !head?.hasAttribute("data-keep-attributes")) return;
    release();
    void refresh();
  });
});

/** @param {Element | null} text */
function chooseEdited(text) {
  if (!(text instanceof HTMLTextAreaElement) || text.value === text.defaultValue) return;
  const choice = text.closest(".conflict")?.querySelector("input[value=text]");
  if (choice instanceof HTMLInputElement) choice.checked = true;
}

enhance(".conflict textarea", chooseEdited);
document.addEventListener("input", (event) => chooseEdited(closest(event, ".conflict textarea")));
