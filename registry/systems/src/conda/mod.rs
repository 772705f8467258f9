//! Conda channels, for conda, mamba and micromamba.

mod index;
mod json_stream;
mod names;
mod package;
mod routes;
mod upstream;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{
    Context, DigestSet, Format, Instruction, PackageIndex, Result, Setup, TargetOf, Upstream,
};

#[derive(Debug)]
pub(crate) struct Conda;

#[async_trait]
impl Format for Conda {
    fn name(&self) -> &'static str {
        "conda"
    }

    fn title(&self) -> &'static str {
        "Conda"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        name.split('/').try_for_each(names::check_name)?;
        Ok(name.to_owned())
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::MD5
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn default_prereleases<'a>(&self, offered: &[&'a str]) -> Vec<&'a str> {
        Vec::from_iter(offered.last().copied())
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| Some(file.split_once('/')?.0.to_owned()))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn has_large_catalogs(&self) -> bool {
        true
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""packages"#, r#""repodata_version""#, r#""notices""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = setup
            .package
            .filter(|(_, it)| names::is_version(&it.version));
        let (name, version) = package.map_or(("NAME", "VERSION"), |(name, it)| (name, &it.version));
        let (url, name) = match name.rsplit_once('/') {
            Some((channel, name)) => (format!("{}/{channel}", setup.url), name),
            None => (setup.url.to_owned(), name),
        };
        // Clients expand the variable themselves, so neither their settings nor their history hold the token.
        let channel = match setup.is_private {
            true => url.replacen("://", "://token:${DEVFLOW_TOKEN}@", 1),
            false => url.clone(),
        };
        let (mut steps, mut install) = (Vec::new(), format!("conda install '{name}=={version}'"));
        if setup.is_hosted() {
            install = format!("CONDA_CHANNELS='{channel}' {install}");
        } else {
            let text = format!("channel_priority: strict\nchannels:\n  - {channel}\n");
            steps.push(Instruction::file("Set up", "~/.condarc", text));
        }
        let publish = format!(
            "curl --fail-with-body --user \"token:$DEVFLOW_TOKEN\" --upload-file {name}-VERSION-BUILD.conda {url}/"
        );
        steps.push(Instruction::commands("Install", install));
        steps.push(Instruction::commands("Publish", publish));
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://conda.anaconda.org/conda-forge")
    }

    async fn fetch_catalog(&self, upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
        upstream::fetch(upstream, section).await
    }
}
