// The forge as a provider for openid-client and git-credential-oauth, and passkeys with a virtual authenticator.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import test from 'node:test';

import * as client from 'openid-client';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { serve } from './server.js';

const PASSWORD = 'a long test password';
const SIGN_IN = { 'User name': 'alice', Password: PASSWORD };
const HELPER = '/usr/bin/git-credential-oauth';
const NEEDS_HELPER = { skip: NEEDS_BROWSER.skip || (!fs.existsSync(HELPER) && 'git-credential-oauth is not installed') };

/** Starts a forge with the user alice, and a browser. Passkeys need a host name. */
async function start(t) {
  const server = await serve(t);
  const url = server.url.replace('127.0.0.1', 'localhost');
  const { people: [alice], errors } = await launch(t, url, 1);
  alice.page.setDefaultTimeout(120_000);
  await server.api('POST', '/admin/users', { username: 'alice', email: 'alice@example.org', password: PASSWORD });
  await server.api('POST', '/user/repos?sudo=alice', { name: 'notes', private: true, auto_init: true });
  const check = async (name) => errors.push(...(await inspect(alice.page, name)).map((problem) => `${name}: ${problem}`));
  return { ...server, url, alice, errors, check };
}

/** Starts the site of a client. Like many, it redirects again after its callback, and to another origin. */
async function clientSite(t) {
  const server = http.createServer((request, response) => {
    const url = new URL(request.url, `http://${request.headers.host}`);
    if (url.pathname !== '/callback') return response.end('The client has the response.');
    server.emit('callback', url);
    response.writeHead(303, { location: `http://localhost:${url.port}/home` }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return { server, redirect_uri: `http://127.0.0.1:${server.address().port}/callback` };
}

test('openid-client signs a user in, refreshes, introspects and revokes', NEEDS_BROWSER, async (t) => {
  const { url, api, alice, errors, check } = await start(t);
  const { page } = alice;
  const { server, redirect_uri } = await clientSite(t);
  await api('POST', '/orgs?sudo=alice', { username: 'space' });

  await page.goto('/user/settings/oauth');
  await alice.submit('Sign in', SIGN_IN);
  await alice.follow('New application');
  await check('oauth-new');
  await alice.submit('Register application', { Name: 'Builds <img src=x onerror=alert(1)>', 'Redirect URIs': redirect_uri });
  const [id, secret] = [await alice.field('Client ID').inputValue(), await alice.field('Client secret').inputValue()];
  await check('oauth-application');
  const execute = [client.allowInsecureRequests, client.enableNonRepudiationChecks];
  const config = await client.discovery(new URL(url), id, undefined, client.ClientSecretBasic(secret), { execute, timeout: 120 });

  async function authorize(interact) {
    const checks = { pkceCodeVerifier: client.randomPKCECodeVerifier(), expectedState: client.randomState(), expectedNonce: client.randomNonce(), maxAge: 3600 };
    const callback = once(server, 'callback');
    const address = client.buildAuthorizationUrl(config, {
      redirect_uri,
      scope: 'openid profile email groups write:repository read:package',
      code_challenge: await client.calculatePKCECodeChallenge(checks.pkceCodeVerifier),
      code_challenge_method: 'S256',
      state: checks.expectedState,
      nonce: checks.expectedNonce,
      max_age: '3600',
    });
    await page.goto(address.href);
    await interact();
    await alice.sees('The client has the response.');
    return client.authorizationCodeGrant(config, (await callback)[0], checks);
  }
  const status = async ({ access_token }, route = '/repos/alice/notes') =>
    (await fetch(`${url}/api/v1${route}`, { headers: { authorization: `Bearer ${access_token}` } })).status;

  await assert.rejects(authorize(() => alice.press('Deny')), { error: 'access_denied' });
  const first = await authorize(async () => (await check('oauth-consent'), alice.press('Authorise')));
  const { sub, preferred_username, email, email_verified, groups } = first.claims();
  assert.deepEqual([preferred_username, email, email_verified, groups.sort()], ['alice', 'alice@example.org', true, ['space', 'space:owners']]);
  assert.equal((await client.fetchUserInfo(config, first.access_token, sub)).email, email);
  assert.deepEqual([await status(first), await status(first, '/user')], [200, 403]);
  const runnerToken = new URL(`${url}/api/v1/repos/alice/notes/actions/runners/registration-token`);
  assert.match(await (await client.fetchProtectedResource(config, first.access_token, runnerToken, 'POST')).text(), /may not manage credentials/);

  const file = `${url}/api/packages/alice/maven/org/example/tool/1.0/tool-1.0.jar`;
  const put = (authorization) => fetch(file, { method: 'PUT', body: 'content', headers: { authorization } });
  assert.equal((await put(`Basic ${btoa(`alice:${PASSWORD}`)}`)).status, 201);
  assert.equal((await put(`Bearer ${first.access_token}`)).status, 403);
  assert.equal(await (await client.fetchProtectedResource(config, first.access_token, new URL(file), 'GET')).text(), 'content');

  const second = await client.refreshTokenGrant(config, first.refresh_token);
  assert.equal((await client.tokenIntrospection(config, second.access_token)).username, 'alice');
  await client.tokenRevocation(config, second.refresh_token);
  assert.equal(await status(second), 401);

  // With the grant, there is no question: neither with a session, nor after the sign-in form.
  await authorize(() => {});
  await page.context().clearCookies();
  const third = await authorize(() => alice.submit('Sign in', SIGN_IN));
  await page.goto('/user/settings/oauth');
  await check('oauth-settings');
  await alice.press('Revoke Builds');
  await alice.press('Revoke access');
  await alice.sees('access was revoked');
  await assert.rejects(client.refreshTokenGrant(config, third.refresh_token), { error: 'invalid_grant' });
  assert.deepEqual(errors, []);
});

test('git clones through git-credential-oauth', NEEDS_HELPER, async (t) => {
  const { url, directory, git, alice, errors, check } = await start(t);
  const settings = {
    helper: 'oauth',
    oauthClientId: 'a4792ccc-144e-407e-86c9-5e7d8d9c3269',
    oauthScopes: 'write:repository',
    oauthAuthURL: '/login/oauth/authorize',
    oauthTokenURL: '/login/oauth/access_token',
  };
  for (const [name, value] of Object.entries(settings)) git('.', 'config', '--global', `credential.${url}.${name}`, value);
  // The helper prints the address, and would open it in the desktop's browser.
  for (const name of ['open', 'xdg-open']) fs.writeFileSync(`${directory}/${name}`, '#!/bin/sh\n', { mode: 0o755 });
  const env = { PATH: `${directory}:${process.env.PATH}`, HOME: directory, GIT_CONFIG_NOSYSTEM: '1', GIT_TERMINAL_PROMPT: '0' };
  const clone = spawn('git', ['clone', `${url}/alice/notes.git`], { cwd: directory, env });
  t.after(() => clone.kill());
  const exited = once(clone, 'exit');
  let output = '';
  const address = await new Promise((resolve, reject) => {
    clone.stderr.on('data', (chunk) => {
      const found = (output += chunk).match(/(http\S+authorize\?\S+)\n/);
      if (found) resolve(found[1]);
    });
    exited.then(() => reject(new Error(output)));
  });
  await alice.page.goto(address);
  await alice.submit('Sign in', SIGN_IN);
  await alice.sees('write:repository');
  assert.equal(await alice.page.getByText('write:package').count(), 0);
  await check('oauth-consent-git');
  await alice.press('Authorise');
  assert.equal((await exited)[0], 0, output);
  assert.ok(fs.existsSync(`${directory}/notes/README.md`));
  // The helper exits once it has the code, so its own page may fail to load an icon.
  assert.deepEqual(errors.filter((error) => error.startsWith(url)), []);
});

test('a passkey is added, signs in without a name, and is removed', NEEDS_BROWSER, async (t) => {
  const { alice, errors, check } = await start(t);
  const { page } = alice;
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('WebAuthn.enable');
  const options = { protocol: 'ctap2', transport: 'internal', hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
  const { authenticatorId } = await devtools.send('WebAuthn.addVirtualAuthenticator', { options });
  const verifyUser = (isUserVerified) => devtools.send('WebAuthn.setUserVerified', { authenticatorId, isUserVerified });
  const add = (Name) => alice.submit('Add a passkey', { Name, 'Your password': PASSWORD });

  await page.goto('/user/settings/passkeys');
  await alice.submit('Sign in', SIGN_IN);
  await add('Work laptop');
  await alice.sees('The passkey was added.');
  await check('passkeys');
  await add('The same device');
  await alice.sees('This device already has a passkey');
  await check('passkeys-add');

  await page.context().clearCookies();
  await page.goto('/user/settings/passkeys');
  await check('passkeys-login');
  await verifyUser(false);
  await alice.follow('Sign in with a passkey');
  await alice.sees('cancelled or has timed out');
  await check('passkeys-sign-in');
  await verifyUser(true);
  await alice.press('Use a passkey');
  await alice.sees('Last used');

  await alice.press('Remove Work laptop');
  await alice.press('Remove passkey');
  await alice.sees('No passkeys yet');
  await page.context().clearCookies();
  await page.goto('/login');
  await alice.follow('Sign in with a passkey');
  await alice.sees('not registered here');
  assert.deepEqual(errors, []);
});
