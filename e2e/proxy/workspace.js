// A temporary directory that is a client's project and its home, so that each build starts without a cache.

import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

const TIMEOUT_MILLIS = 600_000;

/** Creates a workspace that is removed with the test `t`. */
export function workspace(t) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'devflow-proxy-'));
  t.after(() => fs.rmSync(directory, { recursive: true, maxRetries: 5 }));
  const env = { PATH: process.env.PATH, HOME: directory, JAVA_TOOL_OPTIONS: `-XX:TieredStopAtLevel=1 -Duser.home=${directory}` };
  env.RUSTUP_HOME = process.env.RUSTUP_HOME ?? path.join(os.homedir(), '.rustup');
  return {
    directory,
    read: (name) => fs.readFileSync(path.join(directory, name)),
    write(files) {
      for (const [name, content] of Object.entries(files)) {
        fs.mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
        fs.writeFileSync(path.join(directory, name), content);
      }
    },
    /** Runs a script, and returns the last line of its output. */
    async run(script) {
      try {
        const { stdout } = await promisify(execFile)('sh', ['-ec', script], { cwd: directory, env, timeout: TIMEOUT_MILLIS });
        return stdout.trim().split('\n').at(-1);
      } catch (cause) {
        throw new Error(`${cause.message}\n${cause.stdout}`, { cause });
      }
    },
  };
}
