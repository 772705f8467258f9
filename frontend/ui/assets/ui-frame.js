// Small things that all pages have: the sign-in link, rows of tabs and times.

import { ROOT, all, closest } from "./ui-dom.js";
import { enhance } from "./ui-enhance.js";

// Signing in leads back to this page.
enhance("a.sign-in", (link) => {
  const here = location.pathname.slice(ROOT.length - 1) + location.search;
  if (!(link instanceof HTMLAnchorElement) || here === "/" || document.querySelector(".narrow")) return;
  link.search = `redirect_to=${encodeURIComponent(here)}`;
  link.dataset.keepAttributes = "href";
});

// On a phone, these are scrolling rows, and the current entry may be out of sight.
enhance(".side-menu, .tabs", (row, signal) => {
  const observer = new ResizeObserver(() => {
    const [current] = all(row, "[aria-current]");
    if (current) row.scrollLeft = current.offsetLeft - (row.clientWidth - current.offsetWidth) / 2;
  });
  observer.observe(row);
  signal.addEventListener("abort", () => observer.disconnect());
});

// The server does not know the reader's time zone.
document.addEventListener("pointerover", (event) => {
  const element = closest(event, "time[datetime*=T]");
  const time = new Date(element?.getAttribute("datetime") ?? NaN);
  if (element && !Number.isNaN(time.getTime())) element.title = time.toLocaleString(undefined, { dateStyle: "medium", timeStyle: "long" });
});
