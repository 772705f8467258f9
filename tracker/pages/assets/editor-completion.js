// Offers people and teams after "@", issues after "#" and emoji after ":", in a list at the cursor.

import { isInFence, replace } from "./editor-text.js";
import { announce, create } from "./ui.js";

/** @typedef {{text: string, detail: string}} Option */

const WORD = /(?:^|[\s([])(@[\p{L}\p{N}_./-]*|#[\p{L}\p{N}_-]*|:[\w+-]{2,})$/u;
const LONGEST_WORD = 100;
const PAUSE_MS = 80;
const MARGIN = 8;
const LIST_ID = "issue-completions";

/** Returns the place of a character in the viewport, by laying out a copy of the text. @param {HTMLTextAreaElement} area @param {number} offset */
function locate(area, offset) {
  const [style, box, mark] = [getComputedStyle(area), area.getBoundingClientRect(), create("span", {}, area.value.slice(offset))];
  const copy = create("div", { class: "issue-editor-copy" }, area.value.slice(0, offset), mark);
  for (const name of ["font-family", "font-size", "line-height", "letter-spacing", "tab-size", "padding"]) {
    copy.style.setProperty(name, style.getPropertyValue(name));
  }
  Object.assign(copy.style, { width: `${area.clientWidth}px`, left: `${box.left}px`, top: `${box.top - area.scrollTop}px` });
  document.body.append(copy);
  const place = mark.getClientRects()[0] ?? box;
  copy.remove();
  return place;
}

export class Completion {
  /** @type {Option[]} */
  options = [];
  selected = 0;
  word = "";
  request = new AbortController();
  list = create("ul", { id: LIST_ID, class: LIST_ID, role: "listbox", "aria-label": "Suggestions", popover: "manual", "data-keep": "" });

  /** @param {HTMLTextAreaElement} area @param {string} url @param {AbortSignal} signal */
  constructor(area, url, signal) {
    this.area = area;
    this.url = url;
    area.setAttribute("aria-autocomplete", "list");
    area.dataset.keepAttributes = "aria-autocomplete aria-controls aria-activedescendant";
    area.addEventListener("input", () => this.update());
    area.addEventListener("blur", () => this.close());
    for (const type of ["keyup", "click"]) area.addEventListener(type, () => this.word && this.wordAtCursor() !== this.word && this.close());
    addEventListener("scroll", () => this.place(), { capture: true, signal });
    addEventListener("resize", () => this.place(), { signal });
    // The text area keeps the focus.
    this.list.addEventListener("mousedown", (event) => event.preventDefault());
  }

  wordAtCursor() {
    const { value, selectionStart, selectionEnd } = this.area;
    const before = value.slice(0, selectionStart);
    const word = WORD.exec(before.slice(-LONGEST_WORD))?.[1];
    if (!word || selectionStart !== selectionEnd || document.activeElement !== this.area) return "";
    const isInCode = isInFence(before) || before.slice(before.lastIndexOf("\n") + 1).split("`").length % 2 === 0;
    return isInCode ? "" : word;
  }

  update() {
    const word = this.wordAtCursor();
    if (!word) return this.close();
    // Until the response comes, Enter must not choose something that no longer matches.
    const matches = (/** @type {Option} */ { text, detail }) =>
      /^#\d+$/.test(word) ? text === word : `${text} ${detail}`.toLowerCase().includes(word.slice(1).toLowerCase());
    const remaining = word[0] === this.word[0] ? this.options.filter(matches) : [];
    this.word = word;
    this.show(remaining);
    this.request.abort();
    const { signal } = (this.request = new AbortController());
    setTimeout(() => signal.aborted || this.load(signal), PAUSE_MS);
  }

  /** @param {AbortSignal} signal @returns {Promise<Option[]>} */
  find(signal) {
    const url = new URL(this.url, location.href);
    url.searchParams.set("word", this.word);
    url.searchParams.set("issue", /\/(?:issues|pulls)\/(\d+)/.exec(location.pathname)?.[1] ?? "");
    return fetch(url, { signal }).then((response) => (response.ok ? response.json() : [])).catch(() => []);
  }

  /** @param {AbortSignal} signal */
  async load(signal) {
    const options = await this.find(signal);
    if (signal.aborted) return;
    const chosen = this.selected > 0 ? this.options[this.selected].text : undefined;
    this.show(options, Math.max(options.findIndex(({ text }) => text === chosen), 0));
    if (options.length) announce(`Suggestions: ${options.length}`);
  }

  /** @param {Option[]} options */
  show(options, selected = 0) {
    const { area, list } = this;
    [this.options, this.selected] = [options, selected];
    if (!options.length) {
      for (const name of ["aria-controls", "aria-activedescendant"]) area.removeAttribute(name);
      return list.remove();
    }
    const items = options.map(({ text, detail }, index) => {
      const attributes = { id: `${LIST_ID}-${index}`, role: "option", "aria-selected": String(index === selected) };
      const item = create("li", attributes, create("strong", {}, text), " ", detail);
      item.addEventListener("click", () => this.choose(index));
      return item;
    });
    list.replaceChildren(...items);
    if (!list.isConnected) area.after(list);
    list.togglePopover(true);
    area.setAttribute("aria-controls", LIST_ID);
    area.setAttribute("aria-activedescendant", items[selected].id);
    this.place();
  }

  place() {
    if (!this.list.isConnected) return;
    const { left, top, bottom } = locate(this.area, this.area.selectionStart - this.word.length);
    const { offsetWidth, offsetHeight, style } = this.list;
    const floor = visualViewport ? visualViewport.offsetTop + visualViewport.height : innerHeight;
    style.left = `${Math.max(Math.min(left, document.documentElement.clientWidth - offsetWidth - MARGIN), MARGIN)}px`;
    style.top = `${bottom + offsetHeight + MARGIN > floor && top > offsetHeight ? top - offsetHeight : bottom + MARGIN / 2}px`;
  }

  /** @param {number} index */
  choose(index) {
    const { value, selectionStart: end } = this.area;
    replace(this.area, end - this.word.length, value[end] === " " ? end + 1 : end, `${this.options[index].text} `);
    this.close();
  }

  close() {
    this.request.abort();
    this.word = "";
    this.show([]);
  }

  /** Returns whether the list took a key. @param {string} key */
  handleKey(key) {
    const count = this.options.length;
    if (!count || this.wordAtCursor() !== this.word) return false;
    if (key === "Enter" || key === "Tab") this.choose(this.selected);
    else if (key === "ArrowDown") this.show(this.options, (this.selected + 1) % count);
    else if (key === "ArrowUp") this.show(this.options, (this.selected + count - 1) % count);
    else if (key === "Escape") this.close();
    else return false;
    return true;
  }
}
