// The Markdown editor, tasks, pickers, sub-issues and transfers.

import assert from 'node:assert/strict';
import test from 'node:test';

import { NEEDS_BROWSER, launch, settled } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const REPO = '/acme/rocket';
const ISSUE = `${REPO}/issues/1`;
const BODY = '**Fuel** and `air`\n\n- [ ] fill\n- [ ] light';

test('an issue is written and planned in place', NEEDS_BROWSER, async (t) => {
  const { url, password, api } = await serve(t);
  const { people, errors } = await launch(t, url, 1);
  const [admin] = people;
  const { page } = admin;
  const { keyboard } = page;
  await api('POST', '/admin/users', { username: 'bob', full_name: 'Test Pilot', email: 'bob@example.org', password });
  await api('POST', '/orgs', { username: 'acme' });
  for (const name of ['rocket', 'pad']) await api('POST', '/orgs/acme/repos', { name });
  const team = await api('POST', '/orgs/acme/teams', { name: 'pilots', permission: 'write', includes_all_repositories: true });
  await api('PUT', `/teams/${team.id}/members/bob`);
  for (const name of ['mine', 'theirs']) await api('POST', `/repos${REPO}/labels`, { name, color: '#aa0000' });
  await api('POST', `/repos${REPO}/issues`, { title: 'Launch', body: BODY });
  await page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  await page.goto(ISSUE);
  const area = page.locator('.issue-reply textarea');
  const card = page.locator('.issue-comment').first();
  const stored = () => api('GET', `/repos${ISSUE}`);
  const offered = (name) => page.getByRole('listbox').getByRole('option', { name }).waitFor();
  const choose = async (item) => {
    await card.getByLabel('Actions').click();
    await card.getByText(item, { exact: true }).click();
  };

  await t.test('formats toggle and are undone, and lists continue', async () => {
    for (const [key, text] of Object.entries({ b: '**word**', i: '_word_', e: '`word`', k: '[word](url)', 'Shift+Digit7': '1. word' })) {
      await area.fill('word');
      for (const [pressed, expected] of [[key, text], [key, 'word'], ['z', text], ['z', 'word']]) {
        await keyboard.press(`Control+${pressed}`);
        assert.equal(await area.inputValue(), expected);
      }
    }
    await area.fill('');
    await keyboard.type('1. a\nb\n\n- [x] c\nd');
    assert.equal(await area.inputValue(), '1. a\n2. b\n\n- [x] c\n- [ ] d');
  });

  await t.test('people, teams, issues and emoji are completed', async () => {
    await area.fill('');
    await keyboard.type('Ask @pil');
    await offered('@bob Test Pilot');
    assert.deepEqual(await inspect(page, 'editor-completion'), []);
    await keyboard.press('ArrowDown');
    await keyboard.type('\n#lau');
    await offered('#1 Launch');
    await keyboard.press('Tab');
    await keyboard.type(':rock');
    await page.getByRole('option', { name: 'rocket' }).click();
    assert.equal(await area.inputValue(), 'Ask @acme/pilots #1 🚀 ');
  });

  await t.test('a comment is quoted, previewed and sent', async () => {
    await area.fill('');
    await choose('Quote reply');
    assert.equal(await area.inputValue(), '> **Fuel** and `air`\n>\n> - [ ] fill\n> - [ ] light\n\n');
    await area.fill('**Go**');
    await keyboard.press('Control+Shift+P');
    await page.locator('.issue-preview strong').waitFor();
    await keyboard.press('Control+Enter');
    await area.waitFor();
    await admin.sees('1 comment');
  });

  await t.test('ticks, reactions and labels keep the changes of others', async () => {
    await api('PATCH', `/repos${ISSUE}`, { body: BODY.replace('[ ] fill', '[x] fill') });
    await card.getByRole('checkbox', { name: 'light' }).click();
    assert.equal((await stored()).body, BODY.replaceAll('[ ]', '[x]'));
    await card.getByLabel('Add a reaction').click();
    await card.getByLabel('rocket').click();
    await admin.sees('🚀 1');
    await keyboard.press('l');
    await page.getByRole('checkbox', { name: 'mine' }).check();
    await api('POST', `/repos${ISSUE}/labels`, { labels: ['theirs'] });
    await keyboard.press('Escape');
    await page.locator('.issue-labels').getByText('mine').waitFor();
    assert.deepEqual((await stored()).labels.map(({ name }) => name), ['mine', 'theirs']);
  });

  await t.test('an edit survives a reload and shows a conflict', async () => {
    await choose('Edit');
    await card.locator('textarea').fill('My plan');
    await page.reload();
    await card.locator('textarea').press('Control+b');
    await api('PATCH', `/repos${ISSUE}`, { body: 'Their plan' });
    await card.getByRole('button', { name: 'Save' }).click();
    await card.locator('pre', { hasText: 'Their plan' }).waitFor();
    await card.getByRole('button', { name: 'Save' }).click();
    await card.locator('.prose strong', { hasText: 'plan' }).waitFor();
  });

  await t.test('a sub-issue is created and transferred with its time', async () => {
    await admin.follow('Create sub-issue');
    await admin.submit('Create issue', { Title: 'Clear the pad' });
    await api('POST', `/repos${REPO}/issues/2/times`, { time: 60 });
    await admin.follow('Transfer issue');
    assert.deepEqual(await inspect(page, 'editor-transfer'), []);
    await admin.submit('Transfer issue', { Repository: 'pad' });
    assert.equal((await api('GET', '/repos/acme/pad/times')).length, 1);
    await admin.follow('Launch');
    await page.locator('#sub-issues').getByText('acme/pad#1').waitFor();
    assert.deepEqual(await inspect(page, 'editor-sub-issues'), []);
  });

  await t.test('a long timeline stays loaded after a comment', async () => {
    const { number } = await api('POST', `/repos${REPO}/issues`, { title: 'Countdown' });
    const texts = Array.from({ length: 103 }, (_, index) => `Step ${index}`);
    for (const body of texts) await api('POST', `/repos${REPO}/issues/${number}/comments`, { body });
    await page.goto(`${REPO}/issues/${number}`);
    await admin.follow('Load more');
    await admin.sees('Step 51');
    await area.fill('Liftoff');
    await keyboard.press('Control+Enter');
    await settled(page);
    assert.deepEqual(await page.locator('.issue-entry .prose').allInnerTexts(), [...texts, 'Liftoff']);
  });

  assert.deepEqual(errors, []);
});
