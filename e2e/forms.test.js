// Links and forms work without page loads, and no typed text is lost.

import assert from 'node:assert/strict';
import test from 'node:test';

import { NEEDS_BROWSER, launch, settled } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const REPO = '/admin/rocket';
const ISSUE = `${REPO}/issues/1`;
const TEXT = 'Half a thought';

test('links and forms work in place', NEEDS_BROWSER, async (t) => {
  const { url, password, api } = await serve(t);
  const { people, errors } = await launch(t, url, 1);
  const [admin] = people;
  const { page } = admin;
  const context = page.context();
  await api('POST', '/user/repos', { name: 'rocket', auto_init: true });
  await api('POST', `/repos${REPO}/labels`, { name: 'engine', color: '#aa0000' });
  await api('POST', `/repos${REPO}/issues`, { title: 'Burns are long', body: `\`\`\`\nmake burn\n\`\`\`\n${'A line.\n\n'.repeat(15)}` });
  await api('POST', `/repos${REPO}/contents/a.txt`, { content: btoa('a\n'), new_branch: 'topic' });
  await api('POST', `/repos${REPO}/pulls`, { title: 'Add a file', base: 'main', head: 'topic' });
  await page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });

  let loads = 0;
  page.on('load', () => (loads += 1));
  const open = (address) => page.goto(address).then(() => (loads = 0));
  const back = () => page.goBack().then(() => settled(page));
  const send = page.getByRole('button', { name: 'Comment', exact: true });
  const form = page.locator('form', { has: send });
  const comment = form.locator('textarea');
  const count = async (text) => (await api('GET', `/repos${ISSUE}/comments`)).filter(({ body }) => body === text).length;
  const stored = () => page.evaluate('JSON.stringify(localStorage)');
  const interceptNext = async (handler) => page.route(url + (await form.getAttribute('action')).split('#')[0], handler, { times: 1 });

  await t.test('a comment in progress survives other actions and a reload', async () => {
    await open(ISSUE);
    await comment.fill(TEXT);
    const element = await comment.elementHandle();
    await page.getByLabel('Edit labels').click();
    await page.getByRole('checkbox', { name: 'engine' }).check();
    await page.locator('details[open] form').evaluate((picker) => picker.requestSubmit());
    await settled(page);
    await page.getByLabel(/Add.* reaction/).first().click();
    await page.locator('details[open] form button').first().click();
    await admin.press('Assign yourself');
    await admin.press('Star');
    assert.equal(await page.locator(':focus').innerText(), 'Unstar');
    const [issue, reactions] = [await api('GET', `/repos${ISSUE}`), await api('GET', `/repos${ISSUE}/reactions`)];
    assert.deepEqual([issue.labels.length, issue.assignees.length, reactions.length], [1, 1, 1]);
    assert.deepEqual([await element.evaluate((area) => area.isConnected && area.value), loads], [TEXT, 0]);
    await page.reload();
    assert.equal(await comment.inputValue(), TEXT);
  });

  await t.test('tabs and Back keep the text, and set the title, focus and scroll', async () => {
    await open(`${REPO}/pulls/2`);
    assert.equal(await comment.inputValue(), '');
    await comment.fill('On the pull request');
    await admin.follow('Files changed');
    assert.equal(await page.locator('main:focus').count(), 1);
    await admin.follow('Conversation');
    assert.equal(await comment.inputValue(), 'On the pull request');
    await admin.follow(/^Issues/);
    await admin.follow('Burns are long');
    await page.evaluate('scrollTo(0, 400)');
    await page.keyboard.type('gp');
    await page.waitForURL(`${REPO}/pulls`);
    await back();
    assert.match(await page.title(), /Burns are long/);
    assert.deepEqual([await comment.inputValue(), await page.evaluate('scrollY'), loads], [TEXT, 400, 0]);
  });

  await t.test('a new issue survives a reload until it is created', async () => {
    await open(`${REPO}/issues/new`);
    await admin.field('Title').fill('Fins');
    await admin.field('Description').fill('They wobble.');
    await page.reload();
    await admin.submit('Create issue');
    assert.equal((await api('GET', `/repos${REPO}/issues/3`)).body, 'They wobble.');
    await back();
    assert.equal(await admin.field('Title').inputValue(), '');
  });

  await t.test('a double click posts once, and a deliberate repeat posts again', async () => {
    await open(ISSUE);
    await comment.fill('Again');
    let release;
    const held = new Promise((resolve) => (release = resolve));
    await interceptNext((route) => held.then(() => route.continue()));
    await send.click({ noWaitAfter: true });
    await send.click({ noWaitAfter: true });
    release();
    await settled(page);
    assert.deepEqual([await count('Again'), await comment.inputValue()], [1, '']);
    await comment.fill('Again');
    await send.click();
    assert.deepEqual([await count('Again'), loads], [2, 0]);
  });

  await t.test('failures show in the form, and a retry after a lost response posts once', async () => {
    const fails = async (message) => {
      await send.click();
      await form.getByRole('alert').getByText(message).waitFor();
      assert.equal(await comment.inputValue(), 'Persistent');
    };
    await comment.fill('Persistent');
    await interceptNext((route) => route.fulfill({ status: 502, body: 'Bad Gateway' }));
    await fails('status 502');
    await context.clearCookies();
    await fails('Your session has ended');
    const [tab] = await Promise.all([context.waitForEvent('page'), admin.follow('Sign in in a new tab')]);
    await tab.getByLabel('User name').fill('admin');
    await tab.getByLabel('Password', { exact: true }).fill(password);
    await tab.getByRole('button', { name: 'Sign in', exact: true }).click();
    await tab.getByLabel('Your account').waitFor();
    await tab.close();
    await interceptNext((route) => route.fetch().then(() => route.abort()));
    await fails('could not be reached');
    assert.deepEqual(await inspect(page, 'form-failure'), []);
    await send.click();
    assert.deepEqual([await count('Persistent'), await form.getByRole('alert').count(), loads], [1, 0, 0]);
  });

  await t.test('a refused form can be corrected', async () => {
    await open('/repo/create');
    const name = page.locator('main [name=name]');
    await name.fill('rocket');
    await admin.submit('Create repository', { Description: 'Second stage' });
    assert.equal(await page.locator('[aria-invalid]:focus').inputValue(), 'rocket');
    await name.fill('booster');
    await admin.submit('Create repository');
    assert.deepEqual([(await api('GET', '/repos/admin/booster')).description, page.url(), loads], ['Second stage', `${url}/admin/booster`, 0]);
  });

  await t.test('a draft never replaces a newer value, and secrets have none', async () => {
    await open(`${REPO}/settings`);
    await admin.field('Description').fill('Mine');
    await api('PATCH', `/repos${REPO}`, { description: 'Theirs' });
    await page.reload();
    assert.equal(await admin.field('Description').inputValue(), 'Theirs');
    await admin.press('Use draft');
    assert.equal(await admin.field('Description').inputValue(), 'Mine');
    await open(`${REPO}/settings/actions/secrets/new`);
    await admin.field('Value').fill('launch-code');
    assert.doesNotMatch(await stored(), /launch-code/);
  });

  await t.test('anchors, copy buttons, local times and the list of keys', async () => {
    const [{ html_url: link }] = await api('GET', `/repos${ISSUE}/comments`);
    await api('PATCH', `/repos${REPO}/issues/3`, { body: `[The comment](${link})` });
    await open(`${REPO}/issues/3`);
    await admin.follow('The comment');
    assert.match(await page.locator(':target').innerText(), /Again/);
    assert.ok((await page.evaluate('scrollY')) > 0 && loads === 0);
    await context.grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.locator('.prose pre').getByLabel('Copy').click();
    assert.equal(await page.evaluate('navigator.clipboard.readText()'), 'make burn');
    await (await context.newCDPSession(page)).send('Emulation.setTimezoneOverride', { timezoneId: 'Asia/Tokyo' });
    await page.locator('time').first().hover();
    assert.match(await page.locator('time').first().getAttribute('title'), /GMT\+9/);
    await page.keyboard.press('?');
    await page.getByRole('dialog').getByText('Go to pull requests').waitFor();
    assert.deepEqual(await inspect(page, 'hotkeys'), []);
    await page.keyboard.press('Escape');
  });

  await t.test('signing out removes the drafts', async () => {
    assert.match(await stored(), /On the pull request/);
    await page.getByLabel('Your account').click();
    await admin.press('Sign out');
    assert.doesNotMatch(await stored(), /devflow-draft/);
  });

  assert.deepEqual(errors.filter((error) => !/status of 502|ERR_FAILED/.test(error)), []);
});
