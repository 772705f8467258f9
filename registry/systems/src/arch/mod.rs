//! Arch Linux packages, served as signed repositories for pacman.

mod database;
mod entry;
mod names;
mod package;
mod routes;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_common::distro::{placed, placed_target};
use registry_protocol::{
    Context, DigestSet, Format, Instruction, PackageIndex, Result, Setup, TargetOf, Upstream,
};

#[derive(Debug)]
pub(crate) struct Arch;

#[async_trait]
impl Format for Arch {
    fn name(&self) -> &'static str {
        "arch"
    }

    fn title(&self) -> &'static str {
        "Arch"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["pacman"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_name(name)
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::MD5
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        names::compare(a, b).then_with(|| a.cmp(b))
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| placed_target(file, |it| Some(names::FileName::parse(it)?.architecture)))
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        let file = names::FileName::parse(path.last()?.trim_end_matches(".sig"))?;
        Some((file.name.to_owned(), file.version.to_owned()))
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["-----BEGIN"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://geo.mirror.pkgbuild.com")
    }

    fn verifies_upstream_signatures(&self) -> bool {
        true
    }

    fn repository_of<'a>(&self, section: &'a str) -> Option<&'a str> {
        // The last word is the kind of database.
        Some(section.rsplit_once(' ').map_or(section, |it| it.0))
    }

    async fn fetch_catalog(&self, upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
        upstream::fetch_catalog(upstream, section).await
    }
}

fn instructions(setup: &Setup<'_>) -> Vec<Instruction> {
    let Setup { url, label, .. } = *setup;
    let entry = setup
        .package
        .and_then(|(_, release)| placed(release).next());
    let place = entry.map(|it| it.place);
    let place = place.filter(|it| {
        it.is_empty() || names::check_repository(&Vec::from_iter(it.split('/'))).is_ok()
    });
    let path = format!("/{}", place.unwrap_or("main"));
    let path = path.trim_end_matches('/');
    let section = format!("devflow-{label}{}", path.replace('/', "-"));
    let user = " --user \"token:$DEVFLOW_TOKEN\"";
    let (reader, server, note) = match setup.is_private {
        true => (
            user,
            url.replacen("://", "://token:$DEVFLOW_TOKEN@", 1) + "/" + routes::PRIVATE,
            "# Every local user can read pacman.conf, so use a token with only read:package.\n",
        ),
        false => ("", url.to_owned(), ""),
    };
    let set_up = format!(
        "curl -fsS{reader} -o {section}.key {url}/repository.key\n\
         sudo pacman-key --add {section}.key\n\
         sudo pacman-key --lsign-key $(gpg --show-keys --with-colons {section}.key | grep -A1 ^pub | grep ^fpr | cut -d: -f10)\n\
         {note}sudo tee -a /etc/pacman.conf >/dev/null <<END\n\n\
         [{section}]\nSigLevel = Required\nServer = {server}{path}/\\$arch\nEND"
    );
    let name = setup.package.map_or("PACKAGE", |(name, _)| name);
    let publish =
        format!("curl --fail-with-body{user} --upload-file PACKAGE.pkg.tar.zst {url}{path}");
    let mut steps = vec![
        Instruction::commands("Set up", set_up),
        Instruction::commands("Install", format!("sudo pacman -Syu {section}/{name}")),
        Instruction::commands("Publish", publish),
    ];
    if !setup.is_hosted() {
        let line = format!(
            "Server = {}/$repo/os/$arch",
            server.replace("$DEVFLOW_", "")
        );
        steps.push(Instruction::file(
            "Use as a mirror",
            "/etc/pacman.d/mirrorlist",
            line,
        ));
    }
    steps
}
