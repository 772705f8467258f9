// A server with a runner and the organisation `acme`, for the clients of GitHub's APIs.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';

import { serve } from '../server.js';

// These clients fall back to github.com, so a fault could send a token there.
assert.deepEqual(Object.keys(os.networkInterfaces()), ['lo'], 'run this through `./dev clients`, which leaves only loopback');

/** Polls until `read` returns a truthy value, and returns that value. */
export async function eventually(subject, read, seconds = 300) {
  for (const end = Date.now() + seconds * 1000; Date.now() < end; await sleep(300)) {
    const value = await read();
    if (value) return value;
  }
  assert.fail(`timed out waiting for ${subject}`);
}

/** Creates a certificate for 127.0.0.1, trusts it, and returns the variables of a server that uses it. */
function certificate(t) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'devflow-tls-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
  const openssl = (options) => execFileSync('openssl', `${request} ${options}`.split(' '), { cwd: directory, stdio: 'pipe' });
  openssl('-subj /CN=authority -keyout ca.key -out ca.pem');
  openssl('-subj /CN=forge -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE');
  const authority = path.join(directory, 'ca.pem');
  tls.setDefaultCACertificates([fs.readFileSync(authority)]);
  return {
    DEVFLOW_HTTP__TLS__CERTIFICATE: path.join(directory, 'cert.pem'),
    DEVFLOW_HTTP__TLS__KEY: path.join(directory, 'key.pem'),
    DEVFLOW_RUNNER__URL: 'https://127.0.0.1',
    DEVFLOW_RUNNER__CA_FILE: authority,
    DEVFLOW_RUNNER__PASS_ENV: 'GIT_SSL_CAINFO,NODE_EXTRA_CA_CERTS',
    GIT_SSL_CAINFO: authority,
    NODE_EXTRA_CA_CERTS: authority,
    SSL_CERT_FILE: authority,
    // Jobs on the host must not change the developer's git configuration.
    HOME: directory,
  };
}

/** Starts the site: with `secure` on HTTPS at port 443, otherwise as a trial server with sandboxed jobs. */
export async function startSite(t, { secure = false, upstream = '', runner = '--runner', settings = {} } = {}) {
  const variables = { DEVFLOW_CI__ACTIONS_UPSTREAM: upstream, DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32', ...(secure && certificate(t)), ...settings };
  const server = await serve(t, variables, secure ? { http: '127.0.0.1:443', flags: ['--runner=host'] } : { flags: [runner] });
  const { sha1: token } = await server.api('POST', '/users/admin/tokens', { name: 'clients', scopes: ['all'] });
  await server.api('POST', '/orgs', { username: 'acme' });
  const site = { ...server, url: new URL(server.url).origin, token, authority: variables.SSL_CERT_FILE };
  return { ...site, repository: (name) => createRepository(site, name), app: (name, permissions) => installApp(site, name, permissions) };
}

/** Registers an app, installs it on the repository of the same name, and returns its id and key. */
async function installApp(site, name, permissions) {
  const { id } = await site.api('POST', '/orgs/acme/apps', { name, permissions });
  const { pem } = await site.api('POST', `/orgs/acme/apps/${name}/keys`);
  await site.api('PUT', `/orgs/acme/installations/${name}`, { repositories: [name] });
  return { id, pem };
}

/** Creates a private repository. Its helpers use /api/v1, so that they check the other APIs independently. */
async function createRepository(site, name) {
  await site.api('POST', '/orgs/acme/repos', { name, private: true, auto_init: true, default_branch: 'main' });
  const api = (method, route, body) => site.api(method, `/repos/acme/${name}${route}`, body);
  const get = (route) => api('GET', route);
  const seen = new Set();

  async function text(route) {
    const response = await fetch(`${site.url}/api/v1/repos/acme/${name}${route}`, { headers: { authorization: `token ${site.token}` } });
    return response.text();
  }

  /** Commits files. A value that is not a string is written as JSON, which is also YAML. */
  async function commit(message, files, options = {}) {
    const { tree } = await get(`/git/trees/${options.branch ?? 'main'}?recursive=true`);
    const changes = Object.entries(files).map(([file, value]) => {
      const sha = tree.find((entry) => entry.path === file)?.sha;
      const content = Buffer.from(typeof value === 'string' ? value : JSON.stringify(value, null, 2)).toString('base64');
      return { operation: sha ? 'update' : 'create', path: file, content, sha };
    });
    await api('POST', '/contents', { message, files: changes, ...options });
  }

  /** Waits for the next run of an event to end with `conclusion`, and returns its log. */
  async function finish(event, conclusion = 'success') {
    const isNext = (run) => run.event === event && run.status === 'completed' && !seen.has(run.id);
    const run = await eventually(`a run for ${event}`, async () => (await get('/actions/runs')).workflow_runs.find(isNext));
    seen.add(run.id);
    const { jobs } = await get(`/actions/runs/${run.id}/jobs`);
    const log = (await Promise.all(jobs.map((job) => text(`/actions/jobs/${job.id}/logs`)))).join('').replace(/^\S+Z /gm, '');
    assert.equal(run.conclusion, conclusion, log);
    return log;
  }

  return {
    api,
    get,
    text,
    commit,
    finish,
    /** Commits a workflow with one job. */
    workflow(on, permissions, steps, file = 'bot.yml') {
      const jobs = { job: { 'runs-on': 'ubuntu-latest', steps } };
      return commit('ci: add a workflow', { [`.github/workflows/${file}`]: { on, permissions, jobs } });
    },
    async dispatch() {
      await api('POST', '/actions/workflows/bot.yml/dispatches', { ref: 'main' });
      return finish('workflow_dispatch');
    },
    async propose(title, files, head = 'topic') {
      await commit(title, files, { new_branch: head });
      return api('POST', '/pulls', { title, head, base: 'main' });
    },
    async merge(number) {
      await eventually('the merge check', async () => (await get(`/pulls/${number}`)).mergeable);
      await api('POST', `/pulls/${number}/merge`, { Do: 'squash' });
    },
  };
}
