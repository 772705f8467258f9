//! `./dev clients TYPE…`: installs the real clients of package types and runs all their tests.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::{setup, tools};

/// The clients of one package type.
struct Clients {
    /// The type's module in the tests of `registry-formats`, then other names for it.
    names: &'static [&'static str],
    /// Debian packages, each with a file that it installs.
    debian: &'static [(&'static str, &'static str)],
    conda: &'static [&'static str],
    python: &'static [&'static str],
}

const NONE: Clients = Clients {
    names: &[],
    debian: &[],
    conda: &[],
    python: &[],
};

const GPG: (&str, &str) = ("gpg", "/usr/bin/gpg");

const TYPES: &[Clients] = &[
    Clients {
        names: &["cargo"],
        ..NONE
    },
    Clients {
        names: &["debian", "apt"],
        debian: &[
            ("apt-utils", "/usr/bin/apt-ftparchive"),
            ("dpkg-dev", "/usr/bin/dpkg-source"),
            ("xz-utils", "/usr/bin/xz"),
            GPG,
        ],
        ..NONE
    },
    Clients {
        names: &["helm"],
        debian: &[GPG],
        conda: &["kubernetes-helm=4.2.0"],
        ..NONE
    },
    Clients {
        names: &["maven"],
        conda: &["maven=3.9.16", "gradle=9.3.1"],
        ..NONE
    },
    Clients {
        names: &["npm"],
        conda: &["pnpm=10.33.0", "yarn=4.13.0"],
        ..NONE
    },
    Clients {
        names: &["nuget"],
        conda: &["dotnet-sdk=10.0.401"],
        ..NONE
    },
    Clients {
        names: &["pypi", "pip"],
        debian: &[tools::VENV],
        python: &["pip==26.3.1", "twine==7.0.0", "uv==0.13.15"],
        ..NONE
    },
    Clients {
        names: &["rpm", "yum", "dnf"],
        debian: &[
            ("createrepo-c", "/usr/bin/createrepo_c"),
            ("dnf", "/usr/bin/dnf"),
            ("fakeroot", "/usr/bin/fakeroot"),
            ("rpm", "/usr/bin/rpmbuild"),
            GPG,
        ],
        ..NONE
    },
    Clients {
        names: &["rubygems", "gem"],
        conda: &["ruby=4.0.6"],
        ..NONE
    },
];

/// Whether an argument of `./dev clients` selects package types.
pub(crate) fn is_selected(name: &str) -> bool {
    name == "packages" || TYPES.iter().any(|clients| clients.names.contains(&name))
}

/// Runs the tests of the named types; `packages` stands for all.
pub(crate) fn run(names: &[String]) -> Result<(), String> {
    if let Some(name) = names.iter().find(|name| !is_selected(name)) {
        let known = Vec::from_iter(TYPES.iter().map(|clients| clients.names[0])).join(", ");
        return Err(format!(
            "there is no package type {name:?}; use packages, {known}"
        ));
    }
    let is_named = |clients: &&Clients| {
        names
            .iter()
            .any(|it| it == "packages" || clients.names.contains(&it.as_str()))
    };
    let mut tests = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tests.args(["test", "--all", "-p", "registry-formats"]);
    let mut path = Vec::new();
    for clients in TYPES.iter().filter(is_named) {
        let prefix = tools::directory(&format!("{}-clients", clients.names[0]))?;
        tools::report(setup::packages(clients.debian));
        tools::report(tools::conda(&prefix, clients.conda));
        if !clients.python.is_empty() {
            tools::report(tools::python(&prefix, clients.python));
        }
        let dotnet = prefix.join("lib/dotnet");
        if dotnet.exists() {
            tests.env("DOTNET_ROOT", &dotnet);
            path.push(dotnet);
        }
        path.push(prefix.join("bin"));
        tests.arg(format!("{}::", clients.names[0]));
    }
    path.extend(std::env::split_paths(
        &std::env::var_os("PATH").unwrap_or_default(),
    ));
    let path = std::env::join_paths(path).map_err(|error| error.to_string())?;
    Err(format!("run the tests: {}", tests.env("PATH", path).exec()))
}
