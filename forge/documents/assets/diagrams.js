// Shows the picture of each Mermaid block. The server draws it; as an image, it can neither run nor load anything.

import { create, enhance } from "./ui.js";

const ROUTE = new URL("../../../-/diagram", import.meta.url);

/** The last request. Diagrams are drawn in turn, so that one page does not fill the server's queue. */
let queue = Promise.resolve();

/** Returns the picture, or throws the reason why there is none. @param {string} source @param {AbortSignal} signal */
async function draw(source, signal) {
  const request = { method: "POST", headers: { "Content-Type": "text/vnd.mermaid" }, body: source, signal };
  const response = await fetch(ROUTE, request).catch(() => Promise.reject(new Error("the server could not be reached")));
  const [type, text] = [response.headers.get("Content-Type") ?? "", await response.text()];
  if (type.startsWith("text/plain")) throw new Error(text);
  if (!response.ok || !type.startsWith("image/svg+xml")) throw new Error(`the server responded with status ${response.status}`);
  const image = new Image();
  image.alt = new DOMParser().parseFromString(text.match(/<title[^>]*>[^<]*<\/title>/)?.[0] ?? "", "text/html").title || "Diagram";
  await new Promise((resolve, reject) => {
    image.onload = resolve;
    image.onerror = () => reject(new Error("the renderer made an invalid image of it"));
    image.src = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(text)}`;
  });
  return image;
}

/** Returns a button that switches a class of the figure. @param {HTMLElement} figure @param {string} name @param {string} label */
function toggle(figure, name, label) {
  const button = create("button", { type: "button", class: "button quiet small", "aria-pressed": String(figure.classList.contains(name)) }, label);
  button.addEventListener("click", () => button.setAttribute("aria-pressed", String(figure.classList.toggle(name))));
  return button;
}

/** @param {HTMLElement} figure @param {HTMLImageElement} image */
function show(figure, image) {
  const tools = create("div", { class: "diagram-tools" }, toggle(figure, "shows-source", "Source"));
  if (image.naturalWidth > figure.clientWidth) tools.prepend(toggle(figure, "actual-size", "Actual size"));
  figure.replaceChildren(create("div", { class: "diagram-image", tabindex: "0" }, image), tools);
}

enhance('pre[data-diagram="mermaid"]', (block, signal) => {
  const figure = create("figure", { class: "diagram", "data-keep": "" });
  /** @type {string | undefined} */
  let current;
  const update = () => {
    if (!block.isConnected) return;
    if (block.previousElementSibling !== figure) block.before(figure);
    const source = block.textContent ?? "";
    if (source === current) return;
    current = source;
    queue = queue.then(async () => {
      if (signal.aborted || source !== current) return;
      try {
        show(figure, await draw(source, signal));
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        figure.replaceChildren(create("p", { class: "diagram-error" }, `This diagram could not be drawn because ${reason}.`));
      }
    });
  };
  update();
  // An update in place keeps the block, and may change its text or its position.
  document.addEventListener("ui:update", update, { signal });
  signal.addEventListener("abort", () => figure.remove());
});
