// Shows the number of unread notifications in the top bar, and marks that of a visited issue as read.

/** @param {HTMLAnchorElement} link */
async function showCount(link) {
  const root = link.pathname.slice(0, -'/notifications'.length);
  const issue = /^\/([^/]+)\/([^/]+)\/(?:issues|pulls)\/(\d+)(?:\/|$)/.exec(location.pathname.slice(root.length));
  const token = document.querySelector('.top-bar input[name="token"]')?.getAttribute('value');
  const body = issue && token ? new URLSearchParams({ token, owner: issue[1], repo: issue[2], number: issue[3] }) : null;
  const response = await fetch(`${link.href}/unread`, { method: body ? 'POST' : 'GET', body, redirect: 'manual' });
  const count = response.ok ? Number(await response.json()) : 0;
  if (count > 0) {
    const counter = document.createElement('span');
    counter.className = 'counter notification-count';
    counter.textContent = count > 99 ? '99+' : String(count);
    link.append(counter);
  }
}

const link = document.querySelector('.site-links a[href$="/notifications"]');
if (link instanceof HTMLAnchorElement) {
  link.title = 'Notifications';
  // Without a connection the link simply has no number.
  showCount(link).catch(() => {});
}
