// Opens the files of pull request 1 and starts a comment. Prints the figures that browser.rs reads.
// Arguments: `devflow` or `gitea`, and the repository's git URL with a user and a password.

import { chromium } from 'playwright-core';

const isGitea = process.argv[2] === 'gitea';
const remote = new URL(process.argv[3]);
const [login, cell, button, editor] = isGitea
  ? ['/user/login', 'tr.add-code td.lines-code', '.add-code-comment', '.comment-code-cloud textarea']
  : ['/login', 'td.diff-code', '.diff-comment', '.review-form textarea'];

const browser = await chromium.launch({ executablePath: '/usr/bin/chromium' });
const page = await browser.newPage({ baseURL: remote.origin, viewport: { width: 1360, height: 900 } });
page.setDefaultTimeout(180_000);
await page.goto(login);
const form = page.locator('form:has([type=password])');
await form.locator('input:visible').first().fill(remote.username);
await form.locator('[type=password]').fill(decodeURIComponent(remote.password));
await page.keyboard.press('Enter');
await page.waitForURL('/');

const session = await page.context().newCDPSession(page);
await session.send('Performance.enable', { timeDomain: 'threadTicks' });
// A navigation resets the durations.
await page.goto(`${remote.pathname.replace(/\.git$/, '')}/pulls/1/files`);
const line = page.locator(cell).first();
await line.hover();
await line.locator(button).click();
const text = `Comment ${Date.now()}`;
await page.locator(editor).first().fill(text);
const { metrics } = await session.send('Performance.getMetrics');
const cpu = 1000 * Number(metrics.find((metric) => metric.name === 'TaskDuration')?.value);

/**
 * Saves the open comment, and returns the milliseconds until the frame that shows it. Runs in the page.
 * @param {HTMLElement} submit
 * @param {string} body
 */
async function save(submit, body) {
  const start = performance.now();
  const isShown = () => [...document.querySelectorAll('.review-thread .prose')].some((it) => it.textContent?.includes(body));
  submit.click();
  while (!isShown()) await new Promise(requestAnimationFrame);
  return performance.now() - start;
}

console.log(JSON.stringify([cpu, isGitea ? null : await page.locator('.review-form button[name=single]').evaluate(save, text)]));
await browser.close();
