//! Conan 2: C and C++ recipes and their binaries.
//!
//! A package is `NAME` or `NAME@USER/CHANNEL`. Each recipe revision is a stored version,
//! `VERSION#REVISION`, whose files include its binaries. An upstream's index has only `VERSION`, and
//! everything below it is read on demand.

mod conanfile;
mod hosted;
mod reference;
mod routes;
mod search;
mod upload;
mod upstream;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{
    Context, DigestSet, Format, Instruction, PackageIndex, Result, Setup, TargetOf, Upstream,
    VersionState,
};

#[derive(Debug)]
pub(crate) struct Conan;

#[async_trait]
impl Format for Conan {
    fn name(&self) -> &'static str {
        "conan"
    }

    fn title(&self) -> &'static str {
        "Conan"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        reference::check_name(name).map(|()| name.to_owned())
    }

    /// The revisions of a version are equal, so they stay in the order of their publishing.
    fn checksums(&self) -> DigestSet {
        DigestSet::SHA1 | DigestSet::MD5
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(self.release_of(a), self.release_of(b))
    }

    /// Clients get only revisions that are complete and have not been replaced.
    fn target_of(&self) -> Option<TargetOf> {
        Some(|version, file| {
            (file == reference::MANIFEST && !version.contains('~')).then(String::new)
        })
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(self.release_of(version))
    }

    fn release_of<'a>(&self, version: &'a str) -> &'a str {
        version::without_revision(version)
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn is_open(&self, path: &[&str]) -> bool {
        matches!(path, ["v1" | "v2", "ping"])
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""results""#, r#""revisions""#, r#""files""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let (url, label) = (setup.read_url(), setup.label);
        let reference = match setup.package {
            Some((name, release)) => reference::format(name, &release.version),
            None => "NAME/VERSION".to_owned(),
        };
        let log_in = format!("CONAN_PASSWORD=\"$DEVFLOW_TOKEN\" conan remote login {label} token");
        let mut set_up = format!("conan remote add --index 0 {label} {url}");
        if setup.is_private {
            set_up += &format!("\n{log_in}");
        }
        let install = format!("conan install --requires '{reference}' --build missing");
        let latest = version::without_revision(&reference);
        let publish = format!("{log_in}\nconan upload --confirm --remote {label} {latest}");
        vec![
            Instruction::commands("Set up", set_up),
            Instruction::commands("Install", install),
            Instruction::commands("Publish", publish),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://center2.conan.io")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let found = search::fetch(upstream, &reference::format(name, "*")).await?;
        Ok(found.into_iter().find(|index| index.name == name))
    }

    async fn fetch_catalog(&self, upstream: &Upstream, _: &str) -> Result<Vec<PackageIndex>> {
        search::fetch(upstream, "*").await
    }
}
