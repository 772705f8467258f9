// Copy buttons, also on every block of code.

import { closest, create } from "./ui-dom.js";
import { enhance } from "./ui-enhance.js";
import { announce, showError } from "./ui-feedback.js";

const COPIED_MS = 1500;
/** Two sheets, and a check mark. */
const ICONS = ["M9 9h12v12H9zM5 15H3V3h12v2", "M4 12l5 5L20 6"].map(
  (path) => `<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="${path}"/></svg>`,
);

/** @param {string} text */
export async function copyText(text) {
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
  } else {
    // Pages served over plain HTTP have no clipboard API.
    const fill = (/** @type {ClipboardEvent} */ event) => (event.clipboardData?.setData("text/plain", text), event.preventDefault());
    document.addEventListener("copy", fill);
    document.execCommand("copy");
    document.removeEventListener("copy", fill);
  }
  announce("Copied");
}

document.addEventListener("click", async (event) => {
  if (event.target instanceof HTMLInputElement && closest(event, ".copy-field")) event.target.select();
  const button = closest(event, "[data-copy], pre > .copy");
  if (!button) return;
  try {
    await copyText(button.dataset.copy ?? button.parentElement?.textContent?.replace(/\n$/, "") ?? "");
  } catch {
    return showError(button, "The browser did not allow copying.");
  }
  button.classList.add("copied");
  setTimeout(() => button.classList.remove("copied"), COPIED_MS);
});

enhance(":is(.prose pre, pre.box):not(.code-block > *)", (block, signal) => {
  const button = create("button", { type: "button", class: "button square small copy", title: "Copy", "aria-label": "Copy", "data-keep": "" });
  button.innerHTML = ICONS.join("");
  block.append(button);
  block.addEventListener("scroll", () => (button.style.translate = `${block.scrollLeft}px`), { signal });
  signal.addEventListener("abort", () => button.remove());
});
