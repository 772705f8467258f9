// Chooses the lines of a comment. Each file has one button, which follows the pointer and the arrow keys.

import { closeForm, startThread } from "./review-forms.js";
import { all, closest, create, enhance } from "./ui.js";

/** @typedef {{file: Element, side: string, number: number}} Line */

const CODE = ".diff-code:not(.review-hunk *)";

/** @type {{from: Line, to: Line} | undefined} */
let drag;
/** @type {Line | undefined} Where a range that is made with Shift begins. */
let anchor;
/** @type {HTMLTextAreaElement | null | undefined} The form that such a range replaces. */
let lastText;
let hasKeyRange = false;

/** Returns the line of a cell, if one may comment on it. @param {Element | null | undefined} cell @returns {Line | undefined} */
function lineOf(cell) {
  const [, id, side, number] = /^(diff-\d+)([LR])(\d+)$/.exec((cell?.matches(".diff-code") ? cell.previousElementSibling : cell)?.id ?? "") ?? [];
  // In a unified diff, an empty cell lies between a removed line and its number.
  if (!id) return cell?.matches(".diff-removed") ? lineOf(cell.previousElementSibling) : undefined;
  const file = document.getElementById(`${id}-comment`)?.closest(".diff-file");
  return file && !(side === "L" && file.closest(".review-range")) ? { file, side, number: Number(number) } : undefined;
}

/** Returns the line in a cell's row on the side of another line. @param {Element | null} cell @param {Line} from */
const lineBeside = (cell, from) => lineOf(cell?.parentElement?.querySelector(`[id^="${from.file.id}${from.side}"]`));

/** @param {Line} line */
function codeOf({ file, side, number }) {
  /** @type {Element | null} */
  let cell = document.getElementById(file.id + side + number);
  while (cell && !cell.matches(".diff-code")) cell = cell.nextElementSibling;
  return cell;
}

/** Moves a file's button to a cell, and returns it. @param {Element | null | undefined} cell */
function moveButton(cell) {
  const line = lineOf(cell);
  if (!cell || !line) return undefined;
  const title = "Drag, or use Shift and the arrow keys, for several lines";
  const button = all(line.file, ".diff-comment")[0] ?? create("button", { type: "button", class: "diff-comment", title });
  if (button.parentElement === cell) return button;
  button.setAttribute("value", line.side + line.number);
  button.setAttribute("aria-label", `Comment on ${line.side === "L" ? "old " : ""}line ${line.number}`);
  cell.prepend(button);
  return button;
}

/** Highlights a range, or nothing. @param {Line} [from] @param {Line} [to] */
function highlight(from, to) {
  for (const cell of all(document, ".review-selected")) cell.classList.remove("review-selected");
  if (!from || !to) return;
  for (let number = Math.min(from.number, to.number); number <= Math.max(from.number, to.number); number += 1) {
    codeOf({ ...from, number })?.classList.add("review-selected");
  }
}

/** @param {Line} from @param {Line} to @param {HTMLTextAreaElement | null} [replaced] A form whose text moves to the new one. */
async function comment(from, to, replaced) {
  [anchor, hasKeyRange] = [from, false];
  highlight(from, to);
  const place = { line: from.side + Math.max(from.number, to.number), start: String(Math.min(from.number, to.number)) };
  const text = (lastText = await startThread(from.file, place, moveButton(codeOf(to))));
  if (!text || text.value || !replaced?.isConnected || replaced === text) return;
  text.value = replaced.value;
  text.dispatchEvent(new Event("input", { bubbles: true }));
  closeForm(replaced);
}

enhance(".review-files .diff-table:not(.review-hunk)", (table) => moveButton(table.querySelector(`.diff-added${CODE}`) ?? table.querySelector(CODE)));

enhance(".review-form[data-line]", (form, signal) => signal.addEventListener("abort", () => {
  if (!form.contains(lastText ?? null)) return;
  anchor = undefined;
  highlight();
}));

document.addEventListener("pointerover", (event) => {
  const cell = closest(event, ".review-files td");
  const line = drag ? lineBeside(cell, drag.from) : lineOf(cell);
  if (line && drag) highlight(drag.from, (drag.to = line));
  else if (line && !event.buttons && !document.activeElement?.matches(".diff-comment:focus-visible")) moveButton(codeOf(line));
});

// A pointer that really moves takes the button over from the keyboard; one that the page scrolls under does not.
document.addEventListener("pointermove", (event) => {
  if (!event.buttons && document.activeElement?.matches(".diff-comment")) moveButton(closest(event, CODE));
});

document.addEventListener("mousedown", (event) => {
  const line = lineOf(closest(event, ".diff-comment, .line-number")?.closest("td"));
  if (!line || event.button !== 0) return;
  event.preventDefault();
  drag = { from: line, to: line };
});

document.addEventListener("mouseup", () => {
  if (drag && drag.from.number !== drag.to.number) void comment(drag.from, drag.to);
  drag = undefined;
});

document.addEventListener("click", (event) => {
  const cell = closest(event, ".review-files td");
  const [line, isButton] = [lineOf(cell), closest(event, ".diff-comment")];
  if (!line || event.ctrlKey || event.metaKey) return;
  // A tap brings the button to its line.
  if (!isButton && !cell?.matches(".line-number")) return void moveButton(codeOf(line));
  const end = anchor && (event.shiftKey || (hasKeyRange && event.detail === 0)) ? lineBeside(cell, anchor) : undefined;
  if (anchor && end) void comment(anchor, end, lastText);
  else if (isButton || event.shiftKey) void comment(line, line);
  else return void ([anchor, lastText] = [line, undefined]);
  event.preventDefault();
});

document.addEventListener("keydown", (event) => {
  const cell = closest(event, ".diff-comment")?.parentElement;
  const line = lineOf(cell);
  if (!cell || !line || !event.key.startsWith("Arrow") || event.altKey || event.metaKey) return;
  event.preventDefault();
  if (!hasKeyRange || anchor?.file !== line.file) [anchor, lastText] = [line, undefined];
  hasKeyRange = event.shiftKey;
  const [from, keepsSide] = [anchor ?? line, /Up|Down/.test(event.key) && cell.closest(".diff-split")];
  const cells = all(line.file, CODE);
  if (/Up|Left/.test(event.key)) cells.reverse();
  const fits = (/** @type {Element} */ other) => (keepsSide ? lineOf(other)?.side === line.side : hasKeyRange ? lineBeside(other, from) : lineOf(other));
  const next = cells.slice(cells.indexOf(cell) + 1).find(fits) ?? cell;
  moveButton(next)?.focus();
  highlight(from, hasKeyRange ? lineBeside(next, from) : undefined);
});
