// Lists of pull requests, the dashboard and the inbox.

import assert from 'node:assert/strict';
import test from 'node:test';

import { NEEDS_BROWSER, launch, settled } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const REPO = '/repos/admin/rocket';

test('lists show what needs attention', NEEDS_BROWSER, async (t) => {
  const { url, password, api } = await serve(t, { DEVFLOW_CI__ACTIONS_UPSTREAM: '' });
  const { people, errors } = await launch(t, url, 1);
  const [admin] = people;
  const { page } = admin;
  await api('POST', '/admin/users', { username: 'bob', email: 'bob@example.org', password, must_change_password: false });
  await api('POST', '/user/repos', { name: 'rocket', auto_init: true });
  await api('PUT', `${REPO}/collaborators/bob`, { permission: 'write' });
  for (const [head, state, author] of [['fuel', 'failure', 'admin'], ['fins', 'success', 'admin'], ['radio', 'pending', 'bob']]) {
    const { commit } = await api('POST', `${REPO}/contents/${head}`, { content: btoa(head), new_branch: head });
    await api('POST', `${REPO}/pulls?sudo=${author}`, { title: `Add ${head}`, head, base: 'main', body: '- [x] build\n- [ ] test' });
    await api('POST', `${REPO}/statuses/${commit.sha}`, { context: 'test', state });
  }
  await api('POST', `${REPO}/pulls/1/reviews?sudo=bob`, { event: 'REQUEST_CHANGES', body: 'It leaks.' });
  await api('POST', `${REPO}/pulls/2/reviews?sudo=bob`, { event: 'APPROVED' });
  await api('POST', `${REPO}/pulls/3/requested_reviewers?sudo=bob`, { reviewers: ['admin'] });
  await api('POST', `${REPO}/contents/.github/workflows/ci.yml`, { content: btoa('name: CI\non: push\njobs: 1\n') });
  await page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  const titles = page.locator('[data-list-keys] a.name');
  const type = async (keys) => {
    await page.keyboard.type(keys);
    await settled(page);
  };
  const filter = async (menu, name) => {
    await page.getByRole('main').locator('summary', { hasText: menu }).click();
    await page.locator('details[open]').getByRole('link', { name }).click();
  };

  await t.test('the dashboard lists review requests and own pull requests', async () => {
    await page.locator('#review-requests').getByText('Add radio').waitFor();
    await page.locator('#own-pulls').getByText('Checks failed').waitFor();
    assert.deepEqual(await inspect(page, 'lists-dashboard'), []);
  });

  await t.test('notifications are filtered, selected and marked in place', async () => {
    await page.goto('/notifications');
    await titles.nth(3).waitFor();
    await filter('Reason', 'failed run');
    assert.match(await titles.innerText(), /failed on main/);
    await filter('Reason', 'All reasons');
    assert.deepEqual(await inspect(page, 'lists-inbox'), []);
    const before = await titles.allInnerTexts();
    await type('jje');
    assert.deepEqual(await titles.allInnerTexts(), before.toSpliced(1, 1));
    await type('x');
    assert.ok(await admin.field(`Select: ${before[2]}`).isChecked());
    assert.deepEqual(await inspect(page, 'lists-selection'), []);
    await admin.submit('Pin');
    assert.deepEqual(await titles.allInnerTexts(), before.toSpliced(1, 2));
    await admin.field('Select all').check();
    await admin.submit('Mark as read');
    await admin.sees('All caught up');
  });

  await t.test('pull requests are filtered by their checks', async () => {
    await page.goto('/admin/rocket/pulls');
    assert.deepEqual(await inspect(page, 'lists-pulls'), []);
    await filter('Checks', 'Failing');
    assert.deepEqual(await titles.allInnerTexts(), ['Add fuel']);
    await type('jo');
    await page.waitForURL('**/pulls/1');
  });
  assert.deepEqual(errors, []);
});
