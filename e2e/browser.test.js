// From the first start to a teammate's push, with only a browser and git; then every page that this has made.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { crawl } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const SCRIPT = '<img src=x onerror=alert(1)>';

const FILES = {
  'README.md': `# Rocket

Plans burns for small launch vehicles. See the [guide](docs/guide.md) and the [engines](engines.csv).

> [!NOTE]
> All units are SI.

\`\`\`rust
let speed = rocket::delta_v(311.0, 549.0, 25.6);
\`\`\`
`,
  'docs/guide.md': `# Guide\n\n- [x] Fuel\n- [ ] Launch[^1]\n\n[^1]: Weather permitting.\n\n<script>alert(1)</script>\n`,
  'engines.csv': 'engine,thrust\nsmall,24\nlarge,845\n',
  'src/lib.rs': `//! Orbital mechanics.

const GRAVITY: f64 = 9.81;

/// Returns the change of velocity from burning all fuel.
pub fn delta_v(impulse: f64, wet: f64, dry: f64) -> f64 {
    assert!(dry > 0.0, "the dry mass must be positive");
    impulse * GRAVITY * (wet / dry).ln()
}
`,
};

/** Publishes version 1.0.0 of an npm package as bob. */
async function publishNpm(url, name, fields) {
  const manifest = { name, version: '1.0.0', ...fields };
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'devflow-npm-'));
  fs.mkdirSync(path.join(directory, 'package'));
  fs.writeFileSync(path.join(directory, 'package/package.json'), JSON.stringify(manifest));
  fs.writeFileSync(path.join(directory, 'package/README.md'), FILES['README.md']);
  const tarball = execFileSync('tar', ['-czf', '-', 'package'], { cwd: directory });
  fs.rmSync(directory, { recursive: true });
  const body = JSON.stringify({
    name,
    'dist-tags': { latest: '1.0.0' },
    versions: { '1.0.0': manifest },
    _attachments: { [`${name}-1.0.0.tgz`]: { data: tarball.toString('base64'), length: tarball.length } },
  });
  const headers = { authorization: `Basic ${btoa(`bob:${PASSWORD}`)}`, 'content-type': 'application/json' };
  const response = await fetch(`${url}/api/packages/bob/npm/${name}`, { method: 'PUT', headers, body });
  assert.ok(response.ok, await response.text());
}

test('a team starts working', NEEDS_BROWSER, async (t) => {
  const { url, password, directory, git } = await serve(t);
  const { people, errors } = await launch(t, url, 3);
  const [admin, alice, guest] = people;

  await admin.page.goto('/');
  await admin.follow('Sign in');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  await admin.menu('Create', 'New organisation');
  await admin.submit('Create organisation', { Name: 'api', 'Display name': 'Acme' });
  await admin.sees('reserved');
  await admin.submit('Create organisation', { Name: 'acme' });

  await admin.menu('Create', 'New repository');
  await admin.field('Owner').selectOption('acme');
  await admin.field('Private').check();
  await admin.field('Add a README file').check();
  await admin.field('Licence').selectOption('MIT');
  await admin.submit('Create repository', { 'Repository name': 'rocket', Description: 'Launch planning' });
  assert.equal(admin.page.url(), `${url}/acme/rocket`);

  await admin.menu('Your account', 'Site administration');
  await admin.follow('Invitations');
  await admin.submit('Invite', { Email: 'alice@example.org' });
  await alice.page.goto(await admin.field('Invitation link').inputValue());
  await alice.page.locator('input[type=password]').last().fill(PASSWORD);
  await alice.submit('Create account', { 'User name': 'alice', Password: PASSWORD });
  await alice.sees('Your account is ready');
  assert.equal((await alice.page.goto('/acme/rocket')).status(), 404);

  await admin.page.goto('/acme');
  await admin.follow('Teams');
  await admin.follow('New team');
  await admin.field(/^Write/).check();
  await admin.field(/all repositories/i).check();
  await admin.submit('Create team', { Name: 'engineers', Description: SCRIPT });
  await admin.submit('Add member', { 'User name': 'alice' });
  await admin.sees(SCRIPT);

  await alice.menu('Your account', 'Settings');
  await alice.follow(/tokens/i);
  await alice.page.locator('select[name=repository]').selectOption('write');
  await alice.submit('Create token', { Name: 'laptop' });
  const token = await alice.field('New access token').inputValue();

  await alice.page.goto('/acme/rocket');
  const remote = new URL(await alice.page.locator('input[readonly][value^=http]').first().inputValue());
  Object.assign(remote, { username: 'alice', password: token });
  git('.', 'clone', remote.href, 'rocket');
  const push = (message, files, branch = 'main') => {
    for (const [name, text] of Object.entries(files)) {
      fs.mkdirSync(path.dirname(path.join(directory, 'rocket', name)), { recursive: true });
      fs.writeFileSync(path.join(directory, 'rocket', name), text);
    }
    git('rocket', 'add', '.');
    git('rocket', '-c', 'user.name=alice', '-c', 'user.email=alice@example.org', 'commit', '-m', message);
    git('rocket', 'push', 'origin', `HEAD:${branch}`);
  };
  push('Add the rocket equation', FILES);
  const source = FILES['src/lib.rs'].replace('9.81', '9.80665');
  push('Use standard gravity', { 'src/lib.rs': source });
  const engines = `${FILES['engines.csv']}huge,2200\n`;
  push('Support more engines', { 'engines.csv': engines, 'src/lib.rs': source.replaceAll('impulse', 'isp') }, 'engines');
  await admin.page.goto('/acme/rocket');
  await admin.sees('Use standard gravity');

  await t.test('the keyboard finds a file', async () => {
    await alice.page.reload();
    await alice.page.keyboard.press('t');
    await alice.page.waitForURL(/\/find\//);
    await alice.page.keyboard.type('librs');
    await alice.page.getByRole('link', { name: 'guide.md' }).waitFor({ state: 'hidden' });
    await alice.page.keyboard.press('Enter');
    await alice.page.waitForURL(/src\/lib\.rs$/);
  });

  await t.test('a release, a wiki page and a star', async () => {
    await alice.page.goto('/acme/rocket');
    await alice.press(/^Star/);
    await alice.follow('Releases');
    await alice.follow('New release');
    await alice.field('Attach files').setInputFiles({ name: 'rocket.zip', mimeType: '', buffer: Buffer.from('PK') });
    await alice.submit('Publish release', { Tag: 'v1.0.0', Title: 'Lift-off', Notes: 'The **first** release.' });
    await alice.sees('rocket.zip');
    await alice.follow('Wiki');
    await alice.follow(/first page/);
    await alice.submit('Save page', { Content: 'Read this **before** a launch.' });
    await alice.sees('Read this before a launch.');
  });

  await t.test('a ruleset is tried before it is saved', async () => {
    await admin.page.goto('/acme/rocket/settings/rulesets');
    await admin.follow('New ruleset');
    await admin.field(/^Evaluate/).check();
    await admin.field(/^Pushes/).check();
    await admin.field('Require a pull request').waitFor({ state: 'hidden' });
    await admin.field('Restrict file extensions').check();
    await admin.page.locator('input[name=name]').fill('No tables');
    await admin.page.locator('textarea[name$=restricted_file_extensions]').fill('*.csv');
    await admin.press('Try on recent pushes');
    await admin.sees('engines.csv');
    await admin.press('Save ruleset');
    await admin.sees('The ruleset was saved');
  });

  await t.test('every page is accessible, in both themes and on a phone', async () => {
    const isOwn = (route) => !/^\/(admin|-\/admin\/(users|storage)\/(admin|acme))\b/.test(route);
    // The test of a new account visits the page of each package type.
    const isOtherType = (route) => /\/-\/packages\/(?!npm|setup|settings)\w+$/.test(route);
    const signedIn = await crawl(admin.page, url, '', (route) => isOwn(route) && !isOtherType(route));
    const signedOut = await crawl(guest.page, url, 'guest-', (route) => /^\/(login|user|explore$)/.test(route));
    assert.deepEqual([...signedIn.problems, ...signedOut.problems], []);
    const rulesets = ['acme-rocket-settings-rulesets-id', 'org-acme-settings-rulesets-new', 'admin-rulesets-new'];
    for (const kind of ['acme-rocket-src-rs', 'acme-rocket-commit-id', 'admin-audit', 'api-swagger', ...rulesets]) {
      assert.ok(signedIn.kinds.has(kind), `no link leads to ${kind}`);
    }
  });

  await t.test('removing the teammate ends access', async () => {
    await admin.page.goto('/org/acme/teams/engineers');
    await admin.press('Remove alice');
    await admin.page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click();
    await admin.page.getByRole('button', { name: 'Remove alice' }).waitFor({ state: 'detached' });
    assert.equal((await alice.page.goto('/acme/rocket')).status(), 404);
    assert.throws(() => git('rocket', 'fetch'), /not found/);
  });

  assert.deepEqual(errors, []);
});

test('the pages of a new account, an empty repository, an image and a package are accessible', NEEDS_BROWSER, async (t) => {
  const { url, api } = await serve(t, { DEVFLOW_FRONTEND__SIGN_UP__ENABLED: 'true' });
  const { people, errors } = await launch(t, url, 1);
  const [bob] = people;
  const signUp = await crawl(bob.page, `${url}/user/sign_up`, 'new-', () => false);
  await api('POST', '/admin/users', { username: 'bob', email: 'bob@example.org', password: PASSWORD });
  await api('POST', '/user/repos?sudo=bob', { name: 'empty' });
  const digest = `sha256:${createHash('sha256').update('{}').digest('hex')}`;
  const mediaType = 'application/vnd.oci.image.manifest.v1+json';
  const config = { mediaType: 'application/vnd.oci.image.config.v1+json', digest, size: 2 };
  for (const [method, route, body] of [
    ['POST', `blobs/uploads/?digest=${digest}`, '{}'],
    ['PUT', 'manifests/v1', JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [] })],
  ]) {
    const headers = { authorization: `Basic ${btoa(`bob:${PASSWORD}`)}`, 'content-type': mediaType };
    assert.equal((await fetch(`${url}/v2/bob/image/${route}`, { method, headers, body })).status, 201);
  }
  await publishNpm(url, 'library', { description: SCRIPT, license: 'MIT', keywords: ['orbit'] });
  await publishNpm(url, 'app', { dependencies: { library: '^1.0.0' } });
  await bob.page.goto('/login');
  await bob.submit('Sign in', { 'User name': 'bob', Password: PASSWORD });
  const isOwn = (route) => /^\/(bob\/(empty(\/packages)?$|-\/packages)|explore\/packages)/.test(route);
  const own = await crawl(bob.page, `${url}/bob`, 'new-', (route) => isOwn(route) && !route.endsWith('/1.0.0'));
  assert.deepEqual([...signUp.problems, ...own.problems, ...errors], []);
  const pages = ['container-image', 'setup', 'npm', 'npm-app-dependencies', 'npm-library-versions'];
  for (const kind of ['bob-empty-packages', 'explore-packages', ...pages.map((page) => `bob-packages-${page}`)]) {
    assert.ok(own.kinds.has(kind), `no link leads to ${kind}`);
  }
});
