//! Generic files: any content at any path, hosted or cached from a web server.

mod listing;
mod path;
mod routes;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{Context, DigestSet, Format, Instruction, Result, Setup};

use self::path::FilePath;

#[derive(Debug)]
pub(crate) struct Generic;

#[async_trait]
impl Format for Generic {
    fn name(&self) -> &'static str {
        "generic"
    }

    fn title(&self) -> &'static str {
        "Generic files"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["raw"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        name.split('/').try_for_each(path::check_segment)?;
        Ok(name.to_owned())
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::SHA1 | DigestSet::MD5
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        path::compare(a, b)
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        FilePath::parse(path)
            .ok()
            .map(|it| (it.name, it.version.to_owned()))
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["Index of", "Directory listing", r#""../""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        const USER: &str = " --user \"token:$DEVFLOW_TOKEN\"";
        let (url, user) = (setup.url, if setup.is_private { USER } else { "" });
        let path = setup
            .package
            .map_or("NAME/VERSION/FILE".to_owned(), |(name, release)| {
                let file = release.files.first().map_or("FILE", |it| &it.name);
                path::address(name, &release.version, file)
            });
        let next = path::address(
            setup.package.map_or("NAME", |(name, _)| name),
            "VERSION",
            "FILE",
        );
        vec![
            Instruction::commands(
                "Install",
                format!("curl --fail --remote-name{user} {url}/{path}"),
            ),
            Instruction::commands(
                "Publish",
                format!("curl --fail-with-body{USER} --upload-file FILE {url}/{next}"),
            ),
        ]
    }
}
