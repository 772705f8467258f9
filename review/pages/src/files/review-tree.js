// Filters the tree of changed files, marks the current file, and steps through the files by key.

import { all, closest, enhance, isTyping } from "./ui.js";

enhance(".review-tree", (tree, signal) => {
  const links = new Map(all(tree, "a").map((link) => [link.getAttribute("href")?.slice(1), link]));
  const files = all(document, ".diff-file");
  const shown = () => files.filter((file) => !file.hidden);
  /** @type {HTMLElement | undefined} */
  let current;

  function markCurrent() {
    const top = Math.max(0, document.querySelector(".review-toolbar")?.getBoundingClientRect().bottom ?? 0);
    const inSight = shown().filter((file) => file.getBoundingClientRect().bottom > top + 1);
    // The last files cannot scroll to the top.
    const isAtEnd = scrollY + innerHeight >= document.documentElement.scrollHeight - 1;
    const file = inSight.find((file) => isAtEnd && `#${file.id}` === location.hash) ?? inSight[0];
    const link = links.get(file?.id);
    if (file === current || !link) return;
    links.get(current?.id)?.removeAttribute("aria-current");
    link.setAttribute("aria-current", "true");
    current = file;
    const [box, list] = [link.getBoundingClientRect(), all(tree, "ul")[0]];
    const frame = list.getBoundingClientRect();
    if (link.checkVisibility()) list.scrollTop += Math.min(0, box.top - frame.top) + Math.max(0, box.bottom - frame.bottom);
  }

  tree.addEventListener("input", () => {
    const words = tree.querySelector("input")?.value.toLowerCase().split(" ") ?? [];
    for (const file of files) {
      const link = links.get(file.id);
      if (link) link.hidden = file.hidden = !words.every((word) => link.title.toLowerCase().includes(word));
    }
    for (const item of all(tree, "li")) item.hidden = !item.querySelector("a:not([hidden])");
    for (const directory of tree.querySelectorAll("details")) directory.open = true;
    all(tree, "[role=status]")[0].textContent = words.some(Boolean) ? `${shown().length} of ${files.length} files match.` : "";
    markCurrent();
  });

  document.addEventListener("keydown", (event) => {
    const step = { j: 1, k: -1 }[event.key];
    if (!step || !current || isTyping(event) || event.ctrlKey || event.metaKey || event.altKey || closest(event, "dialog")) return;
    const next = shown()[shown().indexOf(current) + step];
    if (!next) return;
    history.replaceState(history.state, "", `#${next.id}`);
    next.scrollIntoView();
    next.querySelector("summary")?.focus({ preventScroll: true });
    markCurrent();
  }, { signal });

  for (const type of ["scroll", "hashchange"]) addEventListener(type, markCurrent, { signal, passive: true });
  requestAnimationFrame(markCurrent);
});
