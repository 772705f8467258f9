// A site is set up in the browser, without a restart.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import readline from 'node:readline';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { machines, until } from './machines.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

/** Starts a mail server, and an HTTP server that is both a model and an OpenID issuer. `seen` has what they received. */
async function startServices(t) {
  const seen = [];
  const smtp = net.createServer((socket) => {
    let isData = false;
    socket.write('220 ready\r\n');
    readline.createInterface(socket).on('error', () => socket.destroy()).on('line', (line) => {
      seen.push(line);
      if (isData && line !== '.') return;
      isData = line === 'DATA';
      socket.write(isData ? '354 go on\r\n' : '250 ok\r\n');
    });
  });
  const web = http.createServer((request, response) => {
    seen.push(`${request.url} ${request.headers.authorization}`);
    const issuer = `http://${request.headers.host}`;
    const discovery = { issuer, authorization_endpoint: `${issuer}/authorize`, token_endpoint: issuer, jwks_uri: issuer, keys: [] };
    const supported = { response_types_supported: ['code'], subject_types_supported: ['public'], id_token_signing_alg_values_supported: ['RS256'] };
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ ...discovery, ...supported, choices: [{ message: { content: 'OK' } }] }));
  });
  for (const server of [smtp, web]) await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  t.after(() => web.closeAllConnections());
  return { seen, smtpPort: String(smtp.address().port), origin: `http://127.0.0.1:${web.address().port}` };
}

test('a site is set up in the browser', NEEDS_BROWSER, async (t) => {
  const { seen, smtpPort, origin } = await startServices(t);
  const variables = { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.0/8', DEVFLOW_FRONTEND__QUOTAS__LFS_BYTES: '2GiB', DEVFLOW_BACKUP__DESTINATION: machines(t).file('backups'), DEVFLOW_BACKUP__ENCRYPTION_KEY: 'include' };
  const { url, password, api } = await serve(t, variables);
  const { people: [admin, visitor] } = await launch(t, url, 2);
  const { page } = admin;
  const shows = (pattern) => page.locator('body').filter({ hasText: pattern }).waitFor();
  const check = async (name) => assert.deepEqual(await inspect(page, `settings-${name}`), []);
  async function save(fields) {
    await admin.submit('Save', fields);
    await shows(/(is|are) saved/);
  }
  await page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  await page.goto('/-/admin');
  await shows(/1 of 6 steps/);
  await check('overview');

  await t.test('mail is tested, and then carries a password reset', async () => {
    await page.goto('/-/admin/settings/general');
    await save({ Address: url, Announcement: 'Maintenance on Friday' });
    await page.goto('/-/admin/settings/mail');
    await page.getByLabel('Encryption').selectOption('none');
    await admin.submit('Save', { 'SMTP server': '127.0.0.1', Port: smtpPort });
    await shows(/mail\.from/);
    await save({ Sender: 'code@example.org' });
    await admin.submit('Test', { Recipient: 'operator@example.org' });
    await shows(/accepted a mail/);
    await check('mail');
    await api('POST', '/admin/users', { username: 'member', email: 'member@example.org', password: 'a long test password' });
    await visitor.page.goto('/user/forgot_password');
    await visitor.page.locator('input[name=email]').fill('member@example.org');
    await visitor.page.keyboard.press('Enter');
    await until('the mail', () => seen.includes('RCPT TO:<member@example.org>'));
  });

  await t.test('the model keeps its key through a later save', async () => {
    await page.goto('/-/admin/settings/model');
    await save({ Endpoint: origin, Model: 'small', 'API key': 'hunter2' });
    await save({ Model: 'large' });
    await admin.submit('Test');
    await shows(/The model responds/);
    assert.ok(seen.includes('/chat/completions Bearer hunter2') && !(await page.content()).includes('hunter2'));
  });

  await t.test('a new provider appears on the sign-in page', async () => {
    await page.goto('/-/admin/settings');
    await check('list');
    await admin.submit('Continue', { Name: 'corp' });
    await save({ URL: origin, 'Client ID': 'forge', 'Client secret': 'hunter2' });
    await admin.submit('Test');
    await shows(/The provider responds/);
    await check('provider');
    await visitor.page.goto('/login');
    await visitor.page.getByRole('link', { name: 'Sign in with corp' }).click();
    await visitor.page.waitForURL(/authorize.*client_id=forge/);
  });

  await t.test('pinned and locked fields are disabled', async () => {
    await page.goto('/-/admin/settings/quotas');
    assert.ok(await page.getByLabel('LFS').isDisabled());
    await save({ Git: '10 GiB' });
    await page.goto('/-/admin/settings/policy');
    await page.getByLabel('Forbid public').check();
    await page.getByLabel('Require signing in').check();
    await save();
    await visitor.page.goto('/explore/users');
    assert.match(visitor.page.url(), /\/login/);
    await api('POST', '/orgs', { username: 'acme' });
    await api('POST', '/orgs/acme/repos', { name: 'app', private: true });
    await page.goto('/org/acme/settings/policy');
    assert.ok(await page.getByLabel('Forbid public').isDisabled());
    await page.getByLabel('Forbid forks').check();
    await save();
    await check('policy');
    await page.goto('/acme/app/settings/policy');
    assert.ok(await page.getByLabel('Forbid forks').isDisabled());
  });

  await t.test('the first backup completes the checklist', async () => {
    await page.goto('/-/admin/backups');
    await admin.submit('Back up now');
    await until('the backup', async () => (await api('GET', '/admin/backups'))[0]?.finished_at);
    await page.reload();
    await shows(/Verified/);
    await check('backups');
    await page.goto('/-/admin');
    await shows(/6 of 6 steps/);
  });
});
