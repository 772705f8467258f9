// Edits of Markdown in a text area. Each is one step in the browser's undo history.

/** The indentation and quote marks of a list item, its bullet or number, and its task box. */
const LIST_ITEM = /^([ \t>]*)([-*+] +|\d{1,9}[.)] +)(\[[ xX]\] )?/;
const ANY_BULLET = /^([-*+]|\d+[.)]) (\[[ xX]\] )?/;

/** @param {string} text */
export const isUrl = (text) => /^https?:\/\/\S+$/.test(text);

/** Replaces a range, and leaves the cursor after it. @param {HTMLTextAreaElement} area @param {number} start @param {number} end @param {string} text */
export function replace(area, start, end, text) {
  area.focus({ preventScroll: true });
  area.setSelectionRange(start, end);
  if (start === end && !text) return;
  // No other API keeps the undo history.
  if (document.activeElement === area && document.execCommand(text ? "insertText" : "delete", false, text)) return;
  area.setRangeText(text, start, end, "end");
  area.dispatchEvent(new Event("input", { bubbles: true }));
}

/** @param {string} text @param {number} at */
const lineStart = (text, at) => text.slice(0, at).lastIndexOf("\n") + 1;
/** @param {string} text @param {number} at */
const lineEnd = (text, at) => `${text}\n`.indexOf("\n", at);

/** Returns whether a fenced block of code is open at the end of a text. @param {string} text */
export const isInFence = (text) => (text.match(/^[ >]*(`{3,}[^`\n]*$|~{3,})/gm)?.length ?? 0) % 2 === 1;

/** Returns the selection without its outer spaces, or else the word at the cursor. @param {HTMLTextAreaElement} area */
function selectedWords({ value, selectionStart: start, selectionEnd: end }) {
  if (start === end) {
    const isLetter = (/** @type {number} */ at) => /[\p{L}\p{N}\p{M}]/u.test(value.charAt(at));
    const isInWord = (/** @type {number} */ at) => isLetter(at) || (/['_-]/.test(value.charAt(at)) && isLetter(at - 1) && isLetter(at + 1));
    while (isInWord(start - 1)) start -= 1;
    while (isInWord(end)) end += 1;
  }
  while (start < end && /\s/.test(value[start])) start += 1;
  while (start < end && /\s/.test(value[end - 1])) end -= 1;
  return { start, end, before: value.slice(0, start), text: value.slice(start, end), after: value.slice(end) };
}

/** Adds or removes marks around the selection. @param {HTMLTextAreaElement} area @param {string} mark */
function toggleMarks(area, mark) {
  const { start, end, before, text, after } = selectedWords(area);
  const isBlock = mark === "`" && text.includes("\n");
  const cursor = area.selectionStart === area.selectionEnd ? area.selectionStart - start : undefined;
  const [open, close] = isBlock ? ["```\n", "\n```"] : [mark, mark];
  /** @param {number} from @param {number} to @param {string} inner */
  const write = (from, to, inner, prefix = "", suffix = "") => {
    replace(area, from, to, prefix + inner + suffix);
    area.setSelectionRange(from + prefix.length + (cursor ?? 0), from + prefix.length + (cursor ?? inner.length));
  };
  const inner = text.slice(open.length, -close.length);
  if (before.endsWith(open) && after.startsWith(close)) write(start - open.length, end + close.length, text);
  else if (text === open + inner + close && !inner.includes(close)) write(start, end, inner);
  else write(start, end, text, isBlock && /[^\n]$/.test(before) ? `\n${open}` : open, isBlock && /^[^\n]/.test(after) ? `${close}\n` : close);
}

/** @param {HTMLTextAreaElement} area */
function toggleLink(area) {
  for (const { 0: link, 1: label, index } of area.value.matchAll(/(?<!!)\[([^[\]\n]*)\]\([^()\n]*\)/g)) {
    const end = index + link.length;
    if (area.selectionStart < index || area.selectionStart >= end || area.selectionEnd > end) continue;
    const text = label || link.slice(3, -1).replace(/^url$/, "");
    replace(area, index, end, text);
    return area.setSelectionRange(index, index + text.length);
  }
  const { start, end, text } = selectedWords(area);
  replace(area, start, end, isUrl(text) ? `[](${text})` : `[${text}](url)`);
  if (isUrl(text) || !text) area.setSelectionRange(start + 1, start + 1);
  else area.setSelectionRange(end + "[](".length, end + "[](url".length);
}

/**
 * Adds a prefix to the selected lines, or removes it if all have it.
 * @param {HTMLTextAreaElement} area
 * @param {string} prefix A 1 in it counts up.
 * @param {RegExp} present Matches the prefix.
 * @param {RegExp} replaced Matches the prefixes that it takes the place of.
 */
function togglePrefix(area, prefix, present, replaced = present) {
  const { value, selectionStart, selectionEnd } = area;
  const [start, end] = [lineStart(value, selectionStart), lineEnd(value, Math.max(selectionStart, selectionEnd - 1))];
  const lines = value.slice(start, end).split("\n");
  const isSkipped = (/** @type {string} */ line) => lines.length > 1 && !line.trim() && prefix !== "> ";
  const removes = lines.every((line) => isSkipped(line) || present.test(line.trimStart()));
  let number = 0;
  const change = (/** @type {string} */ line) => {
    const rest = prefix === "> " && !removes ? line : line.trimStart();
    return line.slice(0, line.length - rest.length) + (removes ? "" : prefix.replace("1", `${++number}`)) + rest.replace(replaced, "");
  };
  const text = lines.map((line) => (isSkipped(line) ? line : change(line))).join("\n");
  replace(area, start, end, text);
  const cursor = start + Math.max(text.length - (end - selectionStart), 0);
  if (selectionStart === selectionEnd) area.setSelectionRange(cursor, cursor);
  else area.setSelectionRange(start, start + text.length);
}

/** @type {Record<string, (area: HTMLTextAreaElement) => void>} */
export const FORMATS = {
  bold: (area) => toggleMarks(area, "**"),
  italic: (area) => toggleMarks(area, "_"),
  code: (area) => toggleMarks(area, "`"),
  link: toggleLink,
  heading: (area) => togglePrefix(area, "### ", /^#{1,6} /),
  quote: (area) => togglePrefix(area, "> ", /^> ?/),
  list: (area) => togglePrefix(area, "- ", /^[-*+] (?!\[[ xX]\] )/, ANY_BULLET),
  numbers: (area) => togglePrefix(area, "1. ", /^\d+[.)] /, ANY_BULLET),
  tasks: (area) => togglePrefix(area, "- [ ] ", /^[-*+] \[[ xX]\] /, ANY_BULLET),
};

/** Starts the next item of a list, or ends the list at an empty one. Returns false outside lists. @param {HTMLTextAreaElement} area */
export function continueList(area) {
  const { value, selectionStart: cursor, selectionEnd } = area;
  const [start, end] = [lineStart(value, cursor), lineEnd(value, cursor)];
  const item = LIST_ITEM.exec(value.slice(start, cursor));
  if (!item || cursor !== selectionEnd || isInFence(value.slice(0, start))) return false;
  const [marker, indentation, bullet, box] = item;
  const next = indentation + bullet.replace(/\d+/, (number) => `${Number(number) + 1}`) + (box ? "[ ] " : "");
  // Without an empty line, the next paragraph would belong to the last item.
  if (!value.slice(start + marker.length, end).trim()) replace(area, start, end, start > 0 ? "\n" : "");
  else replace(area, cursor, cursor, `\n${next}`);
  return true;
}
