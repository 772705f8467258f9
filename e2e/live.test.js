// Open pages follow what others do, and conflicts are resolved in the browser.

import assert from 'node:assert/strict';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const REPO = '/repos/alice/rocket';
const PULL = '/alice/rocket/pulls/1';

test('pages are live', NEEDS_BROWSER, async (t) => {
  const { url, api } = await serve(t);
  const { people: [alice], errors } = await launch(t, url, 1);
  const { page } = alice;
  page.setDefaultTimeout(60_000);
  // As on a laptop that has no network and runs the server itself.
  await page.addInitScript('Object.defineProperty(navigator, "onLine", { value: false })');
  const post = (route, body) => api('POST', REPO + route, body);
  const check = async (name) => assert.deepEqual(await inspect(page, `live-${name}`), []);
  const code = (thrust) => btoa(`def launch():\n    ignite()\n    throttle(${thrust})\n    release()\n`);
  await api('POST', '/admin/users', { username: 'alice', email: 'alice@example.org', password: PASSWORD, must_change_password: false });
  await api('POST', '/user/repos?sudo=alice', { name: 'rocket', auto_init: true });
  const { sha } = (await post('/contents/src/launch.py', { content: code(50) })).content;
  await api('PUT', `${REPO}/contents/src/launch.py`, { sha, content: code(90), new_branch: 'thrust' });
  const pull = await post('/pulls?sudo=alice', { title: 'More thrust', head: 'thrust', base: 'main' });
  await page.goto('/login');
  await alice.submit('Sign in', { 'User name': 'alice', Password: PASSWORD });
  await page.goto(PULL);

  async function appears(text, change) {
    await change;
    const started = Date.now();
    await alice.sees(text);
    t.diagnostic(`"${text}" appeared after ${Date.now() - started} ms`);
  }

  await t.test('the timeline, checks, merge box and bell change around typed text', async () => {
    const reply = page.locator('#issue-reply textarea');
    await reply.fill('Half a thought');
    await appears('Is this safe?', post('/issues/1/comments', { body: 'Is this safe?' }));
    await page.locator('.notification-count', { hasText: '1' }).waitFor();
    await appears('All checks have passed', post(`/statuses/${pull.head.sha}`, { context: 'build', state: 'success' }));
    await appears('Changes were requested', post('/pulls/1/reviews', { event: 'REQUEST_CHANGES', body: 'Too much.' }));
    assert.equal(await page.evaluate('document.activeElement.value'), 'Half a thought');
  });

  await t.test('an open merge form does not take commits that arrive later', async () => {
    await page.getByText('Merge pull request', { exact: true }).click();
    await check('merge');
    await appears('wants to merge 2 commits', post('/contents/late.txt', { content: 'YQo=', branch: 'thrust' }));
    await alice.press('Confirm merge');
    await alice.sees('review the new commits');
    await appears('Please wait.', post('/issues/1/comments', { body: 'Please wait.' }));
    assert.equal(await page.getByText('review the new commits').count(), 1, 'a refresh keeps the error');
  });

  await t.test('a conflict appears and is resolved', async () => {
    await appears('1 file has conflicts', api('PUT', `${REPO}/contents/src/launch.py`, { sha, content: code(60) }));
    await alice.follow('Resolve conflicts');
    await alice.field('Edit the lines').check();
    await alice.field('Lines to keep').fill('    throttle(75)');
    await page.reload();
    await check('conflicts');
    await alice.submit('Commit merge');
    await alice.sees('no conflicts with its base');
    assert.equal((await api('GET', `${REPO}/contents/src/launch.py?ref=thrust`)).content, code(75));
  });

  await t.test('a hidden tab catches up', async () => {
    const hide = (value) => page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
      document.dispatchEvent(new Event('visibilitychange', { bubbles: true }))`);
    await Promise.all([page.waitForEvent('requestfailed', (request) => request.url().includes('/-/live')), hide(true)]);
    await post('/issues/1/comments', { body: 'While you were away' });
    await appears('While you were away', hide(false));
  });

  await t.test('a board follows others, but not while a card is held', async () => {
    await post('/projects', { name: 'Plan', template: 'sprints' });
    await page.goto('/alice/rocket/projects/1');
    await appears('More thrust', post('/projects/1/cards', { issue: 1 }));
    await page.locator('.board-handle').press('Space');
    await page.keyboard.press('ArrowRight');
    await api('PATCH', `${REPO}/issues/1`, { title: 'Enough thrust' });
    await appears('Flight plan', api('PATCH', `${REPO}/projects/1`, { name: 'Flight plan' }));
    await page.keyboard.press('Space');
    await page.getByRole('region', { name: 'In progress' }).getByText('Enough thrust').waitFor();
  });

  await t.test('seven visible tabs leave connections for pages', async () => {
    await post('/issues', { title: 'Countdown' });
    const context = await page.context().browser().newContext({ baseURL: url });
    for (let count = 0; count < 7; count += 1) await (await context.newPage()).goto('/alice/rocket/issues/2');
    await post('/issues/2/comments', { body: 'Lift-off' });
    await Promise.all(context.pages().map((tab) => tab.getByRole('paragraph').getByText('Lift-off').waitFor()));
  });

  assert.deepEqual(errors, []);
});
