// Enhancements for lists, pickers and the timeline. Every page works without them.

/**
 * @param {ParentNode} parent
 * @param {string} selector
 * @returns {HTMLElement[]}
 */
function all(parent, selector) {
  return Array.from(/** @type {NodeListOf<HTMLElement>} */ (parent.querySelectorAll(selector)));
}

let loadedPages = 0;

/**
 * Fetches a page and returns its elements that match, with ids that do not collide with this page's.
 * @param {string} url
 * @param {string} selector
 */
async function load(url, selector) {
  const response = await fetch(url);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const suffix = `-${++loadedPages}`;
  const names = ["for", "popovertarget", "aria-labelledby", "aria-describedby"];
  const references = names.flatMap((name) => all(page, `[${name}]`).map((element) => ({ element, name })));
  for (const { element, name } of references) {
    const id = element.getAttribute(name) ?? "";
    page.getElementById(id)?.setAttribute("id", id + suffix);
    element.setAttribute(name, id + suffix);
  }
  const found = all(page, selector);
  if (!response.ok || found.length === 0) throw new Error(`${url} has no ${selector}`);
  return found;
}

/** @param {HTMLAnchorElement} link Replaces the gap around it by the next piece of the timeline. */
async function loadMore(link) {
  const gap = link.closest(".issue-gap");
  for (const entry of await load(link.href, ".issue-entry")) {
    if (document.getElementById(entry.id)) break;
    gap?.before(entry);
    if (entry.matches(".issue-gap")) break;
  }
  gap?.remove();
}

/** Loads pieces until the comment in the address is on the page. */
async function revealTarget() {
  const id = location.hash.slice(1);
  if (!/^(issuecomment|event)-\d+$/.test(id) || document.getElementById(id)) return;
  let link;
  while (!document.getElementById(id) && (link = document.querySelector(".issue-gap.issue-entry a"))) {
    await loadMore(/** @type {HTMLAnchorElement} */ (link));
  }
  // Navigating scrolls to the comment and marks it.
  if (document.getElementById(id)) location.replace(location.href);
}

/** @param {HTMLAnchorElement} link Shows the form of the page that it leads to in place of the comment's text. */
async function editInPlace(link) {
  const text = link.closest(".issue-comment")?.querySelector(":scope > .inside");
  link.closest("details")?.removeAttribute("open");
  if (!(text instanceof HTMLElement) || text.hidden) return;
  const [form] = await load(link.href, ".issue-edit");
  form.classList.add("inside");
  form.querySelector(".actions a")?.addEventListener("click", (event) => {
    event.preventDefault();
    form.remove();
    text.hidden = false;
  });
  text.hidden = true;
  text.before(form);
  form.querySelector("textarea")?.focus();
}

document.addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  const isEdit = link.matches('.issue-comment > header a[href*="/posts/"][href$="/edit"]');
  if (!isEdit && !link.matches(".issue-gap.issue-entry a")) return;
  event.preventDefault();
  (isEdit ? editInPlace : loadMore)(link).catch(() => location.assign(link.href));
});

document.addEventListener("input", ({ target }) => {
  if (!(target instanceof HTMLInputElement)) return;
  if (target.matches(".issue-select-all")) {
    for (const box of all(document, '.issue-row [name="issue"]')) Object.assign(box, { checked: target.checked });
  } else if (target.matches(".issue-picker-filter") && target.parentElement) {
    const text = target.value.trim().toLowerCase();
    for (const label of all(target.parentElement, "label")) label.hidden = !label.textContent?.toLowerCase().includes(text);
  }
});

// Enter in a picker's filter must not submit the form around it.
document.addEventListener("keydown", (event) => {
  const isFilter = event.target instanceof Element && event.target.matches(".issue-picker-filter");
  if (isFilter && event.key === "Enter") event.preventDefault();
});

addEventListener("hashchange", () => void revealTarget());
void revealTarget();
