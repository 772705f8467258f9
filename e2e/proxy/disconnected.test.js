// One project builds through a connected site, and then through another that has only imported the first one's caches.
// Run `./dev clients proxy disconnected`.

import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';

import { serve } from '../server.js';
import * as clients from './clients.js';
import { startUpstream } from './upstream.js';
import { workspace } from './workspace.js';

const NAMES = ['npm', 'pip', 'maven', 'cargo', 'go', 'helm', 'skopeo'];
/** The random padding of each package in `clients.js`. */
const PACKAGE_BYTES = 4 << 20;
const chosen = process.env.E2E_CLIENTS?.match(/\S+/g);

/** Starts a site with a remote for each client. */
async function startSite(t, upstreams, settings) {
  const site = await serve(t, { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32' });
  for (const name of NAMES) {
    const { type, upstreamPath = '' } = clients[name];
    const url = upstreams[name].url + upstreamPath;
    await site.api('POST', '/registry/registries/admin', { name, type, url, kind: 'remote', visibility: 'public', ...settings });
  }
  return site;
}

test('a project builds on a site without a network', { skip: chosen?.includes('disconnected') === false }, async (t) => {
  assert.deepEqual(Object.keys(os.networkInterfaces()), ['lo']);
  const [upstreams, releases] = [{}, {}];
  for (const name of NAMES) {
    upstreams[name] = Object.assign(await startUpstream(t), { mode: 'healthy' });
    releases[name] = [];
  }
  const connected = await startSite(t, upstreams, { max_age_seconds: 0 });
  const disconnected = await startSite(t, upstreams, { offline: true });
  const registry = (site, name) => `${site.url}/api/registries/admin/${name}`;
  const authorization = (site) => ({ authorization: `Basic ${btoa(`admin:${site.password}`)}` });

  async function release(version) {
    for (const name of NAMES) {
      await clients[name].release({ upstream: upstreams[name], work: workspace(t), version, license: 'MIT', releases: releases[name] });
    }
  }
  /** Builds a new checkout of the project, which has ranges and no lock files. */
  async function build(site, expected) {
    const work = workspace(t);
    for (const name of NAMES) assert.equal(await clients[name].build({ work, registry: registry(site, name) }), expected, name);
  }
  /** Carries what is new to the disconnected site, builds there, and returns the bundle. */
  async function transferAndBuild(expected) {
    const query = 'registry=*&since=last&advisories=true&actions=true';
    const exported = await fetch(`${connected.url}/api/v1/registry/export/admin?${query}`, { headers: authorization(connected) });
    assert.equal(exported.status, 200);
    const body = Buffer.from(await exported.arrayBuffer());
    const requests = () => NAMES.map((name) => upstreams[name].requests);
    const before = requests();
    const imported = await fetch(`${disconnected.url}/api/v1/registry/import/admin`, { method: 'POST', headers: authorization(disconnected), body });
    assert.equal(imported.status, 200, await imported.text());
    await build(disconnected, expected);
    assert.deepEqual(requests(), before, 'an upstream got a request');
    return body;
  }

  await release('1.0.0');
  await build(connected, '1.0.0');
  // The indexes that are exported list a version whose files are not cached.
  await release('1.0.1');
  for (const name of NAMES) assert.equal((await fetch(clients[name].index(registry(connected, name)))).status, 200, name);
  await transferAndBuild('1.0.0');

  await release('1.1.0');
  await build(connected, '1.1.0');
  const packages = Math.round((await transferAndBuild('1.1.0')).length / PACKAGE_BYTES);
  assert.equal(packages, NAMES.length, 'the increment has one package for each client');
});
