// Keeps an open merge form on the commit that it was opened for.

import { enhance, refresh } from "./ui.js";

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
