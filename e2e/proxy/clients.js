// For each client: `release` puts a version of a library on the upstream, and `build` uses that version through
// `registry` and returns the version that the result reports. Retries are switched off where the client has a setting.
// Without a version, `build` asks for a range. `advised` names the library in an advisory, and `refusal` matches the
// error of a client that does not print the firewall's reason. `index` returns the address that lists the versions.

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
  index: (registry) => `${registry}/org/example/lib/maven-metadata.xml`,
  advised: { ecosystem: 'Maven', name: 'org.example:lib' },
  release(context) {
    const plugins = process.env.E2E_MAVEN_PLUGINS;
    for (const name of fs.readdirSync(plugins, { recursive: true }).filter((it) => /\.(jar|pom|sha1)$/.test(it))) {
      context.upstream.put(`/${name}`, fs.readFileSync(path.join(plugins, name)));
    }
    return releaseJar(context);
  },
  build({ work, registry, version = '[1.0,2.0)' }) {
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
  index: (registry) => `${registry}/org/example/lib/maven-metadata.xml`,
  advised: { ecosystem: 'Maven', name: 'org.example:lib' },
  release: releaseJar,
  build({ work, registry, version = '[1.0,2.0)' }) {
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
  index: (registry) => `${registry}/lib`,
  advised: { ecosystem: 'npm', name: 'lib' },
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
    work.write({ 'package.json': JSON.stringify({ dependencies: { lib: version ?? '^1' } }) });
    return work.run(`npm install --registry ${registry}/ --fetch-retries 0 --no-update-notifier
      node -p "require('lib/package.json').version"`);
  },
};

export const uv = {
  type: 'pypi',
  index: (registry) => `${registry}/simple/lib/`,
  advised: { ecosystem: 'PyPI', name: 'lib' },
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
    work.write({ 'pyproject.toml': `[project]\nname = "app"\nversion = "1"\ndependencies = ["lib==${version ?? '1.*'}"]\n` });
    return work.run(`UV_HTTP_RETRIES=0 uv run --no-config --no-python-downloads --default-index ${registry}/simple python -c 'import lib'`);
  },
};

export const pip = {
  ...uv,
  build({ work, registry, version = '1.*' }) {
    return work.run(`pip3 install -q --isolated --disable-pip-version-check --retries 0 --target site --index-url ${registry}/simple 'lib==${version}'
      PYTHONPATH=site python3 -c 'import lib'`);
  },
};

export const go = {
  type: 'go',
  index: (registry) => `${registry}/example.org/lib/@v/list`,
  advised: { ecosystem: 'Go', name: 'example.org/lib' },
  async release({ upstream, work, version, releases }) {
    const [root, stem, module] = [`example.org/lib@v${version}`, `/example.org/lib/@v/v${version}`, 'module example.org/lib\n'];
    work.write({ [`${root}/go.mod`]: module, [`${root}/lib.go`]: `package lib\nconst Version = "${version}"`, [`${root}/padding`]: padding() });
    await work.run(`python3 -c 'import sys, zipfile; z = zipfile.ZipFile("lib.zip", "w"); [*map(z.write, sys.argv[1:])]; z.close()' ${root}/*`);
    upstream.putPackage(`${stem}.zip`, work.read('lib.zip'));
    upstream.put(`${stem}.mod`, module);
    upstream.put(`${stem}.info`, JSON.stringify({ Version: `v${version}`, Time: '2024-01-01T00:00:00Z' }));
    releases.push(`v${version}\n`);
    upstream.put('/example.org/lib/@v/list', releases.join(''));
  },
  build({ work, registry, version = '1' }) {
    work.write({ 'app/go.mod': 'module app\n' });
    return work.run(`cd app; export GOPROXY=${registry} GOSUMDB=off GOFLAGS=-modcacherw
      go get example.org/lib@v${version}; go build example.org/lib; go list -m -f '{{slice .Version 1}}' example.org/lib`);
  },
};

/** A version that its upstream has removed counts as yanked, so Cargo needs the lockfile of the earlier build. */
const cargoLocks = new Map();

export const cargo = {
  type: 'cargo',
  index: (registry) => `${registry}/3/l/lib`,
  advised: { ecosystem: 'crates.io', name: 'lib' },
  refusal: /1\.2\.0 is yanked/,
  async release({ upstream, work, version, releases }) {
    const root = `lib-${version}`;
    work.write({
      [`${root}/Cargo.toml`]: `[package]\nname = "lib"\nversion = "${version}"\n`,
      [`${root}/src/lib.rs`]: `pub const VERSION: &str = "${version}";`,
      [`${root}/padding`]: padding(),
    });
    await work.run(`tar czf lib.crate ${root}`);
    upstream.putPackage(`/files/lib/${version}/download`, work.read('lib.crate'));
    releases.push(JSON.stringify({ name: 'lib', vers: version, deps: [], features: {}, cksum: hash('sha256', work.read('lib.crate')), yanked: false }));
    upstream.put('/config.json', JSON.stringify({ dl: `${upstream.url}/files` }));
    upstream.put('/3/l/lib', releases.join('\n'));
  },
  async build({ work, registry, version }) {
    work.write({
      ...cargoLocks.get(version),
      '.cargo/config.toml': `net.retry = 0\nsource.crates-io.replace-with = "all"\nregistries.all.index = "sparse+${registry}/"\n`,
      'Cargo.toml': `[package]\nname = "app"\nedition = "2021"\n[dependencies]\nlib = "=${version ?? 1}"\n`,
      'src/main.rs': 'fn main() { println!("{}", lib::VERSION) }',
    });
    const built = await work.run('cargo run -q');
    if (version) cargoLocks.set(version, { 'Cargo.lock': work.read('Cargo.lock') });
    return built;
  },
};

/** apt has a root directory of its own, and the package is unpacked there. */
export const apt = {
  type: 'debian',
  index: (registry) => `${registry}/dists/stable/InRelease`,
  advised: { ecosystem: 'Debian:12', name: 'lib' },
  distribution: 'debian 12',
  refusal: /Version '1\.2\.0' for 'lib' was not found/,
  async createKey(signer) {
    await signer.run("gpg --batch --passphrase '' --quick-generate-key upstream rsa2048 sign; gpg --armor --export >key; gpgconf --kill gpg-agent");
    return signer.read('key').toString();
  },
  async release({ upstream, work, signer, version, releases }) {
    const control = `Package: lib\nVersion: ${version}\nArchitecture: amd64\nMaintainer: upstream\nDescription: a library\n`;
    work.write({ 'lib/DEBIAN/control': control, 'lib/version': version, 'lib/padding': padding() });
    await work.run('dpkg-deb -Zgzip --build lib');
    const [file, bytes] = [`pool/main/l/lib/lib_${version}_amd64.deb`, work.read('lib.deb')];
    upstream.putPackage(`/${file}`, bytes);
    releases.push(`${control}Filename: ${file}\nSize: ${bytes.length}\nSHA256: ${hash('sha256', bytes)}\n`);
    const [name, index] = ['main/binary-amd64/Packages.gz', gzipSync(releases.join('\n'))];
    upstream.put(`/dists/stable/${name}`, index);
    const fields = `Suite: stable\nDate: ${new Date().toUTCString()}\nArchitectures: amd64\nComponents: main\n`;
    signer.write({ Release: `${fields}SHA256:\n ${hash('sha256', index)} ${index.length} ${name}\n` });
    await signer.run('gpg --clearsign <Release >InRelease; gpgconf --kill gpg-agent');
    upstream.put('/dists/stable/InRelease', signer.read('InRelease'));
  },
  build({ work, registry, version }) {
    work.write({
      'apt.conf': `Dir "${work.directory}"; APT::Architecture "amd64"; APT::Sandbox::User "root"; Acquire::Retries "0";\n`,
      'etc/apt/sources.list': `deb [signed-by=${work.directory}/key.asc] ${registry} stable main\n`,
      'var/lib/dpkg/status': '',
    });
    return work.run(`export APT_CONFIG=apt.conf; mkdir -p var/lib/apt/lists/partial var/cache/apt; curl -fsSo key.asc ${registry}/repository.key
      apt-get update --error-on=any; apt-get download lib${version ? `=${version}` : ''}; dpkg-deb -x lib_*.deb lib; cat lib/version`);
  },
};

export const helm = {
  type: 'helm',
  index: (registry) => `${registry}/index.yaml`,
  lacksFirewall: true,
  async release({ upstream, work, version, releases }) {
    const [chart, file] = [{ apiVersion: 'v2', name: 'lib', version }, `lib-${version}.tgz`];
    work.write({ 'lib/Chart.yaml': JSON.stringify(chart), 'lib/version': version, 'lib/padding': padding() });
    await work.run(`tar czf ${file} lib`);
    upstream.putPackage(`/${file}`, work.read(file));
    releases.push({ ...chart, urls: [file], digest: hash('sha256', work.read(file)) });
    upstream.put('/index.yaml', JSON.stringify({ apiVersion: 'v1', entries: { lib: releases } }));
  },
  build({ work, registry, version = '^1' }) {
    return work.run(`helm pull lib --repo ${registry} --version '${version}' --untar >&2; cat lib/version`);
  },
};

const imageName = (registry, version = 'stable') => `${registry.replace('http://', '').replace('/api/registries', '')}/team/lib:${version}`;

/** A daemon of its own pulls and unpacks the image. */
export const containerd = {
  type: 'container',
  index: (registry) => `${registry.replace('/api/registries', '/v2')}/team/lib/manifests/stable`,
  async release({ upstream, work, version, license }) {
    const digest = (bytes) => `sha256:${hash('sha256', bytes)}`;
    const describe = (kind, bytes) => ({ mediaType: `application/vnd.oci.image.${kind}`, digest: digest(bytes), size: bytes.length });
    work.write({ version, padding: padding() });
    await work.run('tar cf layer.tar version padding');
    const layer = gzipSync(work.read('layer.tar'));
    const rootfs = { type: 'layers', diff_ids: [digest(work.read('layer.tar'))] };
    const config = JSON.stringify({ os: 'linux', architecture: 'amd64', rootfs, config: { Labels: { 'org.opencontainers.image.licenses': license } } });
    const mediaType = 'application/vnd.oci.image.manifest.v1+json';
    const layers = [describe('layer.v1.tar+gzip', layer)];
    const manifest = JSON.stringify({ schemaVersion: 2, mediaType, config: describe('config.v1+json', config), layers });
    upstream.putPackage(`/v2/team/lib/blobs/${digest(layer)}`, layer);
    upstream.put(`/v2/team/lib/blobs/${digest(config)}`, config);
    for (const reference of [version, 'stable', digest(manifest)]) {
      upstream.put(`/v2/team/lib/manifests/${reference}`, manifest, { 'content-type': mediaType, 'docker-content-digest': digest(manifest) });
    }
  },
  build({ work, registry, version }) {
    const image = imageName(registry, version);
    work.write({ 'config.toml': 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n' });
    return work.run(`containerd --config config.toml --root "$PWD/root" --state "$PWD/state" --address "$PWD/socket" --log-level error &
      trap "kill $!; wait" EXIT
      ctr --address "$PWD/socket" --connect-timeout 60s images pull --plain-http --platform linux/amd64 --snapshotter native ${image} >/dev/null
      cat root/*.native/snapshots/*/version`);
  },
};

export const skopeo = {
  type: 'container',
  index: containerd.index,
  release: containerd.release,
  build({ work, registry, version }) {
    return work.run(`skopeo --insecure-policy copy -q --src-tls-verify=false docker://${imageName(registry, version)} dir:image
      tar xzOf "$(ls -S image/* | head -1)" version`);
  },
};
