// Two people review a pull request without a page load; then the main steps without scripts.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const PULL = '/alice/rocket/pulls/1';

const numbered = (count, line) => Array.from({ length: count }, (_, index) => `${line(index + 1)}\n`).join('');
const button = (parent, name) => parent.getByRole('button', { name, exact: true });
const link = (parent, name) => parent.getByRole('link', { name });
const tab = (page, name) => link(page.getByRole('navigation', { name: 'Pull request' }), name).click();
const thread = (page, text) => page.locator('.review-thread', { hasText: text });
const below = (page, line) => page.locator(`tr:has(> #${line}) + .diff-annotation`);

async function pressPlus(page, line, options) {
  const cell = page.locator(`#${line} ~ .diff-code`).first();
  await cell.hover();
  await cell.locator('.diff-comment').click(options);
}

async function send(parent, text, label) {
  await parent.locator('.review-form textarea').fill(text);
  await button(parent, label).click();
}

/** Opens bob's pull request. File 0 is a lock file, 1 is `src/lib.rs`, and 2 to 13 are the second commit. */
async function openPull({ url, directory, api, git }) {
  for (const username of ['alice', 'bob']) {
    await api('POST', '/admin/users', { username, email: `${username}@example.org`, password: PASSWORD, must_change_password: false });
  }
  await api('POST', '/user/repos?sudo=alice', { name: 'rocket' });
  await api('PUT', '/repos/alice/rocket/collaborators/bob', { permission: 'write' });
  git('.', 'init', 'work');
  fs.mkdirSync(path.join(directory, 'work/src/stages'), { recursive: true });
  const remote = Object.assign(new URL(`${url}/alice/rocket.git`), { username: 'alice', password: PASSWORD });
  const push = (branch, message, files) => {
    for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(directory, 'work', name), text);
    git('work', 'add', '.');
    git('work', '-c', 'user.name=bob', '-c', 'user.email=bob@example.org', 'commit', '-m', message);
    git('work', 'push', remote.href, `HEAD:refs/heads/${branch}`);
  };
  const source = numbered(20, (line) => `const V${line}: f64 = ${line}.0;`);
  push('main', 'Add constants', { 'src/lib.rs': source });
  push('topic', 'Correct gravity', { 'src/lib.rs': source.replace('10.0;', '9.81; // gra\u200bvity'), 'Cargo.lock': 'locked = true\n' });
  const stages = [...'abcdefghijkl'].map((name) => [`src/stages/${name}.txt`, numbered(170, (line) => `stage ${name} ${line}`)]);
  push('topic', 'Add stages', Object.fromEntries(stages));
  await api('POST', '/repos/alice/rocket/pulls?sudo=bob', { title: 'Plan the stages', base: 'main', head: 'topic' });
}

test('two people review a pull request', NEEDS_BROWSER, async (t) => {
  const server = await serve(t);
  await openPull(server);
  const { people, errors } = await launch(t, server.url, 2);
  const [alice, bob] = people.map(({ page }) => page);
  let [loads, diffs] = [0, 0];
  for (const [index, name] of ['alice', 'bob'].entries()) {
    const { page, submit } = people[index];
    await page.goto('/login');
    await submit('Sign in', { 'User name': name, Password: PASSWORD });
    await page.goto(`${PULL}/files`);
    page.on('load', () => (loads += 1));
    page.on('request', (request) => (diffs += Number(new URL(request.url()).pathname.endsWith('/files'))));
  }
  const arrives = async (locator) => {
    const start = Date.now();
    await locator.waitFor();
    t.diagnostic(`the other person saw it after ${Date.now() - start} ms`);
  };
  const summary = alice.locator('#review-dialog textarea');

  await t.test('saving a comment keeps other texts and expanded lines', async () => {
    await link(alice, 'Show the hidden lines').first().click();
    await button(alice, 'Review changes').click();
    await summary.fill('Nearly there.');
    await button(alice, 'Close').click();
    await pressPlus(alice, 'diff-1R10');
    await below(alice, 'diff-1R10').locator('textarea').fill('Be exact:');
    await alice.locator('#diff-1R7').dragTo(alice.locator('#diff-1R8'));
    await send(below(alice, 'diff-1R8'), 'Are these used?', 'Add single comment');
    await arrives(below(bob, 'diff-1R8').getByText('lines 7–8'));
    assert.equal(await alice.locator('.review-form textarea').inputValue(), 'Be exact:');
    assert.equal(await summary.inputValue(), 'Nearly there.');
    assert.ok(await alice.locator('#diff-1R1').isVisible());
    assert.equal(diffs, 0);
  });

  await t.test('a reply is sent at once, and drafts outlast a visit to another tab', async () => {
    await link(bob, 'Reply').click();
    await bob.locator('.review-form textarea').fill('In the stages.');
    await tab(bob, 'Conversation');
    await bob.locator('.review-form textarea').press('Control+Enter');
    await arrives(thread(alice, 'In the stages.'));
    await tab(alice, 'Commits');
    await tab(alice, 'Files changed');
    assert.equal(await below(alice, 'diff-1R10').locator('textarea').inputValue(), 'Be exact:');
    assert.equal(await summary.inputValue(), 'Nearly there.');
    await button(bob, 'Resolve conversation').click();
    await arrives(thread(alice, 'Resolved by bob'));
  });

  await t.test('a review has a suggestion, a comment on a file and one on a range far down', async () => {
    await button(alice, 'Suggest a change').click();
    await send(alice, (await alice.locator('.review-form textarea').inputValue()).replace('9.81', '9.80665'), 'Start a review');
    await button(alice.locator('#diff-0'), 'Comment on this file').click();
    await send(alice, 'Why a lock file?', 'Add review comment');
    await alice.getByText('locked = true').waitFor();
    assert.equal(await alice.locator('#diff-13R1').count(), 0);
    await link(alice.locator('.review-tree'), 'l.txt').click();
    await pressPlus(alice, 'diff-13R100');
    await alice.locator('.review-form textarea').fill('Too late.');
    await pressPlus(alice, 'diff-13R102', { modifiers: ['Shift'] });
    await button(below(alice, 'diff-13R102'), 'Add review comment').click();
    await thread(alice, 'Too late.').getByText('lines 100–102').waitFor();
    await alice.locator('.review-tree [aria-current]', { hasText: 'l.txt' }).waitFor();
    assert.ok((await alice.locator('#diff-13 .diff-path').boundingBox()).y > 0, 'the header sticks');
    await alice.getByLabel('Filter changed files').fill('lib');
    await alice.getByText('1 of 14 files match.').waitFor();
    assert.deepEqual(await inspect(alice, 'review-files'), []);
    assert.equal(await thread(bob, 'Too late.').count(), 0);
    await tab(alice, 'Checks');
    await link(alice, 'Finish your review').click();
    assert.deepEqual(await inspect(alice, 'review-finish'), []);
    await alice.getByLabel('Request changes').check();
    await button(alice, 'Submit review').click();
    await arrives(bob.getByText('Nearly there.'));
    assert.deepEqual(await inspect(bob, 'review-conversation'), []);
  });

  await t.test('a thread leads to its line, and a suggestion is applied there', async () => {
    await link(thread(bob, 'Too late.'), 'src/stages/l.txt').click();
    await bob.waitForFunction('Math.abs(document.getElementById("diff-13R102").getBoundingClientRect().top - 400) < 400');
    await link(bob.locator('.review-tree'), 'lib.rs').click();
    const before = diffs;
    await button(below(bob, 'diff-1R10'), 'Apply suggestion').click();
    await thread(bob, 'Applied').waitFor();
    assert.equal(diffs, before);
    await link(bob, 'Show new commits').click();
    await bob.locator('#diff-1R10 + td', { hasText: '9.80665' }).waitFor();
  });

  await t.test('one commit is reviewed by keyboard, and a comment is edited and deleted', async () => {
    await tab(alice, 'Commits');
    await link(alice, 'Add stages').click();
    await link(alice, 'Previous commit').click();
    await link(alice, 'Split').click();
    // In Firefox, a key presses a button only in the active window.
    await alice.bringToFront();
    // Only after a key does the focus count as the keyboard's, which keeps the button from following the resting pointer.
    await alice.keyboard.press('Tab');
    await alice.locator('#diff-1 .diff-comment').focus();
    for (const key of ['ArrowDown', 'Shift+ArrowDown', 'Enter']) await alice.keyboard.press(key);
    const row = below(alice, 'diff-1R12');
    await row.getByText('Comment on lines 11–12').waitFor();
    assert.deepEqual(await inspect(alice, 'review-commit'), []);
    await send(row, 'Tpyo', 'Add single comment');
    await row.getByLabel('Actions').click();
    await link(row, 'Edit').click();
    await send(row, 'Typo', 'Save');
    await arrives(thread(bob, 'Typo'));
    await row.getByLabel('Actions').click();
    await button(row, 'Delete comment').click();
    await button(row.getByRole('dialog'), 'Delete comment').click();
    for (const page of [alice, bob]) await thread(page, 'Typo').waitFor({ state: 'detached' });
    await alice.locator('#diff-1-viewed').click();
    await alice.getByText('1 of 2 viewed').waitFor();
    assert.equal(loads, 0);
  });

  await t.test('a link finds a line that is not loaded yet, and a draft outlasts a reload', async () => {
    await alice.goto(`${PULL}/files#diff-11R90`);
    await alice.locator('.diff-split #diff-11R90:target').waitFor();
    await pressPlus(alice, 'diff-11R90');
    await alice.locator('.review-form textarea').fill('Unsent');
    await alice.reload();
    assert.equal(await below(alice, 'diff-11R90').locator('textarea').inputValue(), 'Unsent');
  });

  const skip = Boolean(process.env.E2E_FIREFOX) && 'Playwright does not switch scripts off in Firefox';
  await t.test('a review works without scripts', { skip }, async () => {
    const storageState = { cookies: await alice.context().cookies(), origins: [] };
    const page = await alice.context().browser().newPage({ baseURL: server.url, javaScriptEnabled: false, reducedMotion: 'reduce', storageState });
    await page.goto(`${PULL}/files`);
    await link(page.locator('#diff-12'), 'Show the changes').click();
    await pressPlus(page, 'diff-12R5');
    await send(page, 'Good now.', 'Start a review');
    await link(below(page, 'diff-12R5'), 'Finish your review').click();
    await page.getByLabel(/^Approve/).check();
    await button(page, 'Submit review').click();
    await link(thread(page, 'Good now.'), 'Reply').click();
    await send(page, 'Thanks.', 'Reply');
    await button(thread(page, 'Thanks.'), 'Resolve conversation').click();
    await arrives(thread(bob, 'Thanks.').getByText('Resolved by alice'));
  });

  assert.deepEqual(errors, []);
});
