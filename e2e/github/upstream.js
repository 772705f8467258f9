// Serves the git repositories DIRECTORY/OWNER/NAME on loopback, as the upstream of actions.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import path from 'node:path';

/** Starts a server of git's protocol version 2 that stops with the test `t`, and returns its URL. */
export async function serveActions(t, directory) {
  const server = http.createServer((request, response) => {
    const [, owner, name] = new URL(request.url, 'http://upstream').pathname.split('/');
    const isAdvertisement = request.method === 'GET';
    const options = [...(isAdvertisement ? ['--advertise-refs'] : []), path.join(directory, owner, name.replace(/\.git$/, ''))];
    const git = spawn('git', ['upload-pack', '--stateless-rpc', ...options], {
      env: { PATH: process.env.PATH, GIT_PROTOCOL: 'version=2' },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    response.setHeader('content-type', `application/x-git-upload-pack-${isAdvertisement ? 'advertisement' : 'result'}`);
    request.pipe(git.stdin);
    git.stdout.pipe(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${server.address().port}`;
}
