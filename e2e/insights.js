// Looks at the charts of a repository and an organisation. insights/charts/tests/it/browser.rs records their
// activity and starts this script.

import assert from 'node:assert/strict';
import test from 'node:test';

import { launch } from './browser.js';
import { inspect } from './pages.js';

const [url, password] = process.argv.slice(2);

const CHARTS = [
  'Commits',
  'Issues',
  'Pull requests',
  'Median review time',
  'Builds',
  'Median build duration',
  'Deployment frequency',
  'Downloads',
  'Average complexity',
  'Complex functions',
];

test('the charts show the numbers of the JSON, also by keyboard', { timeout: 1_200_000 }, async (t) => {
  const { people: [alice], errors } = await launch(t, url, 1);
  const { page } = alice;
  page.setDefaultTimeout(180_000);
  await page.goto('/login');
  await alice.submit('Sign in', { 'User name': 'alice', Password: password });
  await page.goto('/alice/app');
  await alice.follow('Insights');
  await alice.sees('by day in UTC');
  assert.deepEqual(await page.locator('figcaption strong').allTextContents(), CHARTS);
  assert.deepEqual(await inspect(page, 'insights-repository'), []);

  const link = await page.getByRole('link', { name: 'Export JSON' }).getAttribute('href');
  const commits = (await (await page.request.get(link)).json()).code.commits.values;
  const chart = page.getByRole('figure').first();
  const heights = await chart.locator('g.series-0 rect').evaluateAll((bars) => bars.map((bar) => bar.getBBox().height));
  const scale = Math.max(...heights) / Math.max(...commits);
  assert.deepEqual(heights.map((height) => Math.round(height / scale)), commits);
  await chart.getByText('Show the numbers').focus();
  await page.keyboard.press('Enter');
  const cells = chart.getByRole('table').locator('tbody td:first-of-type');
  assert.deepEqual((await cells.allTextContents()).map(Number), commits);
  assert.deepEqual(await inspect(page, 'insights-numbers'), []);

  await alice.follow('13 weeks');
  await alice.sees('by week in UTC');
  assert.equal(await chart.locator('g.series-0 rect').count(), 13);

  await page.goto('/acme');
  await alice.follow('Insights');
  await alice.sees('Release script');
  assert.deepEqual(await inspect(page, 'insights-organisation'), []);
  await page.goto('/alice/empty/insights');
  assert.deepEqual(await inspect(page, 'insights-empty'), []);
  assert.deepEqual(errors, []);
});
