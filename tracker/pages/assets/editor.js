// The Markdown editor: formatting, preview, pasted and dropped files, suggestions after "@", and Ctrl+Enter.

const SUGGESTIONS = 6;

class Editor {
  /** @param {Element} root */
  constructor(root) {
    const part = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (root.querySelector(selector));
    this.root = root;
    this.area = /** @type {HTMLTextAreaElement} */ (part("textarea"));
    this.base = /** @type {HTMLAnchorElement} */ (part(".issue-editor-base")).href;
    this.write = part(".issue-write");
    this.previewButton = part(".issue-show-preview");
    this.preview = part(".issue-preview");
    this.mentions = part(".issue-mentions");
    this.status = part(":scope > [role=status]");
  }

  /** @param {Event} event */
  static of(event) {
    const root = event.target instanceof Element ? event.target.closest(".issue-editor") : null;
    return root && new Editor(root);
  }

  /**
   * Posts one field with the form's token. A refusal is thrown with the server's message.
   * @param {string} route
   * @param {FormData | URLSearchParams} body
   * @param {(body: any) => void} fill
   */
  async post(route, body, fill) {
    const token = this.area.form?.querySelector('[name="token"]');
    body.append("token", token instanceof HTMLInputElement ? token.value : "");
    fill(body);
    const response = await fetch(`${this.base}/${route}`, { method: "POST", body });
    if (response.redirected) throw new Error("You are signed out. Sign in again in another tab.");
    const text = await response.text();
    if (!response.ok) throw new Error(parse(text).querySelector(".error-page .lead")?.textContent ?? response.statusText);
    return text;
  }

  /** @param {boolean} isShown */
  async showPreview(isShown) {
    this.write.ariaPressed = String(!isShown);
    this.previewButton.ariaPressed = String(isShown);
    [this.area.hidden, this.preview.hidden] = [isShown, !isShown];
    if (!isShown) return this.area.focus();
    this.preview.textContent = this.area.value.trim() ? "Loading…" : "Nothing to preview.";
    if (!this.area.value.trim()) return;
    try {
      const page = parse(await this.post("preview", new URLSearchParams(), (body) => body.append("text", this.area.value)));
      this.preview.replaceChildren(...(page.querySelector(".issue-preview")?.childNodes ?? []));
    } catch (error) {
      this.preview.textContent = /** @type {Error} */ (error).message;
    }
  }

  /**
   * Puts text around the selection, or, if `after` is empty, before each of its lines.
   * @param {string} before
   * @param {string} after
   */
  format(before, after) {
    const { value, selectionStart, selectionEnd: end } = this.area;
    const start = after ? selectionStart : value.slice(0, selectionStart).lastIndexOf("\n") + 1;
    const selected = value.slice(start, end);
    if (before === "`" && selected.includes("\n")) [before, after] = ["\n```\n", "\n```\n"];
    const text = after ? selected : selected.replace(/\n(?!$)/g, `\n${before}`);
    void this.showPreview(false);
    this.area.setRangeText(before + text + after, start, end);
    const last = start + before.length + text.length;
    this.area.setSelectionRange(after ? last - text.length : last, last);
  }

  /** @param {File[]} files Uploads them, and writes links to them at the cursor. */
  async upload(files) {
    for (const file of files) {
      this.status.textContent = `Uploading ${file.name}…`;
      this.root.classList.add("uploading");
      try {
        const { name, path } = JSON.parse(await this.post("attachments", new FormData(), (body) => body.append("files", file)));
        const label = name.replace(/[\\[\]<>*_`]/g, "\\$&");
        const link = `${file.type.startsWith("image/") ? "!" : ""}[${label}](${path})\n`;
        this.area.setRangeText(link, this.area.selectionEnd, this.area.selectionEnd, "end");
        this.status.textContent = "";
      } catch (error) {
        this.status.textContent = `${file.name} was not uploaded: ${/** @type {Error} */ (error).message}`;
        return;
      } finally {
        this.root.classList.remove("uploading");
      }
    }
  }

  /** Offers the accounts on the page whose names begin with the word after an "@" at the cursor. */
  suggest() {
    const end = this.area.selectionEnd;
    const typed = /(?:^|[\s(])@([\w.-]*)$/.exec(this.area.value.slice(Math.max(end - 60, 0), end))?.[1];
    const marked = typed === undefined ? [] : document.querySelectorAll("[data-mention]");
    const names = [...new Set(Array.from(marked, (element) => element.getAttribute("data-mention") ?? ""))];
    const matching = names.filter((name) => name.toLowerCase().startsWith(typed?.toLowerCase() ?? ""));
    const buttons = matching.slice(0, SUGGESTIONS).map((name) => {
      const button = Object.assign(document.createElement("button"), { type: "button", className: "button small" });
      button.textContent = `@${name}`;
      button.addEventListener("click", () => {
        this.area.setRangeText(`${name} `, end - (typed?.length ?? 0), end, "end");
        this.area.focus();
        this.mentions.replaceChildren();
      });
      return button;
    });
    buttons[0]?.append(Object.assign(document.createElement("kbd"), { textContent: "Tab" }));
    this.mentions.replaceChildren(...buttons);
  }
}

/** @param {string} html */
function parse(html) {
  return new DOMParser().parseFromString(html, "text/html");
}

/**
 * @param {Event} event
 * @param {DataTransfer | null} data
 */
function receive(event, data) {
  const editor = Editor.of(event);
  editor?.root.classList.remove("dropping");
  // Spreadsheets copy a picture along with the text.
  if (!editor || !data?.files.length || (event.type === "paste" && data.types.includes("text/plain"))) return;
  event.preventDefault();
  void editor.upload(Array.from(data.files));
}

document.addEventListener("paste", (event) => receive(event, event.clipboardData));
document.addEventListener("drop", (event) => receive(event, event.dataTransfer));
document.addEventListener("dragleave", (event) => Editor.of(event)?.root.classList.remove("dropping"));
document.addEventListener("dragover", (event) => {
  const editor = Editor.of(event);
  if (!editor || !event.dataTransfer?.types.includes("Files")) return;
  event.preventDefault();
  editor.root.classList.add("dropping");
});

document.addEventListener("click", (event) => {
  const editor = Editor.of(event);
  if (editor && [editor.write, editor.previewButton].some((button) => button === event.target)) {
    void editor.showPreview(event.target === editor.previewButton);
  }
  const button = event.target instanceof Element && event.target.closest(".issue-formats > button");
  if (button instanceof HTMLElement) editor?.format(button.dataset.before ?? "", button.dataset.after ?? "");
});

document.addEventListener("input", (event) => Editor.of(event)?.suggest());

// A browser cannot point at an empty field that the preview hides.
document.addEventListener("invalid", (event) => void Editor.of(event)?.showPreview(false), true);

// A text that is sent before its upload ends would lack the link.
document.addEventListener("submit", (event) => {
  if (event.target instanceof Element && event.target.querySelector(".issue-editor.uploading")) event.preventDefault();
});

document.addEventListener("keydown", (event) => {
  const editor = Editor.of(event);
  if (!editor || event.isComposing) return;
  const suggestion = event.target === editor.area && editor.mentions.querySelector("button");
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
    const button = editor.area.form?.querySelector("button.primary");
    if (button instanceof HTMLButtonElement) button.click();
  } else if (event.key === "Tab" && !event.shiftKey && suggestion) {
    suggestion.click();
  } else if (event.key === "Escape" && suggestion) {
    editor.mentions.replaceChildren();
  } else {
    return;
  }
  event.preventDefault();
});
