// Fills a small disk through each kind of content. The server recovers without a restart, and loses nothing.

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const MIB = 1 << 20;
const FULL = /disk is full|free disk space/;
const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'disk', '/tmp']).status === 0;
const skip = NEEDS_BROWSER.skip || (!canMount && 'this machine allows no mount namespace');
const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

async function until(what, holds) {
  for (let attempt = 0; !(await holds()); attempt++) {
    assert.ok(attempt < 90, `timed out waiting for ${what}`);
    await setTimeout(1000);
  }
}

/** Starts an upstream with these files, and records the methods and paths of its requests. */
async function startUpstream(t, files) {
  const requests = [];
  const upstream = http.createServer((request, response) => {
    const file = files.get(request.url);
    requests.push(`${request.method} ${request.url}`);
    response.writeHead(file ? 200 : 404, { 'content-length': file?.length ?? 0 }).end(file);
  });
  await once(upstream.listen(0, '127.0.0.1'), 'listening');
  t.after(() => upstream.close().closeAllConnections());
  return { address: `http://127.0.0.1:${upstream.address().port}`, requests };
}

const WORKFLOW = `
on: { workflow_dispatch: { inputs: { kind: {} } } }
jobs:
  fill:
    runs-on: self-hosted
    steps:
      - run: head -c 8M /dev/urandom >file
      - if: inputs.kind == 'log'
        run: head -c 1M file | base64 -w 1000
      - if: inputs.kind == 'artifact'
        uses: actions/upload-artifact@v4
        with: { path: file, compression-level: 0 }
      - if: inputs.kind == 'cache'
        uses: actions/cache/save@v4
        with: { path: file, key: "run-\${{ github.run_id }}" }
`;

/** Starts a runner with a disk of its own. Returns a function that runs the workflow of `filler`, and throws the log of a failure. */
async function startRunner(t, { url, api, send, directory }) {
  const { token } = await api('POST', '/admin/actions/runners/registration-token');
  const options = ['--url', url, '--token', token, '--data', path.join(directory, 'runner'), '--labels', 'test:host'];
  const runner = spawn(process.env.E2E_DEVFLOW, ['runner', ...options], { stdio: 'ignore' });
  t.after(() => runner.kill('SIGKILL'));
  const actions = '/repos/admin/filler/actions';
  const latest = async () => (await api('GET', `${actions}/runs?limit=1`)).workflow_runs[0];
  return async (kind) => {
    const before = await latest();
    await api('POST', `${actions}/workflows/fill.yml/dispatches`, { ref: 'main', inputs: { kind } });
    let run;
    await until('the run', async () => (run = await latest())?.id !== before?.id && run.status === 'completed');
    const [job] = (await api('GET', `${actions}/runs/${run.id}/jobs`)).jobs;
    assert.equal(run.conclusion, 'success', String(await send('GET', `/api/v1${actions}/jobs/${job.id}/logs`)).slice(-2000));
  };
}

test('a full disk', { skip }, async (t) => {
  const variables = { DEVFLOW_NODE__RESERVE_BYTES: 96 * MIB, DEVFLOW_NODE__VOLUME_BYTES: 16 * MIB, DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32', DEVFLOW_CI__ACTIONS_UPSTREAM: '' };
  const { url, password, api, git, directory } = await serve(t, variables, { diskMib: 450 });
  const login = `admin:${(await api('POST', '/users/admin/tokens', { name: 'all', scopes: ['all'] })).sha1}`;
  const remote = (name) => `${url.replace('//', `//${login}@`)}/admin/${name}.git`;
  async function send(method, route, body, headers) {
    const response = await fetch(url + route, { method, body, headers: { authorization: `Basic ${btoa(login)}`, ...headers } });
    const bytes = Buffer.from(await response.arrayBuffer());
    assert.ok(response.ok, `${method} ${route}: ${response.status} ${bytes.subarray(0, 300)}`);
    return bytes;
  }
  const has = async (route, bytes) => assert.equal(sha256(await send('GET', route)), sha256(bytes), route);
  const attach = (route, bytes) => {
    const form = new FormData();
    form.set('attachment', new Blob([bytes]), `${sha256(bytes)}.zip`);
    return send('POST', `/api/v1/repos/admin/filler/${route}/assets`, form);
  };
  const { people: [admin] } = await launch(t, url, 1);
  await admin.page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  async function purge() {
    await admin.page.goto('/-/admin/storage');
    await admin.page.getByText('Purge deleted content').click();
    await admin.page.getByRole('button', { name: 'Purge', exact: true }).click();
    await admin.sees('Garbage is being collected');
    await until('the collection', async () => !(await (await admin.page.reload()).text()).includes('Garbage is being collected'));
  }

  const [keptPath, kept] = ['/api/packages/admin/generic/kept/1/file', randomBytes(20 * MIB)];
  await send('PUT', keptPath, kept);
  await api('POST', '/user/repos', { name: 'kept', auto_init: true });
  git('.', 'clone', '-q', remote('kept'), 'work');
  function push(name, bytes) {
    fs.writeFileSync(path.join(directory, 'work/file'), bytes);
    git('work', 'add', 'file');
    const commit = git('work', '-c', 'user.name=Test', '-c', 'user.email=test@example.org', 'commit-tree', '-m', 'Add', git('work', 'write-tree').trim()).trim();
    git('work', '-c', 'core.compression=0', 'push', '-q', remote(name), `${commit}:refs/heads/b${commit}`);
    return `b${commit}`;
  }
  const files = new Map();
  const { address, requests } = await startUpstream(t, files);
  await api('POST', '/registry/registries/admin', { name: 'up', type: 'generic', kind: 'remote', url: address });
  const proxy = (name, bytes) => has(`/api/registries/admin/up/tool/1/${name}`, files.set(`/tool/1/${name}`, bytes).get(`/tool/1/${name}`));

  const runJob = await startRunner(t, { url, api, send, directory });
  async function createFiller() {
    await api('POST', '/user/repos', { name: 'filler', auto_init: true });
    await api('POST', '/repos/admin/filler/contents/.github/workflows/fill.yml', { content: btoa(WORKFLOW) });
  }

  await t.test('a package that is parsed needs its space only once', async () => {
    fs.writeFileSync(path.join(directory, 'box.img'), randomBytes(190 * MIB));
    fs.writeFileSync(path.join(directory, 'metadata.json'), '{"provider": "libvirt"}');
    const box = execFileSync('tar', ['c', 'box.img', 'metadata.json'], { cwd: directory, maxBuffer: 200 * MIB });
    await send('PUT', '/api/packages/admin/vagrant/large/1.0.0/libvirt.box', box);
    await has('/api/packages/admin/vagrant/large/1.0.0/libvirt.box', box);
    await until('the other checksums', async () => {
      const page = await admin.page.goto('/admin/-/packages/vagrant/large?tab=files');
      return (await page.text()).includes(createHash('md5').update(box).digest('hex'));
    });
    await api('DELETE', '/packages/admin/vagrant/large');
    await purge();
  });

  let release;
  const kinds = {
    packages: (bytes) => send('PUT', `/api/packages/admin/generic/filler/1/${sha256(bytes)}`, bytes),
    async images(bytes) {
      const descriptors = [];
      for (const blob of [Buffer.from('{}'), bytes]) {
        descriptors.push({ mediaType: 'application/octet-stream', digest: `sha256:${sha256(blob)}`, size: blob.length });
        await send('POST', `/v2/admin/filler/blobs/uploads/?digest=sha256:${sha256(blob)}`, blob);
      }
      const mediaType = 'application/vnd.oci.image.manifest.v1+json';
      const manifest = JSON.stringify({ schemaVersion: 2, mediaType, config: descriptors[0], layers: [descriptors[1]] });
      await send('PUT', `/v2/admin/filler/manifests/${sha256(bytes)}`, manifest, { 'content-type': mediaType });
    },
    LFS: (bytes) => send('PUT', `/admin/filler.git/info/lfs/objects/${sha256(bytes)}/${bytes.length}`, bytes),
    pushes: async (bytes) => push('filler', bytes),
    'release assets': (bytes) => attach(`releases/${release.id}`, bytes),
    attachments: (bytes) => attach('issues/1', bytes),
    'CI artifacts': () => runJob('artifact'),
  };
  const packageTypes = { packages: 'generic', images: 'container' };
  for (const [kind, add] of Object.entries(kinds)) {
    await t.test(`${kind} fill it, and deleting them frees it`, async () => {
      await createFiller();
      await api('POST', '/repos/admin/filler/issues', { title: 'Files' });
      release = await api('POST', '/repos/admin/filler/releases', { tag_name: 'v1' });
      const branch = push('kept', kind);
      let count = 0;
      await assert.rejects(async () => {
        for (; count < 100; count++) await add(randomBytes(8 * MIB));
      }, FULL);
      // A repository in use keeps the copy of its packs.
      assert.ok(count >= (kind === 'pushes' ? 9 : 18), `only ${count} files fit`);
      if (kind === 'CI artifacts') {
        await assert.rejects(async () => {
          for (; count < 100; count++) await runJob('log');
        }, FULL);
      }
      await has(keptPath, kept);
      for (const size of [100, 2 * MIB, 80 * MIB]) await proxy(`${sha256(kind)}-${size}`, randomBytes(size));
      files.clear();
      git('work', 'push', '-q', 'origin', `:${branch}`);
      if (kind in packageTypes) await api('DELETE', `/packages/admin/${packageTypes[kind]}/filler`);
      await api('DELETE', '/repos/admin/filler');
      await purge();
    });
  }

  await t.test('CI caches are evicted, and fail neither jobs nor pushes', async () => {
    await createFiller();
    const keys = async () => (await api('GET', '/repos/admin/filler/actions/caches?limit=50')).actions_caches.map((it) => it.key);
    await runJob('cache');
    const [first] = await keys();
    assert.ok(first);
    await until('an eviction', async () => {
      await runJob('cache');
      return !(await keys()).includes(first);
    });
    push('kept', 'beside caches');
    await api('DELETE', '/repos/admin/filler');
    await purge();
  });

  await t.test('a remote evicts only what its upstream still has, and leaves room for pushes', async () => {
    const [withdrawn, old] = [randomBytes(4 * MIB), randomBytes(4 * MIB)];
    await proxy('withdrawn', withdrawn);
    await proxy('old', old);
    files.delete('/tool/1/withdrawn');
    for (let number = 0; number < 90; number++) await proxy(`new-${number}`, randomBytes(4 * MIB));
    push('kept', 'still writable');
    await until('an eviction', async () => {
      await proxy(`more-${files.size}`, randomBytes(4 * MIB));
      return requests.includes('HEAD /tool/1/new-0');
    });
    await has('/api/registries/admin/up/tool/1/withdrawn', withdrawn);
    await proxy('old', old);
    assert.equal(requests.filter((it) => it === 'GET /tool/1/old').length, 2);
  });

  await t.test('nothing else is lost, and the pages show the space and the tenants', async () => {
    await has(keptPath, kept);
    git('.', '-c', 'transfer.fsckObjects=true', 'clone', '-q', remote('kept'), 'copy');
    for (const [page, text] of [['storage', 'Content of remotes'], ['load', 'Sign-ins']]) {
      await admin.page.goto(`/-/admin/${page}`);
      await admin.sees(text);
      assert.deepEqual(await inspect(admin.page, `admin-${page}`), []);
    }
  });
});

test('a purge of one package frees its space, and other deleted ones stay restorable', NEEDS_BROWSER, async (t) => {
  const { url, password, api, directory } = await serve(t);
  const headers = { authorization: `Basic ${btoa(`admin:${password}`)}` };
  const address = (name, version) => `${url}/api/packages/admin/generic/${name}/${version}/file`;
  const content = { purged: randomBytes(40 * MIB), restored: randomBytes(MIB) };
  for (const [name, bytes] of Object.entries(content)) {
    for (const [version, body] of [[1, bytes], [2, 'live']]) assert.ok((await fetch(address(name, version), { method: 'PUT', headers, body })).ok);
    await api('DELETE', `/packages/admin/generic/${name}/1`);
  }
  const used = () => parseInt(spawnSync('du', ['-sm', directory], { encoding: 'utf8' }).stdout);
  const before = used();

  const { people: [admin] } = await launch(t, url, 1);
  await admin.page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  await admin.page.goto('/admin/-/package-storage');
  assert.deepEqual(await inspect(admin.page, 'package-storage'), []);
  await admin.page.getByRole('link', { name: 'Purge deleted versions of purged' }).click();
  await admin.sees('1 deleted version or tag');
  assert.deepEqual(await inspect(admin.page, 'package-purge'), []);
  await admin.page.getByRole('button', { name: 'Purge and free the space' }).click();
  await until('the space', () => used() < before - 30);

  await api('POST', '/packages/admin/generic/restored/-/deleted/1/restore');
  const response = await fetch(address('restored', 1), { headers });
  assert.equal(sha256(Buffer.from(await response.arrayBuffer())), sha256(content.restored));
});
