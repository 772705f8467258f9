// Unmodified integrations against GitHub's APIs. Run it with `./dev clients integrations`.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { createRequire } from 'node:module';
import test from 'node:test';

import { startUpstream } from '../proxy/upstream.js';
import { workspace } from '../proxy/workspace.js';
import { eventually, startSite } from './site.js';

const TOOLS = process.env.E2E_TOOLS;

async function probot(t, site, repository) {
  const { Probot, createNodeMiddleware } = await import(createRequire(`${TOOLS}/`).resolve('probot'));
  const { id, pem } = await site.app('probot', { issues: 'write' });
  const bot = new Probot({ appId: id, privateKey: pem, secret: 'shared', baseUrl: `${site.url}/api/v3` });
  const greet = (app) => app.on('issues.opened', (event) => event.octokit.rest.issues.createComment(event.issue({ body: 'Thanks' })));
  const server = http.createServer(await createNodeMiddleware(greet, { probot: bot }));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const url = `http://127.0.0.1:${server.address().port}/api/github/webhooks`;
  await (await bot.auth()).rest.apps.updateWebhookConfigForApp({ data: { url, secret: 'shared' } });
  await repository.api('POST', '/issues', { title: 'Hello' });
  const comment = await eventually('the comment', async () => (await repository.get('/issues/1/comments'))[0], 60);
  assert.deepEqual([comment.user.login, comment.body], ['probot[bot]', 'Thanks']);
}

async function renovate(t, site, repository) {
  const registry = await startUpstream(t);
  registry.put('/lib', JSON.stringify({ name: 'lib', versions: { '1.0.0': {}, '1.1.0': {} }, 'dist-tags': { latest: '1.1.0' } }));
  await repository.commit('Add a dependency', {
    'package.json': { dependencies: { lib: '1.0.0' } },
    'renovate.json': { dependencyDashboard: true, npmrc: `registry=${registry.url}` },
  });
  const work = workspace(t);
  work.write({ '.gitconfig': `[http]\nsslCAInfo = ${site.authority}\n` });
  // The second run must find the first one's work.
  await work.run(`export NODE_EXTRA_CA_CERTS=${site.authority} RENOVATE_TOKEN=${site.token} RENOVATE_BASE_DIR=$PWD
    for run in 1 2; do ${TOOLS}/node_modules/.bin/renovate --platform=github --endpoint=${site.url}/api/v3/ acme/renovate; done`);
  const titles = (await repository.get('/issues?state=all')).map((it) => it.title).sort();
  assert.deepEqual(titles, ['Dependency Dashboard', 'Update dependency lib to v1.1.0']);
}

async function terraform(t, site) {
  const repository = '${github_repository.it.name}';
  const team = '${github_team.it.id}';
  const resources = {
    repository: { name: 'managed', visibility: 'private', auto_init: true },
    team: { name: 'Platform Team' },
    team_membership: { team_id: team, username: '${github_membership.it.username}', role: 'maintainer' },
    membership: { username: 'member' },
    team_repository: { team_id: team, repository, permission: 'maintain' },
    repository_collaborator: { repository, username: 'outsider', permission: 'triage' },
    branch_protection_v3: { repository, branch: 'main', required_pull_request_reviews: { required_approving_review_count: 1 } },
    repository_webhook: { repository, events: ['push'], configuration: { url: 'http://127.0.0.1:9/hook', content_type: 'json' }, active: false },
    actions_variable: { repository, variable_name: 'STAGE', value: 'test' },
    branch_protection: { repository_id: '${github_repository.it.node_id}', pattern: 'release/*', required_status_checks: { strict: true, contexts: ['test'] } },
    repository_environment: { repository, environment: 'live', deployment_branch_policy: { protected_branches: false, custom_branch_policies: true } },
    repository_environment_deployment_policy: { repository, environment: '${github_repository_environment.it.environment}', branch_pattern: 'main' },
    actions_repository_permissions: { repository, allowed_actions: 'selected', allowed_actions_config: { github_owned_allowed: true, patterns_allowed: ['tools/*'] } },
    actions_runner_group: { name: 'large', visibility: 'all', allows_public_repositories: true },
    issue_label: { repository, name: 'infra', color: '112233' },
  };
  for (const username of ['member', 'outsider']) {
    await site.api('POST', '/admin/users', { username, email: `${username}@example.org`, password: site.password });
  }
  const work = workspace(t);
  work.write({
    'main.tf.json': JSON.stringify({
      terraform: { required_providers: { github: { source: 'integrations/github' } } },
      provider: { github: { base_url: `${site.url}/`, owner: 'acme', token: site.token, write_delay_ms: 1 } },
      resource: Object.fromEntries(Object.entries(resources).map(([kind, it]) => [`github_${kind}`, { it }])),
    }),
    '.tofurc': `provider_installation {\n  dev_overrides { "integrations/github" = "${work.directory}" }\n}\n`,
  });
  await work.run(`export SSL_CERT_FILE=${site.authority} PATH=$PATH:${TOOLS}/bin TF_CLI_ARGS=-no-color
    ln -s "$(find ${TOOLS} -type f -executable -name 'terraform-provider-github*' | head -1)" terraform-provider-github
    tofu apply -auto-approve; tofu plan -detailed-exitcode`);
  assert.equal((await site.api('GET', '/repos/acme/managed/collaborators/member/permission')).permission, 'write');
}

async function jenkins(t, site) {
  const work = workspace(t);
  work.write({
    'Scan.java': `import org.kohsuke.github.*;
      class Scan { public static void main(String[] args) throws Exception {
        GitHub hub = new GitHubBuilder().withEndpoint("${site.url}/api/v3").withOAuthToken("${site.token}").build();
        GHRepository repository = hub.getRepository("acme/jenkins");
        GHCommit commit = repository.listCommits().toList().get(0);
        repository.createCommitStatus(commit.getSHA1(), GHCommitState.SUCCESS, null, "Built", "jenkins");
        boolean isOwner = hub.getOrganization("acme").getTeamBySlug("owners").hasMember(hub.getMyself());
        System.out.println(hub.isCredentialValid() + " " + commit.getAuthor().getLogin() + " " + commit.getLastStatus().getState() + " " + isOwner);
      } }`,
  });
  const printed = await work.run(`PATH=${TOOLS}/bin:$PATH
    keytool -importcert -noprompt -file ${site.authority} -storetype jks -keystore trust -storepass public
    java -Djavax.net.ssl.trustStore=trust -cp '${TOOLS}/jars/*' Scan.java`);
  assert.equal(printed, 'true admin SUCCESS true');
}

/** Merges a pull request after the tag v1.0.0, and runs a tool in a clone. */
async function afterMerge(t, site, repository, script) {
  await repository.api('POST', '/tags', { tag_name: 'v1.0.0', target: 'main' });
  await repository.api('POST', '/branches', { new_branch_name: 'stable' });
  await repository.merge((await repository.propose('fix: a fault', { 'a.txt': 'a' })).number);
  const work = workspace(t);
  work.write({
    '.gitconfig': `[http]\nsslCAInfo = ${site.authority}\n[user]\nname = admin\nemail = admin@example.org\n`,
    '.netrc': `machine ${new URL(site.url).host} login admin password ${site.token}\n`,
  });
  return work.run(`export NODE_EXTRA_CA_CERTS=${site.authority} SSL_CERT_FILE=${site.authority} PATH=$PATH:${TOOLS}/node_modules/.bin
    export GITHUB_TOKEN=${site.token} GH_TOKEN=${site.token} HOST=${new URL(site.url).host} API=${site.url}/api/v3
    git clone -q ${site.url}/${(await repository.get('')).full_name}.git clone; cd clone; ${script}`);
}

async function auto(t, site, repository) {
  const config = { owner: 'acme', repo: 'auto', plugins: ['git-tag'], githubApi: `${site.url}/api/v3`, githubGraphqlApi: `${site.url}/api` };
  await afterMerge(t, site, repository, `echo '${JSON.stringify(config)}' > .autorc
    auto create-labels; auto comment --pr 1 --message Hello; auto release --from v1.0.0 --use-version v1.0.1`);
  assert.match((await repository.get('/releases/tags/v1.0.1')).body, /a fault.*#1/);
}

async function backport(t, site, repository) {
  await afterMerge(t, site, repository, `backport --repo acme/backport --pr 1 --branch stable --no-fork --non-interactive \\
    --access-token $GH_TOKEN --git-hostname $HOST --github-api-base-url-v3 $API --github-api-base-url-v4 ${site.url}/api/graphql | tee out
    grep -q pullRequestUrl out`);
  assert.equal((await repository.get('/pulls/2')).base.ref, 'stable');
}

async function cliff(t, site, repository) {
  const printed = await afterMerge(t, site, repository, `GITHUB_API_URL=$API git-cliff --use-native-tls --github-repo acme/cliff --unreleased --strip all \\
    --body '{% for commit in commits %}{{ commit.remote.username }} {{ commit.remote.pr_number }}{% endfor %}'`);
  assert.equal(printed, 'admin 1');
}

async function labels(t, site, repository) {
  await repository.api('POST', '/labels', { name: 'old', color: '112233' });
  await afterMerge(t, site, repository, `echo '[{"name": "type: bug", "color": "ff0000", "aliases": ["old"]}]' > labels.json
    github-label-sync --access-token $GH_TOKEN --endpoint $HOST/api/v3 acme/labels`);
  assert.deepEqual((await repository.get('/labels')).map((it) => it.name), ['type: bug']);
}

async function release(t, site, repository) {
  await afterMerge(t, site, repository, 'release-it patch --ci --no-npm --github.release --github.autoGenerate --github.assets=a.txt');
  assert.equal((await repository.get('/releases/tags/v1.0.1')).assets[0].name, 'a.txt');
}

test('integrations work unchanged', async (t) => {
  const site = await startSite(t, { secure: true });
  for (const client of [probot, renovate, terraform, jenkins, auto, backport, cliff, labels, release]) {
    await t.test(client.name, async (own) => client(own, site, await site.repository(client.name)));
  }
});
