// Real builds through a virtual registry whose upstream is slow, flaky, emptied and then gone. Run `./dev clients proxy`.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { serve } from '../server.js';
import * as clients from './clients.js';
import { startUpstream } from './upstream.js';
import { workspace } from './workspace.js';

for (const name of process.env.E2E_CLIENTS?.match(/\S+/g) ?? Object.keys(clients)) {
  test(name, async (t) => {
    const client = clients[name];
    assert.ok(client, `there is no such client; use ${Object.keys(clients).join(', ')}`);
    const server = await serve(t, { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32' });
    const upstream = await startUpstream(t);
    const create = (fields) => server.api('POST', '/registry/registries/admin', { type: client.type, visibility: 'public', ...fields });
    // Every index is revalidated, so that a fresh copy cannot hide the upstream's state.
    await create({ name: 'remote', kind: 'remote', url: upstream.url + (client.upstreamPath ?? ''), max_age_seconds: 0 });
    await create({ name: 'all', kind: 'virtual', remotes: ['remote'] });

    const [registry, releases] = [`${server.url}/api/registries/admin/all`, []];
    const release = (version) => client.release({ upstream, work: workspace(t), version, releases });
    const build = async (version) => assert.equal(await client.build({ work: workspace(t), registry, version }), version);

    await t.test('builds while the upstream is slow', async () => {
      await release('1.0.0');
      await build('1.0.0');
    });
    await t.test('builds with a new version while each first request fails', async () => {
      await release('2.0.0');
      upstream.mode = 'flaky';
      await build('2.0.0');
      assert.ok(upstream.failed.size >= 2, 'the upstream was not asked');
    });
    await t.test('builds after the upstream has deleted everything', async () => {
      upstream.mode = 'emptied';
      await build('1.0.0');
    });
    await t.test('builds after the upstream is gone', async () => {
      upstream.stop();
      await build('2.0.0');
    });
  });
}
