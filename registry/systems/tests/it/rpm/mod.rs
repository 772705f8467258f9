//! RPM packages and yum repositories.

mod client;
mod protocol;
mod upstream;

use platform_testkit::{Request, Response};
use registry_testkit::harness::archive::gunzip;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::{Fixture, Sample, shared_suite};

use crate::registry_systems::distro::{put, sha256};

const BASE: &str = "/api/packages/alice/rpm";

/// A tag of a header: its number, type, count and bytes.
type Tag = (u32, u32, usize, Vec<u8>);

fn text(tag: u32, value: impl AsRef<[u8]>) -> Tag {
    (tag, 6, 1, [value.as_ref(), b"\0"].concat())
}

fn texts(tag: u32, values: &[impl AsRef<str>]) -> Tag {
    let bytes = values.iter().flat_map(|it| it.as_ref().bytes().chain([0]));
    (tag, 8, values.len(), bytes.collect())
}

fn numbers(tag: u32, values: &[u32]) -> Tag {
    let bytes = values.iter().flat_map(|it| it.to_be_bytes());
    (tag, 4, values.len(), bytes.collect())
}

fn header(tags: &[Tag]) -> Vec<u8> {
    let (mut entries, mut store) = (Vec::new(), Vec::<u8>::new());
    for (tag, kind, count, bytes) in tags {
        store.resize(store.len().next_multiple_of(4), 0);
        entries.extend([*tag, *kind, store.len() as u32, *count as u32]);
        store.extend(bytes);
    }
    let start = [0x8ead_e801, 0, tags.len() as u32, store.len() as u32];
    let words = start.into_iter().chain(entries).flat_map(u32::to_be_bytes);
    words.chain(store).collect()
}

/// Builds an RPM file that has only what the registry reads. `nvra` has name, version, release and
/// architecture.
fn package(nvra: [&str; 4], more: &[Tag], payload: &str) -> Vec<u8> {
    let named = [1000, 1001, 1002, 1022].into_iter().zip(nvra);
    let mut tags = Vec::from_iter(named.map(|(tag, value)| text(tag, value)));
    tags.extend([text(1044, "demo.src.rpm"), texts(5092, &[sha256(payload)])]);
    let main = header(&[&tags[..], more].concat());
    let mut bytes = vec![0xed, 0xab, 0xee, 0xdb, 3];
    bytes.resize(96, 0);
    bytes.extend(header(&[text(273, sha256(&main))]));
    bytes.resize(bytes.len().next_multiple_of(8), 0);
    [bytes, main, payload.into()].concat()
}

fn upload(group: &str, content: impl Into<Vec<u8>>) -> Request {
    put(&format!("{BASE}{group}/upload"), content)
}

/// Returns the path of a list that `repomd.xml` names.
fn location<'a>(repomd: &'a str, kind: &str) -> &'a str {
    let mut values = repomd.split('"');
    values
        .find(|it| it.ends_with(&format!("-{kind}.xml.gz")))
        .unwrap()
}

pub(super) async fn list(h: &Harness, repository: &str, kind: &str) -> String {
    let repomd = expect(
        200,
        h.get(&format!("{repository}/repodata/repomd.xml")).await,
    )
    .text();
    let list = expect(
        200,
        h.get(&format!("{repository}/{}", location(&repomd, kind)))
            .await,
    );
    String::from_utf8(gunzip(&list.body)).unwrap()
}

/// Returns the addresses of the packages in `primary.xml`.
pub(super) fn locations(primary: &str) -> Vec<String> {
    let document = roxmltree::Document::parse(primary).unwrap();
    let found = document.descendants().filter_map(|it| it.attribute("href"));
    found.map(str::to_owned).collect()
}

struct Rpm;

impl Fixture for Rpm {
    const TYPE: &'static str = "rpm";
    const KEY_PATH: Option<&'static str> = Some("/repository.key");

    fn version(number: &str) -> String {
        format!("{number}-1")
    }

    fn sample(base: &str, word: &str, number: &str, payload: &str) -> Sample {
        let content = package([word, number, "1", "noarch"], &[], payload);
        Sample {
            request: put(&format!("{base}/upload"), content.clone()),
            download: format!(
                "{base}/package/{word}/{number}-1/noarch/{word}-{number}-1.noarch.rpm"
            ),
            content,
        }
    }

    fn wrong_hash(base: &str) -> Option<Request> {
        let mut content = Self::sample(base, "demo-lib", "1.0.0", "payload").content;
        *content.last_mut().unwrap() = b'!';
        Some(put(&format!("{base}/upload"), content))
    }

    fn index(base: &str, _: &str) -> String {
        format!("{base}/repodata/repomd.xml")
    }

    async fn offered(
        base: &str,
        word: &str,
        index: &Response,
        get: impl AsyncFn(&str) -> Response,
    ) -> Vec<String> {
        let primary = get(&format!("{base}/{}", location(&index.text(), "primary"))).await;
        let all = locations(&String::from_utf8(gunzip(&expect(200, primary).body)).unwrap());
        let prefix = format!("package/{word}/");
        let number = |it: &String| Some(it.strip_prefix(&prefix)?.split_once('-')?.0.to_owned());
        all.iter().filter_map(number).collect()
    }
}

shared_suite!(Rpm, crate::registry_systems::ALL);
