// Visits one page of each kind that links lead to, and checks it in both themes and at phone width.

import fs from 'node:fs';
import path from 'node:path';

import axe from 'axe-core';

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 800 };
const SCREENSHOT_HEIGHT = 2000;
/** Stops a crawl that finds new kinds of pages without end. */
const MOST_PAGES = 400;

/** Links that download a file, or that need more than a click. */
const NOT_PAGES =
  /\.atom$|\/(raw|media|archive|download|export|blob_excerpt|avatars)(\/|$)|\/report\.|\.(json|diff|patch|keys|gpg)$/;

/** Returns a name that is the same for pages of one kind, such as all commits. */
function kindOf(url) {
  const selectors = url.pathname.endsWith('/audit') ? [] : ['tab', 'action', 'style'];
  const tab = selectors.flatMap((name) => url.searchParams.get(name) ?? []);
  const route = url.pathname
    .replace(/^\/-\/help\/.+/, '/-/help/page')
    .replace(/[0-9a-f]{40}|\d{10,}/g, 'id')
    .replace(/(\/registries\/-\/new\/\w+)\/\w+$/, '$1')
    .replace(/\/(src|blame|commits|edit|_edit|_new|_delete|find|search|symbols)\/(branch|tag|commit)\/.*?(\.\w+)?$/, (...match) =>
      match[1] === 'src' && match[2] === 'branch' ? `/src${match[3] ?? ''}` : `/${match[1]}`,
    );
  return [route, ...tab].join('-').replace(/\W+/g, '-').replace(/^-|-$/g, '') || 'home';
}

async function violations(page, options) {
  const results = await page.evaluate(`axe.run(${JSON.stringify({ resultTypes: ['violations'], ...options })})`);
  const serious = results.violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
  return serious.map(({ id, nodes }) => `${id}: ${nodes[0].html.slice(0, 160)}`);
}

async function screenshot(page, name) {
  const directory = process.env.E2E_SCREENSHOTS;
  if (!directory) return;
  fs.mkdirSync(directory, { recursive: true });
  const clip = { x: 0, y: 0, width: page.viewportSize().width, height: SCREENSHOT_HEIGHT };
  await page.screenshot({ path: path.join(directory, `${name}.png`), fullPage: true, clip });
}

/** Returns the problems of the current page. */
export async function inspect(page, name) {
  await page.evaluate(axe.source);
  const problems = await violations(page, {});
  await screenshot(page, name);
  await page.emulateMedia({ colorScheme: 'dark' });
  problems.push(...(await violations(page, { runOnly: ['color-contrast'] })).map((problem) => `dark: ${problem}`));
  await screenshot(page, `${name}.dark`);
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(PHONE);
  if (await page.evaluate('document.documentElement.scrollWidth > innerWidth')) problems.push('too wide for a phone');
  await screenshot(page, `${name}.phone`);
  await page.setViewportSize(DESKTOP);
  return problems;
}

/** Follows the links from `start` that `follows` accepts. Returns the kinds of pages seen, and their problems. */
export async function crawl(page, start, prefix, follows) {
  const queue = [new URL(start)];
  const kinds = new Set(queue.map(kindOf));
  const problems = [];
  for (const url of queue) {
    const response = await page.goto(url.href);
    const found = response.ok() ? await inspect(page, prefix + kindOf(url)) : [`status ${response.status()}`];
    if (found.length > 0) console.log(url.href, found);
    problems.push(...found.map((problem) => `${url.pathname}${url.search}: ${problem}`));
    for (const href of await page.evaluate('[...document.links].map((link) => link.href)')) {
      const link = new URL(href);
      const isPage = link.origin === url.origin && !NOT_PAGES.test(link.pathname) && follows(link.pathname);
      if (!isPage || kinds.has(kindOf(link))) continue;
      if (kinds.size === MOST_PAGES) throw new Error(`more than ${MOST_PAGES} kinds of pages: ${[...kinds]}`);
      kinds.add(kindOf(link));
      queue.push(link);
    }
  }
  return { kinds, problems };
}
