//! `./dev clients tea`, `goreleaser`, `renovate` and `terraform-provider PROGRAM`: one of Gitea's clients runs its
//! story in `e2e/gitea/` against Gitea, which is the control, and then against this server.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{build, setup, tools};

const RENOVATE: &str = "renovate@44.121.2";
const DEBIAN: &[(&str, &str)] = &[
    ("gnupg", "/usr/bin/gpg"),
    ("iproute2", "/usr/bin/ip"),
    ("openssh-client", "/usr/bin/ssh-keygen"),
    ("python3", "/usr/bin/python3"),
];

pub(crate) fn tea() -> Result<(), String> {
    story("tea", "tea=0.12.0", &[])
}

pub(crate) fn goreleaser() -> Result<(), String> {
    story("goreleaser", "goreleaser=2.11.2", &[])
}

pub(crate) fn renovate() -> Result<(), String> {
    story("renovate", "nodejs=24.16.0", &[])
}

pub(crate) fn terraform_provider(arguments: &[String]) -> Result<(), String> {
    match arguments {
        [program] if Path::new(program).is_file() => {
            story("terraform", "opentofu=1.11.5", &["--provider", program])
        }
        _ => Err("give the path of the program terraform-provider-gitea".to_owned()),
    }
}

/// Installs a client's package from conda-forge, and runs its story.
fn story(client: &str, package: &str, options: &[&str]) -> Result<(), String> {
    setup::for_building()?;
    setup::packages(DEBIAN)?;
    let gitea = tools::gitea()?;
    if gitea.is_empty() {
        return Err("Gitea, which is the control, could not be installed".to_owned());
    }
    let prefix = tools::directory(&format!("gitea-{client}"))?;
    tools::conda(&prefix, &[package])?;
    let inherited = std::env::var_os("PATH").unwrap_or_default();
    let mut directories: Vec<PathBuf> = vec![prefix.join("bin")];
    directories.extend(std::env::split_paths(&inherited));
    let path = std::env::join_paths(directories).map_err(|error| error.to_string())?;
    if client == "renovate" {
        let options = "install --global --silent --no-audit --ignore-scripts --prefix".split(' ');
        let mut npm = Command::new(prefix.join("bin/npm"));
        npm.args(options).arg(&prefix).arg(RENOVATE);
        tools::install(npm.env("PATH", &path))?;
    }
    tools::install(
        Command::new("/usr/bin/python3")
            .args(["-B", "e2e/gitea/run.py", client])
            .args(options)
            .args(gitea)
            .arg("--devflow")
            .arg(build::quick(&[])?)
            .env("PATH", path),
    )
}
