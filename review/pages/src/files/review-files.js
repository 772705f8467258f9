// Loads the lines of files as the reader nears them or follows a link, and folds viewed files.

import { all, closest, enhance, load } from "./ui.js";

const ROW_REM = 1.25;

/** @type {WeakMap<Element, Promise<boolean>>} */
const loading = new WeakMap();

/** Loads a file's lines once. If that fails, its link remains. @param {Element | null | undefined} file */
async function loadLines(file) {
  const [source, placeholder] = [document.getElementById("review-lines"), file?.querySelector(".review-deferred")];
  if (!file || !placeholder || !(source instanceof HTMLFormElement)) return;
  const url = new URL(source.action);
  url.searchParams.set("index", file.id.slice("diff-".length));
  url.searchParams.set("path", file.querySelector(".review-file-notes")?.getAttribute("data-path") ?? "");
  if (!loading.has(file)) loading.set(file, load(url).finally(() => loading.delete(file)));
  await loading.get(file);
}

const nearby = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    if (isIntersecting && target.parentElement?.hasAttribute("open")) void loadLines(target.closest(".diff-file"));
  }
}, { rootMargin: "150% 0px" });

enhance(".review-deferred", (placeholder, signal) => {
  placeholder.style.setProperty("--height", `${Number(placeholder.dataset.rows) * ROW_REM}rem`);
  nearby.observe(placeholder);
  placeholder.parentElement?.addEventListener("toggle", () => (nearby.unobserve(placeholder), nearby.observe(placeholder)), { signal });
  signal.addEventListener("abort", () => nearby.unobserve(placeholder));
});

/** Shows the file, line, thread or comment that the address names. */
async function reveal() {
  const { hash } = location;
  const find = () => document.getElementById(hash.slice(1)) ?? document.getElementById(/^#(diff-\d+)[LR]/.exec(hash)?.[1] ?? "");
  const file = find()?.closest(".review-files .diff-file");
  if (!file) return;
  for (const fold of [file.querySelector("details"), find()?.closest(".review-thread")]) fold?.setAttribute("open", "");
  await loadLines(file);
  if (location.hash !== hash || !file.isConnected) return;
  // This sets `:target` on a line that was not there before.
  if (!find()?.matches(":target")) location.replace(hash);
  find()?.scrollIntoView();
}

addEventListener("hashchange", reveal);
enhance(".review-files", reveal);

// The browser's search only finds what is loaded.
document.addEventListener("keydown", async (event) => {
  if (event.key !== "f" || !(event.ctrlKey || event.metaKey)) return;
  for (const placeholder of all(document, "[open] > .review-deferred")) if (placeholder.isConnected) await loadLines(placeholder.closest(".diff-file"));
});

// The headers of files stick below the toolbar, whose buttons may wrap.
enhance(".review-toolbar", (toolbar, signal) => {
  const observer = new ResizeObserver(() => toolbar.parentElement?.style.setProperty("--toolbar-height", `${toolbar.offsetHeight}px`));
  observer.observe(toolbar);
  signal.addEventListener("abort", () => observer.disconnect());
});

/** Keeps a file in sight that is folded from its sticky header. @param {Element} file */
const returnToTop = (file) => file.getBoundingClientRect().top < 0 && file.scrollIntoView();

document.addEventListener("click", (event) => {
  const file = closest(event, ".diff-file > [open] > summary")?.closest(".diff-file");
  if (file) returnToTop(file);
});

document.addEventListener("ui:success", (event) => {
  const button = closest(event, "form")?.querySelector(".review-viewed");
  const [file, isViewed] = [button?.closest(".diff-file"), button?.getAttribute("value") === "true"];
  if (!file) return;
  returnToTop(file);
  file.querySelector("details")?.toggleAttribute("open", !isViewed);
  document.querySelector(`.review-tree a[href="#${file.id}"]`)?.classList.toggle("review-is-viewed", isViewed);
  for (const count of all(document, ".review-viewed-count")) count.textContent = String(all(document, ".review-is-viewed").length);
});
