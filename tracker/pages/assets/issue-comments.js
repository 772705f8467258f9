// Editing a comment and ticking its tasks in place.

import { fetchParts } from "./issues.js";
import { all, closest, discardDraft, draftKeys, enhance, refresh, submit, visit } from "./ui.js";

const EDIT_LINK = '.issue-comment > header a[href*="/posts/"][href$="/edit"]';
const TASK_BOX = ".inside:not(.issue-edit) :is(.task-list-item, .task-list-item > p) > input:first-child";

/** @param {Element} link */
const draftKey = (link) => `edit ${link.closest(".issue-comment")?.id}`;

/** Shows the form that a link leads to in place of its comment's text, and returns its text area. @param {Element} link */
async function openEditor(link) {
  const card = /** @type {HTMLElement} */ (link.closest(".issue-comment"));
  const [box] = await fetchParts(link.getAttribute("href") ?? "", ".issue-edit");
  const form = /** @type {HTMLFormElement} */ (box.querySelector("form"));
  Object.assign(form.dataset, { fragment: "", draft: draftKey(link), keepAttributes: "data-fragment data-draft" });
  box.classList.add("inside");
  box.dataset.keep = "";
  box.addEventListener("ui:success", () => box.remove());
  box.addEventListener("click", (event) => {
    if (!closest(event, ".actions a")) return;
    event.preventDefault();
    discardDraft(form);
    box.remove();
    card.querySelector("summary")?.focus();
  });
  if (!card.querySelector(".issue-edit")) card.querySelector("header")?.after(box);
  return card.querySelector("textarea");
}

enhance(EDIT_LINK, (link) => draftKeys().includes(draftKey(link)) && openEditor(link).catch(() => undefined));

document.addEventListener("click", async (event) => {
  const link = closest(event, EDIT_LINK);
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  link.closest("details")?.removeAttribute("open");
  const area = await openEditor(link).catch(() => void visit(link.getAttribute("href") ?? ""));
  area?.focus();
  area?.setSelectionRange(area.value.length, area.value.length);
});

enhance(".issue-tasks > form", (element, signal) => {
  const form = /** @type {HTMLFormElement} */ (element);
  const card = form.closest(".issue-comment") ?? form;
  const enable = () => {
    for (const box of all(card, TASK_BOX)) {
      box.toggleAttribute("disabled", signal.aborted);
      box.dataset.keepAttributes = "disabled";
      box.ariaLabel = box.parentElement?.textContent?.trim().split("\n")[0] || "Task";
    }
  };
  /** @param {HTMLInputElement} box @param {object} fields */
  const send = async (box, fields) => {
    const fill = (/** @type {FormDataEvent} */ { formData }) => Object.entries(fields).forEach(([name, value]) => formData.set(name, value));
    form.addEventListener("formdata", fill, { once: true });
    if (await submit(form)) return;
    box.checked = box.defaultChecked;
    await refresh();
  };
  // A form sends one request at a time.
  let queue = Promise.resolve();
  const onChange = (/** @type {Event} */ { target: box }) => {
    const boxes = all(card, TASK_BOX);
    if (!(box instanceof HTMLInputElement) || !boxes.includes(box)) return;
    const version = form.querySelector("[name=version]")?.getAttribute("value");
    const fields = { version, index: boxes.indexOf(box), count: boxes.length, checked: box.checked };
    queue = queue.then(() => send(box, fields));
  };
  enable();
  signal.addEventListener("abort", enable);
  document.addEventListener("ui:update", enable, { signal });
  card.addEventListener("change", onChange, { signal });
});
