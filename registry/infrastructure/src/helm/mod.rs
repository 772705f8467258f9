//! Helm chart repositories. Charts at `oci://` addresses are served by `registry-oci`.

mod chart;
mod index;
mod metadata;
mod routes;
mod upstream;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_common::file_names::check_name;
use registry_protocol::{
    Context, Error, Format, Instruction, OrInvalid, PackageIndex, Release, ReleaseFile, Result,
    Setup, Upstream,
};
use serde_json::json;

#[derive(Debug)]
pub(crate) struct Helm;

#[async_trait]
impl Format for Helm {
    fn name(&self) -> &'static str {
        "helm"
    }

    fn title(&self) -> &'static str {
        "Helm"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        check_name(name)
    }

    fn is_replaceable(&self, file: &ReleaseFile) -> bool {
        upstream::is_replaceable(file)
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn has_claimed_date(&self, _release: &Release) -> bool {
        true
    }

    fn release_key(&self, version: &str) -> String {
        chart::version_key(version)
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::parse(version).is_some_and(|it| !it.pre.is_empty())
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["\nentries:", r#""entries""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        (error.status, Json(json!({"error": error.message}))).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = (setup.package).filter(|(_, release)| version::is_valid(&release.version));
        let (name, version) = package.map_or(("NAME", "VERSION"), |(name, it)| {
            (name, it.version.as_str())
        });
        let (url, label) = (setup.url, setup.label);
        let mut add = format!("helm repo add {label} {url}");
        if setup.is_private {
            add = format!("echo \"$DEVFLOW_TOKEN\" | {add} --username token --password-stdin");
        }
        let install = format!("helm install {label}/{name} --version {version} --generate-name");
        let dependency = format!(
            "dependencies:\n  - name: \"{name}\"\n    version: \"{version}\"\n    repository: {url}"
        );
        let publish = format!(
            "helm package {name}\necho \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl --fail-with-body -H @- \\\n    \
             --data-binary @{name}-{version}.tgz {url}/api/charts"
        );
        vec![
            Instruction::commands("Set up", add),
            Instruction::commands("Install", format!("helm repo update {label}\n{install}")),
            Instruction::file("Use as a dependency", "Chart.yaml", dependency),
            Instruction::commands("Publish", publish),
        ]
    }

    async fn fetch_catalog(&self, upstream: &Upstream, _: &str) -> Result<Vec<PackageIndex>> {
        let bytes = upstream.get(upstream.root_index("index.yaml")).await?;
        let bytes = bytes.or_invalid("it has no index.yaml")?;
        upstream
            .blocking(move || upstream::parse_index(&bytes))
            .await
    }
}
