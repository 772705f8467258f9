// The Markdown editor: its buttons and keys, the preview, and pasted and dropped files.

import { Completion } from "./editor-completion.js";
import { FORMATS, continueList, isUrl, replace } from "./editor-text.js";
import { all, create, csrfToken, enhance } from "./ui.js";

const IS_APPLE = /Mac|iPhone|iPad/.test(navigator.userAgent);

/** @type {Record<string, string>} The key of each format, after Ctrl or Command. */
const KEYS = { bold: "B", italic: "I", code: "E", link: "K", quote: "Shift+.", numbers: "Shift+7", list: "Shift+8", tasks: "Shift+L" };

/** @param {string} html */
const parse = (html) => new DOMParser().parseFromString(html, "text/html");

/** Names a key as `KEYS` does. Any key but a Latin letter counts by its position. @param {KeyboardEvent} event */
function keyName({ key, code, shiftKey }) {
  const name = /^[a-z]$/i.test(key) ? key.toUpperCase() : code.replace(/^(Digit|Key)/, "").replace("Period", ".");
  return shiftKey ? `Shift+${name}` : name;
}

class Editor {
  preview = create("div", { class: "issue-preview", "data-keep": "" });
  status = create("p", { class: "faint small", role: "status", "data-keep": "" });
  uploads = 0;

  /** @param {HTMLElement} root @param {AbortSignal} signal */
  constructor(root, signal) {
    this.root = root;
    this.area = /** @type {HTMLTextAreaElement} */ (root.querySelector("textarea"));
    this.base = root.querySelector(".issue-editor-base")?.getAttribute("href");
    this.tabs = all(root, ".issue-write, .issue-show-preview");
    this.completion = new Completion(this.area, `${this.base}/completions`, signal);
    root.append(this.preview, this.status);
    root.dataset.keepAttributes = "class";
    signal.addEventListener("abort", () => [this.preview, this.status].forEach((part) => part.remove()));
    this.setUpButtons(signal);
    this.listen(signal);
  }

  /** @param {AbortSignal} signal */
  setUpButtons(signal) {
    this.tabs.forEach((tab, index) => {
      tab.dataset.keepAttributes = "aria-pressed";
      tab.addEventListener("click", () => (index ? this.showPreview() : this.write()), { signal });
    });
    for (const button of all(this.root, "[data-format]")) {
      const name = button.dataset.format ?? "";
      if (KEYS[name]) button.title = `${button.ariaLabel} (${IS_APPLE ? "⌘" : "Ctrl"}+${KEYS[name]})`;
      button.dataset.keepAttributes = "title";
      button.addEventListener("click", () => this.format(name), { signal });
    }
  }

  /** @param {AbortSignal} signal */
  listen(signal) {
    const [{ root, area }, options] = [this, { signal }];
    const onKey = (/** @type {KeyboardEvent} */ event) => {
      if (event.isComposing || event.altKey || !this.handleKey(event)) return;
      event.preventDefault();
      event.stopPropagation();
    };
    const onDrag = (/** @type {DragEvent} */ event) => {
      if (root.classList.toggle("dropping", event.dataTransfer?.types.includes("Files") ?? false)) event.preventDefault();
    };
    root.addEventListener("keydown", onKey, options);
    root.addEventListener("dragover", onDrag, options);
    root.addEventListener("dragleave", () => root.classList.remove("dropping"), options);
    root.addEventListener("drop", (event) => this.receive(event, event.dataTransfer), options);
    area.addEventListener("paste", (event) => this.paste(event), options);
    // A browser cannot point at an empty field that the preview hides.
    area.addEventListener("invalid", () => this.write(), options);
    area.form?.addEventListener("reset", () => this.setPreviewing(false), options);
    // A text that is sent before its upload ends would lack the link.
    area.form?.addEventListener("submit", (event) => this.uploads > 0 && event.preventDefault(), options);
  }

  /** Returns whether the editor took a key. @param {KeyboardEvent} event */
  handleKey(event) {
    if (!event.ctrlKey && !event.metaKey) {
      if (event.target !== this.area || event.shiftKey) return false;
      return this.completion.handleKey(event.key) || (event.key === "Enter" && continueList(this.area));
    }
    // On Apple's systems, Ctrl with a letter moves the cursor.
    const key = event.metaKey === IS_APPLE ? keyName(event) : "";
    const format = Object.keys(KEYS).find((name) => KEYS[name] === key);
    if (event.key === "Enter") all(this.area.form ?? this.root, "button.primary")[0]?.click();
    else if (key === "Shift+P") this.tabs.find((tab) => tab.ariaPressed === "false")?.click();
    else if (format) this.format(format);
    else return false;
    return true;
  }

  /** @param {string} name */
  format(name) {
    this.write();
    FORMATS[name](this.area);
    this.completion.close();
  }

  /** Posts a form and returns the response. A refusal is thrown with its message. @param {string} route @param {FormData | URLSearchParams} body */
  async post(route, body) {
    const response = await fetch(route, { method: "POST", body });
    if (response.redirected) throw new Error("You are signed out. Sign in again in another tab.");
    const text = await response.text();
    if (!response.ok) throw new Error(parse(text).querySelector(".error-page .lead")?.textContent ?? response.statusText);
    return text;
  }

  /** @param {boolean} isShown */
  setPreviewing(isShown) {
    [this.tabs[0].ariaPressed, this.tabs[1].ariaPressed] = [String(!isShown), String(isShown)];
    this.root.classList.toggle("previewing", isShown);
    this.preview.replaceChildren();
  }

  write() {
    this.setPreviewing(false);
    this.area.focus();
  }

  /** Has the form's own handler render the text, if it can. @param {string} text */
  requestPreview(text) {
    const { form } = this.area;
    const button = form && all(form, ".editor-preview")[0];
    if (!button) return this.post(`${this.base}/preview`, new URLSearchParams({ token: csrfToken(), text }));
    const body = form.enctype === "multipart/form-data" ? new FormData() : new URLSearchParams();
    for (const [name, value] of new FormData(form, button)) if (typeof value === "string") body.append(name, value);
    return this.post(form.getAttribute("action") ?? "", body);
  }

  async showPreview() {
    const text = this.area.value;
    this.tabs[1].focus();
    this.setPreviewing(true);
    // A late response finds its note gone, and has no effect.
    const note = this.preview.appendChild(new Text(text.trim() ? "Loading…" : "Nothing to preview."));
    if (!text.trim()) return;
    try {
      const page = parse(await this.requestPreview(text));
      note.replaceWith(...(page.querySelector(".issue-preview, .form-preview")?.childNodes ?? []));
    } catch (error) {
      note.data = /** @type {Error} */ (error).message;
    }
  }

  /** Uploads pasted files, and links the selection to a pasted URL. @param {ClipboardEvent} event */
  paste(event) {
    const pasted = event.clipboardData?.getData("text/plain");
    // Spreadsheets copy a picture along with the text.
    if (!pasted) return this.receive(event, event.clipboardData);
    const { value, selectionStart: start, selectionEnd: end } = this.area;
    const label = value.slice(start, end);
    if (!isUrl(pasted) || !label.trim() || /\n|:\/\//.test(label) || value.slice(0, start).endsWith("](")) return;
    event.preventDefault();
    replace(this.area, start, end, `[${label}](${pasted})`);
  }

  /** @param {Event} event @param {DataTransfer | null} data */
  receive(event, data) {
    this.root.classList.remove("dropping");
    if (!data?.files.length) return;
    event.preventDefault();
    this.write();
    this.uploads += 1;
    void this.upload(Array.from(data.files)).finally(() => (this.uploads -= 1));
  }

  /** Uploads files, and writes links to them at the cursor. @param {File[]} files */
  async upload(files) {
    for (const file of files) {
      this.status.textContent = `Uploading ${file.name}…`;
      const body = new FormData();
      body.append("token", csrfToken());
      body.append("files", file);
      try {
        const { name, path } = JSON.parse(await this.post(`${this.base}/attachments`, body));
        const label = name.replace(/[\\[\]<>*_`]/g, "\\$&");
        const [focused, cursor] = [document.activeElement, this.area.selectionEnd];
        replace(this.area, cursor, cursor, `${file.type.startsWith("image/") ? "!" : ""}[${label}](${path})\n`);
        if (focused instanceof HTMLElement) focused.focus({ preventScroll: true });
        this.status.textContent = "";
      } catch (error) {
        this.status.textContent = `${file.name} was not uploaded: ${/** @type {Error} */ (error).message}`;
        return;
      }
    }
  }
}

enhance(".issue-editor", (root, signal) => new Editor(root, signal));
