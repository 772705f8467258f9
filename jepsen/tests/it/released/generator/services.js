// A mock of the identity provider, the receiver of webhooks, Hub and Runtime.
// Analytics is down, so that a delivery to it stays queued in the archive.

import fs from 'node:fs';
import http from 'node:http';

const responses = JSON.parse(fs.readFileSync('services.json', 'utf8'));

http.createServer((request, response) => {
  const [path] = request.url.split('?');
  response.writeHead(path.startsWith('/analytics/') ? 503 : 200, { 'content-type': 'application/json' });
  response.end(JSON.stringify(responses[path] ?? {}));
}).listen(3001, '127.0.0.1');
