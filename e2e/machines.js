// Runs the binary's commands and processes in a temporary directory, as an operator would.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';

export const PASSWORD = 'a long test password';

/** Polls until `probe` returns something true, and returns that. */
export async function until(what, probe) {
  for (let attempt = 0; ; attempt++) {
    const result = await probe();
    if (result) return result;
    assert.ok(attempt < 240, `timed out waiting for ${what}`);
    await setTimeout(500);
  }
}

let nextPort = 29_000 + (process.pid % 30) * 100;

/** Returns a free port, below those of outgoing connections, whose successor is free too. */
export async function freePort() {
  const isFree = (port) => new Promise((resolve) => {
    const server = net.createServer().on('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
  const port = (nextPort += 2);
  return (await isFree(port)) && (await isFree(port + 1)) ? port : freePort();
}

/** Returns a client that sends requests as the administrator. `~` stands for `/api/v1`. */
export function client(url, secret = PASSWORD) {
  async function send(method, route, body, headers = {}) {
    const isJson = body?.constructor === Object;
    const response = await fetch(url + route.replace('~', '/api/v1'), {
      method,
      body: isJson ? JSON.stringify(body) : body,
      headers: { authorization: `Basic ${btoa(`admin:${secret}`)}`, ...(isJson && { 'content-type': 'application/json' }), ...headers },
    });
    return { status: response.status, headers: response.headers, text: await response.text() };
  }
  async function call(...request) {
    const { status, text } = await send(...request);
    assert.ok(status < 300, `${request[0]} ${request[1]}: ${status} ${text}`);
    return /^[[{]/.test(text) ? JSON.parse(text) : text;
  }
  return { url, send, call, remote: (name) => `${url.replace('//', `//admin:${secret}@`)}/${name}.git` };
}

/** Creates the directory. Everything that is started in it ends with the test `t`. */
export function machines(t) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'devflow-e2e-'));
  const started = [];
  t.after(async () => {
    await Promise.all(started.map((it) => it.stop('SIGKILL')));
    fs.rmSync(directory, { recursive: true, maxRetries: 5 });
  });
  const file = (name) => path.join(directory, name);
  const write = (name, text) => fs.writeFileSync(file(name), text, { mode: 0o600 });
  write('password', PASSWORD);
  write('.gitconfig', '[user]\nname = admin\nemail = admin@example.org\n');

  /** Starts a command line of `devflow`, or of the program named first. */
  function start(line, variables = {}) {
    const words = line.split(' ');
    const program = ['git', 'grep', 'ssh-keygen'].includes(words[0]) ? words.shift() : process.env.E2E_DEVFLOW;
    const env = { PATH: process.env.PATH, HOME: directory, DEVFLOW_ADMIN__PASSWORD: PASSWORD, DEVFLOW_CI__ACTIONS_UPSTREAM: '', ...variables };
    const child = spawn(program, words, { cwd: directory, env });
    const ended = once(child, 'close').then(([code]) => code);
    const it = { output: '', stdout: '', ended, stop: (signal = 'SIGTERM') => (child.kill(signal), ended) };
    child.stdout.on('data', (chunk) => (it.stdout += chunk));
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (it.output += chunk));
    it.prints = (pattern) => until(`${pattern} from ${line}`, () => {
      assert.equal(child.exitCode, null, `${line}\n${it.output}`);
      return pattern.test(it.output) && it;
    });
    started.push(it);
    return it;
  }

  async function run(line, variables) {
    const it = start(line, variables);
    assert.equal(await it.ended, 0, `${line}\n${it.output}`);
    return it.stdout;
  }

  async function fails(line, pattern, variables) {
    const it = start(line, variables);
    assert.notEqual(await it.ended, 0, `${line}\n${it.output}`);
    assert.match(it.output, pattern);
  }

  const healthy = (data, nodes) => until(`${nodes} healthy nodes`, async () => {
    const status = start(`cluster status --data ${data}`);
    await status.ended;
    return status.stdout.startsWith(`HEALTHY: ${nodes} of ${nodes}`);
  });
  const daemon = (line, variables) => start(line, variables).prints(/listening on http/);
  const addresses = async () => ((port) => `--listen 127.0.0.1:${port} --bulk 127.0.0.1:${port + 1}`)(await freePort());
  const verify = (urls, options = '') => start(`bench verify --url ${urls} --user admin --password-file password --seconds 3000 --json${options}`).prints(/inject faults/);
  return { file, write, start, run, fails, daemon, healthy, addresses, verify };
}
