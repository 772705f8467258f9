// The procedures of the operators' manual that the drill leaves out.

import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import { buffer } from 'node:stream/consumers';
import test from 'node:test';

import { client, freePort, machines, until } from './machines.js';

const MODEL = { url: 'https://model.invalid/v1', model: 'm', api_key: 'an encrypted secret' };
const listen = (port) => `--http 127.0.0.1:${port} --ssh 127.0.0.1:0`;
const at = (port) => client(`http://127.0.0.1:${port}`);
const readsItsSecret = async (site) => assert.equal((await site.call('GET', '~/admin/settings/model')).values.api_key, true);

test('a single server grows into a cluster, which then replaces its lost authority', async (t) => {
  const { run, fails, daemon, healthy, addresses } = machines(t);
  const port = await freePort();
  const [server, site] = [await daemon(`serve --data n1 ${listen(port)}`), at(port)];
  await site.call('POST', '~/user/repos', { name: 'kept', auto_init: true });
  await site.call('PATCH', '~/admin/settings/model', MODEL);
  await fails('cluster init --from-serve --data n1', /use|lock/);
  await server.stop();
  await run(`cluster init --from-serve --data n1 ${await addresses()}`);
  const start = (name) => daemon(name === 'f1' ? `frontend --data f1 ${listen(port)}` : `storage-node --data ${name}`);
  const processes = { n1: await start('n1') };
  async function invite(name, from, options) {
    await run(`cluster invite ${name === 'f1' ? 'frontend' : 'node'} --data ${from} --out invitation`);
    await run(`cluster join --data ${name} --invitation invitation ${options}`);
    await processes[name]?.stop();
    processes[name] = await start(name);
  }
  for (const name of ['n2', 'n3', 'f1']) await invite(name, 'n1', await addresses());
  await healthy('n1', 3);
  await run('cluster order set --voters 3 --data n1');
  await run('cluster residency assign acme 7 --data n1');
  await processes.n1.stop('SIGKILL');

  await run('cluster authority add --data f1');
  for (const name of ['n2', 'n3', 'f1']) await invite(name, 'f1', '--renew');
  await fails('cluster authority retire --data f1', /node 1 did not respond/);
  await run('cluster authority retire --force --data f1');
  await fails('cluster status --data n1', /no node/);
  assert.match(await site.call('GET', '~/repos/admin/kept/raw/README.md'), /kept/);
  await readsItsSecret(site);

  await run('admin backup backups --data f1 --encryption-key include');
  await run(`cluster init --data new ${await addresses()}`);
  await start('new');
  for (const name of ['new2', 'new3']) await invite(name, 'new', await addresses());
  await healthy('new', 3);
  await run('admin restore backups --policies --data new');
  assert.match(await run('cluster policy show --data new'), /order: 3 voters/);
  assert.match(await run('cluster residency show --data new'), /owner acme: domain 7/);
});

test('the join secret changes while the site takes writes', async (t) => {
  const { write, run, fails, daemon, healthy, verify } = machines(t);
  const [ports, first, second] = [[await freePort(), await freePort(), await freePort()], await freePort(), await freePort()];
  for (const name of ['old', 'new']) {
    write(name, randomBytes(32).toString('hex'));
    write(`${name}.toml`, `node.groups = 1\n[cluster]\nnodes = '${ports.map((it) => `127.0.0.1:${it}`)}'\njoin_secret_file = '${name}'\n`);
  }
  const node = (index, secret) => daemon(`storage-node --config ${secret}.toml --data n${index} --advertise 127.0.0.1:${ports[index]}`);
  const nodes = await Promise.all([0, 1, 2].map((index) => node(index, 'old')));
  await healthy('n0', 3);
  const frontend = await daemon(`frontend --config old.toml --data f1 ${listen(first)}`);
  await at(first).call('PATCH', '~/admin/settings/model', MODEL);
  const verification = await verify([at(first).url], ' --rate 2');
  await run('cluster authority add --join-secret-file new --data n0');
  for (const index of [0, 1, 2]) {
    await fails('cluster authority retire --force --data n0', /old authority/);
    await nodes[index].stop();
    await node(index, 'new');
    await healthy('n0', 3);
  }
  assert.equal(await verification.stop('SIGINT'), 0, verification.output);
  t.diagnostic(verification.stdout);

  // This frontend has never seen the old secret.
  await daemon(`frontend --config new.toml --data f2 ${listen(second)}`);
  await readsItsSecret(at(second));
  await fails('cluster authority retire --data n0', /still use an old authority: frontend/);
  await frontend.stop();
  await run('cluster authority retire --data n0');
  assert.match(await run('admin secrets rotate --data f2'), /older backups still need key/);
  await readsItsSecret(at(second));
  await fails('cluster status --data f1', /no node/);
  await fails(`frontend --config old.toml --data f3 ${listen(first)}`, /join secret is wrong/);
});

test('bench verify fails when a server returns with an older disk', async (t) => {
  const { file, run, daemon, verify } = machines(t);
  const port = await freePort();
  const [server, site] = [await daemon(`serve --data data ${listen(port)}`), at(port)];
  const verification = await verify([site.url], ' --rate 8');
  await run('admin backup backups --data data --encryption-key include');
  const [{ name }] = await site.call('GET', '~/user/repos');
  const comments = async () => (await site.call('GET', `~/repos/admin/${name}/issues/1`)).comments;
  const backedUp = await comments();
  await run('admin restore backups --data older');
  await until('more writes', async () => (await comments()) > backedUp + 5);
  await server.stop('SIGKILL');
  await daemon(`serve --data older ${listen(port)}`);
  assert.equal(await verification.stop('SIGINT'), 1);
  const report = JSON.parse(verification.stdout);
  assert.deepEqual(new Set(report.lost_writes.map((it) => it.detail.split(' ')[0])), new Set(['ref', 'package', 'image', 'comment']));
  assert.match(fs.readFileSync(file('verify.html'), 'utf8'), /FAILED.*rect class="wrong"/s);
});

test('a backup works with a bucket that demands checksums, and with one that refuses them', async (t) => {
  const { run, daemon } = machines(t);
  const objects = new Map();
  const store = http.createServer(async (request, response) => {
    const [url, body] = [new URL(request.url, 'http://store'), await buffer(request)];
    const [key, checksum] = [url.pathname, request.headers['x-amz-checksum-sha256']];
    const reply = (status, text = '') => response.writeHead(status, { etag: '"1"', 'content-length': text.length }).end(text);
    const error = (status, code, message) => reply(status, `<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
    if (request.method === 'PUT' && key.startsWith('/locked') && checksum !== createHash('sha256').update(body).digest('base64')) {
      error(400, 'InvalidRequest', 'Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters');
    } else if (request.method === 'PUT') {
      if (key.startsWith('/plain') && checksum) error(400, 'InvalidArgument', 'Unsupported header');
      else reply(objects.set(key, body) && 200);
    } else if (request.method === 'DELETE') {
      objects.delete(key);
      reply(204);
    } else if (url.searchParams.has('list-type')) {
      const found = [...objects].filter(([name]) => name.startsWith(`${key}/${url.searchParams.get('prefix') ?? ''}`));
      const entry = ([name, bytes]) => `<Contents><Key>${name.slice(key.length + 1)}</Key><Size>${bytes.length}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>`;
      reply(200, `<ListBucketResult>${found.map(entry).join('')}</ListBucketResult>`);
    } else if (objects.has(key)) reply(200, objects.get(key));
    else error(404, 'NoSuchKey', 'No such key');
  });
  await once(store.listen(0, '127.0.0.1'), 'listening');
  t.after(() => store.close().closeAllConnections());
  await daemon(`serve --data data ${listen(0)}`);
  const options = [`endpoint=http://127.0.0.1:${store.address().port}`, 'allow_http=true', 'access_key_id=a', 'secret_access_key=b', 'region=eu'];
  for (const bucket of ['locked', 'plain']) {
    const destination = `s3://${bucket} --passphrase-file password --option ${options.join(' --option ')}`;
    await run(`admin backup ${destination} --data data`);
    assert.match(await run(`admin verify ${destination}`), /is whole/);
  }
});
