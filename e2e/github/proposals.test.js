// Agents, version updates, the scanners' stand-ins, explained failures and MCP, with a real runner. Run it with `./dev clients proposals`.

import assert from 'node:assert/strict';
import test from 'node:test';

import { launch } from '../browser.js';
import { inspect } from '../pages.js';
import { startUpstream } from '../proxy/upstream.js';
import { run } from '../server.js';
import { eventually, startSite } from './site.js';

const TOOLS = process.env.E2E_TOOLS;
const PROPOSE = 'curl -s -o /dev/null -w "proposing: %{http_code}\\n" -d x -H "Authorization: Bearer ${{ github.token }}" "$GITHUB_SERVER_URL/api/actions/devflow/proposals"';
const AGENT = `case $(head -1 "$TASK_FILE") in
  workflow) echo 'on: push' >.github/workflows/own.yml ;;
  leak) echo "$KEY" >key ;;
  *) cat "$TASK_FILE" >>task.txt; printf 'a\\0b' >blob; printf 'Fill the tank\\n\\nIt was empty.' >"$DESCRIPTION_FILE" ;;
esac
echo "key: \${#KEY}, others: [\${{ secrets.DEPLOY }}\${{ secrets.AGENT_OTHER }}]"
git -c "http.extraHeader=Authorization: Bearer \${{ github.token }}" push origin HEAD:refs/heads/direct || true`;

async function agent(t, site, { api, get, text, commit, finish, workflow }) {
  for (const name of ['AGENT_KEY', 'AGENT_OTHER', 'DEPLOY']) await api('PUT', `/actions/secrets/${name}`, { data: `value of ${name}` });
  await workflow('pull_request', { contents: 'write' }, [{ run: `echo "secret: [\${{ secrets.DEPLOY }}]"; ${PROPOSE}` }]);
  await commit('Name the agent', { '.devflow/agent.yml': { run: AGENT, secrets: ['KEY'], assignee: 'Writer' } });
  await api('POST', '/branch_protections', { rule_name: 'main', required_approvals: 1 });
  await api('POST', '/issues', { title: 'No fuel ${{ secrets.DEPLOY }} $(id)' });
  await api('POST', '/issues/1/comments?sudo=reader', { body: '/fix' });
  await api('PATCH', '/issues/1?sudo=writer', { assignees: ['writer'] });
  assert.match(await finish('dynamic'), /^key: 18, others: \[\]$/m);
  const { title, body, user, head } = await get('/pulls/2');
  assert.deepEqual([title, user.login, body.split('\n')[0]], ['Fill the tank', 'devflow[bot]', 'Closes #1.']);
  assert.ok((await text(`/raw/task.txt?ref=${head.sha}`)).includes('${{ secrets.DEPLOY }} $(id)'));
  assert.equal(await text(`/raw/blob?ref=${head.sha}`), 'a\0b');
  assert.match(await finish('pull_request'), /^secret: \[\]\nproposing: 403$/m);
  for (const [person, isReady] of [['writer', false], ['admin', true]]) {
    await api('POST', `/pulls/2/reviews?sudo=${person}`, { event: 'APPROVED' });
    assert.equal((await get('/pulls/2/merge/requirements')).next_step.state === 'ready', isReady);
  }
  for (const [wish, cause] of [['workflow', /may not change .github\/workflows/], ['leak', /contains the secret AGENT_KEY/]]) {
    await api('POST', '/issues/1/comments', { body: `/fix ${wish}` });
    assert.match(await finish('dynamic', 'failure'), cause);
  }
  await api('POST', '/pulls/2/reviews', { event: 'COMMENT', comments: [{ path: 'task.txt', new_position: 1, body: 'Too short.' }] });
  await api('POST', `/pulls/2/comments/${(await get('/pulls/2/comments'))[0].id}/replies`, { body: '/FIX\r\nplease' });
  await finish('dynamic');
  assert.match(await text(`/raw/task.txt?ref=${head.ref}`), /task.txt, line 1:\nToo short.\s+please/);
  assert.deepEqual((await get('/branches')).map((it) => it.name).sort(), [head.ref, 'main']);
  assert.equal((await get('/actions/runs?event=dynamic')).total_count, 4);
}

async function fix(t, site, { api, get, commit, finish, merge, propose }) {
  await commit('Name the agent', { '.devflow/agent.yml': '\ufeffrun: echo more >>a\r\nsecrets: [KEY]\r\n' });
  await api('POST', '/branch_protections', { rule_name: 'main', required_approvals: 1 });
  await propose('Launch', { a: 'some\n' });
  await api('POST', '/issues/1/comments?sudo=writer', { body: '/fix' });
  await finish('dynamic');
  assert.equal((await get('/pulls/2')).base.ref, 'topic');
  await merge(2);
  await api('POST', '/pulls/1/reviews?sudo=writer', { event: 'APPROVED' });
  await assert.rejects(api('POST', '/pulls/1/merge?sudo=writer', { do: 'merge' }), /0 of 1 required approval/);
  await propose('Update', { b: '2' }, 'devflow/updates/b');
  await api('POST', '/issues/3/comments', { body: '/fix' });
  await eventually('the refusal', async () => (await get('/issues/3/comments')).some((it) => it.body.includes('fix-updates')), 30);
}

async function updates(t, site, { api, get, text, commit, finish }) {
  const registry = await startUpstream(t);
  const names = ['declined', 'edited', 'ignored', 'obsolete'];
  const release = (name, version) => [version, { name, version, dist: { tarball: `${registry.url}/${name}-${version}.tgz`, shasum: '0'.repeat(40) } }];
  for (const name of names) {
    registry.put(`/${name}`, JSON.stringify({ name, versions: Object.fromEntries([release(name, '1.0.0'), release(name, '1.1.0')]), 'dist-tags': { latest: '1.1.0' } }));
  }
  const project = (used) => {
    const root = { name: 'app', dependencies: Object.fromEntries(used.map((name) => [name, '1.0.0'])) };
    const packages = Object.fromEntries([['', root], ...used.map((name) => [`node_modules/${name}`, { version: '1.0.0' }])]);
    return { 'package.json': root, 'package-lock.json': { name: 'app', lockfileVersion: 3, packages } };
  };
  const entry = { 'package-ecosystem': 'npm', directory: '/', schedule: { interval: 'yearly' }, milestone: 4, ignore: [{ 'dependency-name': 'ign*' }] };
  await commit('Add dependencies', { ...project(names), '.npmrc': `registry=${registry.url}`, '.github/dependabot.yml': { version: 2, updates: [entry] } });
  await api('POST', '/actions/variables/DEPENDABOT_TOOLS', { value: TOOLS });
  await assert.rejects(api('POST', '/version-updates'), /version_updates/);
  await api('PATCH', '/security/settings', { version_updates: true });
  assert.match(await finish('dynamic'), /`updates\[0\].milestone` is not supported/);
  const pulls = (await get('/pulls')).sort((a, b) => a.title.localeCompare(b.title));
  assert.deepEqual(pulls.map((it) => /dependency (\w+)/.exec(it.title)[1]), ['declined', 'edited', 'obsolete']);
  const [declined, edited, obsolete] = pulls;
  assert.equal(JSON.parse(await text(`/raw/package-lock.json?ref=${edited.head.sha}`)).packages['node_modules/edited'].version, '1.1.0');
  await api('PATCH', `/pulls/${declined.number}`, { state: 'closed' });
  await commit('Adapt to it', { own: 'mine' }, { branch: edited.head.ref });
  await commit('Remove one', project(names.slice(0, 3)));
  await api('POST', '/version-updates');
  const log = await finish('dynamic');
  assert.deepEqual((await get('/pulls')).map((it) => it.number), [edited.number], log);
  assert.equal(await text(`/raw/own?ref=${edited.head.ref}`), 'mine');
  assert.match((await get(`/pulls/${obsolete.number}`)).title, /no longer needed/);
}

async function scanners(t, site, { api, get, commit, finish, workflow, propose }) {
  const affected = [{ package: { ecosystem: 'PyPI', name: 'rocket' }, ranges: [{ type: 'ECOSYSTEM', events: [{ introduced: '0' }, { fixed: '2' }] }] }];
  await site.api('POST', '/admin/advisories', { id: 'TEST-1', modified: new Date().toISOString(), affected, database_specific: { severity: 'HIGH' } });
  const actions = ['github/codeql-action/init@v4', 'github/codeql-action/autobuild@v4', 'github/codeql-action/analyze@v4', 'actions/dependency-review-action@v4'];
  await workflow('pull_request', { contents: 'read' }, actions.map((uses) => ({ uses })));
  await propose('Launch', { 'a.py': 'count = 1\n' });
  assert.doesNotMatch(await finish('pull_request', 'failure'), /built-in scanner/);
  await api('PATCH', '/security/settings', { stand_in_scanners: true });
  await commit('Count', { 'a.py': 'count = 2\n' }, { branch: 'topic' });
  assert.match(await finish('pull_request'), /stood in for CodeQL.*stood in for dependency review/s);
  await eventually('the status', async () => (await get('/commits/topic/status')).statuses.some((it) => it.description.includes('stand in')), 30);
  await commit('Depend', { 'requirements.txt': 'rocket==1.0\n' }, { branch: 'topic' });
  assert.match(await finish('pull_request', 'failure'), /Open findings: 1/);
  await workflow('push', {}, [{ uses: actions[2] }]);
  assert.match(await finish('push'), /on the Security tab/);
  await commit('Serve', { 'a.php': '<?php system($_GET["a"]);' }, { new_branch: 'stable' });
  assert.match(await finish('push'), /warning\]a.php:1/);
}

async function failure(t, site, { api, get, finish, workflow, propose }) {
  await workflow('pull_request', {}, [{ run: 'echo "no fuel"; exit 1' }]);
  await propose('Launch', { 'a.py': 'fuel = 0\n' });
  await finish('pull_request', 'failure');
  const team = await site.api('POST', '/orgs/acme/teams', { name: 'guests', permission: 'read', units: ['repo.code', 'repo.pulls'] });
  for (const route of ['members/reader', 'repos/acme/failure']) await site.api('PUT', `/teams/${team.id}/${route}`);
  await api('DELETE', '/collaborators/reader');
  const { people } = await launch(t, site.url, 2);
  for (const [index, name] of ['writer', 'reader'].entries()) {
    const { page, submit, sees } = people[index];
    await page.goto('/login');
    await submit('Sign in', { 'User name': name, Password: site.password });
    await page.goto('/acme/failure/pulls/1');
    await sees(index ? 'Launch' : 'The tank is <empty>.');
  }
  assert.deepEqual(await inspect(people[0].page, 'explained-failure'), []);
  assert.doesNotMatch((await people[1].page.content()) + JSON.stringify(await get('/issues/1/comments')), /The tank is/);
}

async function mcp(t, site, { api, workflow }) {
  await workflow('pull_request', {}, [{ run: 'echo "attempt $GITHUB_RUN_ATTEMPT"; test "$GITHUB_RUN_ATTEMPT" = 2' }]);
  await api('POST', '/issues', { title: 'No fuel' });
  await run(`${TOOLS}/mcp/bin/python`, ['e2e/github/task.py', site.url, site.password]);
  const register = (uri) => fetch(`${site.url}/login/oauth/register`, { method: 'POST', body: JSON.stringify({ redirect_uris: [uri] }) });
  assert.equal((await register('https://example.org/callback')).status, 400);
  const { client_id } = await (await register('http://localhost:9/')).json();
  assert.doesNotMatch(await (await fetch(`${site.url}/login/device/code`, { method: 'POST', body: new URLSearchParams({ client_id }) })).text(), /user_code/);
}

test('jobs propose, explain and stand in', async (t) => {
  const model = await startUpstream(t);
  model.put('/chat/completions', JSON.stringify({ choices: [{ message: { content: '{"findings":[],"reply":"The tank is <empty>."}' } }] }));
  const settings = { DEVFLOW_REVIEW__URL: model.url, DEVFLOW_REVIEW__MODEL: 'scripted', DEVFLOW_SECURITY__SCAN_DELAY: '1s' };
  const site = await startSite(t, { runner: '--runner=host', settings });
  for (const username of ['reader', 'writer']) {
    await site.api('POST', '/admin/users', { username, email: `${username}@example.org`, password: site.password, must_change_password: false });
  }
  for (const story of [agent, fix, updates, scanners, failure, mcp]) {
    const repository = await site.repository(story.name);
    for (const [name, permission] of [['reader', 'read'], ['writer', 'write']]) await repository.api('PUT', `/collaborators/${name}`, { permission });
    await t.test(story.name, (own) => story(own, site, repository));
  }
});
