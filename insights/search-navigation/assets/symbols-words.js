// Finds the name at a place in a file or a diff. Names have no markup of their own, so a large diff costs nothing more.

/**
 * @typedef {{link: HTMLAnchorElement, prefix: string}} Source A version of a file on this page: the link to its outline,
 *   and what the ids of its lines start with.
 * @typedef {{source: Source, name: string, line: string, column: number, range: Range}} Word
 */

const CODE = ".file-card .code-lines tr[id] > td:last-child, .diff-file .diff-table:not(.review-hunk) .diff-code";
const NOT_CODE = ".diff-ending, button, noscript";
const NAME = /[\p{L}\p{M}\p{N}_$]+/gu;
const LONGEST_LINE = 10_000;
/** The highlighter gives some names of types the class of keywords, so the class alone does not tell. */
const KEYWORDS = new Set(
  `abstract and as assert async await break case catch class const continue def default defer del do elif else enum except export
  extends final finally fn for foreach from func function go if impl implements import in instanceof interface internal is lambda let
  loop match mod move mut namespace new not of or override package pass private protected pub public raise range readonly ref return
  static struct switch throw throws trait try type typeof unsafe use using var virtual void where while with yield`.split(/\s+/),
);

/** Returns the file of this page, or one side of a file's diff. @param {Element | null} [diff] @returns {Source | undefined} */
export function sourceOf(diff, side = "R") {
  const link = diff ? diff.querySelector(`:scope > .diff-symbols[data-side=${side}]`) : document.querySelector(".symbols-outline");
  return link instanceof HTMLAnchorElement ? { link, prefix: diff ? diff.id + side : "L" } : undefined;
}

/** Returns the version and the number of a line. @param {Element} cell */
function lineOf(cell) {
  const diff = cell.closest(".diff-file");
  let numbered = diff ? cell.previousElementSibling : cell.parentElement;
  while (numbered && !numbered.id) numbered = numbered.previousElementSibling;
  const [, side, line] = /([LR])(\d+)$/.exec(numbered?.id ?? "") ?? [];
  return { source: line ? sourceOf(diff, side) : undefined, line };
}

/** Returns the text nodes of a line. @param {Element} cell */
function textsOf(cell) {
  const [walker, texts] = [document.createTreeWalker(cell, NodeFilter.SHOW_TEXT), /** @type {Text[]} */ ([])];
  while (walker.nextNode()) {
    if (!walker.currentNode.parentElement?.closest(NOT_CODE)) texts.push(/** @type {Text} */ (walker.currentNode));
  }
  return texts;
}

/** Returns the range between two offsets in a line. @param {Text[]} texts @param {number} start @param {number} end */
function rangeOf(texts, start, end) {
  const range = new Range();
  let at = 0;
  for (const text of texts) {
    if (at <= start && start < at + text.length) range.setStart(text, start - at);
    if (at < end && end <= at + text.length) range.setEnd(text, end - at);
    at += text.length;
  }
  return range;
}

/** Returns the name at an offset in a text node. @param {Node | null | undefined} node @param {number} offset @returns {Word | undefined} */
function wordAt(node, offset) {
  const cell = node?.parentElement?.closest(CODE);
  if (!cell || !(node instanceof Text)) return undefined;
  const [{ source, line }, texts] = [lineOf(cell), textsOf(cell)];
  const text = texts.map(({ data }) => data).join("");
  if (!source || !texts.includes(node) || text.length > LONGEST_LINE) return undefined;
  const at = texts.slice(0, texts.indexOf(node)).reduce((sum, { length }) => sum + length, offset);
  const match = [...text.matchAll(NAME)].find(({ index, 0: name }) => index <= at && at <= index + name.length);
  if (!match || /^\d/.test(match[0])) return undefined;
  const range = rangeOf(texts, match.index, match.index + match[0].length);
  const token = range.endContainer.parentElement;
  if (token?.matches(".hl-c, .hl-s") || (token?.matches(".hl-k") && KEYWORDS.has(match[0]))) return undefined;
  return { source, name: match[0], line, column: new TextEncoder().encode(text.slice(0, match.index)).length, range };
}

/** Returns the name under the pointer. @param {MouseEvent} event */
export function pointedWord({ target, clientX: x, clientY: y }) {
  if (!(target instanceof Element) || !target.closest(CODE) || target.closest(NOT_CODE)) return undefined;
  const position = document.caretPositionFromPoint?.(x, y);
  const caret = position ? undefined : document.caretRangeFromPoint?.(x, y);
  const word = wordAt(position?.offsetNode ?? caret?.startContainer, position?.offset ?? caret?.startOffset ?? 0);
  // The nearest caret position may be far from the pointer, as after the end of a line.
  const boxes = Array.from(word?.range.getClientRects() ?? []);
  return boxes.some(({ left, right, top, bottom }) => left <= x && x <= right && top <= y && y <= bottom) ? word : undefined;
}

/** Returns the name that is selected. */
export function selectedWord() {
  const selection = getSelection();
  if (!selection?.rangeCount) return undefined;
  const range = selection.getRangeAt(0);
  const word = wordAt(range.startContainer, range.startOffset);
  return word?.name.includes(range.toString().trim()) ? word : undefined;
}

/** Marks a name, or none. @param {"symbols-hover" | "symbols-chosen"} style @param {Word} [word] */
export function markWord(style, word) {
  if (word) CSS.highlights?.set(style, new Highlight(word.range));
  else CSS.highlights?.delete(style);
}
