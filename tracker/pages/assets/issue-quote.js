// "Quote reply" and "Copy link" in the menu of a comment.

import { replace } from "./editor-text.js";
import { all, closest, copyText, enhance, showError } from "./ui.js";

/** @type {Record<string, string>} */
const MARKS = { strong: "**", b: "**", em: "_", i: "_", del: "~~" };

/** @param {string} text */
const quoted = (text) => text.trim().replace(/^/gm, "> ").replace(/^> $/gm, ">");

/** Returns more backticks than a text has in a row. @param {string} text @param {number} least */
const backticks = (text, least) => "`".repeat(Math.max(least, ...(text.match(/`+/g) ?? []).map((run) => run.length + 1)));

/** Converts rendered text back to Markdown. @param {Node} node @returns {string} */
function toMarkdown(node) {
  const text = node.textContent ?? "";
  if (node instanceof Text) return text.replace(/^\n+|\n+$/g, "").replace(/[\\*`<[]|\b_|_\b/g, "\\$&");
  const inner = Array.from(node.childNodes, toMarkdown).join("");
  if (!(node instanceof Element)) return inner;
  // The readers of the reply may lack access to the code that a permalink shows.
  if (node.matches(".code-snippet")) return node.querySelector("a")?.href ?? "";
  const { localName: name, parentElement: parent } = node;
  if (name in MARKS) return MARKS[name] + inner + MARKS[name];
  if (/^h\d$/.test(name)) return `${"#".repeat(Number(name[1]))} ${inner}\n\n`;
  switch (name) {
    case "form":
    case "button":
      return "";
    case "br":
      return "\n";
    case "hr":
      return "---\n\n";
    case "input":
      return node.matches(":checked") ? "[x]" : "[ ]";
    case "img":
      return `![${node.getAttribute("alt") ?? ""}](${/** @type {HTMLImageElement} */ (node).src})`;
    case "a": {
      const { href } = /** @type {HTMLAnchorElement} */ (node);
      if (!inner || node.matches("[aria-hidden], .anchor")) return "";
      return node.className || text === node.getAttribute("href") ? text : `[${inner}](${href})`;
    }
    case "code":
      return backticks(text, 1) + (text.includes("`") ? ` ${text} ` : text) + backticks(text, 1);
    case "pre":
      return `${backticks(text, 3)}\n${text.trimEnd()}\n${backticks(text, 3)}\n\n`;
    case "blockquote":
      return `${quoted(inner)}\n\n`;
    case "li": {
      const bullet = parent instanceof HTMLOListElement ? `${parent.start + Array.from(parent.children).indexOf(node)}. ` : "- ";
      return `${bullet}${inner.trim().replaceAll("\n", `\n${" ".repeat(bullet.length)}`)}\n`;
    }
    case "ul":
    case "ol":
    case "table":
      return `${parent?.localName === "li" ? "\n" : ""}${inner}\n`;
    case "th":
    case "td":
      return `| ${inner.replaceAll("|", "\\|")} `;
    case "tr":
      return `${inner}|\n${parent?.localName === "thead" ? `${"|---".repeat(node.children.length)}|\n` : ""}`;
    default:
      return name === "p" || name === "summary" ? `${inner}\n\n` : inner;
  }
}

/** Returns the comment in which a selection begins, and the selected part of its text. */
function selection() {
  const selected = getSelection();
  if (!selected?.rangeCount || selected.isCollapsed) return undefined;
  const range = selected.getRangeAt(0).cloneRange();
  const prose = all(document, ".issue-comment .prose").find((text) => range.intersectsNode(text));
  if (!prose) return undefined;
  if (!prose.contains(range.startContainer)) range.setStart(prose, 0);
  if (!prose.contains(range.endContainer)) range.setEnd(prose, prose.childNodes.length);
  const block = range.commonAncestorContainer.parentElement?.closest("pre")?.cloneNode();
  block?.appendChild(range.cloneContents());
  return { card: prose.closest(".issue-comment"), content: block ?? range.cloneContents() };
}

/** @param {Element} editor @param {string} quote */
function append(editor, quote) {
  const area = /** @type {HTMLTextAreaElement} */ (editor.querySelector("textarea"));
  all(editor, ".issue-write")[0]?.click();
  const end = area.value.trimEnd().length;
  if (quote.trim()) replace(area, end, area.value.length, `${end ? "\n\n" : ""}${quoted(quote)}\n\n`);
  area.scrollIntoView({ block: "center" });
}

/** @type {WeakMap<Element, string>} The quotes for threads whose reply form is being loaded. */
const waiting = new WeakMap();

/** @param {Element | null | undefined} card @param {Node | null | undefined} content */
function reply(card, content) {
  const quote = content ? toMarkdown(content) : "";
  const scope = card?.closest("[data-quote-scope]") ?? document.querySelector(".issue-reply");
  if (!scope) return;
  const editor = all(scope, ".issue-editor:not(.issue-comment *)").at(-1);
  if (editor) return append(editor, quote);
  waiting.set(scope, quote);
  all(scope, ".review-reply-link")[0]?.click();
}

enhance("[data-quote-scope] .issue-editor", (editor) => {
  const scope = editor.closest("[data-quote-scope]") ?? editor;
  const quote = waiting.get(scope);
  waiting.delete(scope);
  // A draft is restored first.
  if (quote) queueMicrotask(() => append(editor, quote));
});

document.addEventListener("click", (event) => {
  const button = closest(event, ".issue-quote, .issue-quote-selection, .issue-copy-link");
  if (!button) return;
  const [card, menu, selected] = [button.closest(".issue-comment"), button.closest("details"), selection()];
  menu?.removeAttribute("open");
  menu?.querySelector("summary")?.focus();
  if (!card) return reply(selected?.card, selected?.content);
  if (button.matches(".issue-quote")) return reply(card, selected?.card === card ? selected.content : card.querySelector(":scope > .inside:not(.issue-edit)"));
  copyText(`${location.origin}${location.pathname}#${card.id}`).catch(() => showError(button, "The browser did not allow copying."));
});
