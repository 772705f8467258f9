//! npm packages.
//!
//! A version's metadata is its manifest as raw JSON: the `package.json` of a local tarball, or the
//! entry of an upstream's packument. Dist-tags are aliases.

mod account;
mod audit;
mod audit_tree;
mod edit;
mod json;
mod manifest;
mod names;
mod packument;
mod publish;
mod routes;
mod search;
mod signatures;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use registry_common::parse::compare_semver;
use registry_protocol::{
    Context, DigestSet, Error, Format, Inspector, Instruction, PackageIndex, Result, Setup,
    Upstream, VersionState,
};

#[derive(Debug)]
pub(crate) struct Npm;

#[async_trait]
impl Format for Npm {
    fn name(&self) -> &'static str {
        "npm"
    }

    fn title(&self) -> &'static str {
        "npm"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_name(name).map(|()| name.to_owned())
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::SHA512 | DigestSet::SHA1
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        compare_semver(a, b)
    }

    fn is_prerelease(&self, version: &str) -> bool {
        !semver::Version::parse(version).is_ok_and(|version| version.pre.is_empty())
    }

    fn has_scopes(&self) -> bool {
        true
    }

    fn is_open(&self, path: &[&str]) -> bool {
        matches!(path, ["-", "user", ..] | ["-", "v1", "login"])
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Deprecated)
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[
            r#""versions""#,
            r#""unpublished""#,
            r#""keys""#,
            r#""attestations""#,
        ]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        let mut response =
            json::respond(error.status, &serde_json::json!({"error": error.message}));
        if error.status == StatusCode::UNAUTHORIZED {
            let challenge = match error.needs_second_factor() {
                true => "OTP",
                false => "Bearer realm=\"DevFlow Code\"",
            };
            let headers = response.headers_mut();
            headers.insert(
                header::WWW_AUTHENTICATE,
                HeaderValue::from_static(challenge),
            );
            // npm prints this header, but not the body of a 401.
            if let Ok(notice) = HeaderValue::from_str(&error.message) {
                headers.insert("npm-notice", notice);
            }
        }
        response
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let url = format!("{}/", setup.url);
        let package = match setup.package {
            Some((name, release)) => format!("{name}@{}", release.version),
            None if setup.is_hosted() => format!("@{}/PACKAGE", setup.label),
            None => "PACKAGE".to_owned(),
        };
        let key = match package.split_once('/').filter(|_| package.starts_with('@')) {
            Some((scope, _)) => Some(format!("{scope}:registry")),
            None => (!setup.is_hosted()).then(|| "registry".to_owned()),
        };
        let mut install = format!("npm install {}", quote(&package));
        if key.is_none() {
            install = format!(
                "# Dependencies come from here too. To get public ones as well, use a virtual registry.\n\
                 {install} --registry {}",
                quote(&url)
            );
        }
        let mut set_up =
            Vec::from_iter(key.map(|it| format!("npm config set {} {}", quote(&it), quote(&url))));
        let mut publish = format!("npm publish --registry {}", quote(&url));
        let token_key = format!("{}:_authToken", url.split_once(':').map_or("", |it| it.1));
        let token = format!("npm config set {} \"$DEVFLOW_TOKEN\"", quote(&token_key));
        match setup.is_private {
            true => set_up.push(token),
            false => publish = format!("{token}\n{publish}"),
        }
        let steps = [
            ("Set up", set_up.join("\n")),
            ("Install", install),
            ("Publish", publish),
        ];
        let steps = steps.into_iter().filter(|(_, text)| !text.is_empty());
        Vec::from_iter(steps.map(|(title, text)| Instruction::commands(title, text)))
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://registry.npmjs.org")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch(upstream, name).await
    }
}

/// Quotes a word for a shell, unless it is safe as it is.
fn quote(word: &str) -> String {
    match (word.chars()).all(|c| c.is_ascii_alphanumeric() || "@/:._+-".contains(c)) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}
