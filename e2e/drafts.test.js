// Typed text survives what others do, and saving it does not undo their changes.

import assert from 'node:assert/strict';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const REPO = '/admin/rocket';
const lines = (first, last) => `${first}\nCheck the fuel and the oxidiser.\nClear the launch pad.\n${last}\n`;

test('drafts survive what others do', NEEDS_BROWSER, async (t) => {
  const { url, api } = await serve(t);
  const { people: [alice], errors } = await launch(t, url, 1);
  const { page } = alice;
  const repo = (method, route, body) => api(method, `/repos${REPO}${route}`, body);
  const check = async (name) => assert.deepEqual(await inspect(page, `drafts-${name}`), []);
  const [content, reply, unsent] = ['textarea[name=content]', '#issue-reply form textarea', '.unsent textarea'].map((selector) => page.locator(selector));
  await api('POST', '/admin/users', { username: 'alice', email: 'alice@example.org', password: PASSWORD, must_change_password: false });
  await api('POST', '/user/repos', { name: 'rocket', auto_init: true });
  await repo('POST', '/issues', { title: 'Countdown' });
  await page.goto('/login');
  await alice.submit('Sign in', { 'User name': 'alice', Password: PASSWORD });

  /** Checks that a text is shown without its form, also after a reload, and discards it. */
  async function isKept(text) {
    assert.equal(await unsent.inputValue(), text);
    await page.reload();
    assert.equal(await unsent.inputValue(), text);
    await alice.submit('Discard');
    assert.ok(!(await page.evaluate('JSON.stringify(localStorage)')).includes(text));
  }

  await t.test('typing goes on while a conversation is locked, and the text returns to its form', async () => {
    await page.goto(`${REPO}/issues/1`);
    await reply.fill('Half');
    await repo('PUT', '/issues/1/lock', { lock_reason: 'Resolved' });
    await unsent.waitFor();
    await page.keyboard.type(' a thought');
    await check('locked');
    await repo('DELETE', '/issues/1/lock');
    assert.deepEqual([await reply.inputValue(), await unsent.count()], ['Half a thought', 0]);
    await alice.submit('Comment');
  });

  await repo('PUT', '/collaborators/alice', { permission: 'admin' });
  const file = (name) => repo('GET', `/contents/${name}`);
  const editors = {
    file: {
      button: 'Commit changes',
      address: (name) => `${REPO}/edit/branch/main/${name}`,
      create: (name, text) => repo('POST', `/contents/${name}`, { content: btoa(text) }),
      change: async (name, text, to = name) => repo('PUT', `/contents/${to}`, { sha: (await file(name)).sha, from_path: name, content: btoa(text) }),
      remove: async (name) => repo('DELETE', `/contents/${name}`, { sha: (await file(name)).sha }),
      read: async (name) => atob((await file(name)).content),
    },
    wiki: {
      button: 'Save page',
      address: (name) => `${REPO}/wiki/${name}?action=_edit`,
      create: (title, text) => repo('POST', '/wiki/new', { title, content_base64: btoa(text) }),
      change: (name, text, title = name) => repo('PATCH', `/wiki/page/${name}`, { title, content_base64: btoa(text) }),
      remove: (name) => repo('DELETE', `/wiki/page/${name}`),
      read: async (name) => atob((await repo('GET', `/wiki/page/${name}`)).content_base64),
    },
  };
  for (const [kind, { button, address, create, change, remove, read }] of Object.entries(editors)) {
    const edit = async (name) => {
      await create(name, lines('first', 'last'));
      await page.goto(address(name));
      await content.fill(lines('mine', 'last'));
    };

    await t.test(`${kind}: a draft keeps its base through reloads, updates and a rename`, async () => {
      for (const [name, to] of [['Stays', 'Stays'], ['Moves', 'Moved']]) {
        await edit(name);
        await change(name, lines('first', 'theirs'), to);
        await page.reload();
        if (name !== to) await check(`${kind}-offer`);
        await alice.press('Use draft');
        await page.reload();
        if (name === to) await alice.press(/^(Star|Unstar)/);
        await alice.submit(button);
        assert.equal(await read(to), lines('mine', 'theirs'));
      }
    });

    await t.test(`${kind}: discarding a draft returns to the current base`, async () => {
      await edit('Discarded');
      await change('Discarded', lines('first', 'theirs'));
      await page.reload();
      await alice.press('Use draft');
      await page.reload();
      await alice.press('Discard draft');
      await alice.submit(button, { Content: lines('first', 'last') });
      assert.equal(await read('Discarded'), lines('first', 'last'));
    });

    await t.test(`${kind}: an overlap is resolved in the form`, async () => {
      await edit('Overlap');
      await change('Overlap', lines('theirs', 'theirs'));
      await alice.submit(button);
      await alice.field('Edit the lines').check();
      await check(`${kind}-conflict`);
      await alice.submit(button, { 'Lines to keep': 'ours' });
      assert.equal(await read('Overlap'), lines('ours', 'theirs'));
    });

    await t.test(`${kind}: what was deleted is created again after a warning`, async () => {
      await edit('Deleted');
      await remove('Deleted');
      await alice.submit(button);
      await alice.sees('Saving again creates');
      await alice.submit(button);
      assert.equal(await read('Deleted'), lines('mine', 'last'));
      assert.doesNotMatch(await page.evaluate('JSON.stringify(localStorage)'), /devflow-draft/);
    });
  }

  await t.test('the draft of a setting does not silently replace a newer value', async () => {
    const description = async () => (await repo('GET', '')).description;
    await page.goto(`${REPO}/settings`);
    await alice.field('Description').fill('Mine');
    await repo('PATCH', '', { description: 'Theirs' });
    await page.reload();
    await alice.press('Use draft');
    await alice.field('Description').press('Enter');
    assert.equal(await description(), 'Theirs');
    await alice.field('Description').press('Enter');
    assert.equal(await description(), 'Mine');
  });

  await t.test('the edit of a comment keeps its version, and outlasts the comment', async () => {
    const { id } = await repo('POST', '/issues/1/comments', { body: 'Ten' });
    await page.goto(`${REPO}/issues/1`);
    await page.locator(`#issuecomment-${id} a[href$="/edit"]`).dispatchEvent('click');
    await page.locator('.issue-edit textarea').fill('Ten seconds');
    await repo('PATCH', `/issues/comments/${id}`, { body: 'Nine' });
    await page.reload();
    await alice.press('Use draft');
    await page.locator('.issue-edit').getByRole('button', { name: 'Save' }).click();
    assert.equal((await repo('GET', `/issues/comments/${id}`)).body, 'Nine');
    await repo('DELETE', `/issues/comments/${id}`);
    await isKept('Ten seconds');
  });

  await repo('POST', '/contents/a.txt', { content: btoa('a\n'), new_branch: 'topic' });
  await repo('POST', '/pulls', { title: 'Add a file', base: 'main', head: 'topic' });

  await t.test('a reply outlasts a push and its thread, on both tabs', async () => {
    for (const tab of ['', '/files']) {
      const { id } = await repo('POST', '/pulls/2/reviews', { event: 'COMMENT', comments: [{ path: 'a.txt', new_position: 1, body: 'Why?' }] });
      await page.goto(`${REPO}/pulls/2${tab}`);
      await page.locator('.review-reply-link').click();
      await page.locator('.review-form textarea').fill('For the launch');
      if (!tab) {
        await repo('PUT', '/contents/a.txt', { sha: (await file('a.txt?ref=topic')).sha, content: btoa('b\n'), branch: 'topic' });
        await alice.sees('wants to merge 2 commits');
        assert.equal(await page.locator('.review-form textarea:focus').inputValue(), 'For the launch');
      }
      await repo('DELETE', `/pulls/2/reviews/${id}`);
      await unsent.waitFor();
      await check(tab ? 'thread-in-diff' : 'thread');
      await isKept('For the launch');
    }
  });

  await t.test('a merge message and a comment outlast closing and merging', async () => {
    await page.goto(`${REPO}/pulls/2`);
    await reply.fill('One more thing');
    await page.getByText('Merge pull request', { exact: true }).click();
    await alice.field('Commit message').fill('Ready for launch');
    await repo('PATCH', '/pulls/2', { state: 'closed' });
    await unsent.waitFor();
    await repo('PATCH', '/pulls/2', { state: 'open' });
    assert.equal(await page.locator('.merge-action textarea').inputValue(), 'Ready for launch');
    await repo('POST', '/pulls/2/merge', { do: 'merge' });
    await alice.sees('This pull request was merged');
    await isKept('Ready for launch');
    assert.equal(await reply.inputValue(), 'One more thing');
  });

  await t.test('a draft follows a renamed repository, and the account menu has those of deleted pages', async () => {
    await page.goto(`${REPO}/issues/1`);
    await reply.fill('Lift-off');
    await page.goto(`${REPO}/pulls/2`);
    await repo('DELETE', '/issues/1');
    await repo('PATCH', '', { name: 'booster' });
    await page.reload();
    await isKept('One more thing');
    await page.getByLabel('Your account').click();
    await page.getByText('Unsent drafts (1)').waitFor();
    await check('menu');
    await alice.press('Unsent drafts');
    assert.equal(await unsent.inputValue(), 'Lift-off');
  });

  assert.deepEqual(errors, []);
});
