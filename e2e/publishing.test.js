// Proxies, an alias and a trusted publisher are set up in the browser, and npm then publishes without a stored token.

import assert from 'node:assert/strict';
import { generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { startUpstream } from './proxy/upstream.js';
import { workspace } from './proxy/workspace.js';
import { serve } from './server.js';

/** Starts an OpenID issuer whose `idToken` signs claims. */
async function startIssuer(t) {
  const { url, put } = await startUpstream(t);
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const header = { alg: 'RS256', kid: 'one' };
  put('/.well-known/openid-configuration', JSON.stringify({ issuer: url, jwks_uri: `${url}/keys` }));
  put('/keys', JSON.stringify({ keys: [{ ...publicKey.export({ format: 'jwk' }), ...header }] }));
  function idToken(claims) {
    const iat = Math.floor(Date.now() / 1000);
    const parts = [header, { iss: url, iat, exp: iat + 600, jti: randomUUID(), ...claims }];
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    return `${signed}.${sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`;
  }
  return { url, idToken };
}

test('a registry is set up for builds', NEEDS_BROWSER, async (t) => {
  const { url, password, api } = await serve(t, { DEVFLOW_OUTBOUND__ALLOW: '127.0.0.1/32' });
  const { people: [admin] } = await launch(t, url, 1);
  const work = workspace(t);
  async function submit(path, button, fields, result) {
    await admin.page.goto(path);
    if (fields.Issuer) await admin.page.locator('[name=publish][type=checkbox]').check();
    await admin.submit(button, fields);
    await admin.page.locator('main').filter({ hasText: result }).waitFor();
    assert.deepEqual(await inspect(admin.page, `publishing-${path.split('/').at(-1)}`), []);
  }
  await admin.page.goto('/login');
  await admin.submit('Sign in', { 'User name': 'admin', Password: password });
  await submit('/-/admin/settings/general', 'Save', { Address: url }, /saved/);
  const { sha1: token } = await api('POST', '/users/admin/tokens', { name: 'setup', scopes: ['write:package', 'write:user'] });

  await t.test('the button creates the proxies, and the command finds them', async () => {
    await submit('/admin/-/registries/-/proxies', 'Create the proxies', {}, /GOPROXY/);
    work.write({ token });
    await work.run(`${process.env.E2E_DEVFLOW} proxy --url ${url} --token-file token >printed`);
    assert.equal(work.read('printed').toString().match(/^\w+ \(private\): /gm).length, 6);
    assert.equal((await api('GET', '/registry/registries/admin')).length, 12);
  });

  await t.test('npm exchanges an ID token, and an alias serves the package', async (step) => {
    if ((await work.run('npm --version')).localeCompare('11.5.1', 'en', { numeric: true }) < 0) return step.skip('needs npm 11.5.1');
    const issuer = await startIssuer(t);
    await submit('/admin/-/trusted-publishers', 'Add', { Issuer: issuer.url, Claims: 'project_path=acme/app', Packages: 'npm/@acme/*' }, issuer.url);
    work.write({ 'lib/package.json': JSON.stringify({ name: '@acme/lib', version: '1.0.0' }) });
    const publish = (project) => work.run(`export GITLAB_CI=true NPM_ID_TOKEN=${issuer.idToken({ aud: 'npm:127.0.0.1', project_path: project })}
      cd lib; npm publish --loglevel verbose --registry ${url}/api/packages/admin/npm/`);
    await assert.rejects(publish('acme/other'), /ENEEDAUTH/);
    assert.equal(await publish('acme/app'), '+ @acme/lib@1.0.0');

    const alias = { 'Repository at the former server': 'former', 'Registry here': '/api/packages/admin/npm' };
    await submit('/-/admin/registry-aliases', 'Add', alias, alias['Registry here']);
    const access = `--no-update-notifier --${url.replace('http:', '')}/:_authToken=${token}`;
    assert.equal(await work.run(`npm pack ${access} ${url}/repository/former/@acme/lib/-/lib-1.0.0.tgz`), 'acme-lib-1.0.0.tgz');
  });
});
