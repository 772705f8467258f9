// An organisation's board in its three views, moves by mouse, keyboard and form, and a burndown.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const BOARD = '/space/-/projects/1';
const CARDS = '/orgs/space/projects/1/cards';

/** Title, column, priority, estimate, label, and the days from today to the start and to the target. */
const ITEMS = [
  ['Calibrate the star tracker', 'Todo', 'High', 5, 'guidance', 3, 17],
  ['Fuel gauge reads <img src=x onerror=alert(1)>', 'Todo', 'Medium', 2, 'bug', 10, 14],
  ['Write the launch checklist for the ground crew and the flight director', 'Todo', 'Low', 3, 'docs', 20, 48],
  ['Rehearse the landing', 'Todo', '', '', null, 120, 130],
  ['Throttle the second stage', 'In progress', 'High', 8, 'guidance', -9, 12],
  ['Telemetry drops packets at night', 'In progress', 'Medium', 3, 'bug', -4, 4],
  ['Choose a launch site', 'Done', 'Low', 1, 'docs', -30, -8],
  ['Paint the fairing', 'Done', '', 2, null, null, null],
];

const day = (offset) => (offset === null ? '' : new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10));

async function populate(api) {
  await api('POST', '/admin/users', { username: 'alice', email: 'alice@example.org', password: PASSWORD, must_change_password: false });
  const post = (route, body) => api('POST', `${route}?sudo=alice`, body);
  await post('/orgs', { username: 'space' });
  await post('/orgs/space/repos', { name: 'rocket', auto_init: true });
  const labels = {};
  for (const [name, color] of [['bug', 'd73a4a'], ['docs', '0075ca'], ['guidance', 'a2eeef']]) {
    labels[name] = (await post('/repos/space/rocket/labels', { name, color })).id;
  }
  const milestone = (await post('/repos/space/rocket/milestones', { title: 'First flight', due_on: `${day(14)}T00:00:00Z` })).id;
  for (const [index, [title, column, , , label]] of ITEMS.entries()) {
    const issue = { title, milestone, labels: label ? [labels[label]] : [], assignees: index % 2 ? [] : ['alice'], closed: column === 'Done' };
    await post('/repos/space/rocket/issues', issue);
  }
  await post('/repos/space/rocket/contents/fins.txt', { content: 'YQo=', new_branch: 'fins' });
  await post('/repos/space/rocket/pulls', { title: 'Add grid fins', head: 'fins', base: 'main' });
}

test('a board is planned and used', NEEDS_BROWSER, async (t) => {
  const { url, api } = await serve(t);
  const { people: [alice], errors } = await launch(t, url, 1);
  const { page } = alice;
  page.setDefaultTimeout(120_000);
  await populate(api);
  // Several steps need a stale page, so its stream of changes never starts.
  await page.route(/\/-\/live\?/, () => {});
  await page.goto('/login');
  await alice.submit('Sign in', { 'User name': 'alice', Password: PASSWORD });

  const check = async (name) => assert.deepEqual(await inspect(page, `boards-${name}`), []);
  const column = (name) => page.getByRole('region', { name, exact: true });
  const card = (number) => page.locator('.board-card', { hasText: `rocket#${number}` });
  const announced = (text) => page.locator('#board-status', { hasText: text }).waitFor({ state: 'attached' });
  /** Asserts the cards of a column on the page and on the server. */
  async function holds(name, numbers) {
    const stored = await api('GET', `${CARDS}?q=${encodeURIComponent(`status:"${name}"`)}`);
    assert.deepEqual(stored.map(({ number }) => number), numbers);
    assert.deepEqual(await column(name).locator('.board-card .truncate').allTextContents(), numbers.map((it) => `rocket#${it}`));
    assert.equal(await column(name).locator('.counter').textContent(), String(numbers.length));
  }

  await t.test('alice creates a board from a template, and adds a field and items', async () => {
    await page.goto('/space');
    await alice.follow('Projects');
    await alice.follow('New project');
    await alice.field('Roadmap').check();
    await check('new');
    await alice.submit('Create project', { Name: 'Road to orbit', Description: 'Everything before the first flight.' });
    await alice.follow('Project settings');
    await alice.follow('New field');
    await alice.field('Choice').check();
    await alice.submit('Save', { Name: 'Priority' });
    for (const [index, [name, color]] of [['High', 'red'], ['Medium', 'orange'], ['Low', 'gray']].entries()) {
      await alice.field(`Option ${index + 1}: name`).fill(name);
      await alice.field(`Option ${index + 1}: colour`).selectOption(color);
    }
    await check('field');
    await alice.submit('Save');
    await alice.follow('New rule');
    await alice.field('When an issue').selectOption('assigned');
    await alice.field('Move it to').selectOption('In progress');
    await alice.submit('Save', { Name: 'Start work', 'And it matches': 'size:3' });
    await alice.sees('rule "Start work": there is no field "size"');
    await check('rule');
    await alice.submit('Save', { 'And it matches': 'status:Todo' });
    await api('POST', '/orgs/space/projects/1/fields', { name: 'Estimate', type: 'number' });
    await check('settings');
    await page.goto(BOARD);
    await alice.follow('Add items');
    await check('add');
    for (const [index, [, column, Priority, Estimate, , start, target]] of ITEMS.entries()) {
      await api('POST', CARDS, { issue: `rocket#${index + 1}`, column, values: { Priority, Estimate, Start: day(start), Target: day(target) } });
    }
    await page.goto('/space/-/projects');
    await check('list');
  });

  await t.test('a pull request is added from its own page', async () => {
    await page.goto('/space/rocket/pulls/9');
    await page.getByText('More fields').click();
    await page.getByLabel('Edit projects').click();
    await alice.field('Road to orbit').check();
    await alice.submit('Save');
    await page.getByRole('complementary').getByRole('link', { name: 'Todo' }).waitFor();
    await check('pull');
    await alice.follow('Road to orbit');
    await holds('Todo', [1, 2, 3, 4, 9]);
    await check('board');
  });

  await t.test('cards are dragged', async () => {
    await card(2).dragTo(card(6), { targetPosition: { x: 100, y: 4 } });
    await announced('Moved to In progress, position 2 of 3');
    await holds('In progress', [5, 2, 6]);
    await card(5).dragTo(card(6), { targetPosition: { x: 100, y: (await card(6).boundingBox()).height - 4 } });
    await announced('Moved to In progress, position 3 of 3');
    await holds('In progress', [2, 6, 5]);
    await holds('Todo', [1, 3, 4, 9]);
  });

  await t.test('cards are moved by keyboard, while somebody else moves one', async () => {
    const press = async (...keys) => {
      for (const key of keys) await page.keyboard.press(key);
    };
    await page.getByRole('button', { name: 'Move rocket#1' }).focus();
    await press('Space', 'ArrowRight', 'ArrowDown', 'Escape');
    await announced('Not moved. It stays in Todo, position 1 of 4');
    const [other] = await api('GET', `${CARDS}?q=%234`);
    await api('PATCH', `${CARDS}/${other.id}`, { column: 'Done', position: 'top' });
    await press('Space', 'ArrowRight', 'ArrowRight', 'ArrowRight', 'ArrowDown', 'ArrowDown', 'ArrowUp');
    await announced('Done, position 2 of 3');
    await press('Space');
    await announced('Moved to Done, position 2 of 3');
    assert.equal(await page.evaluate('document.activeElement.ariaLabel'), 'Move rocket#1');
    await page.reload();
    await holds('Done', [4, 7, 1, 8]);
    await holds('In progress', [2, 6, 5]);
  });

  await t.test('a change of order on a stale page does not pull a card back', async () => {
    const [moved] = await api('GET', `${CARDS}?q=%233`);
    await api('PATCH', `${CARDS}/${moved.id}`, { column: 'Done' });
    await page.getByRole('button', { name: 'Move rocket#3' }).focus();
    for (const key of ['Space', 'ArrowDown', 'Space']) await page.keyboard.press(key);
    await announced('Moved to');
    assert.equal((await api('GET', `${CARDS}/${moved.id}`)).column.name, 'Done');
    await api('PATCH', `${CARDS}/${moved.id}`, { column: 'Todo', position: 'top' });
  });

  await t.test('a move that the server refuses is taken back', async () => {
    const spare = await api('POST', '/orgs/space/projects/1/columns', { name: 'Spare', position: 1 });
    await page.reload();
    await api('DELETE', `/orgs/space/projects/1/columns/${spare.id}`);
    await card(9).dragTo(column('Spare'));
    await alice.sees('“Add grid fins” was not moved: there is no column');
    await holds('Todo', [3, 9]);
    assert.match(errors.pop(), /status of 422/);
  });

  await t.test('a card is moved without scripts', async () => {
    const context = await page.context().browser().newContext({ baseURL: url, javaScriptEnabled: false, storageState: await page.context().storageState() });
    const plain = await context.newPage();
    await plain.goto(BOARD);
    assert.equal(await plain.getByRole('button', { name: /^Move/ }).count(), 0);
    await plain.getByRole('link', { name: 'Edit rocket#9' }).click();
    const form = plain.url();
    await plain.getByLabel('Status').selectOption('In progress');
    await plain.getByLabel('Position').selectOption('Top');
    await plain.getByRole('button', { name: 'Save' }).click();
    await plain.waitForURL(BOARD);
    await page.goto(form);
    await check('card');
    await page.goto(BOARD);
    await holds('In progress', [9, 2, 6, 5]);
  });

  await t.test('the table is sorted, filtered, saved and exported', async () => {
    await alice.follow('Table');
    await alice.follow('Estimate');
    await alice.follow('Estimate');
    await page.locator('th[aria-sort=descending]').waitFor();
    assert.match(await page.locator('tbody tr').first().textContent(), /Throttle the second stage/);
    assert.equal(await page.locator('tfoot').textContent(), 'Sum24');
    await check('table');
    await alice.field(/^Filter by/).getByRole('searchbox').fill('label:bug');
    await page.keyboard.press('Enter');
    await alice.sees('2 items');
    await alice.follow('Save filter');
    await alice.submit('Save', { Name: 'Bugs' });
    await page.locator('a[aria-current]', { hasText: 'Bugs' }).waitFor();
    const [download] = await Promise.all([page.waitForEvent('download'), alice.follow('Export CSV')]);
    assert.match(fs.readFileSync(await download.path(), 'utf8'), /^.*\r\n"Telemetry drops.*\r\n"Fuel gauge.*\r\n$/);
  });

  await t.test('the timeline has a bar for each item with dates', async () => {
    await alice.follow('Timeline');
    await alice.sees('No dates');
    const bars = page.locator('.board-track > svg > rect');
    assert.equal(await bars.count(), 6);
    const width = async (title) => (await page.locator('tr', { hasText: title }).locator('.board-track > svg > rect').boundingBox()).width;
    assert.ok(Math.abs((await width('Calibrate')) / (await width('Fuel gauge')) - 3) < 0.1);
    await check('timeline');
    await page.getByTitle('Go to the dates of rocket#4').click();
    await page.waitForURL(/from=/);
    assert.equal(await bars.count(), 1);
    await alice.follow('Today');
    await alice.follow('Year');
    await page.waitForURL(/zoom=year/);
    assert.equal(await bars.count(), 7);
    await check('timeline-year');
  });

  await t.test('a milestone has a burndown', async () => {
    await page.goto('/space/rocket/milestones');
    await alice.follow('Burndown of First flight');
    await alice.sees('Days left');
    assert.equal(await page.locator('.chart polyline').count(), 3);
    assert.match(await page.locator('.chart').textContent(), /Open 6, Total 8/);
    await check('burndown');
  });

  assert.deepEqual(errors, []);
});
