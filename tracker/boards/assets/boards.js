// Moves the cards of a board by dragging or by keyboard. Without it, each card has a form.

import { csrfToken, enhance, refresh } from "./ui.js";

/**
 * A card that is being moved, and where it came from.
 * @typedef {{card: HTMLElement, list: Element, next: Element | null}} Move
 */

/** @type {Move | null} */
let move = null;
/** Moves are sent one after another, because each may name the result of the one before. */
let sending = Promise.resolve();
let unsent = 0;
let hasMissedUpdate = false;

/** Keeps updates of the page away from the columns during a move, and catches up afterwards. */
function guardColumns() {
  const isBusy = move !== null || unsent > 0;
  document.getElementById("board-columns")?.toggleAttribute("data-keep", isBusy);
  if (isBusy || !hasMissedUpdate) return;
  hasMissedUpdate = false;
  void refresh();
}

/**
 * @param {EventTarget | null} target
 * @param {string} selector
 * @returns {HTMLElement | null}
 */
function closest(target, selector) {
  return target instanceof Element ? target.closest(selector) : null;
}

/** @param {string} text */
function announce(text) {
  document.getElementById("board-status")?.replaceChildren(text);
}

/** @param {HTMLElement} card */
function describe(card) {
  const cards = Array.from(card.parentElement?.children ?? []);
  const column = closest(card, ".board-column")?.getAttribute("aria-label");
  return `${column}, position ${cards.indexOf(card) + 1} of ${cards.length}`;
}

/**
 * Puts a card before `next` in a list, and corrects the counts, which include cards that are not shown.
 * @param {HTMLElement} card
 * @param {Element} list
 * @param {Element | null} next
 */
function put(card, list, next) {
  /** @param {number} step */
  const count = (step) => {
    const counter = closest(card, ".board-column")?.querySelector(".counter");
    if (counter) counter.textContent = String(Number(counter.textContent) + step);
  };
  count(-1);
  list.insertBefore(card, next?.parentElement === list ? next : null);
  count(1);
}

/**
 * @param {HTMLElement} card
 * @param {URLSearchParams} fields
 * @param {HTMLFormElement} form
 */
async function send(card, fields, form) {
  fields.set("token", csrfToken());
  const response = await fetch(`${form.action}/${card.dataset.card}/move`, { method: "POST", body: fields });
  if (response.status === 204) return;
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  throw new Error(page.querySelector(".error-page .lead")?.textContent ?? "Reload the page and try again.");
}

/**
 * Saves a card's present place. It names a neighbour, which stays right while others move cards.
 * @param {Move} from
 */
function save({ card, list, next }) {
  const previous = /** @type {HTMLElement | null} */ (card.previousElementSibling);
  const fields = new URLSearchParams({ place: previous ? `after:${previous.dataset.card}` : "top" });
  // A change of order names no column, so that it does not undo somebody's move to another one.
  if (card.parentElement !== list) fields.set("column", closest(card, ".board-column")?.dataset.column ?? "");
  const [place, error] = [describe(card), document.getElementById("board-error")];
  error?.setAttribute("hidden", "");
  const form = /** @type {HTMLFormElement} */ (document.querySelector("#board-mover form"));
  unsent += 1;
  sending = sending
    .then(() => send(card, fields, form))
    .then(
      () => announce(`Moved to ${place}.`),
      (/** @type {Error} */ cause) => {
        put(card, list, next);
        const title = card.querySelector(".board-card-title")?.textContent;
        error?.replaceChildren(`“${title}” was not moved: ${cause.message}`);
        error?.removeAttribute("hidden");
      },
    )
    .finally(() => {
      unsent -= 1;
      guardColumns();
    });
}

/** @param {HTMLElement} card */
function start(card) {
  move = { card, list: /** @type {Element} */ (card.parentElement), next: card.nextElementSibling };
  guardColumns();
}

/** @param {boolean} isConfirmed Whether the card stays where it is now. */
function finish(isConfirmed) {
  if (!move) return;
  const from = move;
  const { card, list, next } = from;
  move = null;
  card.classList.remove("board-held", "board-dragged");
  card.querySelector(".board-handle")?.setAttribute("aria-pressed", "false");
  const hasMoved = card.parentElement !== list || card.nextElementSibling !== next;
  if (hasMoved && isConfirmed) return save(from);
  if (hasMoved) put(card, list, next);
  guardColumns();
  announce(`Not moved. It stays in ${describe(card)}.`);
}

/**
 * Moves a held card by one place.
 * @param {HTMLElement} card
 * @param {string} key
 */
function step(card, key) {
  const list = /** @type {Element} */ (card.parentElement);
  const lists = Array.from(document.querySelectorAll(".board-cards"));
  const index = Array.from(list.children).indexOf(card);
  const beside = lists[lists.indexOf(list) + (key === "ArrowLeft" ? -1 : 1)];
  if (key === "ArrowUp") put(card, list, card.previousElementSibling ?? card.nextElementSibling);
  else if (key === "ArrowDown") put(card, list, list.children[index + 2] ?? null);
  else if (beside) put(card, beside, beside.children[index] ?? null);
  announce(describe(card));
}

/** @param {HTMLElement} board */
function enableKeyboard(board) {
  // Moving an element takes the focus from it, which must not cancel the move.
  let isStepping = false;
  board.addEventListener("click", (event) => {
    const handle = closest(event.target, ".board-handle");
    const card = closest(handle, ".board-card");
    if (!handle || !card) return;
    if (move?.card === card) return finish(true);
    finish(false);
    start(card);
    card.classList.add("board-held");
    handle.setAttribute("aria-pressed", "true");
    handle.focus();
    announce(`Picked up in ${describe(card)}.`);
  });
  board.addEventListener("keydown", (event) => {
    const handle = closest(event.target, ".board-handle");
    if (!move || !handle || !/^(Arrow|Escape)/.test(event.key)) return;
    event.preventDefault();
    const { card } = move;
    isStepping = true;
    if (event.key === "Escape") finish(false);
    else step(card, event.key);
    handle.focus({ preventScroll: true });
    isStepping = false;
    card.scrollIntoView({ block: "nearest", inline: "nearest" });
  });
  board.addEventListener("focusout", () => {
    // The element cannot be moved while it is losing the focus.
    const held = move?.card.classList.contains("board-held") && !isStepping ? move : null;
    if (held) setTimeout(() => move === held && finish(false));
  });
}

/** @param {HTMLElement} board */
function enableDragging(board) {
  board.addEventListener("dragstart", (event) => {
    const card = closest(event.target, ".board-card");
    if (!card || !event.dataTransfer) return;
    finish(false);
    start(card);
    event.dataTransfer.effectAllowed = "move";
    event.dataTransfer.setData("application/x-board-card", card.dataset.card ?? "");
    // The browser takes its picture of the card first.
    requestAnimationFrame(() => move?.card === card && card.classList.add("board-dragged"));
  });
  /** @param {DragEvent} event */
  const hover = (event) => {
    if (!move) return;
    event.preventDefault();
    const { card } = move;
    const list = closest(event.target, ".board-column")?.querySelector(".board-cards");
    if (!list) return;
    const next = Array.from(list.children).find((other) => {
      const { top, height } = other.getBoundingClientRect();
      return other !== card && event.clientY < top + height / 2;
    });
    if (card.parentElement !== list || card.nextElementSibling !== (next ?? null)) put(card, list, next ?? null);
  };
  board.addEventListener("dragenter", hover);
  board.addEventListener("dragover", hover);
  board.addEventListener("drop", (event) => {
    event.preventDefault();
    finish(true);
  });
  board.addEventListener("dragend", () => finish(false));
}

enhance(".board-card[draggable] :is(a, img)", (part) => {
  part.draggable = false;
  part.dataset.keepAttributes = "draggable";
});

enhance(".board-columns:has(~ #board-mover)", (board, signal) => {
  enableKeyboard(board);
  enableDragging(board);
  document.addEventListener("ui:update", () => (hasMissedUpdate ||= board.hasAttribute("data-keep")), { signal });
  signal.addEventListener("abort", () => ([move, hasMissedUpdate] = [null, false]));
});

addEventListener("beforeunload", (event) => {
  if (unsent > 0) event.preventDefault();
});
