//! The licences of an upstream's artifact, from its POM or the nearest parent that has any.

use async_trait::async_trait;
use registry_common::parse::tree::{elements, text_at};
use registry_common::parse::{self, MAX_MANIFEST_BYTES};
use registry_protocol::{
    Checksums, Error, Fetch, Inspector, OrInvalid, RequestedVersion, Result, encode_segment,
};

use super::layout::{self, Resource, is_segment};
use super::pom;

/// The most POMs that are read for one artifact.
const MAX_POMS: usize = 10;

/// The extensions of the files that hold no code.
const METADATA: [&str; 8] = [
    ".pom",
    ".module",
    ".asc",
    ".md5",
    ".sha1",
    ".sha256",
    ".sha512",
    "maven-metadata.xml",
];

#[async_trait]
impl Inspector for super::Maven {
    fn ecosystem(&self) -> &'static str {
        "Maven"
    }

    fn is_metadata(&self, file_name: &str) -> bool {
        METADATA.iter().any(|end| file_name.ends_with(end))
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        let mut next = match layout::parse(&version.path())?.0 {
            Resource::File(path) if path.version == version.version => {
                let build = (path.split(&path.file)).map_or(&*path.version, |it| it.version);
                locate(&path.group, &path.artifact, &path.version, build)
            }
            _ => version.name.split_once(':').and_then(|(group, artifact)| {
                locate(group, artifact, version.version, version.version)
            }),
        };
        let upstream = version.upstream();
        for _ in 0..MAX_POMS {
            let Some(location) = next else { break };
            let fetch = match location.ends_with("SNAPSHOT.pom") {
                true => Fetch::index(location),
                false => Fetch::file(location, Checksums::default()),
            };
            let found = upstream.get(fetch).await?;
            let bytes = found.or_invalid("a POM is missing")?;
            match upstream.blocking(move || read(&bytes)).await? {
                (licenses, parent) if licenses.is_empty() => next = parent,
                (licenses, _) => return Ok(licenses),
            }
        }
        Ok(Vec::new())
    }
}

fn locate(group: &str, artifact: &str, version: &str, build: &str) -> Option<String> {
    let file = format!("{artifact}-{build}.pom");
    let segments = group.split('.').chain([artifact, version, file.as_str()]);
    let encoded = segments.map(|it| is_segment(it).then(|| encode_segment(it)));
    Some(encoded.collect::<Option<Vec<_>>>()?.join("/"))
}

/// Returns a POM's licences and the location of its parent.
fn read(bytes: &[u8]) -> Result<(Vec<String>, Option<String>)> {
    if bytes.len() as u64 > MAX_MANIFEST_BYTES {
        return Err(Error::too_large("the POM", MAX_MANIFEST_BYTES));
    }
    let text = pom::repair(&pom::decode(bytes)?);
    let tree = parse::xml("the POM", &text)?;
    let project = tree.root_element();
    let licenses = elements(project, "licenses/license").into_iter();
    let names = licenses.flat_map(|it| [text_at(it, "name"), text_at(it, "url")]);
    let [group, artifact, version] =
        ["groupId", "artifactId", "version"].map(|it| text_at(project, &format!("parent/{it}")));
    Ok((
        names.filter(|it| !it.is_empty()).collect(),
        locate(&group, &artifact, &version, &version),
    ))
}
