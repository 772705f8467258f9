//! REST sources of the Windows Package Manager.

mod manifest;
mod names;
mod publish;
mod routes;
mod search;
mod yaml;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_common::parse;
use registry_protocol::{
    Context, Error, Fetch, Format, Instruction, PackageIndex, Result, Setup, Upstream,
    encode_segment,
};
use serde_json::json;

/// The header in which winget sends the value of `--header`.
const CUSTOM_HEADER: &str = "windows-package-manager";

#[derive(Debug)]
pub(crate) struct Winget;

#[async_trait]
impl Format for Winget {
    fn name(&self) -> &'static str {
        "winget"
    }

    fn title(&self) -> &'static str {
        "winget"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_id(name).map(|()| name.to_owned())
    }

    fn ignores_case(&self) -> bool {
        true
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        names::compare(a, b)
    }

    fn release_key(&self, version: &str) -> String {
        names::version_key(version)
    }

    fn token_header(&self) -> Option<&'static str> {
        Some(CUSTOM_HEADER)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""Data""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        let body = json!([{"ErrorCode": error.status.as_u16(), "ErrorMessage": error.message}]);
        (error.status, Json(body)).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let Setup { url, label, .. } = *setup;
        let is_safe = |text: &str| {
            text.chars()
                .all(|c| c.is_alphanumeric() || ".+-_ (),".contains(c))
        };
        let package = (setup.package).filter(|(id, it)| is_safe(id) && is_safe(&it.version));
        let (id, version) = package.map_or(("ID", "VERSION"), |(id, it)| (id, &it.version));
        let mut add = format!("winget source add --name {label} --type Microsoft.Rest --arg {url}");
        let mut install =
            format!("winget install --id '{id}' --exact --version '{version}' --source {label}");
        if setup.is_private {
            add += " --explicit --header $env:DEVFLOW_TOKEN";
            install += " --header $env:DEVFLOW_TOKEN";
        }
        let publish = format!(
            "$parts = Get-ChildItem -Name *.yaml | ForEach-Object {{ '-F', \"manifest=<$_\" }}\n\
             curl.exe --fail-with-body -H \"Authorization: Bearer $env:DEVFLOW_TOKEN\" $parts {url}/upload"
        );
        vec![
            Instruction::commands("Set up", add),
            Instruction::commands("Install", install),
            Instruction::commands("Publish", publish),
        ]
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let fetch = Fetch::index(format!("packageManifests/{}", encode_segment(name)));
        let (Some(bytes), name) = (upstream.get(fetch).await?, name.to_owned()) else {
            return Ok(None);
        };
        let work = move || {
            Ok(manifest::from_upstream(
                &name,
                &parse::json_listing("its manifest", &bytes)?,
            ))
        };
        upstream.blocking(work).await
    }
}
