// Serves the git repositories DIRECTORY/OWNER/NAME on loopback, as the upstream of actions.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import path from 'node:path';

/** Starts a server of refs and archives that stops with the test `t`, and returns its URL. */
export async function serveActions(t, directory) {
  const server = http.createServer((request, response) => {
    const [, name, commit] = request.url.match(/^\/([\w-]+\/[\w-]+)(?:\.git\/info\/refs|\/archive\/(\w+)\.tar\.gz)/) ?? [];
    if (!name) return response.writeHead(404).end();
    if (!commit) {
      response.setHeader('content-type', 'application/x-git-upload-pack-advertisement');
      response.write('001e# service=git-upload-pack\n0000');
    }
    const command = commit ? ['archive', '--format=tar.gz', '--prefix=action/', commit] : ['upload-pack', '--advertise-refs', '.'];
    spawn('git', ['-C', path.join(directory, name), ...command], { stdio: ['ignore', 'pipe', 'inherit'] }).stdout.pipe(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${server.address().port}`;
}
