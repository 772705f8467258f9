// Two people take a stack of three through a review, a fix, a second review and the merge, starting each step from the dashboard.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const REPOSITORY = '/repos/alice/rocket';
const BRANCHES = ['engine', 'tank', 'nose'];

/** Opens bob's stack. Returns a function that commits a file of a branch's name, and pushes it. */
async function openStack({ url, directory, api, git }) {
  for (const username of ['alice', 'bob']) {
    await api('POST', '/admin/users', { username, email: `${username}@example.org`, password: PASSWORD, must_change_password: false });
  }
  await api('POST', '/user/repos?sudo=alice', { name: 'rocket' });
  await api('PUT', `${REPOSITORY}/collaborators/bob`, { permission: 'write' });
  git('.', 'init', 'work');
  const remote = Object.assign(new URL(`${url}/alice/rocket.git`), { username: 'bob', password: PASSWORD });
  const push = (branch, text) => {
    fs.writeFileSync(path.join(directory, 'work', branch), text);
    git('work', 'add', '.');
    git('work', '-c', 'user.name=bob', '-c', 'user.email=bob@example.org', 'commit', '-m', `Size the ${branch}`);
    git('work', 'push', remote.href, `HEAD:refs/heads/${branch}`);
  };
  push('main', 'parts\n');
  await api('POST', `${REPOSITORY}/branch_protections`, { rule_name: 'main', required_approvals: 1, dismiss_stale_approvals: true });
  for (const [index, head] of BRANCHES.entries()) {
    push(head, 'size = 1\n');
    await api('POST', `${REPOSITORY}/pulls?sudo=bob`, { title: `Add the ${head}`, head, base: BRANCHES[index - 1] ?? 'main', reviewers: ['alice'] });
  }
  return push;
}

test('two people review and merge a stack', NEEDS_BROWSER, async (t) => {
  const server = await serve(t);
  const push = await openStack(server);
  const { people, errors } = await launch(t, server.url, 2);
  const [alice, bob] = people;
  for (const [name, person] of Object.entries({ alice, bob })) {
    await person.page.goto('/login');
    await person.submit('Sign in', { 'User name': name, Password: PASSWORD });
  }
  const check = async ({ page }, name) => assert.deepEqual(await inspect(page, `stack-${name}`), []);
  const start = async ({ page }, section, branch) => {
    await page.goto('/');
    await page.locator(section).getByRole('link', { name: `Add the ${branch}` }).click();
  };
  const review = async (verdict) => {
    await alice.press(/^(Review changes|Finish your review)/);
    await alice.field(verdict).check();
    await alice.submit('Submit review', { Summary: 'I have read it.' });
  };

  for (const branch of BRANCHES) {
    await start(alice, '#review-requests', branch);
    await alice.follow(/^Files changed/);
    if (branch === 'tank') {
      const cell = alice.page.locator('#diff-0R1 ~ .diff-code').first();
      await cell.hover();
      await cell.locator('.diff-comment').click();
      await alice.page.locator('.review-form textarea').fill('Too small.');
      await alice.press('Start a review');
      await alice.sees('Pending');
    }
    await review(branch === 'tank' ? 'Request changes' : /^Approve/);
  }

  await bob.page.goto('/');
  await bob.sees('Your turn');
  await check(bob, 'dashboard');
  await start(bob, '#own-pulls', 'tank');
  await check(bob, 'changes-requested');
  server.git('work', 'checkout', 'HEAD^');
  push('tank', 'size = 2\n');
  await bob.sees('Reviewers’ turn');
  await bob.page.goto('/notifications');
  await bob.sees('alice approved');
  await check(bob, 'inbox');

  await start(alice, '#review-requests', 'tank');
  await alice.sees('Version 1 → 2');
  await alice.page.locator('tr:has(> #diff-0R1) + .diff-annotation').getByText('Too small.').waitFor();
  await check(alice, 'since-review');
  await review(/^Approve/);

  await start(bob, '#own-pulls', 'nose');
  await bob.page.getByText('Merge up to here').click();
  await bob.page.locator('details[open] select[name=name]').selectOption('squash');
  await check(bob, 'merge');
  await bob.press('Merge 3 pull requests');
  await bob.sees('This pull request was merged');
  await check(bob, 'merged');
  assert.equal((await server.api('GET', `${REPOSITORY}/commits`)).length, 4);
  assert.equal(atob((await server.api('GET', `${REPOSITORY}/contents/tank`)).content), 'size = 2\n');

  await server.api('POST', `${REPOSITORY}/releases?sudo=bob`, { tag_name: 'v1', target_commitish: 'main', name: 'First flight' });
  await alice.page.goto('/notifications');
  await alice.sees('bob published it');
  await alice.follow(/First flight/);
  assert.match(alice.page.url(), /releases\/tag\/v1$/);
  assert.deepEqual(errors, []);
});
