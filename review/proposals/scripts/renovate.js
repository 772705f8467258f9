// Runs Renovate on a local copy of the repository, and sends each branch that it makes to the server as a patch.
//
// Renovate has no platform that updates files without pushing, so this registers one. That uses modules which are no
// public interface, and is why the version is fixed.

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** @typedef {{branch: string, title: string, is_open: boolean}} Known */
/** @typedef {{number: number, sourceBranch: string, title: string, body: string, state: string, failure?: string}} Update */

const VERSION = '44.121.2';
const { TOKEN, PROPOSALS, RUNNER_TEMP = '', GITHUB_SHA = '', GITHUB_REF_NAME, DEPENDABOT_TOOLS } = process.env;
const REMOTE = path.join(RUNNER_TEMP, 'remote.git');
const REPORT = path.join(RUNNER_TEMP, 'report.json');
/** @type {{input: {config: object, warnings: string[]}, branch: string, limit: number, known: Known[]}} */
const { input, branch: prefix, limit, known } = JSON.parse(fs.readFileSync(path.join(RUNNER_TEMP, 'input'), 'utf8'));
const open = known.filter((pull) => pull.is_open);
/** @type {Update[]} */
const updates = [];

/** @param {string[]} args */
const git = (...args) => execFileSync('git', args, { maxBuffer: 1 << 28 });

/** @param {'warning' | 'error'} level @param {string} text */
function report(level, text) {
  console.log(`::${level}::${text.replaceAll('%', '%25').replaceAll(/\r?\n|\r/g, '%0A')}`);
  if (level === 'error') process.exitCode = 1;
}

/** Installs Renovate unless the runner has it, and returns a function that imports its modules. */
function install() {
  if (parseInt(process.versions.node) < 24) throw new Error('Renovate needs Node.js 24 on the runner.');
  const directory = DEPENDABOT_TOOLS || path.join(RUNNER_TEMP, 'tools');
  if (!DEPENDABOT_TOOLS) execFileSync('npm', ['install', '--silent', '--ignore-scripts', '--prefix', directory, `renovate@${VERSION}`], { stdio: 'inherit' });
  const root = path.join(directory, 'node_modules/renovate');
  if (JSON.parse(fs.readFileSync(`${root}/package.json`, 'utf8')).version !== VERSION) throw new Error(`${root} must have version ${VERSION}.`);
  return (/** @type {string} */ name) => import(`${root}/dist/${name}.js`);
}

/** Returns the methods that differ from those of Renovate's local platform. @param {(config: object) => Promise<void>} initGit */
const platform = (initGit) => ({
  initPlatform: async () => ({ endpoint: 'http://localhost.invalid/' }),
  async initRepo(/** @type {object} */ config) {
    await initGit({ ...config, url: `file://${REMOTE}`, defaultBranch: GITHUB_REF_NAME, fullClone: true });
    return { defaultBranch: GITHUB_REF_NAME, isFork: false, repoFingerprint: GITHUB_SHA };
  },
  async findPr(/** @type {{branchName: string, prTitle?: string, state?: string}} */ { branchName, prTitle, state }) {
    const isDeclined = state === '!open' && known.some((pull) => !pull.is_open && pull.branch === branchName && pull.title === prTitle);
    return isDeclined ? { number: 0, sourceBranch: branchName, title: prTitle, state: 'closed' } : null;
  },
  getPr: async () => ({ state: 'closed' }),
  async createPr(/** @type {{sourceBranch: string, prTitle: string, prBody: string}} */ { sourceBranch, prTitle, prBody }) {
    updates.push({ number: updates.length + 1, sourceBranch, title: prTitle, body: prBody.replaceAll(/<!--.*?-->/gs, ''), state: 'open' });
    return updates.at(-1);
  },
  async ensureComment(/** @type {{number: number, topic?: string, content: string}} */ { number, topic, content }) {
    if (topic?.includes('Artifact update problem')) updates[number - 1].failure = content.slice(content.indexOf('File name'));
    return true;
  },
  ensureIssue: async (/** @type {{body: string}} */ { body }) => report('error', body),
});

/** Runs Renovate, and returns whether it saw every update. */
async function renovate() {
  const [load, most] = [install(), limit + open.length];
  const config = {
    platform: 'gitea', token: 'unused-token', repositories: ['local/repository'], baseDir: path.join(RUNNER_TEMP, 'renovate'),
    onboarding: false, requireConfig: 'ignored', binarySource: 'global', exposeAllEnv: true, fetchChangeLogs: 'off', githubTokenWarn: false,
    gitAuthor: 'Renovate <renovate@localhost.invalid>', branchPrefix: prefix, prHourlyLimit: 0, prConcurrentLimit: 0, branchConcurrentLimit: most,
    prBodyTemplate: '{{{table}}}{{{notes}}}', reportType: 'file', reportPath: REPORT, ...input.config,
  };
  const withSecrets = (/** @type {string} */ _key, /** @type {unknown} */ value) =>
    typeof value === 'string' ? value.replaceAll(/\$\{\{\s*secrets\.(\w+)\s*\}\}/g, (_, name) => process.env[`DEPENDABOT_${name.toUpperCase()}`] ?? '') : value;
  const file = path.join(RUNNER_TEMP, 'renovate.json');
  fs.writeFileSync(file, JSON.stringify(config, withSecrets));
  for (const name of Object.keys(process.env)) if (/^(TOKEN$|DEPENDABOT_)/.test(name)) delete process.env[name];
  Object.assign(process.env, { RENOVATE_CONFIG_FILE: file, RENOVATE_X_IGNORE_RE2: 'true' });
  const logger = await load('logger/index');
  await logger.init();
  const { start } = await load('workers/global/index');
  const platforms = (await load('modules/platform/api')).default;
  platforms.set('gitea', { ...platforms.get('local'), ...platform((await load('util/git/index')).initRepo) });
  if (await start()) report('error', 'Renovate failed. Its messages are above.');
  /** @type {string[]} A registry on an internal host is usual here. */
  const problems = logger.getProblems().map((/** @type {{msg: string}} */ { msg }) => msg).filter((/** @type {string} */ msg) => !msg.includes('internalHostAccess'));
  // Without any update, only the report has the dependencies whose lookup failed.
  JSON.parse(fs.readFileSync(REPORT, 'utf8'), (key, value) => (key === 'warnings' && value[0]?.message ? problems.push(value[0].message) : value));
  for (const problem of new Set(problems)) report('warning', `Renovate: ${problem}`);
  if (problems.some((text) => text.includes('empty commit'))) report('error', 'A lockfile was not updated. Check that its package manager works on this runner.');
  return !process.exitCode && problems.length === 0 && updates.length < most;
}

/** Repeats the request for five minutes while the server is unavailable. @param {string} method @param {string} branch @param {Blob} [body] */
async function send(method, branch, body) {
  for (let waited = 0, pause = 1; ; waited += pause, pause = Math.min(2 * pause, 8)) {
    const { status, text } = await fetch(`${PROPOSALS}?${new URLSearchParams({ branch })}`, { method, body, headers: { authorization: `Bearer ${TOKEN}` } })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch((error) => ({ status: 503, text: String(error.cause ?? error) }));
    if (status === 200) return console.log(`${branch}: ${text}`);
    if (waited >= 300 || (status < 500 && ![408, 429].includes(status))) return report('error', `${branch}: ${text}`);
    console.log(`Trying again in ${pause} s: ${branch}: ${text}`);
    await sleep(pause * 1000);
  }
}

for (const warning of input.warnings) report('warning', warning);
git('clone', '--quiet', '--bare', '.', REMOTE);
if (await renovate()) {
  for (const { branch } of open) if (!updates.some((update) => update.sourceBranch === branch)) await send('DELETE', branch);
}
for (const { sourceBranch, title, body, failure } of updates) {
  if (failure) report('error', `${title}: the package manager failed, so nothing is proposed.\n${failure}`);
  else await send('POST', sourceBranch, new Blob([`${title}\n\n${body}\0`, git('-C', REMOTE, 'diff-tree', '--patch', '--text', GITHUB_SHA, sourceBranch)]));
}
