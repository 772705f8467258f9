// Real clients read from the remote region of `devflow cluster demo --regions` while its link is cut.

import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';

const PASSWORD = 'a long test password';
const WHEEL = 'rocket-1.0-py3-none-any.whl';
const missing = ['git-lfs', 'skopeo', 'pip'].find((name) => spawnSync(name, ['--version']).error);
const skip = NEEDS_BROWSER.skip || (missing !== undefined && `${missing} is not installed`);

async function until(what, holds) {
  for (let attempt = 0; !(await holds()); attempt++) {
    assert.ok(attempt < 900, `timed out waiting for ${what}`);
    await setTimeout(200);
  }
}

/** Starts the demo, and returns the addresses of its frontends and a shell in its directory. */
async function startDemo(t) {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), 'devflow-e2e-'));
  const env = { PATH: process.env.PATH, HOME: cwd, GIT_CONFIG_NOSYSTEM: '1', GIT_TERMINAL_PROMPT: '0', PROGRAM: path.resolve(process.env.E2E_DEVFLOW) };
  const line = `cluster demo --regions --http-port 0 --ssh-port 0 --node-port ${randomInt(10_000, 19_000)}`;
  const demo = spawn(env.PROGRAM, line.split(' '), { cwd, env: { ...env, DEVFLOW_ADMIN__PASSWORD: PASSWORD, DEVFLOW_CI__ACTIONS_UPSTREAM: '' } });
  const exited = once(demo, 'exit');
  t.after(async () => {
    demo.kill('SIGINT');
    await exited;
    fs.rmSync(cwd, { recursive: true, maxRetries: 5 });
  });
  let output = '';
  for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (chunk) => (output += chunk));
  await until('the demo', () => (assert.equal(demo.exitCode, null, output), output.includes('the cluster is running')));
  const [home, remote] = [...output.matchAll(/listening on http:\/\/(\S+)/g)].map((match) => match[1]);
  const sh = async (script) => (await promisify(execFile)('sh', ['-ec', script], { cwd, env })).stderr;
  const write = (name, content) => {
    fs.mkdirSync(path.dirname(path.join(cwd, name)), { recursive: true });
    fs.writeFileSync(path.join(cwd, name), content);
  };
  return { cwd, home, remote, sh, write };
}

test('a region that is cut off stays readable', { skip }, async (t) => {
  const { cwd, home, remote, sh, write } = await startDemo(t);
  const headers = { authorization: `Basic ${btoa(`admin:${PASSWORD}`)}`, 'content-type': 'application/json' };
  const created = await fetch(`http://${home}/api/v1/users/admin/tokens`, { method: 'POST', headers, body: '{"name":"all","scopes":["all"]}' });
  const login = `admin:${(await created.json()).sha1}`;
  const npm = (host) => `npm --no-audit --no-update-notifier --cache "$PWD/.cache" --registry http://${host}/api/packages/admin/npm/ --//${host}/api/packages/admin/npm/:_authToken=${login.split(':')[1]}`;
  const becomes = (state) => until(state, async () => (await (await fetch(`http://${remote}/readyz`)).text()).trim() === state);

  write('.gitconfig', '[user]\nname = Test\nemail = test@example.org\n');
  write('work/model.bin', randomBytes(3 << 20));
  write('work/package.json', '{"name":"rocket","version":"1.0.0"}');
  write('rocket-1.0.dist-info/METADATA', 'Metadata-Version: 2.1\nName: rocket\nVersion: 1.0\n');
  write('rocket-1.0.dist-info/WHEEL', 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n');
  write('rocket-1.0.dist-info/RECORD', '');
  await sh(`python3 -m zipfile -c ${WHEEL} rocket-1.0.dist-info; tar czf layer.tar.gz work`);
  const digest = createHash('sha256').update(fs.readFileSync(path.join(cwd, WHEEL))).digest('hex');
  await sh(`curl -sSf -u ${login} -F name=rocket -F version=1.0 -F sha256_digest=${digest} -F content=@${WHEEL} http://${home}/api/packages/admin/pypi
    skopeo --insecure-policy copy --dest-tls-verify=false --dest-creds ${login} tarball:layer.tar.gz docker://${home}/admin/rocket:1
    cd work; git init -b main; git lfs install; git add package.json; git commit -m First; git remote add origin http://${login}@${home}/admin/rocket.git
    git push origin main; git lfs track '*.bin'; git add .; git commit -m Second; git push origin main; ${npm(home)} publish`);
  const { people: [admin] } = await launch(t, `http://${remote}`, 1);
  await admin.page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: PASSWORD });
  await until('the copies', () => sh('$PROGRAM cluster verify --data devflow-demo/n1').then(() => true, () => false));
  await sh('$PROGRAM cluster demo --link down');
  await becomes('read-only');

  await t.test('git and git-lfs clone, and a push fails with the reason', async () => {
    assert.match(await sh(`git clone http://${login}@${remote}/admin/rocket.git copy; cmp copy/model.bin work/model.bin`), /remote: .*read-only/);
    await assert.rejects(sh('cd copy; git commit --allow-empty -m Third; git push'), /is read-only/);
  });
  await t.test('skopeo pulls', () => sh(`skopeo --insecure-policy copy --src-tls-verify=false --src-creds ${login} docker://${remote}/admin/rocket:1 dir:image`));
  await t.test('npm installs', () => sh(`mkdir app; cd app; echo {} >package.json; ${npm(remote)} install rocket; cmp node_modules/rocket/model.bin ../work/model.bin`));
  await t.test('pip installs', () => sh(`pip install --isolated --disable-pip-version-check -t site -i http://${login}@${remote}/api/packages/admin/pypi/simple rocket`));
  await t.test('a page shows the banner', async () => {
    const failed = [];
    admin.page.on('response', (it) => it.status() >= 400 && !it.url().includes('/-/live') && failed.push(it.url()));
    await admin.page.goto('/admin/rocket');
    await admin.sees('is read-only');
    await admin.sees('model.bin');
    assert.deepEqual([...(await inspect(admin.page, 'regions-offline')), ...failed], []);
  });
  await t.test('home keeps writing, and the region does again when the link returns', async () => {
    await sh('git -C work push origin main:meanwhile; $PROGRAM cluster demo --link up');
    await becomes('ready');
    await sh('git -C copy push; git -C copy fetch origin meanwhile');
  });
  await t.test('the switch needs a running demo', () => assert.rejects(sh('$PROGRAM cluster demo --link down --data work'), /no demo with regions is running/));
});
