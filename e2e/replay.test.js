// Replays the merge commits of a real repository as pull requests, and compares each result with git's.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import test from 'node:test';

import { serve } from './server.js';

const MERGES = 200;
const source = process.env.E2E_REPLAY_REPOSITORY;

/** Returns the tree that git merges two commits into, or `conflict`. */
function gitResult(cwd, base, head) {
  const { status, stdout, stderr } = spawnSync('git', ['merge-tree', '--write-tree', base, head], { cwd, encoding: 'utf8' });
  assert.ok(status === 0 || status === 1, stderr);
  return status === 0 ? stdout.trim() : 'conflict';
}

/** Opens and merges a pull request. Returns `merged` or `conflict`. */
async function merge({ api }, index, head) {
  const pull = await api('POST', '/repos/admin/replay/pulls', { title: head, base: `base/${index}`, head: `head/${index}` });
  try {
    await api('POST', `/repos/admin/replay/pulls/${pull.number}/merge`, { do: 'merge', head_commit_id: head });
    return 'merged';
  } catch (error) {
    assert.match(error.message, /: 40[59] .*conflict/i);
    return 'conflict';
  }
}

test('merges of a real repository equal those of git', async (t) => {
  if (!source) return t.skip('E2E_REPLAY_REPOSITORY does not name a repository');
  const server = await serve(t);
  const git = (...args) => server.git('replay.git', ...args).trim();
  server.git('.', 'clone', '--quiet', '--bare', '--shared', path.resolve(source), 'replay.git');
  // A pull request needs a common ancestor, and a commit that its base lacks.
  const isPullRequest = ([base, head]) => {
    const found = spawnSync('git', ['merge-base', base, head], { cwd: source, encoding: 'utf8' });
    return found.status === 0 && found.stdout.trim() !== head;
  };
  const parents = git('log', '--min-parents=2', '--max-parents=2', `--max-count=${2 * MERGES}`, '--format=%P');
  assert.ok(parents, 'the repository has no merge commits');
  const merges = parents.split('\n').map((line) => line.split(' ')).filter(isPullRequest).slice(0, MERGES);

  await server.api('POST', '/user/repos', { name: 'replay' });
  const remote = `${server.url.replace('//', `//admin:${server.password}@`)}/admin/replay.git`;
  const refspecs = merges.flatMap(([base, head], index) => [`${base}:refs/heads/base/${index}`, `${head}:refs/heads/head/${index}`]);
  git('push', '--quiet', remote, ...refspecs);
  const outcomes = [];
  for (const [index, [, head]] of merges.entries()) outcomes.push(await merge(server, index, head));
  git('fetch', '--quiet', remote, 'refs/heads/base/*:refs/merged/*');

  const counts = { equal: 0, conflicts: 0 };
  const differences = [];
  for (const [index, [base, head]] of merges.entries()) {
    const ours = outcomes[index] === 'merged' ? git('rev-parse', `refs/merged/${index}^{tree}`) : 'conflict';
    const theirs = gitResult(path.join(server.directory, 'replay.git'), base, head);
    if (ours !== theirs) differences.push({ base, head, ours, theirs });
    else counts[ours === 'conflict' ? 'conflicts' : 'equal'] += 1;
  }
  t.diagnostic(`${merges.length} merges: ${counts.equal} equal trees, ${counts.conflicts} conflicts in both, ${differences.length} differ`);
  assert.deepEqual(differences, []);
});
