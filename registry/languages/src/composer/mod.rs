//! Composer 2 repositories (<https://getcomposer.org/doc/05-repositories.md#composer>).

mod audit;
mod index;
mod package;
mod routes;
mod upstream;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_protocol::{
    Context, DigestSet, Error, Format, Inspector, Instruction, PackageIndex, Release, ReleaseFile,
    Result, Setup, Upstream,
};
use serde_json::json;

#[derive(Debug)]
pub(crate) struct Composer;

#[async_trait]
impl Format for Composer {
    fn name(&self) -> &'static str {
        "composer"
    }

    fn title(&self) -> &'static str {
        "Composer"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        let name = name.to_ascii_lowercase();
        package::check_name(&name).map(|()| name)
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::SHA1
    }

    fn is_replaceable(&self, file: &ReleaseFile) -> bool {
        upstream::is_replaceable(file)
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn has_claimed_date(&self, release: &Release) -> bool {
        upstream::has_claimed_date(release)
    }

    fn source_reference(&self, release: &Release) -> String {
        upstream::source_reference(release)
    }

    fn may_list(&self, location: &str, version: &str) -> bool {
        location != "packages.json" && (version::is_dev(version) || !location.contains("~dev"))
    }

    fn release_key(&self, version: &str) -> String {
        version::normalize(version).unwrap_or_else(|| version.to_owned())
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""packages""#, r#""metadata-url""#]
    }

    fn resolved_series(&self, _: &str) -> Option<String> {
        // Composer resolves metapackages, and development dependencies in spite of `--no-dev`.
        Some(String::new())
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        let mut body =
            json!({"errors": [{"status": error.status.as_u16(), "message": error.message}]});
        // Composer prints a warning in full. It asks each repository for packages of the others.
        if !error.is_not_found() {
            body["warning"] = json!(error.message);
        }
        (error.status, Json(body)).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = (setup.package).filter(|(name, it)| {
            package::check_name(name).is_ok() && version::normalize(&it.version).is_some()
        });
        let (name, version) = package.map_or(("VENDOR/PROJECT", "VERSION"), |(name, it)| {
            (name, it.version.as_str())
        });
        let (url, label) = (setup.url, setup.label);
        let host = url.split('/').nth(2).unwrap_or_default();
        let settings = [
            (true, format!("repositories.{label} composer {url}")),
            // A remote or virtual registry takes the place of Packagist.
            (
                !setup.is_hosted(),
                "repositories.packagist.org false".to_owned(),
            ),
            (url.starts_with("http:"), "secure-http false".to_owned()),
            (
                setup.is_private,
                format!("--global bearer.{host} \"$DEVFLOW_TOKEN\""),
            ),
        ];
        let commands = settings.iter().filter(|(applies, _)| *applies);
        let commands = Vec::from_iter(commands.map(|(_, it)| format!("composer config {it}")));
        let publish = format!(
            "git archive --output package.zip HEAD\n\
             echo \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl --fail-with-body -H @- --upload-file package.zip \\\n    \
             \"{url}?version={version}\""
        );
        vec![
            Instruction::commands("Set up", commands.join("\n")),
            Instruction::commands("Install", format!("composer require {name}:{version}")),
            Instruction::commands("Publish", publish),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://repo.packagist.org")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch(upstream, name).await
    }
}
