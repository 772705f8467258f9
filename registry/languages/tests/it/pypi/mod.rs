//! Python packages.

mod client;
mod protocol;
mod provenance;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::{multipart, tar_gz, zip};
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};
use serde_json::Value;

const BASE: &str = "/api/packages/alice/pypi";
const JSON: &str = "application/vnd.pypi.simple.v1+json";

/// A wheel or source distribution.
#[derive(Clone)]
struct Distribution {
    name: String,
    version: String,
    file: String,
    content: Vec<u8>,
}

/// Returns core metadata that continues with `rest`.
fn metadata(name: &str, version: &str, rest: &str) -> String {
    format!("Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n{rest}")
}

fn wheel(name: &str, version: &str, rest: &str) -> Distribution {
    wheel_with(name, version, metadata(name, version, rest).as_bytes())
}

/// Builds a wheel with one module, whose `VERSION` is its version.
fn wheel_with(name: &str, version: &str, metadata: &[u8]) -> Distribution {
    let module = name.replace(['-', '.'], "_");
    let info = format!("{module}-{version}.dist-info");
    let description =
        b"Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n";
    let record = format!("{module}.py,,\n{info}/METADATA,,\n{info}/WHEEL,,\n{info}/RECORD,,\n");
    Distribution {
        name: name.to_owned(),
        version: version.to_owned(),
        file: format!("{module}-{version}-py3-none-any.whl"),
        content: zip(&[
            (
                &format!("{module}.py"),
                format!("VERSION = '{version}'\n").as_bytes(),
            ),
            (&format!("{info}/METADATA"), metadata),
            (&format!("{info}/WHEEL"), description),
            (&format!("{info}/RECORD"), record.as_bytes()),
        ]),
    }
}

/// Builds a source distribution that needs no other package to build its wheel.
fn sdist(name: &str, version: &str, rest: &str) -> Distribution {
    let (wheel, root) = (wheel(name, version, rest), format!("{name}-{version}"));
    let project =
        b"[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']\n";
    let backend = format!(
        "import shutil\ndef build_wheel(directory, *_, **__):\n    shutil.copy('{0}', directory)\n    return '{0}'\n",
        wheel.file
    );
    Distribution {
        file: format!("{root}.tar.gz"),
        content: tar_gz(&[
            (
                &format!("{root}/PKG-INFO"),
                metadata(name, version, rest).as_bytes(),
            ),
            (&format!("{root}/src/old.egg-info/PKG-INFO"), b"Name: old\n"),
            (&format!("{root}/pyproject.toml"), project),
            (&format!("{root}/backend.py"), backend.as_bytes()),
            (&format!("{root}/{}", wheel.file), &wheel.content),
        ]),
        ..wheel
    }
}

impl Distribution {
    /// Builds its upload. `fields` come before the usual ones, so they take their place.
    fn upload(&self, base: &str, fields: &[(&str, &str)]) -> Request {
        let usual = [
            (":action", "file_upload"),
            ("name", &self.name),
            ("version", &self.version),
        ];
        let file = ("content", self.file.as_str(), self.content.as_slice());
        multipart(
            Request::new("POST", base),
            &[fields, &usual].concat(),
            &[file],
        )
    }

    async fn publish(&self, h: &Harness) {
        expect(201, h.send(self.upload(BASE, &[])).await);
    }

    fn download(&self, base: &str) -> String {
        format!("{base}/files/{}/{}/{}", self.name, self.version, self.file)
    }
}

async fn json_index(h: &Harness, base: &str, name: &str) -> Value {
    let request = Request::get(&format!("{base}/simple/{name}/")).header("Accept", JSON);
    expect(200, h.send(request).await).json()
}

struct PyPi;

impl Fixture for PyPi {
    const TYPE: &'static str = "pypi";

    fn similar_word() -> Option<&'static str> {
        None
    }

    fn upstream_url(url: &str) -> String {
        format!("{url}/simple")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let wheel = wheel(word, number, &format!("Summary: {payload}\n"));
        Sample {
            request: wheel.upload(base, &[]),
            download: wheel.download(base),
            content: wheel.content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        Some(wheel("demo-lib", "1.0.0", "").upload(base, &[("sha256_digest", &"0".repeat(64))]))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/simple/{word}/?format={JSON}")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let index = index.json();
        let offered = index["files"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| it["yanked"] == false);
        Vec::from_iter(offered.map(|it| {
            it["filename"]
                .as_str()
                .unwrap()
                .split('-')
                .nth(1)
                .unwrap()
                .to_owned()
        }))
    }
}

shared_suite!(PyPi, crate::registry_languages::ALL);
