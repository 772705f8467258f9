// The served manual: its pages and search, and the links to it from the settings.

import assert from 'node:assert/strict';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const SETTINGS = ['/-/admin', '/user/settings', '/org/acme/settings', '/acme/rocket/settings'];

/** Returns the addresses of the links in the `nav` element of a class. */
function linksIn(html, className) {
  const [, element = ''] = new RegExp(`class="${className}"(.*?)</nav>`, 's').exec(html) ?? [];
  return [...element.matchAll(/href="([^"]+)"/g)].map(([, href]) => href);
}

test('the manual is served and linked', NEEDS_BROWSER, async (t) => {
  const { url, password, api } = await serve(t);
  const { people, errors } = await launch(t, url, 1);
  const [admin] = people;
  const { page } = admin;
  const problems = [];
  const check = async (name) => problems.push(...(await inspect(page, `manual-${name}`)));
  const html = async (path) => (await page.request.get(path)).text();
  await api('POST', '/orgs', { username: 'acme' });
  await api('POST', '/orgs/acme/repos', { name: 'rocket' });

  await t.test('an anonymous visitor searches the manual and lands on a section', async () => {
    await page.goto('/');
    await admin.follow('Help');
    await page.getByRole('heading', { name: 'The DevFlow Code manual' }).waitFor();
    await check('index');
    await page.getByRole('searchbox', { name: 'Search the manual' }).fill('merge queue');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Search the manual' }).waitFor();
    await check('search');
    await admin.follow('Merging pull requests › Merge queue');
    await page.waitForFunction(
      "Math.abs(document.getElementById('user-content-merge-queue')?.getBoundingClientRect().top) < 100",
    );
    await check('article');
  });

  await t.test('images, source files and unknown pages are shown', async () => {
    await page.goto('/-/help/features');
    assert.ok(await page.evaluate("document.querySelector('.prose img').naturalWidth > 0"));
    await page.goto('/-/help/deploy/helm/devflow/values.yaml');
    await check('source');
    assert.equal((await page.goto('/-/help/tokens')).status(), 404);
    await check('missing');
  });

  await t.test('each page of the settings and each package type links to the manual', async () => {
    await page.goto('/login');
    await admin.submit('Sign in', { 'User name': 'admin', Password: password });
    await page.getByLabel('Your account').waitFor();
    for (const start of SETTINGS) {
      const menu = linksIn(await html(start), 'side-menu');
      assert.ok(menu.length > 5, start);
      for (const path of menu) {
        if (linksIn(await html(path), 'page-help').length === 0) problems.push(`${path} has no link to the manual`);
      }
    }
    const types = new Set((await html('/acme/-/packages/setup')).match(/(?<=href="\/acme\/-\/packages\/)(?!setup)\w+/g));
    assert.ok(types.size > 25);
    for (const type of types) {
      assert.equal(linksIn(await html(`/acme/-/packages/${type}`), 'page-help')[0], `/-/help/packages/${type}`);
    }
    for (const path of ['settings/hooks', 'projects']) {
      await page.goto(`/acme/rocket/${path}`);
      await check(path.replace('/', '-'));
    }
  });

  assert.deepEqual([...problems, ...errors], []);
});
