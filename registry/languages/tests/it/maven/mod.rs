//! Maven repositories.

mod client;
mod protocol;
mod remote;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::zip;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

const BASE: &str = "/api/packages/alice/maven";

struct Maven;

fn put(path: &str, content: impl Into<Vec<u8>>) -> Request {
    Request::new("PUT", path).body("application/octet-stream", content)
}

/// Uploads a new file to a path below `org/example`.
async fn deploy(h: &Harness, path: &str, content: impl Into<Vec<u8>>) {
    expect(
        201,
        h.send(put(&format!("{BASE}/org/example/{path}"), content))
            .await,
    );
}

/// Returns the text of each element of a name.
fn texts(response: &Response, name: &str) -> Vec<String> {
    let text = response.text();
    let tree = roxmltree::Document::parse(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
    let elements = tree.descendants().filter(|it| it.has_tag_name(name));
    elements
        .map(|it| it.text().unwrap_or_default().to_owned())
        .collect()
}

fn plugin_jar(prefix: &str) -> Vec<u8> {
    let descriptor =
        format!("<plugin><name>A &amp; B</name><goalPrefix>{prefix}</goalPrefix></plugin>");
    zip(&[("META-INF/maven/plugin.xml", descriptor.as_bytes())])
}

fn sha1(content: impl AsRef<[u8]>) -> String {
    hex::encode(<sha1::Sha1 as sha1::Digest>::digest(content.as_ref()))
}

impl Fixture for Maven {
    const TYPE: &'static str = "maven";

    fn name(word: &str) -> String {
        format!("org.example:{word}")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let download = format!("{base}/org/example/{word}/{number}/{word}-{number}.jar");
        let content = zip(&[(
            "payload.txt",
            format!("{word} {number} {payload}").as_bytes(),
        )]);
        Sample {
            request: put(&download, content.clone()),
            download,
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let request = Self::sample(base, "demo-lib", "1.0.0", "content").request;
        Some(request.header("X-Checksum-Sha1", &sha1("other")))
    }

    fn index(base: &str, word: &str) -> String {
        format!("{base}/org/example/{word}/maven-metadata.xml")
    }

    async fn offered(
        _: &str,
        _: &str,
        index: &Response,
        _: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        texts(index, "version")
    }
}

shared_suite!(Maven, crate::registry_languages::ALL);
