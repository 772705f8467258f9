// Keeps the number of unread notifications in the top bar current, and marks that of a visited issue as read.

import { subscribe } from './live-stream.js';
import { paced } from './live.js';
import { create, csrfToken, enhance } from './ui.js';

const BELL = '.site-links a[href$="/notifications"]';
const counter = create('span', { class: 'counter notification-count', 'data-keep': '' });
let count = 0;
let requests = 0;
let isFollowing = false;

function show() {
  counter.textContent = count > 99 ? '99+' : String(count);
  if (count > 0) document.querySelector(BELL)?.append(counter);
  else counter.remove();
}

/** Returns whether the server responded. @param {boolean} isVisit Whether the reader has just opened the page. */
async function update(isVisit) {
  const link = document.querySelector(BELL);
  if (!(link instanceof HTMLAnchorElement)) return true;
  const root = link.pathname.slice(0, -'/notifications'.length);
  const issue = /^\/([^/]+)\/([^/]+)\/(?:issues|pulls)\/(\d+)(?:\/|$)/.exec(location.pathname.slice(root.length));
  const body = issue && isVisit ? new URLSearchParams({ token: csrfToken(), owner: issue[1], repo: issue[2], number: issue[3] }) : null;
  const request = ++requests;
  try {
    const response = await fetch(`${link.href}/unread`, { method: body ? 'POST' : 'GET', body, redirect: 'manual' });
    if (!response.ok) return false;
    const unread = Number(await response.json());
    if (request === requests) count = unread;
    show();
    return true;
  } catch {
    return false;
  }
}

enhance(BELL, (link) => {
  link.title = 'Notifications';
  link.dataset.keepAttributes = 'title';
  show();
  void update(true);
  if (!isFollowing) subscribe([`inbox.${document.documentElement.dataset.user}`], 0, paced(() => update(false)));
  isFollowing = true;
});
