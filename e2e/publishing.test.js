// Proxies, an alias and a trusted publisher are set up in the browser, and npm, uv and twine then publish without a stored token.

import assert from 'node:assert/strict';
import { createHash, generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import test from 'node:test';

import { NEEDS_BROWSER, launch } from './browser.js';
import { inspect } from './pages.js';
import { startUpstream } from './proxy/upstream.js';
import { workspace } from './proxy/workspace.js';
import { serve } from './server.js';

/** The directory with uv and twine. */
const PYTHON_CLIENTS = process.env.E2E_PYTHON_CLIENTS;
const NEEDS_PYTHON_CLIENTS = { skip: !PYTHON_CLIENTS && 'E2E_PYTHON_CLIENTS is not set' };

/** Starts an OpenID issuer whose `idToken` signs claims, and whose `githubJob` returns the variables of such a job. */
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
  function githubJob(claims) {
    put('/token', JSON.stringify({ value: idToken(claims) }), { 'content-type': 'application/json' });
    return `export GITHUB_ACTIONS=true ACTIONS_ID_TOKEN_REQUEST_URL='${url}/token?v=1' ACTIONS_ID_TOKEN_REQUEST_TOKEN=job`;
  }
  return { url, idToken, githubJob };
}

/** Starts a proxy with TLS, which uv needs for the exchange. Its certificate is `tls.crt` in the workspace. */
async function startTlsProxy(t, work, target) {
  await work.run(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=forge -keyout tls.key -out tls.crt \
    -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE`);
  const server = https.createServer({ key: work.read('tls.key'), cert: work.read('tls.crt') }, (request, response) => {
    const relay = (reply) => reply.pipe(response.writeHead(reply.statusCode, reply.headers));
    request.pipe(http.request(target + request.url, { method: request.method, headers: request.headers }, relay));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `https://127.0.0.1:${server.address().port}`;
}

/** Builds the only wheel in `dist`, of the project `my_tool`. */
function buildWheel(work, version) {
  const info = `my_tool-${version}.dist-info`;
  work.write({ [`${info}/METADATA`]: `Metadata-Version: 2.1\nName: my_tool\nVersion: ${version}\n`, [`${info}/WHEEL`]: 'Wheel-Version: 1.0\n' });
  return work.run(`rm -rf dist; mkdir dist; python3 -m zipfile -c dist/my_tool-${version}-py3-none-any.whl ${info}`);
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
    const publish = (project, option = '--registry') => work.run(`export GITLAB_CI=true NPM_ID_TOKEN=${issuer.idToken({ aud: 'npm:127.0.0.1', project_path: project })}
      cd lib; npm publish --loglevel verbose ${option}=${url}/api/packages/admin/npm/`);
    await assert.rejects(publish('acme/other'), /ENEEDAUTH/);
    await assert.rejects(publish('acme/app', '--@acme:registry'), /only if --registry or publishConfig/);
    assert.equal(await publish('acme/app'), '+ @acme/lib@1.0.0');

    const alias = { 'Repository at the former server': 'former', 'Registry here': '/api/packages/admin/npm' };
    await submit('/-/admin/registry-aliases', 'Add', alias, alias['Registry here']);
    const access = `--no-update-notifier --${url.replace('http:', '')}/:_authToken=${token}`;
    assert.equal(await work.run(`npm pack ${access} ${url}/repository/former/@acme/lib/-/lib-1.0.0.tgz`), 'acme-lib-1.0.0.tgz');
  });

  await t.test('uv exchanges an ID token and burns the result, and twine follows the manual', NEEDS_PYTHON_CLIENTS, async () => {
    const [issuer, site] = [await startIssuer(t), await startTlsProxy(t, work, url)];
    const claims = { repository: 'acme/app', environment: 'release' };
    await api('POST', '/registry/trusted-publishers/admin', { issuer: issuer.url, claims, packages: ['pypi/my_tool'], publish: true });
    const job = (environment, script) => work.run(`${issuer.githubJob({ ...claims, aud: url, environment })}
      export PATH=${PYTHON_CLIENTS}:$PATH SSL_CERT_FILE=$HOME/tls.crt; ${script}`);

    const uv = `uv publish --trusted-publishing always --publish-url ${site}/api/packages/admin/pypi`;
    await buildWheel(work, '1.0');
    await assert.rejects(job('staging', uv), /does not accept its claim .*environment/);
    await job('Release', `${uv} >uv.log 2>&1`);
    const output = work.read('uv.log').toString();
    assert.doesNotMatch(output, /warning/);
    // On GitHub, uv prints the token for the runner to hide.
    const [, burned] = output.match(/::add-mask::(dft_\w+)/);
    assert.equal((await fetch(`${url}/api/packages/admin/pypi/simple/`, { headers: { authorization: `Bearer ${burned}` } })).status, 401);

    const manual = fs.readFileSync(new URL('../docs/packages/trusted-publishing.md', import.meta.url), 'utf8');
    const twine = manual.split('```').find((block) => block.startsWith('sh\n') && block.includes('twine upload'));
    await buildWheel(work, '2.0');
    await job('release', twine.slice('sh\n'.length).replaceAll('https://code.example.org', url).replaceAll('acme', 'admin'));
    const versions = await api('GET', '/packages/admin/pypi/my-tool');
    assert.deepEqual(versions.map((it) => it.version).sort(), ['1.0', '2.0']);
  });

  await t.test('a phone shows a tag in one line, and its buttons', async () => {
    const send = async (method, path, body) => {
      const headers = { authorization: `Basic ${btoa(`admin:${token}`)}`, 'content-type': 'application/vnd.oci.image.manifest.v1+json' };
      assert.equal((await fetch(`${url}/v2/admin/app/${path}`, { method, headers, body })).status, 201);
    };
    const config = { mediaType: 'application/vnd.oci.image.config.v1+json', size: 2, digest: `sha256:${createHash('sha256').update('{}').digest('hex')}` };
    await send('POST', `blobs/uploads/?digest=${config.digest}`, '{}');
    await send('PUT', 'manifests/latest', JSON.stringify({ schemaVersion: 2, config, layers: [] }));
    await admin.page.goto('/admin/-/packages/container/app');
    assert.deepEqual(await inspect(admin.page, 'publishing-image'), []);
    await admin.page.setViewportSize({ width: 360, height: 640 });
    const table = admin.page.locator('.scroll').filter({ hasText: 'Delete' });
    assert.equal(await table.evaluate((it) => it.scrollWidth - it.clientWidth), 0);
    assert.equal(await table.getByRole('link', { name: 'latest', exact: true }).evaluate((it) => it.getClientRects().length), 1);
  });
});
