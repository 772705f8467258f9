// Popular actions, unmodified, each with only the permissions that it needs on GitHub.
// E2E_ACTIONS names a directory with their repositories as OWNER/NAME.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import test from 'node:test';

import { startSite } from './site.js';
import { serveActions } from './upstream.js';

const CHECKOUT = { uses: 'actions/checkout@v4' };
const names = (items) => items.map((item) => item.name).sort();

const SCRIPT = `
  const assert = require('node:assert/strict');
  const { repo } = context;
  const pull = context.payload.pull_request;
  const { rest } = github;
  assert.equal((await github.request(pull.url)).data.node_id, pull.node_id);
  assert.equal((await rest.pulls.list({ ...repo, head: 'acme:other' })).data.length, 0);
  const files = await github.paginate(rest.pulls.listFiles, { ...repo, pull_number: pull.number, per_page: 1 });
  assert.deepEqual(files.map((file) => file.status).sort(), ['added', 'modified']);
  const diff = await rest.pulls.get({ ...repo, pull_number: pull.number, mediaType: { format: 'diff' } });
  assert.match(diff.data, /^diff --git/);
  const comparison = await rest.repos.compareCommitsWithBasehead({ ...repo, basehead: 'main...topic' });
  assert.equal(comparison.data.status, 'ahead');
  const { node } = await github.graphql('query($id: ID!) { node(id: $id) { ... on PullRequest { title } } }', { id: pull.node_id });
  const { data: { user } } = await rest.issues.createComment({ ...repo, issue_number: pull.number, body: 'About ' + node.title });
  assert.deepEqual([user.login, user.type], ['github-actions[bot]', 'Bot']);
  await rest.pulls.createReviewComment({ ...repo, pull_number: pull.number, commit_id: pull.head.sha, path: 'new.txt', line: 1, body: 'Why?' });
  await assert.rejects(rest.git.createRef({ ...repo, ref: 'refs/tags/v1', sha: pull.head.sha }), /contents: write/);
`;

const JUNIT = `<testsuite name="sum" tests="1" failures="1">
  <testcase name="adds" classname="sum" file="sum.py" line="1"><failure message="1 + 1 is not 3"/></testcase>
</testsuite>`;

/** A scenario for each action. It gets a new repository, the value of `uses`, and the site. */
const SCENARIOS = {
  async 'actions/create-github-app-token@v3.1.1'(repository, uses, site) {
    const { id, pem } = await site.app('create-github-app-token', { issues: 'write' });
    await repository.api('PUT', '/actions/secrets/KEY', { data: pem });
    const run = 'curl -fsS --cacert "$GIT_SSL_CAINFO" --oauth2-bearer "$TOKEN" -d \'{"title": "Hello"}\' "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/issues"';
    await repository.workflow('workflow_dispatch', {}, [
      { id: 'app', uses, with: { 'app-id': id, 'private-key': '${{ secrets.KEY }}' } },
      { run, env: { TOKEN: '${{ steps.app.outputs.token }}' } },
    ]);
    assert.match(await repository.dispatch(), /Token revoked/);
    assert.equal((await repository.get('/issues/1')).user.login, 'create-github-app-token[bot]');
  },

  async 'actions/github-script@v8.0.0'(repository, uses) {
    await repository.workflow('pull_request', { contents: 'read', 'pull-requests': 'write' }, [{ uses, with: { script: SCRIPT } }]);
    await repository.propose('Two files', { 'README.md': 'changed\n', 'new.txt': 'new\n' });
    await repository.finish('pull_request');
    assert.equal((await repository.get('/issues/1/comments'))[0].body, 'About Two files');
    assert.equal((await repository.get('/pulls/1/reviews'))[0].comments_count, 1);
  },

  async 'peter-evans/create-pull-request@v8.1.1'(repository, uses) {
    const inputs = { title: 'Report ${{ github.run_number }}', labels: 'report', assignees: 'admin', reviewers: 'admin' };
    const steps = [CHECKOUT, { run: 'echo "$GITHUB_RUN_NUMBER" >report.txt' }, { uses, with: inputs }];
    await repository.workflow('workflow_dispatch', { contents: 'write', 'pull-requests': 'write' }, steps);
    await repository.dispatch();
    await repository.dispatch();
    const summary = (pull) => [pull.title, names(pull.labels), pull.assignee.login, pull.requested_reviewers[0].login];
    assert.deepEqual((await repository.get('/pulls')).map(summary), [['Report 2', ['report'], 'admin', 'admin']]);
  },

  async 'actions/labeler@v7.0.0'(repository, uses) {
    const rule = (glob) => [{ 'changed-files': [{ 'any-glob-to-any-file': glob }] }];
    await repository.commit('Add rules', { '.github/labeler.yml': { manual: rule('docs/**'), source: rule('src/**') } });
    await repository.workflow('pull_request_target', { contents: 'read', 'pull-requests': 'write' }, [{ uses }]);
    await repository.propose('Explain', { 'docs/start.md': 'text\n' });
    await repository.finish('pull_request_target');
    assert.deepEqual(names((await repository.get('/pulls/1')).labels), ['manual']);
  },

  async 'actions/stale@v10.1.1'(repository, uses) {
    await repository.api('POST', '/issues', { title: 'Forgotten' });
    await repository.api('POST', '/issues', { title: 'Taken', assignees: ['admin'] });
    const inputs = { 'days-before-stale': 0, 'days-before-close': 0, 'stale-issue-message': 'Still needed?', 'exempt-all-assignees': true };
    await repository.workflow('workflow_dispatch', { actions: 'write', issues: 'write', 'pull-requests': 'write' }, [{ uses, with: inputs }]);
    const log = (await repository.dispatch()) + (await repository.dispatch());
    const states = (await repository.get('/issues?state=all')).map((issue) => [issue.title, issue.state, names(issue.labels)]);
    assert.deepEqual(states.sort(), [['Forgotten', 'closed', ['Stale']], ['Taken', 'open', []]], log);
    assert.equal((await repository.get('/issues/1/comments')).length, 1);
  },

  async 'dorny/paths-filter@v4.0.2'(repository, uses) {
    await repository.commit('Add a library', { 'lib/a.js': 'one\n' });
    const filters = "changed:\n  - added|modified: 'lib/**'\ngone:\n  - deleted: '**'\n";
    const steps = [{ uses, id: 'filter', with: { filters } }, { run: "echo 'result ${{ steps.filter.outputs.changes }}'" }];
    await repository.workflow('pull_request', { 'pull-requests': 'read' }, steps);
    await repository.propose('Change it', { 'lib/a.js': 'two\n' });
    assert.match(await repository.finish('pull_request'), /^result \["changed"\]$/m);
  },

  async 'softprops/action-gh-release@v3.0.0'(repository, uses) {
    await releasesTwice(repository, { uses, with: { tag_name: 'v1', files: 'app.bin', generate_release_notes: true } });
  },

  async 'marocchino/sticky-pull-request-comment@v3.0.5'(repository, uses) {
    await repository.workflow('pull_request', { 'pull-requests': 'write' }, [{ uses, with: { message: 'Run ${{ github.run_number }}' } }]);
    await repository.propose('First', { 'a.txt': 'one\n' });
    await repository.finish('pull_request');
    await repository.commit('Second', { 'a.txt': 'two\n' }, { branch: 'topic' });
    await repository.finish('pull_request');
    assert.deepEqual((await repository.get('/issues/1/comments')).map((comment) => comment.body.split('\n')[0]), ['Run 2']);
  },

  async 'release-drafter/release-drafter@v7.7.0'(repository, uses) {
    await repository.commit('Configure', { '.github/release-drafter.yml': { 'tag-template': 'v$RESOLVED_VERSION', template: '$CHANGES' } });
    await repository.workflow('workflow_dispatch', { contents: 'write', 'pull-requests': 'read' }, [{ uses }]);
    await repository.api('POST', '/releases', { tag_name: 'v1.0.0', target_commitish: 'main' });
    for (const name of ['search', 'export']) {
      await repository.merge((await repository.propose(`Add ${name}`, { [name]: name }, name)).number);
      await repository.dispatch();
    }
    const drafts = (await repository.get('/releases')).filter((release) => release.draft);
    assert.deepEqual(drafts.map((draft) => draft.tag_name), ['v1.0.1']);
    assert.deepEqual(drafts[0].body.trim().split('\n').sort(), ['* Add export (#2) @admin', '* Add search (#1) @admin']);
  },

  async 'peter-evans/slash-command-dispatch@v5.0.2'(repository, uses, site) {
    await repository.api('PUT', '/actions/secrets/PERSONAL', { data: site.token });
    await repository.workflow('issue_comment', { issues: 'write' }, [{ uses, with: { token: '${{ secrets.PERSONAL }}', commands: 'deploy' } }]);
    const deploy = [{ run: 'echo "to ${{ github.event.client_payload.slash_command.args.all }}"' }];
    await repository.workflow({ repository_dispatch: { types: ['deploy-command'] } }, {}, deploy, 'deploy.yml');
    await repository.api('POST', '/issues', { title: 'Ship it' });
    const { id } = await repository.api('POST', '/issues/1/comments', { body: '/deploy staging' });
    const log = await repository.finish('issue_comment');
    assert.deepEqual((await repository.get(`/issues/comments/${id}/reactions`)).map((it) => it.content).sort(), ['eyes', 'rocket'], log);
    assert.match(await repository.finish('repository_dispatch'), /^to staging$/m);
  },

  async 'amannn/action-semantic-pull-request@v6.1.1'(repository, uses) {
    const on = { pull_request_target: { types: ['opened', 'edited'] } };
    await repository.workflow(on, { 'pull-requests': 'read' }, [{ uses, env: { GITHUB_TOKEN: '${{ secrets.GITHUB_TOKEN }}' } }]);
    await repository.propose('Some things', { 'a.txt': 'one\n' });
    assert.match(await repository.finish('pull_request_target', 'failure'), /No release type found/);
    await repository.api('PATCH', '/pulls/1', { title: 'feat: some things' });
    await repository.finish('pull_request_target');
  },

  async 'mikepenz/action-junit-report@v6.4.2'(repository, uses, site) {
    await repository.workflow('pull_request', { contents: 'read', checks: 'write' }, [CHECKOUT, { uses, with: { report_paths: 'junit.xml' } }]);
    const pull = await repository.propose('Add a sum', { 'sum.py': 'assert 1 + 1 == 3\n', 'junit.xml': JUNIT });
    const log = await repository.finish('pull_request');
    const get = async (url) => (await fetch(url, { headers: { authorization: `token ${site.token}` } })).json();
    const checks = await get(`${site.url}/api/v3/repos/${pull.base.repo.full_name}/commits/topic/check-runs`);
    const report = checks.check_runs.find((check) => check.name === 'JUnit Test Report');
    assert.equal(report?.conclusion, 'failure', log);
    assert.deepEqual((await get(report.output.annotations_url)).map((it) => [it.path, it.message]), [['sum.py', '1 + 1 is not 3']]);
  },

  async 'ncipollo/release-action@v1.21.0'(repository, uses) {
    const inputs = { tag: 'v1', commit: 'main', artifacts: 'app.bin', allowUpdates: true, generateReleaseNotes: true, artifactErrorsFailBuild: true };
    await releasesTwice(repository, { uses, with: inputs });
  },

  async 'dessant/lock-threads@v6.0.2'(repository, uses) {
    await repository.api('POST', '/issues', { title: 'Done', closed: true });
    await repository.api('POST', '/issues', { title: 'Open' });
    const steps = [{ run: 'sleep 2' }, { uses, with: { 'issue-inactive-days': 0 } }];
    await repository.workflow('workflow_dispatch', { issues: 'write', 'pull-requests': 'write', discussions: 'write' }, steps);
    await repository.dispatch();
    const locked = (await repository.get('/issues?state=all')).filter((issue) => issue.is_locked);
    assert.deepEqual(locked.map((issue) => issue.title), ['Done']);
  },
};

/** Runs a step that releases app.bin as v1 twice. The second run must replace the file. */
async function releasesTwice(repository, step) {
  await repository.workflow('workflow_dispatch', { contents: 'write' }, [{ run: 'head -c "$GITHUB_RUN_NUMBER" /dev/zero >app.bin' }, step]);
  await repository.dispatch();
  await repository.dispatch();
  const summary = (release) => [release.tag_name, release.draft, release.assets.map((asset) => [asset.name, asset.size])];
  assert.deepEqual((await repository.get('/releases')).map(summary), [['v1', false, [['app.bin', 2]]]]);
}

/** Runs release-please's own command line, which shares its library with the action. */
async function releasePlease(repository) {
  const options = '--token "$TOKEN" --repo-url "$GITHUB_REPOSITORY" --api-url "$GITHUB_API_URL" --graphql-url "${GITHUB_GRAPHQL_URL%/graphql}"';
  const steps = ['github-release', 'release-pr'].map((command) => ({ run: `release-please ${command} ${options}`, env: { TOKEN: '${{ github.token }}' } }));
  await repository.workflow('workflow_dispatch', { contents: 'write', issues: 'write', 'pull-requests': 'write' }, steps);
  await repository.commit('fix: handle empty input', {
    'release-please-config.json': { packages: { '.': { 'release-type': 'simple' } } },
    '.release-please-manifest.json': { '.': '1.0.0' },
    'version.txt': '1.0.0\n',
  });
  await repository.dispatch();
  await repository.commit('feat: add search', { 'search.txt': 'search\n' });
  await repository.dispatch();
  assert.deepEqual((await repository.get('/pulls')).map((pull) => pull.title), ['chore(main): release 1.1.0']);
  await repository.merge(1);
  await repository.dispatch();
  assert.match((await repository.get('/releases/tags/v1.1.0')).body, /add search.*handle empty input/s);
  assert.equal(await repository.text('/raw/version.txt'), '1.1.0\n');
  assert.deepEqual(names((await repository.get('/pulls/1')).labels), ['autorelease: tagged']);
  assert.deepEqual(await repository.get('/pulls'), []);
}

test('bots do their job', { concurrency: 2 }, async (t) => {
  const directory = process.env.E2E_ACTIONS;
  // create-pull-request assumes HTTPS.
  const site = await startSite(t, { secure: true, upstream: await serveActions(t, directory) });
  const tests = Object.entries(SCENARIOS).map(([uses, scenario]) => {
    const [owner, name] = uses.split(/[/@]/);
    const skip = !fs.existsSync(path.join(directory, owner, name)) && `${directory} has no clone of ${owner}/${name}`;
    return t.test(uses, { skip }, async () => scenario(await site.repository(name), uses, site));
  });
  await Promise.all([...tests, t.test('release-please', async () => releasePlease(await site.repository('release-please')))]);
});
