// The tree beside files: opens directories in place, and keeps them open from file to file.

import { all, closest, enhance, load } from "./ui.js";

/** @type {HTMLElement | undefined} The tree of the previous page. */
let previous;
let scrollTop = 0;

/** @param {HTMLElement} old A tree of the same revision, whose open directories move to this page. */
function reopenDirectories(old) {
  for (const link of all(old, "[aria-current]")) link.removeAttribute("aria-current");
  for (const list of all(old, '[aria-expanded="true"] ~ ul')) {
    const empty = document.getElementById(list.id);
    if (empty?.childElementCount !== 0) continue;
    empty.append(...list.children);
    empty.parentElement?.querySelector("button")?.setAttribute("aria-expanded", "true");
  }
}

enhance(".source-tree", (tree) => {
  if (previous && previous !== tree && previous.dataset.revision === tree.dataset.revision) {
    reopenDirectories(previous);
    tree.scrollTop = scrollTop;
  }
  const current = tree.querySelector("[aria-current]");
  const offset = current ? current.getBoundingClientRect().top - tree.getBoundingClientRect().top : 0;
  if (offset < 0 || offset > tree.clientHeight) tree.scrollTop += offset - tree.clientHeight / 2;
  [previous, scrollTop] = [tree, tree.scrollTop];
  tree.addEventListener("scroll", () => (scrollTop = tree.scrollTop));
});

document.addEventListener("click", async (event) => {
  const button = closest(event, ".source-tree button");
  const link = button?.nextElementSibling;
  if (!button || !(link instanceof HTMLAnchorElement)) return;
  const opens = button.getAttribute("aria-expanded") !== "true";
  button.setAttribute("aria-expanded", String(opens));
  if (opens && link.nextElementSibling?.childElementCount === 0 && !(await load(link.href))) {
    button.setAttribute("aria-expanded", "false");
  }
});
