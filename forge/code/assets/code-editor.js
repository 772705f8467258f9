// Numbers the lines of the file editor, and brings its preview into view.

import { closest, create, enhance } from "./ui.js";

enhance('.file-editor textarea[name="content"]', (element, signal) => {
  const area = /** @type {HTMLTextAreaElement} */ (element);
  const gutter = create("div", { class: "line-gutter", "aria-hidden": "true", "data-keep": "" });
  area.after(gutter);
  // Only the visible numbers are written, so a long file costs no more than a short one.
  const draw = () => {
    const { font, lineHeight, paddingTop } = getComputedStyle(area);
    const [height, total] = [parseFloat(lineHeight), area.value.split("\n").length];
    const first = Math.floor(area.scrollTop / height);
    const length = Math.min(total - first, Math.ceil(area.clientHeight / height) + 1);
    const numbers = create("div", {}, Array.from({ length }, (_, index) => first + index + 1).join("\n"));
    numbers.style.marginTop = `${parseFloat(paddingTop) + first * height - area.scrollTop}px`;
    Object.assign(gutter.style, { font, lineHeight, top: `${area.offsetTop + 1}px`, height: `${area.clientHeight}px` });
    gutter.replaceChildren(numbers);
  };
  const observer = new ResizeObserver(draw);
  observer.observe(area);
  for (const type of ["input", "scroll"]) area.addEventListener(type, draw);
  document.addEventListener("ui:update", draw, { signal });
  signal.addEventListener("abort", () => {
    observer.disconnect();
    gutter.remove();
  });
});

document.addEventListener("ui:success", (event) => {
  if (closest(event, ".file-editor")) setTimeout(() => document.querySelector("#file-preview > *")?.scrollIntoView({ block: "nearest" }));
});
