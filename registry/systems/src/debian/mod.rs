//! Debian packages, served as signed apt repositories.

mod control;
mod index;
mod names;
mod package;
mod routes;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_common::distro::{placed, placed_target};
use registry_protocol::{
    Context, DigestSet, Format, Instruction, PackageIndex, Result, Setup, SystemInspector,
    TargetOf, Upstream,
};

#[derive(Debug)]
pub(crate) struct Debian;

#[async_trait]
impl Format for Debian {
    fn name(&self) -> &'static str {
        "debian"
    }

    fn title(&self) -> &'static str {
        "Debian"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["apt"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_name(name).map(|()| name.to_owned())
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::CHECKSUMS
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        names::compare(a, b).then_with(|| a.cmp(b))
    }

    fn default_prereleases<'a>(&self, offered: &[&'a str]) -> Vec<&'a str> {
        Vec::from_iter(offered.last().copied())
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| placed_target(file, names::architecture_of))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        // In the revision, a tilde marks a backport.
        (version.rsplit_once('-').map_or(version, |it| it.0)).contains('~')
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        let (stem, "deb" | "udeb" | "ddeb" | "dsc") = path.last()?.rsplit_once('.')? else {
            return None;
        };
        let mut parts = stem.split('_').map(str::to_owned);
        parts.next().zip(parts.next())
    }

    fn system_inspector(&self) -> Option<SystemInspector> {
        Some(SystemInspector {
            kind: "deb",
            is_package: |path| {
                [".deb", ".udeb", ".ddeb"]
                    .iter()
                    .any(|it| path.ends_with(it))
            },
            read: package::identify,
            listed: package::identify_listed,
        })
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["-----BEGIN", "\nSHA256:", "\nSHA512:", "\nMD5Sum:"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://deb.debian.org/debian")
    }

    fn verifies_upstream_signatures(&self) -> bool {
        true
    }

    fn repository_of<'a>(&self, section: &'a str) -> Option<&'a str> {
        Some(section)
    }

    async fn fetch_catalog(&self, upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
        upstream::fetch_catalog(upstream, section).await
    }
}

fn instructions(setup: &Setup<'_>) -> Vec<Instruction> {
    let Setup { url, label, .. } = *setup;
    let package = (setup.package)
        .filter(|(name, release)| names::is_name(name) && names::is_version(&release.version));
    let entries = package.into_iter().flat_map(|(_, release)| placed(release));
    // A binary package comes before a source package.
    let entry = entries.min_by_key(|it| it.name.ends_with(".dsc"));
    let place = entry.as_ref().and_then(|it| it.place.split_once('/'));
    let (suite, component) = place
        .filter(|it| names::is_segment(it.0) && names::is_segment(it.1))
        .unwrap_or(("stable", "main"));
    let (kind, verb) = match entry.is_some_and(|it| it.name.ends_with(".dsc")) {
        true => ("deb-src", "apt-get source"),
        false => ("deb", "sudo apt-get install"),
    };
    let target = package.map_or("PACKAGE".to_owned(), |(name, release)| {
        format!("{name}={}", release.version)
    });
    let (key, user) = (
        format!("/etc/apt/keyrings/devflow-{label}.asc"),
        "--user \"token:$DEVFLOW_TOKEN\"",
    );
    let mut steps = vec!["sudo mkdir -p /etc/apt/keyrings".to_owned()];
    let mut curl = "curl -fsS".to_owned();
    if setup.is_private {
        let file = format!("/etc/apt/auth.conf.d/devflow-{label}.conf");
        curl += &format!(" {user}");
        steps.push(format!("sudo install -m 600 /dev/null {file}"));
        steps.push(format!(
            "echo \"machine {url}/ login token password $DEVFLOW_TOKEN\" | sudo tee {file} >/dev/null"
        ));
    }
    steps.push(format!(
        "{curl} {url}/repository.key | sudo tee {key} >/dev/null"
    ));
    // Each source has its own file, and apt skips files with other characters in their names.
    let is_other = |c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c);
    let list = format!("devflow-{label}-{suite}-{component}-{kind}").replace(is_other, "-");
    steps.push(format!(
        "echo \"{kind} [signed-by={key}] {url} {suite} {component}\" | \
         sudo tee /etc/apt/sources.list.d/{list}.list"
    ));
    steps.push("sudo apt-get update".to_owned());
    let publish = format!(
        "curl --fail-with-body {user} --upload-file PACKAGE.deb {url}/pool/{suite}/{component}/upload"
    );
    vec![
        Instruction::commands("Set up", steps.join("\n")),
        Instruction::commands("Install", format!("{verb} {target}")),
        Instruction::commands("Publish", publish),
    ]
}
