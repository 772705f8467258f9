// The operators' drill, with only the binary: three nodes and a remote region, a confined owner, a revoked frontend,
// and a purged repository restored from a scheduled backup, all under `devflow bench verify`.

import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { client, freePort, machines, until } from './machines.js';

const MARK = `confined${randomBytes(12).toString('hex')}`;
const BACKUP = "[backup]\ndestination = 'backups'\nschedule = '@every 30s'\nkeep = 9\npassphrase_file = 'password'\n";
const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

/** Returns marked content that does not compress, so that every copy of it can be found on a disk. */
const marked = (mark = MARK) => Buffer.concat([randomBytes(100_000), Buffer.from(mark), randomBytes(100_000)]);

function form(name, bytes) {
  const data = new FormData();
  data.set(name, new Blob([bytes]), 'file.zip');
  return data;
}

test('the drill', async (t) => {
  const { file, write, start, run, fails, daemon, healthy, addresses, verify } = machines(t);
  for (const region of ['eu', 'ap']) write(`${region}.toml`, `node.region = '${region}'\nnode.groups = 2\n${region === 'eu' ? BACKUP : ''}`);
  const [processes, urls, ssh] = [{}, {}, {}];
  async function add(role, name, region) {
    await run(`cluster invite ${role} --data n1 --name ${name} --region ${region} --out invitation`);
    await run(`cluster join --data ${name} --invitation invitation ${await addresses()}`);
    urls[name] = `http://127.0.0.1:${await freePort()}`;
    ssh[name] = `127.0.0.1:${await freePort()}`;
    const command = role === 'node' ? 'storage-node' : `frontend --http ${urls[name].slice(7)} --ssh ${ssh[name]}`;
    processes[name] = await daemon(`${command} --data ${name} --config ${region}.toml`);
  }
  const cluster = (line) => run(`cluster ${line} --data n1`);
  await cluster(`init --config eu.toml ${await addresses()}`);
  await daemon('storage-node --data n1 --config eu.toml');
  for (const [name, region] of [['n2', 'eu'], ['n3', 'eu'], ['n4', 'ap'], ['n5', 'ap']]) await add('node', name, region);
  await healthy('n1', 5);
  await cluster('order set --region eu=3 --home eu');
  await cluster('policy set --survive node --region eu=3 --region ap=1 --home eu');
  for (const [name, region] of [['home', 'eu'], ['remote', 'ap'], ['lost', 'ap']]) await add('frontend', name, region);
  const token = (await client(urls.home).call('POST', '~/users/admin/tokens', { name: 'all', scopes: ['all'] })).sha1;
  const [home, remote, lost] = ['home', 'remote', 'lost'].map((name) => client(urls[name], token));
  const verification = await verify([home.url, remote.url], ' --rate 1');

  const overSsh = { remote: (name) => `ssh://git@${ssh.remote}/${name}.git` };
  await run('ssh-keygen -t ed25519 -f key -N ');
  fs.appendFileSync(file('.gitconfig'), `[core]\nsshCommand = ssh -F none -i ${file('key')} -o StrictHostKeyChecking=no -o UserKnownHostsFile=${file('hosts')}\n`);
  await home.call('POST', '~/user/keys', { title: 'drill', key: fs.readFileSync(file('key.pub'), 'utf8') });

  async function filesWith(mark, directories) {
    const search = start(`grep -rlF ${mark} ${directories}`);
    await search.ended;
    return search.stdout;
  }
  async function push(site, repository, name, content) {
    write(`work/${name}`, content);
    for (const line of ['add .', 'commit -m change', `push ${site.remote(repository)} main`]) await run(`git -C work ${line}`);
  }

  await t.test('a cluster without enforcement refuses once it is turned on, and remote caches drop what they had', async () => {
    await cluster('residency enforce --off');
    await cluster('policy set eu-only --survive node --region eu=3');
    await cluster('policy assign 7 eu-only');
    await fails('cluster residency assign admin 7 --data n1', /is in another domain/);
    await cluster('residency assign Acme 7');
    await home.call('POST', '~/orgs', { username: 'acme' });
    await run('git init -b main work');
    await push(home, 'acme/app', 'first.bin', marked());
    await run(`git clone ${remote.remote('acme/app')} early`);
    assert.match(await filesWith(MARK, 'remote'), /\.pack/);
    assert.match(await cluster('residency enforce'), /domain 7: confined to eu/);
    await until('the emptied cache', async () => !(await filesWith(MARK, 'remote')));
    await remote.call('POST', '~/user/repos', { name: 'local', auto_init: true });
    await run(`git clone ${remote.remote('admin/local')}`);
    for (const line of ['commit --allow-empty -m change', 'push']) await run(`git -C local ${line}`);
    for (const site of [remote, overSsh]) await fails(`git clone ${site.remote('acme/app')} refused`, /confined to the region eu/);
    assert.equal((await remote.send('PUT', '/api/packages/acme/generic/tool/1/a.bin', marked())).status, 421);
    const refusal = await until('a pause between the scheduled backups', async () => {
      const backup = start('admin backup stolen --data remote --encryption-key omit');
      await backup.ended;
      return !backup.output.includes('another backup') && backup.output;
    });
    assert.match(refusal, /confined to the region eu/);
  });

  const downloads = ['~/repos/acme/app/raw/second.bin', '/acme/app/archive/main.zip', '/api/packages/acme/generic/tool/1/a.bin'];
  await t.test('every kind of content is relayed in both directions', async () => {
    await cluster(`residency route eu ${home.url}`);
    await push(remote, 'acme/app', 'second.bin', marked());
    await push(remote, 'acme/app', 'notes.txt', `${MARK}\n`);
    await run(`git clone ${remote.remote('acme/app')} relayed`);
    const [object, layer] = [marked(), marked()];
    const batch = (operation) => remote.call('POST', '/acme/app.git/info/lfs/objects/batch', { operation, objects: [{ oid: sha256(object), size: object.length }] }, { accept: 'application/vnd.git-lfs+json' });
    await remote.call('PUT', (await batch('upload')).objects[0].actions.upload.href.slice(remote.url.length), object);
    await remote.call('PUT', downloads[2], marked());
    await remote.call('POST', `/v2/acme/image/blobs/uploads/?digest=sha256:${sha256(layer)}`, layer);
    await remote.call('POST', '~/repos/acme/app/wiki/new', { title: 'Home', content_base64: btoa(MARK) });
    await remote.call('POST', '~/repos/acme/app/issues', { title: 'Countdown' });
    const release = await remote.call('POST', '~/repos/acme/app/releases', { tag_name: 'v1' });
    for (const holder of [`releases/${release.id}`, 'issues/1']) {
      const asset = await remote.call('POST', `~/repos/acme/app/${holder}/assets`, form('attachment', marked()));
      downloads.push(new URL(asset.browser_download_url).pathname);
    }
    // The fork stays confined, although its address then names no confined owner.
    await cluster('residency assign former 7');
    await remote.call('POST', '~/orgs', { username: 'former' });
    await remote.call('POST', '~/repos/acme/app/forks', { organization: 'former' });
    await cluster('residency assign former 0');
    await push(remote, 'former/app', 'fork.bin', marked());
    await remote.call('POST', '~/orgs/acme/repos', { name: 'new', auto_init: true, template: true });
    downloads.push(`/v2/acme/image/blobs/sha256:${sha256(layer)}`, new URL((await batch('download')).objects[0].actions.download.href).pathname, '~/repos/former/app/raw/fork.bin');
    for (const route of downloads) {
      const { status, headers, text } = await remote.send('GET', route);
      assert.ok(text.includes(MARK) && headers.has('x-devflow-relayed'), `${route}: ${status}`);
    }
    const query = '{ repository(owner: "acme", name: "app") { object(expression: "main:notes.txt") { ... on Blob { text } } } }';
    assert.match((await remote.send('POST', '/api/graphql', { query })).text, new RegExp(MARK));
    await until('the search', async () => (await remote.send('GET', `~/search/code?q=${MARK.slice(0, 20)}`)).text.includes('notes.txt'));
  });

  await t.test('every SSH command is relayed, with its errors and its exit status', async () => {
    const [url, large] = [overSsh.remote('acme/over-ssh'), Buffer.concat([marked(), randomBytes(5 << 20)])];
    await run('git lfs install --skip-repo');
    await run('git clone work tunnel');
    for (const name of ['plain.bin', 'large.lfs']) write(`tunnel/${name}`, large);
    for (const line of [`remote add ssh ${url}`, 'lfs track *.lfs', 'add .', 'commit -m large', 'push ssh main']) await run(`git -C tunnel ${line}`);
    for (const version of [0, 2]) {
      await run(`git -c protocol.version=${version} clone ${url} v${version}`);
      for (const name of ['plain.bin', 'large.lfs']) assert.equal(sha256(fs.readFileSync(file(`v${version}/${name}`))), sha256(large));
    }
    assert.ok((await run(`git archive --remote ${url} main notes.txt`)).includes(MARK));
    await home.call('POST', '~/repos/acme/over-ssh/branch_protections', { rule_name: 'main' });
    await fails('git -C tunnel push --force ssh main~1:main', /branch rule "main"/);
    assert.equal((await home.send('GET', '/-/ssh-relay', undefined, { authorization: 'Relay e30.AAAA' })).status, 401);
    await cluster(`residency route eu ${lost.url}`);
    await until('the refusal of a second hop', async () => {
      const listing = start(`git ls-remote ${url}`);
      return (await listing.ended) && /use a server there/.test(listing.output);
    });
    await cluster(`residency route eu ${home.url}`);
  });

  await t.test('no repository crosses the border by a transfer, a fork or a template', async () => {
    await home.call('POST', '~/user/repos', { name: 'open', auto_init: true });
    for (const [route, body] of [
      ['admin/open/transfer', { new_owner: 'acme' }], ['admin/open/forks', { organization: 'acme' }],
      ['acme/new/transfer', { new_owner: 'admin' }], ['acme/new/forks', {}],
      ['acme/new/generate', { owner: 'admin', name: 'copy', git_content: true }],
    ]) {
      assert.match((await home.send('POST', `~/repos/${route}`, body)).text, /confined to different storage regions/);
    }
  });

  await t.test('a job for content of the remote region runs there, although jobs run at home', async () => {
    await cluster('policy set ap-only --survive node --region ap=2');
    await cluster('policy assign 8 ap-only');
    await cluster('residency assign pacific 8');
    await remote.call('POST', '~/orgs', { username: 'pacific' });
    const { id } = await remote.call('POST', '~/orgs/pacific/repos', { name: 'app', auto_init: true });
    await remote.call('POST', '~/repos/pacific/app/contents/.github/workflows/a.yml', { content: btoa('on: push\njobs: {a: {runs-on: x, steps: [{run: ls}]}}\n') });
    await until('the run', async () => (await remote.call('GET', '~/repos/pacific/app/actions/runs')).total_count);
    assert.equal((await home.send('GET', '~/repos/pacific/app/raw/README.md')).status, 421);
    await remote.call('DELETE', '~/repos/pacific/app');
    await remote.call('DELETE', `~/deleted/repos/${id}`);
    await cluster('policy assign 8 default');
  });

  await t.test('a stored setting reaches the other frontends', async () => {
    await home.call('PATCH', '~/admin/settings/general', { announcement: 'Drill today' });
    await until('the announcement', async () => (await remote.send('GET', '/login')).text.includes('Drill today'));
  });

  await t.test('a revoked frontend loses its open connections, and a node is killed meanwhile', async () => {
    const state = async () => JSON.parse(await cluster('certificate list --json')).find((it) => it.name === 'lost').state;
    await lost.call('GET', '~/user');
    assert.equal(await state(), 'connected');
    await fails('cluster certificate revoke n2 --data n1', /is running/);
    await processes.n3.stop('SIGKILL');
    await cluster('certificate revoke lost');
    await daemon('storage-node --data n3 --config eu.toml');
    assert.equal((await lost.send('GET', '~/user')).status, 503);
    await healthy('n1', 5);
    await fails('cluster status --data lost', /revoked/);
    assert.equal(await state(), 'revoked');
    await processes.lost.stop('SIGKILL');
  });

  await t.test('a purged repository returns from a scheduled backup, which is read only in part', async () => {
    await home.call('PUT', '/api/packages/admin/generic/other/1/large.bin', Buffer.concat([randomBytes(24 << 20), marked(`un${MARK.toUpperCase()}`)]));
    const [since, { id }] = [Date.now(), await home.call('GET', '~/repos/acme/app')];
    await until('a backup', async () => (await home.call('GET', '~/admin/backups')).some((it) => it.backup && Date.parse(it.started_at) > since));
    await home.call('DELETE', '~/repos/acme/app');
    await home.call('DELETE', `~/deleted/repos/${id}`);
    await fails('admin restore --repository acme/app --as admin/app --data home --config eu.toml', /--change-regions/);
    const report = await run('admin restore --repository acme/app --data home --config eu.toml');
    t.diagnostic(report);
    assert.ok(Number(report.match(/(\d+) KiB were read/)[1]) < 4096);
    await run(`git clone ${remote.remote('acme/app')} restored`);
    await run('git -C restored fsck --strict');
    const [attachment] = await remote.call('GET', '~/repos/acme/app/issues/1/assets');
    downloads[4] = new URL(attachment.browser_download_url).pathname;
    for (const route of downloads) assert.ok((await remote.send('GET', route)).text.includes(MARK), route);
    await until('the metric', async () => /^devflow_backup_age_seconds \d{1,2}$/m.test((await home.send('GET', '/metrics')).text));
  });

  await t.test('no write was lost, and no remote disk holds a confined byte', async () => {
    assert.equal(await verification.stop('SIGINT'), 0, verification.output);
    t.diagnostic(verification.stdout);
    if (process.env.E2E_SCREENSHOTS) fs.cpSync(file('verify.html'), path.join(process.env.E2E_SCREENSHOTS, 'verify.html'));
    assert.equal(await filesWith(MARK, 'n4 n5 remote lost stolen'), '');
    for (const place of ['n1', 'home']) assert.notEqual(await filesWith(MARK, place), '');
    assert.notEqual(await filesWith(MARK.toUpperCase(), 'n4 n5'), '');
  });
});
