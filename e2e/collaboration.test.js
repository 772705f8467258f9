// Two accounts go from an issue to a merged pull request; then every page that this has made.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { crawl } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const SOURCE = `//! Orbital mechanics.

const GRAVITY: f64 = 10.0;

/// Returns the change of velocity from burning all fuel.
pub fn delta_v(impulse: f64, wet: f64, dry: f64) -> f64 {
    impulse * GRAVITY * (wet / dry).ln()
}
`;

/** The pages of issues, pull requests and their settings. */
const IS_NEW = /^\/(notifications|issues|pulls|alice\/rocket\/(issues|pulls|labels|milestones?|queue|settings$|settings\/(branches|tags|pulls|hooks)))\b/;

/** Pages of a kind that another issue or pull request has too. */
const REPEATS = /\/(issues\/[23]\/posts|pulls\/3\/(files|commits))/;

/** Reloads a page until it shows a text that a background job brings. */
async function eventually(person, text) {
  for (let attempt = 0; attempt < 300; attempt += 1) {
    await person.page.reload();
    if (await person.page.getByText(text, { exact: true }).first().isVisible()) return;
    await person.page.waitForTimeout(100);
  }
  assert.fail(`${person.page.url()} does not show ${text}`);
}

test('an issue is fixed by a reviewed pull request', NEEDS_BROWSER, async (t) => {
  const { url, directory, api, git } = await serve(t);
  const { people, errors } = await launch(t, url, 2);
  const [alice, bob] = people;
  for (const [name, person] of Object.entries({ alice, bob })) {
    const account = { username: name, email: `${name}@example.org`, password: PASSWORD, must_change_password: false };
    await api('POST', '/admin/users', account);
    await person.page.goto('/login');
    await person.submit('Sign in', { 'User name': name, Password: PASSWORD });
  }
  await api('POST', '/user/repos?sudo=alice', { name: 'rocket', description: 'Launch planning' });
  git('.', 'init', 'work');
  const push = (name, branch, message, source) => {
    const remote = Object.assign(new URL(`${url}/${name}/rocket.git`), { username: name, password: PASSWORD });
    fs.writeFileSync(path.join(directory, 'work', 'lib.rs'), source);
    git('work', 'add', '.');
    git('work', '-c', `user.name=${name}`, '-c', `user.email=${name}@example.org`, 'commit', '-m', message);
    git('work', 'push', remote.href, `HEAD:refs/heads/${branch}`);
  };
  push('alice', 'main', 'Add the rocket equation', SOURCE);
  const inspect = async (person, start, prefix, follows) => {
    const { kinds, problems } = await crawl(person.page, url + start, prefix, follows);
    assert.deepEqual(problems, []);
    return kinds;
  };

  await t.test('alice protects the branch and files an issue', async () => {
    await alice.page.goto('/alice/rocket/settings/branches');
    await alice.follow('Add rule');
    await alice.field('Require status checks to pass').check();
    await alice.submit('Save rule', { 'Branch name pattern': 'main', 'Required approvals': '1', 'Required checks': 'ci/*' });
    await alice.sees('1 approval');
    assert.throws(() => push('alice', 'main', 'Guess', `${SOURCE}\n`), /the branch rule "main".*open a pull request/);
    git('work', 'reset', '--hard', 'HEAD~1');
    await alice.page.goto('/alice/rocket/issues');
    await alice.follow('New issue');
    const description = alice.field('Description');
    await description.fill('one\ntwo');
    await description.selectText();
    await alice.press('Task list');
    await description.press('Control+End');
    await alice.press('Bold');
    assert.equal(await description.inputValue(), '- [ ] one\n- [ ] **two**');
    await alice.submit('Create issue', { Title: 'Burns are 2% too long', Description: 'Gravity is **rounded**. @bob?' });
    await alice.page.waitForURL(/issues\/1$/);
  });

  await t.test('bob proposes a fix from a fork', async () => {
    await bob.page.goto('/alice/rocket');
    await bob.follow(/^Fork/);
    await bob.submit('Create fork');
    push('bob', 'gravity', 'Use a better value for gravity', SOURCE.replace('10.0', '9.81'));
    await bob.page.goto('/alice/rocket');
    await bob.follow('Pull requests');
    await bob.follow('New pull request');
    await bob.page.getByText('Enter another branch or fork').click();
    await bob.submit('Compare', { From: 'bob:gravity' });
    await bob.sees('can be merged without conflicts');
    await inspect(bob, '/alice/rocket/pulls/new?head=bob:gravity', 'compare-', () => false);
    await bob.submit('Create pull request', { Description: 'Closes #1.' });
    await bob.sees('Needs review');
    await bob.page.getByLabel('Edit reviewers').click();
    await bob.page.getByRole('group', { name: 'Users' }).getByLabel('alice').check();
    await bob.submit('Request review');
    await bob.page.getByRole('img', { name: 'Review requested' }).waitFor();
  });

  await t.test('alice suggests a change, and bob applies it', async () => {
    await alice.page.goto('/alice/rocket/pulls/2');
    await alice.follow('Files changed');
    await alice.page.locator('.diff-code', { hasText: '9.81' }).hover();
    await alice.page.locator('.diff-comment[value=R3]').click();
    await alice.press('Suggest a change');
    const text = alice.page.locator('.review-form textarea');
    await text.fill(`Standard gravity is exact:\n${(await text.inputValue()).replace('9.81', '9.80665')}`);
    await alice.submit('Start a review');
    await alice.press(/^Finish your review/);
    await alice.field('Request changes').check();
    await alice.submit('Submit review', { Summary: 'Nearly there.' });
    await alice.sees('Nearly there.');
    await inspect(alice, '/alice/rocket/pulls/2', 'blocked-', () => false);
    await inspect(alice, '/alice/rocket/pulls/2/files', 'blocked-', () => false);
    await bob.page.reload();
    await bob.submit('Apply suggestion');
    await bob.sees('wants to merge 2 commits');
  });

  await t.test('an approval and a status allow the merge, which closes the issue', async () => {
    await alice.page.goto('/alice/rocket/pulls/2/files');
    await alice.press('Review changes');
    await alice.field(/^Approve/).check();
    await alice.submit('Submit review');
    await alice.sees('Required checks have not been reported');
    const { head } = await api('GET', '/repos/alice/rocket/pulls/2');
    const status = { context: 'ci/test', state: 'success', description: '12 tests passed', target_url: 'https://ci.example/1' };
    await api('POST', `/repos/alice/rocket/statuses/${head.sha}`, status);
    await inspect(alice, '/alice/rocket/pulls/2?method=squash', 'ready-', () => false);
    await alice.page.goto('/alice/rocket/pulls/2');
    await alice.page.getByText('Merge pull request', { exact: true }).click();
    await alice.submit('Confirm merge');
    await alice.sees('This pull request was merged');
    await bob.page.reload();
    await bob.submit('Delete branch');
    await bob.sees('Restore branch');
    await bob.page.goto('/alice/rocket/issues/1');
    await eventually(bob, 'Closed');
    await bob.page.goto('/alice/rocket/src/branch/main/lib.rs');
    await bob.sees('9.80665');
  });

  await t.test('every page is accessible, in both themes and on a phone', async () => {
    git('work', 'pull', '--ff-only', `${url}/alice/rocket.git`, 'main');
    push('alice', 'engines', 'Name the specific impulse', SOURCE.replaceAll('impulse', 'isp'));
    const repo = (method, route, body) => api(method, `/repos/alice/rocket${route}`, body);
    const { head } = await repo('POST', '/pulls?sudo=alice', { title: 'Name the specific impulse', base: 'main', head: 'engines' });
    await repo('PATCH', '/branch_protections/main', { required_approvals: 0, enable_merge_queue: true });
    await repo('POST', `/statuses/${head.sha}`, { context: 'ci/test', state: 'success' });
    await repo('POST', '/pulls/3/merge?sudo=alice', { do: 'squash' });
    await repo('POST', '/tag_protections', { name_pattern: 'v*', whitelist_usernames: ['alice'] });
    const kinds = await inspect(alice, '/alice/rocket/issues/1', '', (route) => IS_NEW.test(route) && !REPEATS.test(route));
    for (const kind of ['pulls-2-files', 'pulls-3-checks', 'queue-main', 'settings-branches-id', 'settings-pulls']) {
      assert.ok(kinds.has(`alice-rocket-${kind}`), `no link leads to ${kind}`);
    }
  });

  assert.deepEqual(errors, []);
});
