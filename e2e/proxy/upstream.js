// A server of static files that plays a public registry, and misbehaves on demand.

import { once } from 'node:events';
import http from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

/** A slow package begins after longer than `outbound.timeout`, and ends after longer than uv waits for a byte. */
const SLOW = { startMillis: 12_000, pieces: 25, pieceMillis: 1000 };

/** The ways in which a flaky upstream fails the first request for a file. */
const FAULTS = [
  (response) => response.writeHead(503).end(),
  (response) => response.destroy(),
  (response) => response.writeHead(429, { 'retry-after': '1' }).end(),
];

/** Starts an upstream that stops with the test `t`. Its `mode` is `slow`, `flaky`, `healthy` or `emptied`. */
export async function startUpstream(t) {
  const files = new Map();
  const failed = new Set();
  const server = http.createServer(async (request, response) => {
    const name = decodeURIComponent(request.url.split('?')[0]);
    const file = files.get(name);
    upstream.requests += 1;
    if (!file || upstream.mode === 'emptied') return response.writeHead(404).end();
    const { body, headers, isPackage } = file;
    const fails = upstream.mode === 'flaky' && !failed.has(name);
    if (fails) failed.add(name);
    if (fails && !isPackage) return FAULTS[failed.size % FAULTS.length](response);

    const isSlow = upstream.mode === 'slow' && isPackage;
    if (isSlow) await delay(SLOW.startMillis);
    response.writeHead(200, { 'content-length': body.length, ...headers });
    if (request.method === 'HEAD') return response.end();
    if (fails) return response.write(body.subarray(0, body.length / 2), () => response.destroy());
    if (!isSlow) return response.end(body);
    const piece = Math.ceil(body.length / SLOW.pieces);
    for (let at = 0; at < body.length; at += piece) {
      response.write(body.subarray(at, at + piece));
      await delay(SLOW.pieceMillis);
    }
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  const upstream = {
    url: `http://127.0.0.1:${port}`,
    mode: 'slow',
    requests: 0,
    /** The paths whose first request was failed. */
    failed,
    put: (name, body, headers = {}) => files.set(name, { body: Buffer.from(body), headers }),
    /** Adds a file that a slow upstream trickles, and that a flaky one cuts off halfway. */
    putPackage: (name, body) => files.set(name, { body, isPackage: true }),
    restart: () => once(server.listen(port, '127.0.0.1'), 'listening'),
    stop: () => server.close().closeAllConnections(),
  };
  t.after(upstream.stop);
  return upstream;
}
