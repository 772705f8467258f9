//! `./dev clients deploy`, `docker` and `installed`: install buildah, podman, Compose, Helm and Kubernetes, and run `deploy/tests`.

use std::process::Command;

use crate::{build, ci_clients, setup, tools};

const DEBIAN: &[(&str, &str)] = &[
    ("buildah", "/usr/bin/buildah"),
    ("debootstrap", "/usr/sbin/debootstrap"),
    ("iproute2", "/usr/bin/ip"),
];

const CONDA: &[&str] = &["kubernetes-helm=3.19.0", "docker-compose=5.5.1"];

/// Runs the named tests, or all.
pub(crate) fn run(names: &[String]) -> Result<(), String> {
    python("-m unittest discover --start-directory deploy/tests", names)
}

/// Runs the named tests of CI jobs, or all, on a Docker engine and a podman service that it starts.
pub(crate) fn run_on_engines(names: &[String]) -> Result<(), String> {
    python(
        "deploy/tests/engines.py python3 -B deploy/tests/container_jobs.py",
        names,
    )
}

/// Follows the tutorial on the packages that `./dev package` wrote to a directory.
pub(crate) fn run_installed(arguments: &[String]) -> Result<(), String> {
    let [directory, names @ ..] = arguments else {
        return Err("usage: ./dev clients installed DIRECTORY [NAME…]".to_owned());
    };
    tools::install(command("deploy/tests/installed.py", names)?.env("DIST", directory))
}

fn python(arguments: &str, names: &[String]) -> Result<(), String> {
    setup::for_building()?;
    let devflow = build::quick(&[])?;
    tools::install(command(arguments, names)?.env("DEVFLOW_BINARY", devflow))
}

/// Installs the tools, and returns the Python command that runs the named tests.
fn command(arguments: &str, names: &[String]) -> Result<Command, String> {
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
        .args(format!("-B {arguments} --verbose").split(' '))
        .args(names.iter().flat_map(|name| ["-k", name.as_str()]))
        .env("PATH", path.map_err(|error| error.to_string())?)
        .env("BASE_CACHE", tools::directory("deploy-base")?);
    Ok(tests)
}
