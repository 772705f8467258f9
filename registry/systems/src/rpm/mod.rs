//! RPM packages, served as signed repositories for dnf and yum.

mod advisories;
mod index;
mod layout;
mod metadata;
mod names;
mod package;
mod routes;
mod upstream;
mod xml;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_common::distro::{placed, placed_target};
use registry_protocol::{
    Context, Format, Instruction, PackageIndex, Release, Result, Setup, SystemInspector, TargetOf,
    Upstream,
};

#[derive(Debug)]
pub(crate) struct Rpm;

#[async_trait]
impl Format for Rpm {
    fn name(&self) -> &'static str {
        "rpm"
    }

    fn title(&self) -> &'static str {
        "RPM"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["yum", "dnf"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_name(name).map(|()| name.to_owned())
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
        names::Evr::parse(version).version.contains('~')
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        if let [.., "package", name, version, _] | [.., "package", name, version, _, _] = *path {
            return Some((name.to_owned(), routes::stored_version(version)));
        }
        let (stem, _architecture) = path.last()?.strip_suffix(".rpm")?.rsplit_once('.')?;
        let (at, _) = stem.rmatch_indices('-').nth(1)?;
        Some((stem[..at].to_owned(), stem[at + 1..].to_owned()))
    }

    fn system_inspector(&self) -> Option<SystemInspector> {
        Some(SystemInspector {
            kind: "rpm",
            is_package: |path| {
                path.ends_with(".drpm") || path.ends_with(".rpm") && !path.ends_with(".src.rpm")
            },
            read: package::identify,
            listed: package::identify_listed,
        })
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["</repomd>", "-----BEGIN"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://dl.rockylinux.org/pub/rocky")
    }

    fn verifies_upstream_signatures(&self) -> bool {
        true
    }

    fn has_claimed_date(&self, _release: &Release) -> bool {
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
    let entry = entries.min_by_key(|it| it.name.ends_with(".src.rpm"));
    let group = match &entry {
        Some(it) if names::is_group(&Vec::from_iter(it.place.split('/'))) => {
            format!("/{}", it.place)
        }
        _ => String::new(),
    };
    let verb = match entry.is_some_and(|it| it.name.ends_with(".src.rpm")) {
        true => "dnf download --source",
        false => "sudo dnf install",
    };
    let target = package.map_or("PACKAGE".to_owned(), |(name, release)| {
        format!("'{name}-{}'", release.version)
    });
    let source = format!("{url}{}.repo", if group.is_empty() { "/" } else { &group });
    let file = format!(
        "/etc/yum.repos.d/devflow-{label}{}.repo",
        group.replace('/', "-")
    );
    let user = "--user \"token:$DEVFLOW_TOKEN\"";
    let set_up = match setup.is_private {
        false => format!("curl -fsS {source} | sudo tee {file}"),
        true => format!(
            "sudo install -m 600 /dev/null {file}\ncurl -fsS {user} {source} | sudo tee {file}\n\
             printf 'username=token\\npassword=%s\\n' \"$DEVFLOW_TOKEN\" | sudo tee -a {file} >/dev/null"
        ),
    };
    let publish =
        format!("curl --fail-with-body {user} --upload-file PACKAGE.rpm {url}{group}/upload");
    vec![
        Instruction::commands("Set up", set_up),
        Instruction::commands("Install", format!("{verb} {target}")),
        Instruction::commands("Publish", publish),
    ]
}
