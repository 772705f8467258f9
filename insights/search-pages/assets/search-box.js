// Makes the search box a combobox with suggestions. The server's side is `suggestions.rs`.

import { all, announce, closest, commands, create, enhance, get } from "./ui.js";

/** The pause in typing after which suggestions are requested. */
const DEBOUNCE_MS = 120;
/** The address of the suggestions, relative to that of the results. */
const SUGGESTIONS = "-/search-suggestions";
const LIST_ID = "search-suggestions";

/** Returns the groups of options for a search. @param {URL} url @param {AbortSignal} signal */
async function fetchGroups(url, signal) {
  const { response, fragment } = await get(url, { signal, wantsFragment: true, isBackground: true });
  if (!response.ok || fragment === undefined) throw new Error(`status ${response.status}`);
  return Array.from(new DOMParser().parseFromString(fragment, "text/html").body.children);
}

/** Returns a group with the page's commands that match a text, if there are any. @param {string} text */
function commandGroups(text) {
  const matching = commands().filter(({ label }) => text.length > 2 && ` ${label}`.toLowerCase().includes(` ${text.toLowerCase()}`));
  const options = matching.map(({ label, keys, run }) => {
    const parts = [create("span", { class: "search-label" }, label), create("span", { class: "search-detail" }, keys[0])];
    const option = create("a", { role: "option", tabindex: "-1" }, ...parts);
    option.addEventListener("click", () => setTimeout(run));
    return option;
  });
  const name = create("div", { class: "search-group-name", "aria-hidden": "true" }, "Commands");
  return options.length ? [create("div", { role: "group", "aria-label": "Commands" }, name, ...options)] : [];
}

class SearchBox {
  /** @param {HTMLInputElement} input @param {HTMLFormElement} form */
  constructor(input, form) {
    this.input = input;
    this.form = form;
    /** The owner or repository to search in. It is disabled while the whole site is searched. */
    this.scope = /** @type {HTMLInputElement | null} */ (form.querySelector("[name=scope]"));
    this.placeholder = input.placeholder;
    this.searches = create("div", { role: "group", "aria-label": "Searches" });
    this.list = create("div", { id: LIST_ID, role: "listbox", "aria-label": "Suggestions" }, this.searches);
    this.hint = create("p", { id: "search-hint", class: "search-hint" });
    this.panel = create("div", { class: "search-panel", hidden: "", "data-keep": "" }, this.list, this.hint);
    input.parentElement?.append(this.panel);
    /** Cancels the pending request, so that an old response never replaces a newer one. */
    this.pending = new AbortController();
    const attributes = {
      // In a field of the type `search`, Escape would also erase the text.
      type: "text",
      role: "combobox",
      autocomplete: "off",
      autocapitalize: "off",
      spellcheck: "false",
      enterkeyhint: "search",
      "aria-autocomplete": "list",
      "aria-controls": LIST_ID,
      "aria-describedby": this.hint.id,
      "aria-expanded": "false",
    };
    for (const [name, value] of Object.entries(attributes)) input.setAttribute(name, value);
    input.dataset.keepAttributes = [...Object.keys(attributes), "aria-activedescendant", "placeholder"].join(" ");
    this.scope?.setAttribute("data-keep-attributes", "disabled");
  }

  get text() {
    return this.input.value.trim();
  }

  get scopeName() {
    return this.scope && !this.scope.disabled ? this.scope.value : "";
  }

  get options() {
    return all(this.list, "[role=option]");
  }

  get selected() {
    return this.options.find((option) => option.getAttribute("aria-selected") === "true");
  }

  /** Returns the address of the results. @param {string} scope */
  address(scope) {
    const url = new URL(this.form.getAttribute("action") ?? "", location.href);
    const type = this.form.querySelector("[name=type]")?.getAttribute("value");
    url.search = new URLSearchParams({ q: this.text, ...(scope && { scope }), ...(type && { type }) }).toString();
    return url;
  }

  /** @param {boolean} isSiteWide */
  widen(isSiteWide) {
    if (!this.scope) return;
    this.scope.disabled = isSiteWide;
    this.input.placeholder = isSiteWide ? "Search the whole site" : this.placeholder;
  }

  /** @param {HTMLElement | undefined} option */
  select(option) {
    for (const [index, other] of this.options.entries()) {
      other.id = `${LIST_ID}-${index}`;
      other.setAttribute("aria-selected", String(other === option));
    }
    if (option) this.input.setAttribute("aria-activedescendant", option.id);
    else this.input.removeAttribute("aria-activedescendant");
    option?.scrollIntoView({ block: "nearest" });
  }

  /** Moves the selection. The text field is the position before the first option and after the last. @param {number} step */
  move(step) {
    const positions = [undefined, ...this.options];
    this.select(positions.at((positions.indexOf(this.selected) + step) % positions.length));
  }

  /** Replaces the server's suggestions, and keeps the selection if it is still among them. @param {Element[]} groups */
  show(groups) {
    const href = this.selected?.getAttribute("href");
    for (const old of all(this.list, ":scope > :not(:first-child)")) old.remove();
    this.list.append(...groups);
    this.select(this.options.find((option) => option.getAttribute("href") === href));
  }

  /** Shows what needs no request, and requests the rest after a pause. */
  open() {
    const { text, scopeName } = this;
    const search = (/** @type {string} */ scope) => {
      const detail = create("span", { class: "search-detail" }, scope ? `Search in ${scope}` : "Search the whole site");
      return create("a", { role: "option", tabindex: "-1", href: this.address(scope).href }, create("span", { class: "search-label" }, text), detail);
    };
    this.searches.replaceChildren(...(text ? [...new Set([scopeName, ""])].map(search) : []));
    this.select(undefined);
    const key = create("kbd", {}, text ? "Shift+Enter" : "Backspace");
    this.hint.replaceChildren(...(scopeName ? [key, " searches the whole site"] : []));
    [this.list.hidden, this.panel.hidden] = [!text, !text && !scopeName];
    this.input.setAttribute("aria-expanded", String(Boolean(text)));
    this.pending.abort();
    const { signal } = (this.pending = new AbortController());
    if (text) setTimeout(() => signal.aborted || void this.suggest(signal), DEBOUNCE_MS);
    else this.show([]);
  }

  /** @param {AbortSignal} signal */
  async suggest(signal) {
    const results = this.address(this.scopeName);
    const groups = await fetchGroups(new URL(SUGGESTIONS + results.search, results), signal).catch(() => undefined);
    if (signal.aborted) return;
    this.show([...commandGroups(this.text), ...(groups ?? [])]);
    if (!groups) this.hint.replaceChildren("Suggestions are not available. ", create("kbd", {}, "Enter"), " searches.");
    const count = this.options.length - this.searches.childElementCount;
    if (count > 0) announce(count === 1 ? "1 suggestion" : `${count} suggestions`);
  }

  close() {
    this.pending.abort();
    this.show([]);
    this.select(undefined);
    this.panel.hidden = true;
    this.input.setAttribute("aria-expanded", "false");
  }

  /** Returns whether it used the key. @param {KeyboardEvent} event */
  press({ key, shiftKey, repeat }) {
    const { input, selected } = this;
    if (key === "ArrowDown" || key === "ArrowUp") {
      if (this.panel.hidden) this.open();
      this.move(key === "ArrowDown" ? 1 : -1);
    } else if (key === "Escape") {
      if (this.panel.hidden || !this.text) input.blur();
      else this.close();
    } else if (key === "Enter" && shiftKey) {
      this.widen(true);
      this.form.requestSubmit();
    } else if (key === "Enter" && selected) {
      selected.click();
    } else if (key === "Backspace" && !repeat && input.selectionEnd === 0 && this.scopeName) {
      this.widen(true);
      this.show([]);
      this.open();
      announce("Searching the whole site");
    } else {
      return false;
    }
    return true;
  }
}

enhance("#site-search", (input, signal) => {
  if (!(input instanceof HTMLInputElement) || !input.form) return;
  const box = new SearchBox(input, input.form);
  signal.addEventListener("abort", () => box.close());
  input.addEventListener("focus", () => {
    // A shortcut leaves the cursor before the text of the results page.
    input.setSelectionRange(input.value.length, input.value.length);
    box.open();
  });
  input.addEventListener("input", () => box.open());
  input.addEventListener("keydown", (event) => {
    if (!event.isComposing && box.press(event)) event.preventDefault();
  });
  input.addEventListener("blur", () => {
    box.close();
    if (!box.text) box.widen(false);
  });
  input.form.addEventListener("submit", () => box.close());
  // The field keeps the focus, or the list would close before the click.
  box.panel.addEventListener("mousedown", (event) => event.preventDefault());
  box.panel.addEventListener("click", (event) => {
    // The link must stay in the document until the click has been handled.
    if (closest(event, "[role=option]")) setTimeout(() => box.close());
  });
});
