// Fills a small disk through each kind of content. The server recovers without a restart, and loses nothing.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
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
  };
  const packageTypes = { packages: 'generic', images: 'container' };
  for (const [kind, add] of Object.entries(kinds)) {
    await t.test(`${kind} fill it, and deleting them frees it`, async () => {
      await api('POST', '/user/repos', { name: 'filler', auto_init: true });
      await api('POST', '/repos/admin/filler/issues', { title: 'Files' });
      release = await api('POST', '/repos/admin/filler/releases', { tag_name: 'v1' });
      const branch = push('kept', kind);
      let count = 0;
      await assert.rejects(async () => {
        for (; count < 100; count++) await add(randomBytes(8 * MIB));
      }, FULL);
      // A repository in use keeps the copy of its packs.
      assert.ok(count >= (kind === 'pushes' ? 9 : 18), `only ${count} files fit`);
      await has(keptPath, kept);
      for (const size of [100, 2 * MIB, 80 * MIB]) await proxy(`${sha256(kind)}-${size}`, randomBytes(size));
      files.clear();
      git('work', 'push', '-q', 'origin', `:${branch}`);
      if (kind in packageTypes) await api('DELETE', `/packages/admin/${packageTypes[kind]}/filler`);
      await api('DELETE', '/repos/admin/filler');
      await purge();
    });
  }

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
