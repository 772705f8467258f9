// Completes the names in a field with the editor's list: people, teams, repositories or given options.

import { Completion } from "./editor-completion.js";
import { replace } from "./editor-text.js";
import { ROOT, enhance } from "./ui.js";

/** @typedef {import("./editor-completion.js").Option} Option */

class NamePicker extends Completion {
  wordAtCursor() {
    const { value, selectionStart, dataset } = this.area;
    const entries = value.slice(0, selectionStart).split(dataset.options ? "\n" : /[\s,]/);
    return document.activeElement === this.area ? (entries.at(-1) ?? "") : "";
  }

  /** @param {AbortSignal} signal */
  async find(signal) {
    const given = this.area.dataset.options?.split("\n").filter((text) => text.toLowerCase().includes(this.word.toLowerCase()));
    return given?.map((text) => ({ text, detail: "" })) ?? super.find(signal);
  }

  /** A complete name gets no list, so that Enter submits the form. @param {Option[]} options */
  show(options, selected = 0) {
    super.show(options.some(({ text }) => text.toLowerCase() === this.word.toLowerCase()) ? [] : options, selected);
  }

  /** @param {number} index */
  choose(index) {
    const end = this.area.selectionStart;
    replace(this.area, end - this.word.length, end, this.options[index].text);
    this.close();
  }
}

enhance("[data-picker], textarea[data-options]", (field, signal) => {
  const picker = new NamePicker(/** @type {HTMLTextAreaElement} */ (field), `${ROOT}-/completions?${field.dataset.picker}`, signal);
  field.setAttribute("autocomplete", "off");
  // Tab leaves the field, and must not turn a typed name into another one.
  field.addEventListener("keydown", (event) => {
    if (!event.isComposing && event.key !== "Tab" && picker.handleKey(event.key)) event.preventDefault();
  });
});
