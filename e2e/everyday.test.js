// The controls that many pages share: the editor, the picker, the menus and the search box, and the smaller forms of a repository.

/* global ClipboardEvent, DataTransfer, OffscreenCanvas, document */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import path from 'node:path';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const [PAGES, API] = ['/space/rocket', '/repos/space/rocket'];
const WORKFLOW = 'on: pull_request\njobs:\n  test:\n    runs-on: test\n    environment: staging\n    steps:\n      - run: echo "attempt $GITHUB_RUN_ATTEMPT leaks"; test $GITHUB_RUN_ATTEMPT = 2\n';

async function fill(t, { url, directory, api }) {
  for (const username of ['alice', 'bobby']) {
    await api('POST', '/admin/users', { username, email: `${username}@example.org`, password: PASSWORD, must_change_password: false });
  }
  const { token } = await api('POST', '/admin/actions/runners/registration-token');
  const options = ['--url', url, '--token', token, '--data', path.join(directory, 'runner'), '--labels', 'test:host'];
  const runner = spawn(process.env.E2E_DEVFLOW, ['runner', ...options], { stdio: 'ignore' });
  t.after(() => runner.kill('SIGKILL'));
  const post = (route, body) => api('POST', `${route}?sudo=alice`, body);
  await post('/orgs', { username: 'space' });
  await post('/orgs/space/repos', { name: 'rocket', auto_init: true });
  await post('/orgs/space/projects', { name: 'Plan' });
  await post(`${API}/issues`, { title: 'The tank leaks' });
  await post(`${API}/contents/.github/workflows/ci.yml`, { content: btoa(WORKFLOW), new_branch: 'work' });
  await post(`${API}/pulls`, { title: 'Test the tank', body: 'Closes #1', head: 'work', base: 'main' });
  await post(`${API}/pulls/2/reviews`, { event: 'COMMENT', comments: [{ path: '.github/workflows/ci.yml', new_position: 1, body: 'Also on push?' }] });
}

test('shared controls and small forms', NEEDS_BROWSER, async (t) => {
  const server = await serve(t, { DEVFLOW_CI__ACTIONS_UPSTREAM: '' });
  await fill(t, server);
  const { people, errors } = await launch(t, server.url, 2);
  const [alice, bobby] = people;
  const { page } = alice;
  const check = async (name) => assert.deepEqual(await inspect(page, `everyday-${name}`), []);
  const option = (name) => page.getByRole('option', { name });

  await t.test('a first visit makes at most ten requests', async () => {
    await page.goto(PAGES);
    assert.ok(await page.evaluate("performance.getEntriesByType('resource').length < 10"));
  });
  for (const [name, person] of Object.entries({ alice, bobby })) {
    await person.page.goto('/login');
    await person.submit('Sign in', { 'User name': name, Password: PASSWORD });
  }

  await t.test('settings are in a few groups, and the search box finds pages and commands', async () => {
    for (const address of ['/user/settings', '/org/space/settings', `${PAGES}/settings`]) {
      await page.goto(address);
      assert.ok([4, 5].includes(await page.locator('.side-group').count()), address);
    }
    await page.keyboard.press('Control+k');
    await page.keyboard.type('webh');
    await option(/Webhooks.*Repository settings/).click();
    await page.waitForURL(/rocket\/settings\/hooks/);
    await page.keyboard.press('Control+k');
    await page.keyboard.type('shortc');
    await option(/Keyboard shortcuts/).click();
    await page.getByRole('dialog').waitFor();
    const suggested = await bobby.page.request.get('/-/search-suggestions?q=webh&scope=space/rocket');
    assert.doesNotMatch(await suggested.text(), /Repository settings|Administration/);
  });

  await t.test('people and teams are picked, and a rule starts from a preset', async () => {
    await page.goto(`${PAGES}/settings/collaboration`);
    await alice.field('User name').fill('bob');
    await option(/bobby/).click();
    assert.equal(await alice.field('User name').inputValue(), 'bobby');
    await page.goto(`${PAGES}/settings/branches/new`);
    await alice.follow('Reviewed');
    await alice.field('Restrict who may merge').check();
    await page.locator('[name=merge_whitelist_teams]').fill('own');
    await option(/Owners/).click();
    await check('rule');
    await alice.submit('Save rule', { 'Branch name pattern': 'stable' });
    await alice.sees('1 approval');
    assert.deepEqual(await (await bobby.page.request.get('/-/completions?kind=teams&owner=space&word=o')).json(), []);
  });

  await t.test('wiki pages, releases and milestones have the editor', async () => {
    for (const form of ['wiki?action=_new', 'milestones/new', 'releases/new']) {
      await page.goto(`${PAGES}/${form}`);
      await page.locator('.issue-editor textarea').fill('fuel');
      await page.keyboard.press('Control+a');
      await alice.press('Bold');
      await page.keyboard.press('Control+End');
      await page.locator('.issue-editor textarea').evaluate(async (area) => {
        const canvas = new OffscreenCanvas(160, 40);
        canvas.getContext('2d').fillRect(0, 0, 160, 40);
        const clipboardData = new DataTransfer();
        clipboardData.items.add(new File([await canvas.convertToBlob()], 'tank.png', { type: 'image/png' }));
        area.dispatchEvent(new ClipboardEvent('paste', { clipboardData }));
      });
      await page.waitForFunction(() => document.querySelector('.issue-editor textarea').value.includes('/attachments/'));
      await alice.press('Preview');
      await page.locator('.issue-preview strong').getByText('fuel').waitFor();
      await page.waitForFunction(() => document.querySelector('.issue-preview img')?.naturalWidth === 160);
    }
    await check('release');
  });

  await t.test('the file editor has line numbers and a diff', async () => {
    await page.goto(`${PAGES}/edit/branch/main/README.md`);
    await page.locator('[name=content]').fill('one\ntwo\nthree');
    assert.equal(await page.locator('.line-gutter').textContent(), '1\n2\n3');
    await alice.press('Show changes');
    await page.locator('.diff-added').getByText('three').waitFor();
    await check('file');
  });

  await t.test('a card is created and edited on the board', async () => {
    await page.goto('/space/-/projects/1');
    await page.getByLabel('Add item to Todo').click();
    await page.locator('.board-new[open] [name=title]').fill('Paint it');
    await page.locator('.board-new[open] [name=repository]').fill('rocket');
    await alice.press('Create issue');
    await page.locator('.board-card').hover();
    await page.getByLabel('Edit rocket#3').click();
    await page.getByRole('dialog').getByLabel('Title').fill('Paint it red');
    await page.getByRole('dialog').getByLabel('Status').selectOption('In progress');
    await check('card');
    await alice.press('Save');
    await page.getByRole('region', { name: 'In progress' }).getByText('Paint it red').waitFor();
    assert.match(page.url(), /projects\/1$/);
  });

  await t.test('a pull request folds unused fields, keeps its tabs in place, and has reactions on lines', async () => {
    await page.setViewportSize({ width: 1600, height: 900 });
    await page.goto(`${PAGES}/pulls/2`);
    await page.locator('#side-closes').getByText('The tank leaks').waitFor();
    assert.equal(await page.locator('#side-due-date').isVisible(), false);
    const places = async () => Promise.all((await page.locator('nav.tabs').all()).map(async (tabs) => (await tabs.boundingBox()).x));
    const before = await places();
    await alice.follow(/^Files changed/);
    assert.deepEqual(await places(), before);
    await page.getByLabel('Add a reaction').click();
    await alice.press('rocket');
    await alice.sees('🚀 1');
    await check('files');
  });

  await t.test('a failed check shows its lines and runs again, and its deployment is listed', async () => {
    await page.goto(`${PAGES}/pulls/2`);
    await page.locator('.check-lines').getByText('attempt 1 leaks').waitFor();
    await check('failure');
    await alice.press(/^Run again/);
    await page.getByText(/check(s have| has)? passed/).first().waitFor();
    await page.goto(`${PAGES}/actions`);
    await alice.follow('Deployments');
    await alice.sees('Failed');
    await check('deployments');
  });

  await t.test('a branch is renamed twice, and its first address still works', async () => {
    await page.goto(`${PAGES}/branches`);
    for (const [old, name] of [['work', 'tank/one'], ['tank/one', 'tank/two']]) {
      await alice.follow(`Rename ${old}`);
      await alice.submit('Rename branch', { 'New name': name });
    }
    await page.goto(`${PAGES}/src/branch/work/README.md`);
    assert.match(page.url(), /branch\/tank\/two\/README/);
    assert.equal((await page.request.get(`${PAGES}/raw/branch/work/README.md`)).status(), 200);
    assert.equal((await bobby.page.request.get(`${PAGES}/branches/rename?from=main`)).status(), 403);
  });
  assert.deepEqual(errors, []);
});
