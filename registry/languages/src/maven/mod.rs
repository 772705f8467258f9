//! Maven repositories, for Maven, Gradle and other JVM build tools. A package is `group:artifact`.

mod builds;
mod inspector;
mod instructions;
mod layout;
mod metadata;
mod pom;
mod read;
mod version;
mod write;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{
    Build, Context, DigestSet, Error, Fetch, Format, Inspector, Instruction, PackageIndex, Result,
    Setup, Upstream,
};
use runtime::Timestamp;

use self::layout::{METADATA_FILE, Resource};

#[derive(Debug)]
pub(crate) struct Maven;

#[async_trait]
impl Format for Maven {
    fn name(&self) -> &'static str {
        "maven"
    }

    fn title(&self) -> &'static str {
        "Maven"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        match name.split_once(':') {
            Some((group, artifact))
                if group.split('.').chain([artifact]).all(layout::is_segment) =>
            {
                Ok(name.to_owned())
            }
            _ => Err(Error::invalid(format!(
                "{name:?} is not a valid group:artifact"
            ))),
        }
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::CHECKSUMS
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    /// The metadata's `latest` and `release`.
    fn default_prereleases<'a>(&self, offered: &[&'a str]) -> Vec<&'a str> {
        let release = offered.iter().rfind(|it| !version::is_snapshot(it));
        offered.last().into_iter().chain(release).copied().collect()
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn has_builds(&self) -> bool {
        true
    }

    fn builds(&self, name: &str, version: &str, files: &[(&str, Timestamp)]) -> Vec<Build> {
        let (group, artifact) = name.split_once(':').unwrap_or_default();
        let path = layout::FilePath {
            group: group.to_owned(),
            artifact: artifact.to_owned(),
            version: version.to_owned(),
            file: String::new(),
        };
        builds::list(&path, files)
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        match layout::parse(path).ok()?.0 {
            Resource::File(path) | Resource::Snapshot(path) => Some((path.name(), path.version)),
            Resource::Directory(_) => None,
        }
    }

    fn resolves_by_version(&self) -> bool {
        true
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["</metadata>", "<metadata/>"]
    }

    fn is_installable(&self, files: &[&str]) -> bool {
        files.iter().any(|it| it.ends_with(".pom"))
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        match (context.method(), layout::parse(&context.path())) {
            ("GET", Ok((Resource::File(path), checksum))) => {
                read::file(context, &path, checksum).await
            }
            ("GET", Ok((Resource::Snapshot(path), checksum))) => {
                read::snapshot(context, &path, checksum).await
            }
            ("GET", Ok((Resource::Directory(directory), checksum))) => {
                read::directory(context, &directory, checksum).await
            }
            ("PUT", Ok((Resource::File(path), None))) => write::file(context, path).await,
            ("PUT", Ok((Resource::File(path), Some(checksum)))) => {
                write::checksum(context, &path, checksum).await
            }
            ("PUT", Ok((Resource::Snapshot(path), None))) if context.is_import() => {
                write::served_build(context, &path).await
            }
            ("PUT", Ok((Resource::Snapshot(path), _))) => {
                write::metadata(context, Some(path.name()), None).await
            }
            ("PUT", Ok((Resource::Directory(directory), _))) => {
                write::metadata(context, directory.artifact, directory.group).await
            }
            ("DELETE", Ok((Resource::File(path), None))) if path.is_timestamped() => {
                write::delete(context, path).await
            }
            ("PUT", Err(error)) => Err(error),
            _ => Err(context.unknown_route()),
        }
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions::render(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://repo.maven.apache.org/maven2")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let (group, artifact) = name.split_once(':').unwrap_or_default();
        let path = format!("{}/{artifact}/{METADATA_FILE}", group.replace('.', "/"));
        let Some(bytes) = upstream.get(Fetch::index(path)).await? else {
            return Ok(None);
        };
        let name = name.to_owned();
        upstream
            .blocking(move || metadata::parse_versions(name, &bytes).map(Some))
            .await
    }
}
