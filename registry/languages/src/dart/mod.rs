//! Dart and Flutter packages, served by version 2 of the hosted pub repository specification.

mod listing;
mod pubspec;
mod routes;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use registry_protocol::{
    Context, Error, Fetch, Format, Instruction, PackageIndex, Result, Setup, Upstream, VersionState,
};
use serde_json::json;

use pubspec::parse_version;

const MEDIA_TYPE: &str = "application/vnd.pub.v2+json";

#[derive(Debug)]
pub(crate) struct Pub;

#[async_trait]
impl Format for Pub {
    fn name(&self) -> &'static str {
        "pub"
    }

    fn title(&self) -> &'static str {
        "Pub"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        pubspec::check_name(name)
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        (parse_version(a), a).cmp(&(parse_version(b), b))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        parse_version(version).is_some_and(|it| !it.pre.is_empty())
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""versions""#, r#""advisories""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        let reason = error.status.canonical_reason().unwrap_or_default();
        let body = json!({"error": {"code": reason.replace(' ', ""), "message": error.message}});
        let content_type = [(header::CONTENT_TYPE, MEDIA_TYPE)];
        let mut response = (error.status, content_type, body.to_string()).into_response();
        // For these two statuses the client prints only the challenge's message.
        let is_unquotable = |c: char| !c.is_ascii() || c == '"' || c == '\\';
        let message = error.message.replace(is_unquotable, "'");
        if let StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN = error.status
            && let Ok(value) =
                HeaderValue::try_from(format!("Bearer realm=\"pub\", message=\"{message}\""))
        {
            (response.headers_mut()).insert(header::WWW_AUTHENTICATE, value);
        }
        response
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = (setup.package).filter(|(_, it)| parse_version(&it.version).is_some());
        let (name, version) = package.map_or(("NAME", "any"), |(name, it)| (name, &it.version));
        let url = setup.url;
        let token = format!("dart pub token add {url} --env-var DEVFLOW_TOKEN");
        let add =
            format!("dart pub add '{name}:{{\"hosted\": \"{url}\", \"version\": \"{version}\"}}'");
        let set_up = setup
            .is_private
            .then(|| Instruction::commands("Set up", token.clone()));
        let mut steps = Vec::from_iter(set_up);
        steps.push(Instruction::commands("Install", add));
        if !setup.is_hosted() {
            let export = format!("export PUB_HOSTED_URL={url}");
            steps.push(Instruction::commands("Use instead of pub.dev", export));
        }
        steps.extend([
            Instruction::file("Publish here", "pubspec.yaml", format!("publish_to: {url}")),
            Instruction::commands("Publish", format!("{token}\ndart pub publish")),
        ]);
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://pub.dev")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let fetch = Fetch::index(format!("api/packages/{name}")).accept(MEDIA_TYPE);
        let (Some(body), name) = (upstream.get(fetch).await?, name.to_owned()) else {
            return Ok(None);
        };
        (upstream.blocking(move || listing::parse(name, &body).map(Some))).await
    }
}
