// Loads a document's images from other hosts if the reader has chosen that. The browser remembers the choice.

import { enhance } from "./ui.js";

const KEY = "devflow:outside-images";

let isAllowed = false;
try {
  isAllowed = localStorage.getItem(KEY) === "load";
} catch {
  // Without storage, the choice holds for this page.
}

/** @param {Element} element */
function release(element) {
  for (const name of ["srcset", "src", "poster"]) {
    const url = element.getAttribute(`data-held-${name}`);
    if (url !== null && isAllowed) element.setAttribute(name, url);
    else if (url !== null) element.removeAttribute(name);
  }
}

function apply() {
  document.querySelectorAll("[data-held-src], [data-held-srcset], [data-held-poster]").forEach(release);
  for (const box of document.querySelectorAll(".outside-images input")) {
    if (box instanceof HTMLInputElement) box.checked = isAllowed;
  }
}

enhance(".outside-images input", (box, signal) => {
  apply();
  document.addEventListener("ui:update", apply, { signal });
  box.addEventListener("change", () => {
    isAllowed = !isAllowed;
    apply();
    try {
      localStorage.setItem(KEY, isAllowed ? "load" : "hold");
    } catch {
      // As above.
    }
  });
});
