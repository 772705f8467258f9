// A repository with findings and a pull request that adds more; then the pages that show them.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const TOKEN = `ghp_${'k7Qm2Zr9Tb4W'.repeat(3)}`;

const MAIN = {
  'requirements.txt': 'example==1.0\nflask==3.0.0\n',
  'deploy.env': `GITHUB_TOKEN=${TOKEN}\n`,
  'launches.py': `from flask import request


def find(db):
    return db.execute("SELECT * FROM launches WHERE site = '" + request.args["site"] + "'")
`,
};

const TOPIC = {
  'telemetry.py': `import os

from flask import request


def ping(retries=None):
    if retries == None:
        os.system("ping " + request.args["host"])
`,
};

const ADVISORY = {
  id: 'TEST-1',
  modified: new Date().toISOString(),
  summary: 'Templates can run <img src=x onerror=alert(1)>',
  database_specific: { severity: 'HIGH' },
  affected: [{ package: { ecosystem: 'PyPI', name: 'example' }, ranges: [{ type: 'ECOSYSTEM', events: [{ introduced: '0' }, { fixed: '2.0' }] }] }],
};

/** Waits until background jobs have made a condition true. */
async function until(name, condition) {
  for (let attempt = 0; attempt < 3000; attempt += 1) {
    if (await condition()) return;
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  assert.fail(`never happened: ${name}`);
}

test('findings are shown, and one is dismissed', NEEDS_BROWSER, async (t) => {
  const { url, directory, api, git } = await serve(t, { DEVFLOW_SECURITY__SCAN_DELAY: '0s' });
  const { people: [alice], errors } = await launch(t, url, 1);
  const { page } = alice;
  page.setDefaultTimeout(180_000);
  await api('POST', '/admin/users', { username: 'alice', email: 'alice@example.org', password: PASSWORD, must_change_password: false });
  await api('POST', '/admin/advisories', ADVISORY);
  await api('POST', '/orgs?sudo=alice', { username: 'space' });
  await api('POST', '/orgs/space/repos?sudo=alice', { name: 'rocket' });
  const repo = (method, route, body) => api(method, `/repos/space/rocket${route}`, body);
  git('.', 'init', 'work');
  const push = (branch, message, files) => {
    const remote = Object.assign(new URL(`${url}/space/rocket.git`), { username: 'alice', password: PASSWORD });
    for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(directory, 'work', name), text);
    git('work', 'add', '.');
    git('work', '-c', 'user.name=alice', '-c', 'user.email=alice@example.org', 'commit', '-m', message);
    git('work', 'push', remote.href, `HEAD:refs/heads/${branch}`);
  };
  const check = async (name) => {
    assert.ok(!(await page.content()).includes(TOKEN), `${name} shows the secret`);
    assert.deepEqual(await inspect(page, `security-${name}`), []);
  };
  push('main', 'List the launches', MAIN);
  push('telemetry', 'Ping the ground station', TOPIC);
  await page.goto('/login');
  await alice.submit('Sign in', { 'User name': 'alice', Password: PASSWORD });

  await t.test('the review of a pull request has findings, of which alice dismisses one', async () => {
    await page.goto('/space/rocket/pulls/new?head=telemetry');
    await alice.submit('Create pull request');
    await page.waitForURL(/pulls\/1$/);
    await until('the comments of the review', async () => (await repo('GET', '/pulls/1/reviews')).length > 0);
    await page.reload();
    await alice.sees('review[bot]');
    assert.equal(await page.getByRole('link', { name: 'review[bot]' }).count(), 0);
    await check('conversation');
    await alice.follow(/^Checks/);
    await alice.follow(/^Automated review/);
    await alice.sees('1 error, 0 warnings, 1 info');
    await check('review');
    const row = page.locator('.review-finding', { hasText: 'None is compared' });
    await row.getByRole('button', { name: 'Dismiss', exact: true }).click();
    await alice.field('Reason').selectOption("won't fix");
    await check('review-dismiss');
    await alice.submit('Dismiss finding', { Comment: 'Kept for now.' });
    await alice.sees('The finding was dismissed.');
    await alice.sees('1 error, 0 warnings, 0 info');
    const [dismissed] = await repo('GET', '/security/findings?pull=1&state=dismissed');
    assert.deepEqual([dismissed.dismissed_reason, dismissed.dismissed_comment], ["won't fix", 'Kept for now.']);
  });

  await t.test('the Security tab has the findings of the default branch', async () => {
    await until('the scans', async () => (await repo('GET', '/security/findings')).length === 3);
    await page.goto('/space/rocket');
    await alice.follow('Security');
    await alice.sees('Latest scans');
    await check('overview');
    await alice.follow('3 open findings');
    await alice.sees('GitHub token');
    await check('findings');
    await alice.follow(/SQL/);
    await alice.sees('CWE-89');
    await check('finding');
    await alice.follow('Findings');
    await alice.follow('GitHub token');
    await alice.sees('The code is not shown');
    await check('secret');
    await alice.follow('Dependencies');
    await alice.sees('(fixed in 2.0)');
    await check('dependencies');
  });

  await t.test('the organisation has a dashboard', async () => {
    await page.goto('/space');
    await alice.follow('Security');
    await alice.sees('Repositories by risk');
    await alice.sees('3 open findings');
    await check('organization');
    await page.getByRole('table').getByRole('link', { name: 'rocket' }).click();
    await page.waitForURL(/rocket\/security$/);
  });

  assert.deepEqual(errors, []);
});
