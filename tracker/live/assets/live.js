// Refreshes a page when the topics of its `data-follow` marker change. See docs/design/live.md.

import { subscribe } from "./live-stream.js";
import { enhance, refresh } from "./ui.js";

const INTERVAL_MS = 1000;
const RETRIES = 5;

/** @param {number} delay */
const sleep = (delay) => new Promise((resolve) => setTimeout(resolve, delay));

/**
 * Returns a function that asks for an update. Updates run one at a time and at most once a second.
 * @param {() => Promise<boolean> | boolean} update Returns false if it should be tried again.
 */
export function paced(update) {
  let [isWanted, isRunning] = [false, false];
  return async () => {
    isWanted = true;
    if (isRunning) return;
    isRunning = true;
    // Changes that arrive together need one update.
    await sleep(20);
    for (let failures = 0; isWanted; ) {
      isWanted = false;
      const pause = sleep(INTERVAL_MS * 2 ** Math.min(failures, RETRIES));
      if (await update()) failures = 0;
      else if (failures++ < RETRIES) isWanted = true;
      await pause;
    }
    isRunning = false;
  };
}

enhance("[data-follow]", (marker, signal) => {
  const update = paced(() => {
    if (signal.aborted) return true;
    const isAllowed = marker.dispatchEvent(new Event("live:change", { bubbles: true, cancelable: true }));
    const ids = marker.dataset.followIds;
    return !isAllowed || marker.hasAttribute("data-follow-manual") || refresh(location.href, ids ? ids.split(" ") : undefined);
  });
  let [topics, subscription] = ["", new AbortController()];
  // The topics of a pull request change with its head.
  const follow = () => {
    if (topics === marker.dataset.follow) return;
    subscription.abort();
    [topics, subscription] = [marker.dataset.follow ?? "", new AbortController()];
    subscribe(topics.split(" "), Number(marker.dataset.followSince), update, subscription.signal);
  };
  follow();
  document.addEventListener("ui:update", follow, { signal });
  signal.addEventListener("abort", () => subscription.abort());
});
