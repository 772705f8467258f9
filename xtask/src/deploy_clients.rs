//! `./dev clients deploy`: installs buildah, podman, Compose, Helm and Kubernetes, and runs `deploy/tests`.

use std::process::Command;

use crate::{build, ci_clients, setup, tools};

const DEBIAN: &[(&str, &str)] = &[
    ("buildah", "/usr/bin/buildah"),
    ("debootstrap", "/usr/sbin/debootstrap"),
];

const CONDA: &[&str] = &["kubernetes-helm=3.19.0", "docker-compose=5.5.1"];

/// Runs the named tests, or all.
pub(crate) fn run(names: &[String]) -> Result<(), String> {
    setup::for_building()?;
    let devflow = build::quick(&[])?;
    let (shared, own) = (
        tools::directory("ci-clients")?,
        tools::directory("deploy-clients")?,
    );
    tools::report(setup::packages(&[ci_clients::DEBIAN, DEBIAN].concat()));
    tools::report(tools::conda(&shared, ci_clients::CONDA));
    tools::report(tools::conda(&own, CONDA));
    let inherited = std::env::var_os("PATH").unwrap_or_default();
    let path = [own.join("bin"), shared.join("bin")].into_iter();
    let path = std::env::join_paths(path.chain(std::env::split_paths(&inherited)));
    let mut tests = Command::new("python3");
    tests
        .args("-B -m unittest discover --verbose --start-directory deploy/tests".split(' '))
        .args(names.iter().flat_map(|name| ["-k", name.as_str()]))
        .env("PATH", path.map_err(|error| error.to_string())?)
        .env("DEVFLOW_BINARY", devflow)
        .env("BASE_CACHE", tools::directory("deploy-base")?);
    tools::install(&mut tests)
}
