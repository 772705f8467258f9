// Real builds through a virtual registry of two remotes, whose upstreams fail in turn. Run `./dev clients proxy`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { serve } from '../server.js';
import * as clients from './clients.js';
import { startUpstream } from './upstream.js';
import { workspace } from './workspace.js';

const REGISTRIES = '/registry/registries/admin';

/** Makes the firewall refuse a version: a package by an advisory, and an image by its licence. */
async function refuse({ api }, { advised, distribution }, version) {
  const ranges = [{ type: 'ECOSYSTEM', events: [{ introduced: version }] }];
  if (advised) await api('POST', '/admin/advisories', { id: 'TEST-1', affected: [{ package: advised, ranges }], database_specific: { severity: 'HIGH' } });
  const byLicense = { denied_licenses: ['AGPL-3.0-only'], allow_unknown_license: true, allow_unchecked: true };
  await api('PUT', `${REGISTRIES}/public/firewall`, advised ? { severity: 'high', distribution } : byLicense);
}

for (const name of process.env.E2E_CLIENTS?.match(/\S+/g)?.filter((it) => it !== 'disconnected') ?? Object.keys(clients)) {
  test(name, async (t) => {
    const client = clients[name];
    assert.ok(client, `there is no such client; use ${Object.keys(clients).join(', ')}`);
    const server = await serve(t, { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32' });
    // The vendor comes first and lacks the library, so a build during its outage depends on a stored absence.
    const [vendor, upstream, signer] = [await startUpstream(t), await startUpstream(t), workspace(t)];
    // Without these files, the remotes of Cargo and Helm report that their address is wrong.
    vendor.put('/config.json', JSON.stringify({ dl: vendor.url }));
    vendor.put('/index.yaml', JSON.stringify({ apiVersion: 'v1', entries: {} }));
    const create = (fields) => server.api('POST', REGISTRIES, { type: client.type, visibility: 'public', ...fields });
    // Every index is revalidated, so that a fresh copy cannot hide the upstream's state.
    const remote = { kind: 'remote', max_age_seconds: 0, signing_key: await client.createKey?.(signer) };
    await create({ ...remote, name: 'vendor', username: 'customer', url: vendor.url + (client.upstreamPath ?? '') });
    await create({ ...remote, name: 'public', url: upstream.url + (client.upstreamPath ?? '') });
    await create({ name: 'all', kind: 'virtual', remotes: ['vendor', 'public'] });

    const [registry, releases] = [`${server.url}/api/registries/admin/all`, []];
    const release = (version, license = 'MIT') => client.release({ upstream, work: workspace(t), signer, version, license, releases });
    /** Returns the milliseconds that the build took. */
    async function build(version, expected = version) {
      const started = performance.now();
      assert.equal(await client.build({ work: workspace(t), registry, version }), expected);
      return performance.now() - started;
    }
    const buildNewest = () => build(client.advised ? undefined : '1.1.0', '1.1.0');

    await t.test('builds while the upstream is slow', async () => {
      await release('1.0.0');
      await build('1.0.0');
    });
    await t.test('builds without a lock file while a newer version is not cached, in an outage and offline', async () => {
      upstream.mode = 'healthy';
      await build(undefined, '1.0.0');
      await release('1.0.1');
      assert.equal((await fetch(client.index(registry))).status, 200);
      upstream.stop();
      await build(undefined, '1.0.0');
      await upstream.restart();
      for (let attempt = 0; (await fetch(client.index(registry))).headers.has('warning'); attempt++) {
        assert.ok(attempt < 60, 'the outage does not end');
        await delay(1000);
      }
      await server.api('PATCH', `${REGISTRIES}/public`, { offline: true });
      await build(undefined, '1.0.0');
      await server.api('PATCH', `${REGISTRIES}/public`, { offline: false });
      await build(undefined, '1.0.1');
    });
    await t.test('builds with a new version while each first request fails', async () => {
      await release('1.1.0');
      upstream.mode = 'flaky';
      await build('1.1.0');
      assert.ok(upstream.failed.size >= 2, 'the upstream was not asked');
    });
    await t.test('builds with an allowed version while the newest is refused', { skip: client.lacksFirewall }, async () => {
      upstream.mode = 'healthy';
      await release('1.2.0', 'AGPL-3.0-only');
      await refuse(server, client, '1.2.0');
      await buildNewest();
      await assert.rejects(build('1.2.0'), client.refusal ?? /the firewall refuses/);
    });
    await t.test('builds after the upstream has deleted everything', async () => {
      upstream.mode = 'emptied';
      await build('1.0.0');
    });
    await t.test('builds with each upstream gone, and with both', async (step) => {
      upstream.mode = 'healthy';
      const live = await buildNewest();
      vendor.stop();
      await buildNewest();
      await vendor.restart();
      upstream.stop();
      await buildNewest();
      vendor.stop();
      step.diagnostic(`${Math.round(live)} ms with live upstreams, ${Math.round(await buildNewest())} ms with dead ones`);
    });
  });
}
