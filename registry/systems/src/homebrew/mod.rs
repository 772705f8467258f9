//! Homebrew: a registry's address is a tap, and a remote mirrors Homebrew's API.
//!
//! Bottles that are stored as images are served by `registry-oci`.

mod definition;
mod routes;
mod tap;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{Context, Error, Format, Instruction, Result, Setup};

const MAX_NAME_BYTES: usize = 100;

#[derive(Debug)]
pub(crate) struct Homebrew;

#[async_trait]
impl Format for Homebrew {
    fn name(&self) -> &'static str {
        "homebrew"
    }

    fn title(&self) -> &'static str {
        "Homebrew"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["brew"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        let is_valid = name.len() <= MAX_NAME_BYTES
            && name.starts_with(is_plain)
            && name.chars().all(|c| is_plain(c) || "@+._-".contains(c));
        is_valid.then(|| name.to_owned()).ok_or_else(|| {
            Error::invalid(format!(
                "the name {name:?} is invalid: use up to {MAX_NAME_BYTES} lower-case letters, digits and '@+._-'"
            ))
        })
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        match *path {
            ["files", name, version, _] => Some((name.to_owned(), version.to_owned())),
            _ => None,
        }
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[
            r#""payload""#,
            r#""versions""#,
            r#""version""#,
            "refs/heads/",
        ]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let Setup { url, label, .. } = *setup;
        let mut steps = Vec::new();
        if setup.is_private {
            let host = url::Url::parse(url)
                .ok()
                .and_then(|url| url.host_str().map(str::to_owned));
            let host = host.unwrap_or_default();
            let sign_in = format!(
                "git config --global http.{url}.extraHeader \"Authorization: Bearer $DEVFLOW_TOKEN\"\n\
                 mkdir -p ~/.homebrew\n\
                 (umask 077; echo \"machine {host} login token password $DEVFLOW_TOKEN\" >> ~/.homebrew/netrc)\n\
                 echo \"netrc-file = \\\"$HOME/.homebrew/netrc\\\"\" >> ~/.homebrew/curlrc\n\
                 export HOMEBREW_CURLRC=~/.homebrew/curlrc"
            );
            steps.push(Instruction::commands("Set up", sign_in));
        }
        let name = setup
            .package
            .and_then(|(name, _)| self.canonical_name(name).ok());
        let name = name.as_deref().unwrap_or("NAME");
        let publish = format!(
            "echo \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl --fail-with-body -H @- --form 'file=@{name}.rb' \\\n    \
             $(find . -name '{name}--*.bottle*.tar.gz' -exec echo --form file=@{{}} ';') {url}/upload"
        );
        steps.extend([
            Instruction::commands("Set up", format!("brew tap {label}/devflow {url}")),
            Instruction::commands("Install", format!("brew install {label}/devflow/{name}")),
            Instruction::commands("Publish", publish),
        ]);
        if !setup.is_hosted() {
            let mirror = format!("export HOMEBREW_API_DOMAIN={url}");
            steps.push(Instruction::commands(
                "For a remote, instead of the tap",
                mirror,
            ));
        }
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://formulae.brew.sh/api")
    }
}
