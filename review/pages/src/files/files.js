// Opens the forms for comments in place, selects ranges of lines, and marks files as viewed.
// If a request fails, the browser goes to the page that does the same without a script.

/** The button of the last form that was opened on a line, and its row. A shift-click extends it.
 * @type {{button: HTMLButtonElement, row: HTMLElement} | null} */
let last = null;

/** Fetches the form of the page at `url`, or goes to that page. @param {string} url */
async function loadForm(url) {
  const response = await fetch(url).catch(() => null);
  const page = new DOMParser().parseFromString(response?.ok ? await response.text() : "", "text/html");
  const form = page.querySelector(".review-form");
  if (!form) location.assign(url);
  return form;
}

/** Highlights the lines of a form on one side, from `first` to `end`.
 * @param {HTMLFormElement} source @param {string} side @param {number} first @param {number} end */
function select(source, side, first, end) {
  for (const cell of document.querySelectorAll(".review-selected")) cell.classList.remove("review-selected");
  for (const button of source.elements) {
    if (!(button instanceof HTMLButtonElement) || button.value[0] !== side) continue;
    const line = Number(button.value.slice(1));
    if (line >= first && line <= end) button.parentElement?.classList.add("review-selected");
  }
}

/** Opens the form for a new thread below a line. @param {HTMLButtonElement} button @param {boolean} isRange */
async function commentOnLine(button, isRange) {
  const [source, side] = [button.form, button.value.slice(0, 1)];
  if (!source) return;
  const from = isRange && last?.row.isConnected && last.button.form === source && last.button.value[0] === side ? last : null;
  const lines = [button, from?.button ?? button].map((end) => Number(end.value.slice(1)));
  const [first, end] = [Math.min(...lines), Math.max(...lines)];
  const url = new URL(source.action);
  for (const [name, value] of new FormData(source)) url.searchParams.set(name, String(value));
  url.searchParams.set("line", `${side}${end}`);
  url.searchParams.set("start", String(first));
  const form = await loadForm(url.href);
  const above = (lines[0] === end ? button : from?.button)?.closest("tr");
  if (!form || !above) return;
  const row = document.createElement("tr");
  row.className = "diff-annotation";
  const isSplit = Boolean(above.closest(".diff-split"));
  const cells = (isSplit ? [2, 2] : [3]).map((colSpan) => Object.assign(row.insertCell(), { colSpan }));
  cells[isSplit && side === "R" ? 1 : 0]?.append(form);
  above.after(row);
  const text = form.querySelector("textarea");
  if (text) text.value = from?.row.querySelector("textarea")?.value ?? "";
  from?.row.remove();
  last = { button: from?.button ?? button, row };
  select(source, side, first, end);
  text?.focus();
}

/** Opens the form for a reply or an edit in its thread. @param {HTMLAnchorElement} link */
async function openInThread(link) {
  const place = link.closest(".issue-comment, .review-thread-actions");
  link.closest("details.menu")?.removeAttribute("open");
  if (!place) return;
  const form = place.nextElementSibling?.matches(".review-form") ? place.nextElementSibling : await loadForm(link.href);
  if (form) place.after(form);
  form?.querySelector("textarea")?.focus();
}

/** Inserts a suggestion block with the commented lines. @param {HTMLButtonElement} button */
function suggest(button) {
  const [text, lines] = [button.form?.querySelector("textarea"), button.dataset.lines ?? ""];
  if (!text) return;
  const longest = Math.max(2, ...(lines.match(/`+/g) ?? []).map((run) => run.length));
  const fence = "`".repeat(longest + 1);
  const start = `${text.value}${/(^|\n)$/.test(text.value) ? "" : "\n"}${fence}suggestion\n${lines}`;
  text.value = `${start}${fence}\n`;
  text.focus();
  text.setSelectionRange(start.length - 1, start.length - 1);
}

/** @param {HTMLButtonElement} button */
async function toggleViewed(button) {
  const [form, file, isViewed] = [button.form, button.closest(".diff-file"), button.value === "true"];
  if (!form || !file) return;
  const body = new URLSearchParams({ viewed: button.value, script: "true" });
  for (const [name, value] of new FormData(form)) body.set(name, String(value));
  const response = await fetch(form.action, { method: "POST", body }).catch(() => null);
  if (response?.status !== 204) return form.requestSubmit(button);
  button.value = String(!isViewed);
  button.ariaChecked = String(isViewed);
  file.querySelector("details")?.toggleAttribute("open", !isViewed);
  file.scrollIntoView({ block: "nearest" });
  document.querySelector(`.review-file-list a[href="#${file.id}"]`)?.classList.toggle("review-is-viewed", isViewed);
  const count = document.querySelector(".review-viewed-count");
  if (count) count.textContent = String(document.querySelectorAll(".review-is-viewed").length);
}

document.addEventListener("click", (event) => {
  const target = event.target instanceof Element ? event.target.closest("a, button") : null;
  if (!target || event.ctrlKey || event.metaKey) return;
  if (target instanceof HTMLButtonElement) {
    if (target.matches(".diff-comment")) void commentOnLine(target, event.shiftKey);
    else if (target.matches(".review-viewed")) void toggleViewed(target);
    else if (target.matches(".review-suggest")) suggest(target);
    else return;
  } else if (target instanceof HTMLAnchorElement && target.matches(".review-open")) {
    void openInThread(target);
  } else if (target.matches(".review-cancel") && !target.closest(".review-form-page")) {
    const form = target.closest(".review-form");
    (form?.parentElement?.matches("td") ? form.closest("tr") : form)?.remove();
    for (const cell of document.querySelectorAll(".review-selected")) cell.classList.remove("review-selected");
  } else {
    return;
  }
  event.preventDefault();
});

// Lines that were hidden arrive without a comment button.
document.addEventListener("pointerover", ({ target }) => {
  const cell = target instanceof Element ? target.closest(".review-files .diff-code") : null;
  const [, anchor, line] = /^(diff-\d+)([LR]\d+)$/.exec(cell?.previousElementSibling?.id ?? "") ?? [];
  if (!cell || !line || cell.querySelector(".diff-comment") || !document.getElementById(`${anchor}-comment`)) return;
  const button = Object.assign(document.createElement("button"), { className: "diff-comment", name: "line", value: line });
  button.ariaLabel = `Comment on line ${line.slice(1)}`;
  button.setAttribute("form", `${anchor}-comment`);
  cell.prepend(button);
});
