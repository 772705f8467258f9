// The real `gh`: signing in, and commands.sh on a terminal and in jobs.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { promisify } from 'node:util';

import { launch, NEEDS_BROWSER } from '../browser.js';
import { eventually, startSite } from './site.js';

const BUILD = `name: Build
on:
  workflow_dispatch:
    inputs:
      target: {type: string}
jobs:
  compile:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - name: Compile
        env:
          GREETING: \${{ secrets.GREETING }}
        run: |
          echo "built \${{ inputs.target }} \${{ vars.COLOUR }} \${#GREETING}"
          echo "::warning file=fix.txt,line=1::An old call"
      - uses: actions/upload-artifact@v4
        with: {name: report, path: fix.txt}
`;

async function prepare(site, name) {
  const repository = await site.repository(name);
  const commands = fs.readFileSync(new URL('commands.sh', import.meta.url), 'utf8');
  await repository.commit('Add the build', { '.github/workflows/build.yml': BUILD, 'commands.sh': commands });
  return repository;
}

/** Returns a function that runs a shell command in a new home directory. */
function terminal(site) {
  const HOME = fs.mkdtempSync(path.join(site.directory, 'home-'));
  const env = { HOME, PATH: process.env.PATH, SSL_CERT_FILE: site.authority, GIT_SSL_CAINFO: site.authority, GH_TELEMETRY: 'false', GH_BROWSER: 'true' };
  return (command) => promisify(execFile)('bash', ['-ec', command], { cwd: HOME, env, timeout: 600_000 });
}

async function runInJob(site) {
  const repository = await prepare(site, 'job');
  await repository.api('PUT', '/actions/secrets/PERSONAL', { data: site.token });
  const env = { GH_TOKEN: '${{ github.token }}', PERSONAL_TOKEN: '${{ secrets.PERSONAL }}' };
  await repository.workflow('push', 'write-all', [{ uses: 'actions/checkout@v4' }, { run: 'bash commands.sh job', env }]);
  assert.match(await repository.finish('push'), /^0 failures$/m);
  assert.ok((await repository.get('/pulls/3')).merged);
}

test('gh works on a terminal after signing in with a token', async (t) => {
  const site = await startSite(t, { secure: true });
  const repository = await prepare(site, 'desk');
  const shell = terminal(site);
  await shell(`echo ${site.token} | gh auth login --hostname 127.0.0.1 --with-token; gh auth setup-git; gh repo clone acme/desk`);
  await shell('cd desk; bash commands.sh desk >&2');
  assert.ok((await repository.get('/pulls/3')).merged);
});

test('gh works with projects and rulesets', async (t) => {
  const site = await startSite(t, { secure: true });
  await site.repository('desk');
  const shell = terminal(site);
  await shell(`echo ${site.token} | gh auth login --hostname 127.0.0.1 --with-token`);
  const failures = [];
  for (const [command, pattern] of [
    ['issue create -R acme/desk --title First --body Text', /issues\/1/],
    ['project create --owner acme --title Plan --format json', /Plan/],
    ['project list --owner acme', /Plan/],
    ['project view 1 --owner acme', /Plan/],
    ['project field-list 1 --owner acme', /Status/],
    [`project item-add 1 --owner acme --url ${site.url}/acme/desk/issues/1 --format json`, /First/],
    ['project item-list 1 --owner acme', /First/],
    ['issue view 1 -R acme/desk --json projectItems', /Plan/],
    ['api repos/acme/desk/rulesets -f name=Main -f enforcement=active', /Main/],
    ['ruleset list -R acme/desk', /Main/],
  ]) {
    const { stdout, stderr } = await shell(`gh ${command}`).catch((error) => error);
    if (!pattern.test(stdout)) failures.push(`${command}: ${stdout}${stderr}`);
  }
  assert.deepEqual(failures, []);
});

test('gh signs in through the browser', NEEDS_BROWSER, async (t) => {
  const site = await startSite(t, { secure: true });
  await site.repository('desk');
  const shell = terminal(site);
  const login = shell('exec gh auth login --hostname 127.0.0.1 --web --git-protocol https');
  t.after(() => login.child.kill());
  let output = '';
  login.child.stderr.on('data', (chunk) => (output += chunk));
  const [, code, address] = await eventually('the code', () => output.match(/code\W+(\w+-\w+).*(https:\S+)\n/s), 60);

  const { people: [person], errors } = await launch(t, site.url, 1, ['--ignore-certificate-errors']);
  await person.page.goto(address);
  await person.submit('Sign in', { 'User name': 'admin', Password: site.password });
  await person.submit('Continue', { Code: code });
  await person.press(/^Authori[sz]e/);
  assert.match((await login).stderr, /Logged in as admin/);
  const { stdout } = await shell('gh auth setup-git; gh repo clone acme/desk; cd desk; gh issue create --title First --body Text');
  assert.match(stdout, /acme\/desk\/issues\/1/);
  assert.deepEqual(errors, []);
});

test('gh works in a job over HTTPS', async (t) => runInJob(await startSite(t, { secure: true })));

test('gh works in a sandboxed job of a trial server on plain HTTP', async (t) => runInJob(await startSite(t)));
