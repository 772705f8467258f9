import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';

import { run, serve } from './server.js';

test("Gitea's Go SDK", async (t) => {
  const cwd = new URL('sdk', import.meta.url);
  if (spawnSync('go', ['list', '-m', 'all'], { cwd }).status !== 0) return t.skip('needs Go 1.27');
  const { url, password } = await serve(t, { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32' });
  const env = { ...process.env, E2E_URL: url, E2E_PASSWORD: password };
  assert.equal(await run('go', ['test', '-count=1', '-v'], { cwd, env }), 0);
});
