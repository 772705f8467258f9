// For each client: `release` puts a version of a library on the upstream, and `build` uses that version through
// `registry` and returns the version that the result reports. Retries are switched off where the client has a setting.

import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';

const hash = (algorithm, bytes, encoding = 'hex') => createHash(algorithm).update(bytes).digest(encoding);
const padding = () => randomBytes(4 << 20);
const JSON_TYPE = { 'content-type': 'application/json' };

const APP = { 'src/main/java/App.java': 'class App { public static void main(String[] a) { System.out.println(Lib.VERSION); } }' };
const coordinates = (name, version) => `<groupId>org.example</groupId><artifactId>${name}</artifactId><version>${version}</version>`;
const pom = (content) => `<project><modelVersion>4.0.0</modelVersion>${content}</project>`;

async function releaseJar({ upstream, work, version, releases }) {
  work.write({ 'Lib.java': `class Lib { static final String VERSION = "${version}"; }`, padding: padding() });
  await work.run('javac --release 17 Lib.java; python3 -m zipfile -c lib.jar Lib.class padding');
  const stem = `/org/example/lib/${version}/lib-${version}`;
  upstream.putPackage(`${stem}.jar`, work.read('lib.jar'));
  upstream.put(`${stem}.jar.sha1`, hash('sha1', work.read('lib.jar')));
  const project = pom(coordinates('lib', version));
  upstream.put(`${stem}.pom`, project);
  upstream.put(`${stem}.pom.sha1`, hash('sha1', project));
  releases.push(`<version>${version}</version>`);
  const versioning = `<versioning><versions>${releases.join('')}</versions></versioning>`;
  upstream.put('/org/example/lib/maven-metadata.xml', `<metadata>${coordinates('lib', version)}${versioning}</metadata>`);
}

/** Maven's compiler plugin and its dependencies come through the registry too. */
export const maven = {
  type: 'maven',
  release(context) {
    const plugins = process.env.E2E_MAVEN_PLUGINS;
    for (const name of fs.readdirSync(plugins, { recursive: true }).filter((it) => /\.(jar|pom|sha1)$/.test(it))) {
      context.upstream.put(`/${name}`, fs.readFileSync(path.join(plugins, name)));
    }
    return releaseJar(context);
  },
  build({ work, registry, version }) {
    work.write({
      ...APP,
      'pom.xml': pom(`${coordinates('app', 1)}<dependencies><dependency>${coordinates('lib', version)}</dependency></dependencies>`),
      'settings.xml': `<settings><mirrors><mirror><id>all</id><mirrorOf>*</mirrorOf><url>${registry}</url></mirror></mirrors></settings>`,
    });
    return work.run(`mvn -B -q --strict-checksums -gs settings.xml -Daether.connector.http.retryHandler.count=0 \
        -Dmaven.compiler.release=17 org.apache.maven.plugins:maven-compiler-plugin:3.13.0:compile
      java -cp target/classes App`);
  },
};

export const gradle = {
  type: 'maven',
  release: releaseJar,
  build({ work, registry, version }) {
    work.write({
      ...APP,
      'build.gradle': `plugins { id 'java' }
        repositories { maven { url = '${registry}'; allowInsecureProtocol = true } }
        dependencies { implementation 'org.example:lib:${version}' }`,
    });
    return work.run(`gradle -q --no-daemon -Dorg.gradle.internal.repository.max.tentatives=1 compileJava
      java -cp build/classes/java/main App`);
  },
};

export const npm = {
  type: 'npm',
  async release({ upstream, work, version, releases }) {
    const manifest = { name: 'lib', version };
    work.write({ 'package/package.json': JSON.stringify(manifest), 'package/padding': padding() });
    await work.run('tar czf lib.tgz package');
    const [file, bytes] = [`/lib/-/lib-${version}.tgz`, work.read('lib.tgz')];
    upstream.putPackage(file, bytes);
    releases.push([version, { ...manifest, dist: { tarball: upstream.url + file, integrity: `sha512-${hash('sha512', bytes, 'base64')}` } }]);
    upstream.put('/lib', JSON.stringify({ name: 'lib', 'dist-tags': { latest: version }, versions: Object.fromEntries(releases) }), JSON_TYPE);
  },
  build({ work, registry, version }) {
    work.write({ 'package.json': JSON.stringify({ dependencies: { lib: version } }) });
    return work.run(`npm install --registry ${registry}/ --fetch-retries 0 --no-update-notifier
      node -p "require('lib/package.json').version"`);
  },
};

export const uv = {
  type: 'pypi',
  upstreamPath: '/simple',
  async release({ upstream, work, version, releases }) {
    const [info, file] = [`lib-${version}.dist-info`, `lib-${version}-py3-none-any.whl`];
    work.write({
      'lib/__init__.py': `print('${version}')`,
      'lib/padding': padding(),
      [`${info}/METADATA`]: `Metadata-Version: 2.1\nName: lib\nVersion: ${version}\n`,
      [`${info}/WHEEL`]: 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n',
      [`${info}/RECORD`]: '',
    });
    await work.run(`python3 -m zipfile -c ${file} lib ${info}`);
    upstream.putPackage(`/files/${file}`, work.read(file));
    releases.push(`<a href="/files/${file}#sha256=${hash('sha256', work.read(file))}">${file}</a>`);
    upstream.put('/simple/lib/', `<html><body>${releases.join('')}</body></html>`, { 'content-type': 'text/html' });
  },
  build({ work, registry, version }) {
    work.write({ 'pyproject.toml': `[project]\nname = "app"\nversion = "1"\ndependencies = ["lib==${version}"]\n` });
    return work.run(`UV_HTTP_RETRIES=0 uv run --no-config --no-python-downloads --default-index ${registry}/simple python -c 'import lib'`);
  },
};

/** A daemon of its own pulls and unpacks the image. */
export const containerd = {
  type: 'container',
  async release({ upstream, work, version }) {
    const digest = (bytes) => `sha256:${hash('sha256', bytes)}`;
    const describe = (kind, bytes) => ({ mediaType: `application/vnd.oci.image.${kind}`, digest: digest(bytes), size: bytes.length });
    work.write({ version, padding: padding() });
    await work.run('tar cf layer.tar version padding');
    const layer = gzipSync(work.read('layer.tar'));
    const config = JSON.stringify({ os: 'linux', architecture: 'amd64', rootfs: { type: 'layers', diff_ids: [digest(work.read('layer.tar'))] } });
    const mediaType = 'application/vnd.oci.image.manifest.v1+json';
    const layers = [describe('layer.v1.tar+gzip', layer)];
    const manifest = JSON.stringify({ schemaVersion: 2, mediaType, config: describe('config.v1+json', config), layers });
    upstream.putPackage(`/v2/team/lib/blobs/${digest(layer)}`, layer);
    upstream.put(`/v2/team/lib/blobs/${digest(config)}`, config);
    for (const reference of [version, digest(manifest)]) {
      upstream.put(`/v2/team/lib/manifests/${reference}`, manifest, { 'content-type': mediaType, 'docker-content-digest': digest(manifest) });
    }
  },
  build({ work, registry, version }) {
    const image = `${registry.replace('http://', '').replace('/api/registries', '')}/team/lib:${version}`;
    work.write({ 'config.toml': 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n' });
    return work.run(`containerd --config config.toml --root "$PWD/root" --state "$PWD/state" --address "$PWD/socket" --log-level error &
      trap "kill $!; wait" EXIT
      ctr --address "$PWD/socket" --connect-timeout 60s images pull --plain-http --platform linux/amd64 --snapshotter native ${image} >/dev/null
      cat root/*.native/snapshots/*/version`);
  },
};
