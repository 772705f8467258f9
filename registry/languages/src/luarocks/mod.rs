//! LuaRocks servers, with the upload API of luarocks.org.

mod lua;
mod manifest;
mod rock;
mod routes;
mod token;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_common::file_names::check_name;
use registry_protocol::{
    Context, Error, Format, Instruction, PackageIndex, ReleaseFile, Result, Setup, Upstream,
};
use serde_json::json;

#[derive(Debug)]
pub(crate) struct LuaRocks;

#[async_trait]
impl Format for LuaRocks {
    fn name(&self) -> &'static str {
        "luarocks"
    }

    fn title(&self) -> &'static str {
        "LuaRocks"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        check_name(&name.to_ascii_lowercase())
    }

    fn is_replaceable(&self, _file: &ReleaseFile) -> bool {
        true
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn token_segment(&self, path: &[&str]) -> Option<usize> {
        matches!(path, ["api", "1", _, ..]).then_some(2)
    }

    fn is_open(&self, path: &[&str]) -> bool {
        path == ["api", "tool_version"]
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["repository =", "repository="]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        (error.status, Json(json!({"errors": [error.message]}))).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let (name, version) = (setup.package).map_or(("NAME", "VERSION"), |(name, it)| {
            (name, it.version.as_str())
        });
        let (url, mut server) = (setup.url, setup.url.to_owned());
        if setup.is_private {
            server += "/api/1/$DEVFLOW_TOKEN/rocks";
        }
        let option = if version::is_development(version) {
            "--dev --server"
        } else if setup.is_hosted() {
            // An owner's rocks can depend on those of luarocks.org.
            "--server"
        } else {
            "--only-server"
        };
        let install = format!("luarocks install --local {option} \"{server}\" {name} {version}");
        let publish = format!(
            "luarocks upload --server {url} --temp-key \"$DEVFLOW_TOKEN\" {name}-{version}.rockspec"
        );
        vec![
            Instruction::commands("Install", install),
            Instruction::commands("Publish", publish),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://luarocks.org")
    }

    async fn fetch_catalog(&self, upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
        manifest::fetch(upstream, section).await
    }
}
