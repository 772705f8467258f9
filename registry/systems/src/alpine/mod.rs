//! Alpine packages in the v2 format, served as signed repositories for apk.

mod index;
mod package;
mod routes;
mod streams;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_common::distro::{is_word, placed, placed_target};
use registry_protocol::{
    Context, Error, Format, Instruction, PackageIndex, Result, RsaPublicKeys, Setup,
    SystemInspector, TargetOf, Upstream,
};

/// The architecture of a package that every architecture lists.
const NOARCH: &str = "noarch";

#[derive(Debug)]
pub(crate) struct Alpine;

/// Whether text can be a package's name, a branch or a repository.
fn is_name(name: &str) -> bool {
    is_word(name, "+-._")
}

fn is_architecture(architecture: &str) -> bool {
    is_word(architecture, "_")
}

/// Returns the name under which a file is stored. Each branch has its own build of a version.
fn stored_name((name, version): (&str, &str), branch: &str, architecture: &str) -> String {
    format!("{name}-{version}.{branch}.{architecture}.apk")
}

#[async_trait]
impl Format for Alpine {
    fn name(&self) -> &'static str {
        "alpine"
    }

    fn title(&self) -> &'static str {
        "Alpine"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["apk"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        is_name(name).then(|| name.to_owned()).ok_or_else(|| {
            Error::invalid(format!(
                "invalid package name {name:?}: use letters, digits and '+-._'"
            ))
        })
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b).then_with(|| a.cmp(b))
    }

    fn default_prereleases<'a>(&self, offered: &[&'a str]) -> Vec<&'a str> {
        Vec::from_iter(offered.last().copied())
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| placed_target(file, |it| it.strip_suffix(".apk")?.rsplit('.').next()))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        let stem = path.last()?.strip_suffix(".apk")?;
        let (at, _) = stem.rmatch_indices('-').nth(1)?;
        Some((stem[..at].to_owned(), stem[at + 1..].to_owned()))
    }

    fn system_inspector(&self) -> Option<SystemInspector> {
        Some(SystemInspector {
            kind: "apk",
            is_package: |path| path.ends_with(".apk"),
            read: package::identify,
            listed: package::identify_listed,
        })
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://dl-cdn.alpinelinux.org/alpine")
    }

    fn verifies_upstream_signatures(&self) -> bool {
        true
    }

    fn check_upstream_key(&self, key: &str) -> Result<()> {
        RsaPublicKeys::parse(key).map(drop)
    }

    fn repository_of<'a>(&self, section: &'a str) -> Option<&'a str> {
        Some(section)
    }

    async fn fetch_catalog(&self, upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
        index::fetch(upstream, section).await
    }
}

fn instructions(setup: &Setup<'_>) -> Vec<Instruction> {
    let Setup { url, label, .. } = *setup;
    let package =
        (setup.package).filter(|(name, it)| is_name(name) && version::is_valid(&it.version));
    let mut places = package
        .into_iter()
        .flat_map(|(_, it)| placed(it).map(|it| it.place));
    let place = places.find(|place| place.split('/').all(is_name));
    let place = place.unwrap_or("BRANCH/REPOSITORY");
    let target = package.map_or("PACKAGE".to_owned(), |(name, it)| {
        format!("{name}={}", it.version)
    });
    let user = " --user \"token:$DEVFLOW_TOKEN\"";
    // Without credentials in the address, apk would get an index of only the public packages.
    let (reader, source, mode) = match setup.is_private {
        true => (
            user,
            url.replacen("://", "://token:$DEVFLOW_TOKEN@", 1),
            600,
        ),
        false => ("", url.to_owned(), 644),
    };
    let key_title = match setup.is_hosted() {
        true => "Trust the key",
        false => "Trust the key, unless this is a remote",
    };
    let key = format!("curl -fsSJO --clobber{reader} --output-dir /etc/apk/keys {url}/key");
    let file = format!(
        "/etc/apk/repositories.d/devflow-{label}-{}.list",
        place.replace('/', "-")
    );
    let set_up = format!("install -Dm {mode} /dev/null {file}\necho \"{source}/{place}\" >{file}");
    let publish = format!("curl --fail-with-body{user} --upload-file PACKAGE.apk {url}/{place}");
    vec![
        Instruction::commands(key_title, key),
        Instruction::commands("Set up", set_up),
        Instruction::commands("Install", format!("apk add --update-cache {target}")),
        Instruction::commands("Publish", publish),
    ]
}
