// Uses the artifact service and both cache services through the libraries of actions.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { env } from 'node:process';

import client from '@actions/artifact';
import { restoreCache, saveCache } from '@actions/cache';

// This is more than one block of an artifact.
const large = randomBytes(9 << 20);
mkdirSync('data');
writeFileSync('data/large', large);
writeFileSync('data/note.txt', 'note');

const zipped = await client.uploadArtifact('data', ['data/large', 'data/note.txt'], 'data', { retentionDays: 2 });
const raw = await client.uploadArtifact('', ['data/note.txt'], 'data', { skipArchive: true });
await assert.rejects(client.uploadArtifact('data', ['data/note.txt'], 'data'), /409.*already exists/);

const rest = {
  token: env.GITHUB_TOKEN,
  workflowRunId: Number(env.GITHUB_RUN_ID),
  repositoryOwner: 'alice',
  repositoryName: 'app',
};
for (const [path, findBy] of [['service', undefined], ['rest', rest]]) {
  const { artifacts } = await client.listArtifacts({ findBy });
  assert.deepEqual(artifacts.map((it) => it.name).sort(), ['data', 'note.txt']);
  const { artifact } = await client.getArtifact('data', { findBy });
  assert.deepEqual([artifact.id, artifact.size, artifact.digest], [zipped.id, zipped.size, `sha256:${zipped.digest}`]);
  const download = await client.downloadArtifact(zipped.id, { path, findBy, expectedHash: artifact.digest });
  assert.equal(download.digestMismatch, false);
  assert.ok(readFileSync(`${path}/large`).equals(large));
  await client.downloadArtifact(raw.id, { path: `${path}/raw`, findBy });
  assert.equal(readFileSync(`${path}/raw/note.txt`, 'utf8'), 'note');
}
assert.equal((await client.deleteArtifact('data')).id, zipped.id);
await assert.rejects(client.getArtifact('data'), /not found/);

// On an ordinary host name the artifact library refuses to work, and the cache library uses the first service.
for (const [name, server] of [['v2', env.GITHUB_SERVER_URL], ['v1', 'http://forge.example']]) {
  env.GITHUB_SERVER_URL = server;
  assert.equal(await restoreCache(['data'], `${name}-1`), undefined);
  assert.ok((await saveCache(['data'], `${name}-1`, { uploadChunkSize: 4 << 20 })) > 0);
  assert.equal(await saveCache(['data'], `${name}-1`), -1);
  rmSync('data', { recursive: true });
  assert.equal(await restoreCache(['data'], `${name}-2`, [`${name}-`]), `${name}-1`);
  assert.ok(readFileSync('data/large').equals(large));
}
await assert.rejects(client.listArtifacts(), { name: 'GHESNotSupportedError' });
