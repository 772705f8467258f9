// Starts `devflow serve` on an empty directory, and runs clients against it.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** Starts a server that stops with the test `t`. `password` is the one that the first start prints.
 * With `diskMib`, its data is on a file system of that size. */
export async function serve(t, variables = {}, { http = '127.0.0.1:0', config = '', flags = [], diskMib = 0 } = {}) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'devflow-e2e-'));
  const options = ['--data', path.join(directory, 'data'), '--http', http, '--ssh', '127.0.0.1:0', ...flags];
  if (config) options.push('--config', config);
  const mount = ['unshare', '-rm', 'sh', '-c', `mount -t tmpfs -o size=${diskMib}m disk "$0" && exec "$@"`, directory];
  const [program, ...args] = [...(diskMib ? mount : []), process.env.E2E_DEVFLOW, 'serve', ...options];
  const child = spawn(program, args, { env: { ...process.env, ...variables } });
  const exited = once(child, 'exit');
  t.after(async () => {
    child.kill('SIGKILL');
    await exited;
    fs.rmSync(directory, { recursive: true, maxRetries: 5 });
  });
  let output = '';
  const [url, password] = await new Promise((resolve, reject) => {
    const read = (chunk) => {
      output += chunk;
      const found = [/listening on (https?:\S+)\n/, /with the password (\S+)\n/].map((pattern) => output.match(pattern)?.[1]);
      if (found.every(Boolean)) resolve(found);
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    exited.then(() => reject(new Error(`the server ended:\n${output}`)));
  });

  /** Sends a REST request as the administrator, and returns its JSON response. */
  async function api(method, route, body) {
    const headers = { authorization: `Basic ${btoa(`admin:${password}`)}`, 'content-type': 'application/json' };
    const response = await fetch(`${url}/api/v1${route}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${route}: ${response.status} ${text}`);
    return text && JSON.parse(text);
  }

  /** Runs git below the server's temporary directory, without the user's configuration. */
  function git(subdirectory, ...args) {
    const env = { PATH: process.env.PATH, HOME: directory, GIT_CONFIG_NOSYSTEM: '1', GIT_TERMINAL_PROMPT: '0' };
    return execFileSync('git', args, { cwd: path.join(directory, subdirectory), env, encoding: 'utf8', stdio: 'pipe' });
  }

  return { url, password, directory, api, git, output: () => output };
}

/** Runs a program to its end while the server's output keeps being read, and returns its exit code. */
export async function run(program, args, options) {
  const [code] = await once(spawn(program, args, { stdio: 'inherit', ...options }), 'exit');
  return code;
}
