// Drives Chromium as a person would: by the names of links, buttons and fields.

import fs from 'node:fs';

import { chromium, firefox } from 'playwright-core';

const CHROMIUM = process.env.E2E_CHROMIUM ?? '/usr/bin/chromium';
/** The path of an ordinary Firefox, to use instead. Playwright 1.65 and later need a command that Firefox 157 lacks. */
const FIREFOX = process.env.E2E_FIREFOX;
/** The hash of `body {}`, which Playwright tries to insert before a screenshot in Firefox. */
const SCREENSHOT_STYLE = 'sha256-YjaKGiklmzC6wjXA513HAMmzus8VE61XCOT+SmwNZWA=';

/** The options of a test that needs the browser. */
export const NEEDS_BROWSER = { skip: !fs.existsSync(CHROMIUM) && 'Chromium is not installed' };

/** Starts a browser that stops with the test `t`, and opens `count` profiles. */
export async function launch(t, baseURL, count, args = []) {
  const browser = await (FIREFOX ? firefox.launch({ channel: 'moz-firefox', executablePath: FIREFOX }) : chromium.launch({ executablePath: CHROMIUM, args }));
  t.after(() => browser.close());
  const errors = [];
  const people = await Promise.all(Array.from({ length: count }, () => open(browser, baseURL, errors)));
  return { people, errors };
}

/** Waits until a link or a form that is handled in place has shown its result. */
export async function settled(page) {
  await page.locator('html:not([data-loading])').waitFor({ state: 'attached' });
  await page.waitForLoadState();
}

const adapted = new WeakSet();

/** Makes clicks and keys wait for a navigation in place, as they do for a page load, unless `noWaitAfter` is set. */
function waitAfterActions(page) {
  const locators = Object.getPrototypeOf(page.locator('html'));
  if (adapted.has(locators)) return;
  adapted.add(locators);
  for (const name of ['click', 'press']) {
    const act = locators[name];
    locators[name] = async function (...args) {
      await act.apply(this, args);
      if (!args.at(-1)?.noWaitAfter) await settled(this.page());
    };
  }
}

/** Opens a browser profile. Script errors, policy violations and alerts go to `errors`. */
async function open(browser, baseURL, errors) {
  const page = await browser.newPage({ baseURL, viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce' });
  waitAfterActions(page);
  const fetchedPages = new Set();
  page.on('request', (request) => request.headers()['x-devflow-in-place'] === '1' && fetchedPages.add(request.url()));
  page.on('pageerror', (error) => String(error).includes(SCREENSHOT_STYLE) || errors.push(`${page.url()}: ${error}`));
  page.on('dialog', (dialog) => (errors.push(`${page.url()}: an injected script ran`), dialog.dismiss()));
  page.on('console', (message) => {
    const { url } = message.location();
    const isPageStatus = (url === page.url() || fetchedPages.has(url.split('#')[0])) && message.text().includes('status of 4');
    if (message.type() === 'error' && !isPageStatus) errors.push(`${page.url()}: ${message.text()}`);
  });
  const visible = (locator) => locator.filter({ visible: true }).first();
  const field = (label) => visible(page.getByRole('main').getByLabel(label));
  return {
    page,
    field,
    // The top bar and the links to the manual have the same names as a repository's tabs.
    follow: (name) =>
      visible(page.getByRole('link', { name }).and(page.locator(':not(.site-links *, .page-help *)'))).click(),
    press: (name) => visible(page.getByRole('button', { name })).click(),
    sees: (text) => visible(page.getByText(text)).waitFor(),
    async menu(label, name) {
      await page.getByRole('banner').getByLabel(label, { exact: true }).click();
      await page.getByRole('banner').getByRole('link', { name, exact: true }).click();
    },
    async submit(button, values = {}) {
      for (const [label, value] of Object.entries(values)) await field(new RegExp(`^${label}`)).fill(value);
      await visible(page.getByRole('main').getByRole('button', { name: button, exact: true })).click();
    },
  };
}
