// An app is registered and installed in the browser, and its webhook gets only what it may read. Teams get roles there.

import assert from 'node:assert/strict';
import { sign } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import { json } from 'node:stream/consumers';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { until } from './machines.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

function jwt(iss, pem) {
  const iat = Math.floor(Date.now() / 1000);
  const signed = [{ alg: 'RS256' }, { iss, iat, exp: iat + 600 }].map((it) => Buffer.from(JSON.stringify(it)).toString('base64url')).join('.');
  return `${signed}.${sign('sha256', Buffer.from(signed), pem).toString('base64url')}`;
}

async function receiver(t) {
  const events = [];
  const server = http.createServer(async (request, response) => {
    const { repository, installation } = await json(request);
    if (installation?.id) events.push([request.headers['x-github-event'], repository?.name].join(' ').trim());
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { events, url: `http://127.0.0.1:${server.address().port}/` };
}

test('owners give access to apps and teams', NEEDS_BROWSER, async (t) => {
  const { url, password, api } = await serve(t, { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32', DEVFLOW_FRONTEND__SIGN_IN__REQUIRED: 'true' });
  const { people: [{ page, submit }] } = await launch(t, url, 1);
  async function shows(text, name) {
    await page.locator('body').filter({ hasText: text }).waitFor();
    assert.deepEqual(await inspect(page, `apps-${name}`), []);
  }
  await page.goto('/login');
  await submit('Sign in', { 'User name': 'admin', Password: password });
  await api('POST', '/orgs', { username: 'acme' });

  for (const [owner, root, repos] of [['acme', '/org/acme', '/orgs/acme/repos'], ['admin', '/user', '/user/repos']]) {
    await t.test(`an app of ${owner}`, async () => {
      for (const name of ['app', 'other']) await api('POST', repos, { name, private: true, auto_init: true, default_branch: 'main' });
      await page.goto(`${root}/settings/apps`);
      await submit('Register app', { 'Name of a new app': `${owner} helper` });
      await page.locator('select[name=issues]').selectOption('write');
      await submit('Save', {});
      await shows('The app was saved', 'settings');
      const id = await page.locator('main code').first().textContent();
      await submit('Generate a private key', {});
      await shows('PRIVATE KEY', 'key');
      const headers = { authorization: `Bearer ${jwt(id, await page.locator('main pre').textContent())}` };
      const hook = await receiver(t);
      assert.ok((await fetch(`${url}/api/v3/app/hook/config`, { method: 'PATCH', headers, body: JSON.stringify({ url: hook.url }) })).ok);
      await page.goto(`${root}/settings/installations/${owner}-helper`);
      await submit('Install', { 'Or only these repositories': 'app' });
      await shows('The app has access', 'installation');

      await api('POST', `/repos/${owner}/other/issues`, { title: 'Elsewhere' });
      await api('POST', `/repos/${owner}/app/contents/a`, { content: 'eA==', new_branch: 'topic' });
      await api('POST', `/repos/${owner}/app/pulls`, { title: 'Not an issue', head: 'topic', base: 'main' });
      await api('POST', `/repos/${owner}/app/issues/1/comments`, { body: 'On a pull request' });
      await api('POST', `/repos/${owner}/app/issues`, { title: 'Here' });
      await until('the events', () => hook.events.includes('issues app'));
      await page.goto(`${root}/settings/apps/${owner}-helper/hooks`);
      await shows('all events', 'hooks');
      await page.goto(`${root}/settings/apps`);
      await shows('in chosen repositories', 'overview');
      assert.deepEqual(hook.events.sort(), ['installation', 'issues app']);
    });
  }

  await t.test('a team gets a role on one repository, and a maintainer', async () => {
    await api('POST', '/orgs/acme/teams', { name: 'web', permission: 'read' });
    await page.goto('/acme/app/settings/collaboration');
    await page.getByLabel('Role', { exact: true }).selectOption('maintain');
    await submit('Add team', {});
    await shows('The team web now has access', 'roles');
    await page.goto('/org/acme/teams/web/repositories');
    assert.equal(await page.getByLabel('Access of app', { exact: true }).inputValue(), 'maintain');
    await page.goto('/org/acme/teams/web');
    await submit('Add member', { 'User name': 'admin' });
    await page.getByLabel('Access of admin', { exact: true }).selectOption('maintainer');
    await submit('Change the access of admin', {});
    await shows('The role of admin was changed', 'maintainer');
  });
});
