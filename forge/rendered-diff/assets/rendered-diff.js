// Switches a file's diff between its lines and its rendered form, and lays two images over each other.

import { OFFLINE, all, closest, create, enhance, errorOf, get } from "./ui.js";

/** What must stay visible among a file's lines. */
const COMMENTS = ".diff-annotation, :scope > details > :is(.review-thread, [data-line])";

/** The last request. Files are rendered in turn, so that one page does not occupy the server. */
let queue = Promise.resolve();

/** Fills a panel, and returns whether the server responded. @param {HTMLElement} panel @param {string} address @param {AbortSignal} signal */
async function fill(panel, address, signal) {
  const reply = await get(new URL(address), { wantsFragment: true, isBackground: true, signal }).catch(() => undefined);
  if (reply?.response.ok && reply.fragment !== undefined) {
    panel.innerHTML = reply.fragment;
    return true;
  }
  panel.replaceChildren(create("p", { class: "rendered-note rendered-failure", role: "alert" }, reply ? errorOf(reply) : OFFLINE));
  return false;
}

enhance(".rendered-switch", (control, signal) => {
  const [file, button, link] = [control.closest(".diff-file"), control.querySelector("button"), control.querySelector("a")];
  const details = file?.querySelector("details");
  if (!file || !details || !button || !link) return;
  const panel = create("div", { class: "rendered-diff", "data-keep": "", hidden: "" });
  let [isRendered, isChosen, loaded] = [false, false, ""];

  const update = () => {
    button.setAttribute("aria-pressed", String(!isRendered));
    if (isRendered) link.setAttribute("aria-current", "true");
    else link.removeAttribute("aria-current");
    panel.hidden = !isRendered;
    if (!isRendered) return;
    const above = details.querySelector(":scope > .review-file-notes") ?? details.firstElementChild;
    if (panel.previousElementSibling !== above) above?.after(panel);
    if (loaded === link.href) return;
    const address = (loaded = link.href);
    panel.replaceChildren(create("p", { class: "rendered-note", role: "status" }, "Rendering…"));
    queue = queue.then(async () => {
      if (signal.aborted || address !== loaded) return;
      panel.toggleAttribute("data-retry", !(await fill(panel, address, signal)));
    });
  };
  const choose = (/** @type {boolean} */ wantsRendered) => {
    [isRendered, isChosen] = [wantsRendered, true];
    update();
  };
  const isLineLinked = () => new RegExp(`^#${file.id}[LR]\\d`).test(location.hash);

  button.addEventListener("click", () => choose(false), { signal });
  link.addEventListener("click", (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    if (panel.hasAttribute("data-retry")) loaded = "";
    details.open = true;
    choose(true);
  }, { signal });
  addEventListener("hashchange", () => {
    if (!isRendered || !isLineLinked()) return;
    choose(false);
    document.getElementById(location.hash.slice(1))?.scrollIntoView();
  }, { signal });
  document.addEventListener("ui:update", update, { signal });

  // Notebooks and images are rendered once they come near the window, unless their lines are being discussed.
  const observer = new IntersectionObserver((entries) => {
    if (isChosen || !details.open || !entries.some((entry) => entry.isIntersecting)) return;
    choose(!isLineLinked() && !file.querySelector(COMMENTS));
  }, { rootMargin: "600px" });
  if (control.dataset.kind === "notebook" || control.dataset.kind === "image") {
    observer.observe(file);
    details.addEventListener("toggle", () => {
      observer.disconnect();
      observer.observe(file);
    }, { signal });
  }
  signal.addEventListener("abort", () => {
    observer.disconnect();
    panel.remove();
  });
  update();
});

enhance(".rendered-images", (root, signal) => {
  const images = Array.from(root.querySelectorAll("img"));
  const measure = () => {
    const widest = Math.max(1, ...images.map((image) => image.naturalWidth));
    root.style.setProperty("--rendered-width", `${widest}px`);
    for (const image of images.filter((image) => image.naturalWidth > 0)) {
      // Both images get one scale, so that equal parts cover each other.
      image.style.setProperty("--rendered-share", `${(100 * image.naturalWidth) / widest}%`);
      const pixels = image.closest("figure")?.querySelector(".rendered-pixels");
      if (pixels) pixels.textContent = `${image.naturalWidth} × ${image.naturalHeight} · `;
    }
  };
  measure();
  for (const image of images) image.addEventListener("load", measure, { signal });
  root.addEventListener("input", ({ target }) => {
    if (target instanceof HTMLInputElement) root.style.setProperty("--rendered-blend", `${target.value}%`);
  }, { signal });
  root.addEventListener("click", (event) => {
    const chosen = closest(event, "button[value]");
    if (!chosen) return;
    root.dataset.mode = chosen.getAttribute("value") ?? "";
    for (const button of all(root, "button[value]")) button.setAttribute("aria-pressed", String(button === chosen));
  }, { signal });
});
