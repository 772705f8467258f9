//! `./dev clients ci`: installs podman, Kubernetes and Gitea's runner, and runs all tests of CI.

use std::path::Path;
use std::process::Command;

use crate::{setup, tidy, tools};

pub(crate) const DEBIAN: &[(&str, &str)] = &[
    ("aardvark-dns", "/usr/lib/podman/aardvark-dns"),
    ("busybox-static", "/bin/busybox"),
    ("iptables", "/usr/sbin/iptables"),
];

pub(crate) const CONDA: &[&str] = &[
    "podman=5.8.2",
    "runc=1.4.1",
    "etcd=3.4.16",
    "kubernetes-server=1.34.3",
    "kubernetes-client=1.34.3",
];

const GITEA_RUNNER: &str = "gitea.com/gitea/runner@v1.0.8";

fn install_gitea_runner(prefix: &Path) {
    if !prefix.join("bin/runner").exists() {
        let mut go = Command::new("go");
        go.args(["install", GITEA_RUNNER]);
        tools::report(tools::install(go.env("GOBIN", prefix.join("bin"))));
    }
}

/// Installs the peers of `./dev bench ci` and returns the arguments that locate them.
pub(crate) fn peers() -> Result<Vec<String>, String> {
    let (clients, act) = (tools::directory("ci-clients")?, tools::directory("act")?);
    install_gitea_runner(&clients);
    tools::conda(&act, &["act=0.2.87"])?;
    let mut arguments = tools::gitea()?;
    arguments.push(format!(
        "--gitea-runner={}",
        clients.join("bin/runner").display()
    ));
    arguments.push(format!("--act={}", act.join("bin/act").display()));
    Ok(arguments)
}

/// Runs the tests of every crate, even after one has failed.
pub(crate) fn run() -> Result<(), String> {
    let prefix = tools::directory("ci-clients")?;
    tools::report(setup::packages(DEBIAN));
    tools::report(tools::conda(&prefix, CONDA));
    install_gitea_runner(&prefix);
    let inherited = std::env::var_os("PATH").unwrap_or_default();
    let path = std::iter::once(prefix.join("bin")).chain(std::env::split_paths(&inherited));
    let path = std::env::join_paths(path).map_err(|error| error.to_string())?;
    let dev = std::env::current_exe().map_err(|error| error.to_string())?;
    let mut failed = Vec::new();
    for member in tidy::members()? {
        if member.name == "devflow"
            || (member.name.starts_with("ci-") && member.path.join("tests").exists())
        {
            let mut tests = Command::new(&dev);
            tests.args(["test", "--all", "-p", &member.name]);
            tests.args((member.name == "devflow").then_some("ci::"));
            if !tests
                .env("PATH", &path)
                .status()
                .is_ok_and(|it| it.success())
            {
                failed.push(member.name);
            }
        }
    }
    match failed.is_empty() {
        true => Ok(()),
        false => Err(format!("tests failed in {}", failed.join(", "))),
    }
}
