import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { run, serve } from './server.js';

const program = process.env.E2E_SCHEMATHESIS;
const examples = process.env.E2E_EXAMPLES ?? '10';

/** schemathesis cannot write tar archives, so it sends arbitrary bytes. */
const HOOKS = 'import schemathesis; schemathesis.serializer.alias("application/x-tar", "application/octet-stream")';

/** Creates objects for the routes to work on, and returns the path parameters that name them. */
async function populate({ api }, name) {
  const [username, org] = [`${name}-user`, `${name}-org`];
  await api('POST', '/admin/users', { username, email: `${username}@example.org`, password: 'a long test password' });
  await api('POST', '/orgs', { username: org });
  await api('POST', `/orgs/${org}/repos`, { name: 'demo', auto_init: true });
  await api('POST', `/repos/${org}/demo/releases`, { tag_name: 'v1', target_commitish: 'main' });
  await api('POST', `/repos/${org}/demo/wiki/new`, { title: 'Home', content_base64: btoa('text') });
  return { owner: org, org, repo: 'demo', username, collaborator: username };
}

// Generated names reach little more than the 404 of each route, so the later runs use objects that exist.
const runs = [
  ['generated', []],
  ['reads', ['--include-method=GET']],
  ['writes', ['--include-method=POST', '--include-method=PUT', '--exclude-path-regex=/(rename|transfer)$']],
  ['edits', ['--include-method=PATCH']],
];

for (const [name, filters] of runs) {
  test(`schemathesis finds no server error: ${name}`, async (t) => {
    if (!fs.existsSync(program)) return t.skip('schemathesis is not installed');
    // A generated request may turn the OSV sync on. Without ecosystems, it calls no host.
    const server = await serve(t, { DEVFLOW_ADVISORIES__OSV_ECOSYSTEMS: '[]' });
    const known = filters.length > 0 ? await populate(server, name) : {};
    const parameters = Object.entries(known).map(([key, value]) => `"path.${key}" = "${value}"`);
    fs.writeFileSync(path.join(server.directory, 'schemathesis.toml'), ['[parameters]', ...parameters].join('\n'));
    fs.writeFileSync(path.join(server.directory, 'hooks.py'), HOOKS);
    const token = await server.api('POST', '/users/admin/tokens', { name: 'schema', scopes: ['all'] });
    const args = [
      'run',
      `${server.url}/api/openapi.json`,
      `--header=Authorization: token ${token.sha1}`,
      '--checks=not_a_server_error',
      '--phases=fuzzing',
      `--max-examples=${examples}`,
      '--generation-with-security-parameters=false',
      '--suppress-health-check=all',
      '--max-redirects=0',
      '--warnings=off',
      '--no-shrink',
      // They would make the later requests fail with 503.
      '--exclude-operation-id=adminMakeSiteReadOnly',
      '--exclude-operation-id=adminMakeOwnerReadOnly',
      ...filters,
    ];
    assert.equal(await run(program, args, { cwd: server.directory, env: { ...process.env, SCHEMATHESIS_HOOKS: 'hooks' } }), 0);
  });
}
