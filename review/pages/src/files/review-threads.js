// Moves the threads and forms that arrive as fragments to their lines, and fetches what others have changed.

import { all, create, refresh } from "./ui.js";

/** Returns the section of a file. @param {string | undefined | null} path */
export const fileAt = (path) => document.querySelector(`.review-file-notes[data-path="${CSS.escape(path ?? "")}"]`)?.closest(".diff-file");

/** Removes a thread or a form, with the row that holds it. @param {Element} note */
export const removeNote = (note) => (note.parentElement?.matches("td") ? note.closest("tr") : note)?.remove();

/** Puts a note below its line, if the diff shows that. @param {HTMLElement} note @param {Element} file */
function moveToLine(note, file) {
  const line = note.dataset.line ?? "";
  /** @type {Element | null | undefined} */
  let above = document.getElementById(file.id + line)?.closest("tr");
  if (!above) return;
  const [isSplit, focused] = [above.closest(".diff-split"), document.activeElement];
  const cells = [create("td", { colspan: isSplit ? "2" : "3" }, note)];
  if (isSplit) cells.splice(line[0] === "L" ? 1 : 0, 0, create("td", { colspan: "2", class: "diff-empty" }));
  while (above.nextElementSibling?.matches(".diff-annotation")) above = above.nextElementSibling;
  above.after(create("tr", { class: "diff-annotation" }, ...cells));
  if (focused instanceof HTMLElement && note.contains(focused)) focused.focus({ preventScroll: true });
}

/** Removes the threads that were deleted. The shared scripts keep what was typed in them. @param {Set<string>} existing */
function removeDeleted(existing) {
  for (const thread of all(document, ".review-thread")) if (!existing.has(thread.id)) removeNote(thread);
}

document.addEventListener("ui:update", () => {
  const arrivals = document.getElementById("review-arrivals");
  if (!arrivals) return;
  for (const note of all(arrivals, ":scope > *")) {
    const { threads, path, line } = note.dataset;
    const notes = fileAt(path)?.querySelector(".review-file-notes");
    if (threads !== undefined) removeDeleted(new Set(threads.split(" ")));
    if (!notes || (line?.[0] === "L" && arrivals.closest(".review-range"))) note.remove();
    else (line ? notes.parentElement : notes)?.append(note);
  }
  // A note waits at the end of its file until its line is there.
  for (const note of all(document, ".diff-file > details > [data-line]")) moveToLine(note, /** @type {Element} */ (note.closest(".diff-file")));
  for (const counter of all(document, ".review-tree .counter")) {
    const file = document.getElementById(counter.closest("a")?.hash.slice(1) ?? "");
    const count = String(file?.getElementsByClassName("review-thread").length);
    if (counter.textContent !== count) Object.assign(counter, { textContent: count, hidden: count === "0" });
  }
});

document.addEventListener("live:change", () => {
  const source = document.getElementById("review-updates")?.getAttribute("action");
  if (source) void refresh(source);
});
