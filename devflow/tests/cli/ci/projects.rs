//! Projects that are tested, cached, archived and published with their own tools.

use std::process::Command;

use jepsen::harness::ADMINISTRATOR;

use super::Forge;

const WORKFLOW: &str = "
on: push
jobs:
  test:
    runs-on: ubuntu-latest
    strategy: {matrix: {flavour: [plain, fancy]}}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/cache@v4
        with: {path: out, key: '${{ matrix.flavour }}-${{ hashFiles(''MANIFEST'') }}'}
      - run: BUILD
      - uses: actions/upload-artifact@v4
        with: {name: '${{ matrix.flavour }}', path: 'ARTIFACT', if-no-files-found: error}
  publish:
    needs: test
    runs-on: ubuntu-latest
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/cache/restore@v4
        with: {path: out, key: 'plain-${{ hashFiles(''MANIFEST'') }}', fail-on-cache-miss: true}
      - uses: actions/download-artifact@v5
        with: {name: plain, path: dist}
      - uses: devflow/registry-publish@v1
        with: {type: TYPE}
";

/// Runs the workflow on files of which the first is the manifest, if `probe` finds the tools.
#[expect(clippy::print_stdout, reason = "it reports a skipped test")]
fn publish(kind: &str, probe: &str, files: &[(&str, &str)], build: &str, artifact: &str) {
    if !Command::new("sh")
        .args(["-c", probe])
        .output()
        .unwrap()
        .status
        .success()
    {
        return println!("SKIPPED: `{probe}` fails");
    }
    let forge = Forge::start("");
    let token = forge.call("POST", "actions/runners/registration-token", None);
    let (url, token) = (&forge.url, token["token"].as_str().unwrap());
    let line =
        format!("runner --url {url} --token {token} --data @/runner --labels ubuntu-latest:host");
    let _runner = forge.sandbox.start(&line, &[], 0);
    let names = [
        ("MANIFEST", files[0].0),
        ("BUILD", build),
        ("ARTIFACT", artifact),
        ("TYPE", kind),
    ];
    let workflow = names
        .iter()
        .fold(WORKFLOW.to_owned(), |text, (name, value)| {
            text.replace(name, value)
        });
    let more = [
        (".gitignore", "out\ndist\nCargo.lock\n"),
        (".github/workflows/ci.yml", &*workflow),
    ];
    let run = forge.push(&[files, &more].concat());
    forge.expect(&run, "success");
    assert_eq!(
        forge.call("GET", &format!("{run}/artifacts"), None)["total_count"],
        2
    );
    let package = forge.http.call(
        "GET",
        &format!("/api/v1/packages/{ADMINISTRATOR}/{kind}/app/1.0.0"),
        None,
    );
    assert_eq!(package.unwrap()["repository"]["name"], "app");
}

#[test]
#[ignore = "long: a real toolchain"]
fn a_node_project_is_tested_and_published() {
    let files = [
        (
            "package.json",
            r#"{"name": "app", "version": "1.0.0", "scripts": {"test": "node --test"}}"#,
        ),
        (".npmrc", "update-notifier=false\n"),
        ("index.js", "exports.double = (n) => 2 * n;"),
        (
            "index.test.js",
            "require('node:assert').equal(require('./index.js').double(2), 4);",
        ),
    ];
    publish(
        "npm",
        "npm --version",
        &files,
        "npm test && mkdir -p out && npm pack --pack-destination out",
        "out/*.tgz",
    );
}

#[test]
#[ignore = "long: a real toolchain"]
fn a_python_project_is_tested_and_published() {
    let files = [
        (
            "setup.py",
            "import setuptools\nsetuptools.setup(name='app', version='1.0.0', py_modules=['app'])",
        ),
        (
            "app.py",
            "def double(n):\n    \"\"\"\n    >>> double(2)\n    4\n    \"\"\"\n    return 2 * n\n",
        ),
    ];
    let build = "python3 -m doctest app.py && python3 setup.py sdist --dist-dir out";
    publish(
        "pypi",
        "python3 -c 'import setuptools'",
        &files,
        build,
        "out/*.tar.gz",
    );
}

#[test]
#[ignore = "long: a real toolchain"]
fn a_rust_project_is_tested_and_published() {
    let files = [
        (
            "Cargo.toml",
            "[package]\nname = 'app'\nversion = '1.0.0'\nedition = '2021'\n",
        ),
        (
            "src/lib.rs",
            "pub fn double(n: u8) -> u8 { 2 * n }\n#[test]\nfn doubles() { assert_eq!(double(2), 4); }",
        ),
    ];
    let build = "cargo test --offline --target-dir out && cargo package --offline --target-dir out";
    publish(
        "cargo",
        "cargo --version",
        &files,
        build,
        "out/package/*.crate",
    );
}
