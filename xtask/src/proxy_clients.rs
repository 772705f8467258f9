//! `./dev clients proxy [CLIENT…]`: real builds through a virtual registry with a failing upstream, and on a
//! disconnected site.
//!
//! They run in a network namespace with only loopback, so that no client can go around the registry.

use std::process::Command;

use crate::{build, setup, tools};

const CONDA: &[&str] = &[
    "maven=3.9.16",
    "gradle=9.3.1",
    "uv=0.12.21",
    "kubernetes-helm=4.2.0",
];
const DEBIAN: &[(&str, &str)] = &[
    ("containerd", "/usr/bin/containerd"),
    ("python3-pip", "/usr/bin/pip3"),
    ("iproute2", "/usr/bin/ip"),
    ("default-jre-headless", "/usr/bin/java"),
];

/// A goal that needs no project, of the plugin that `e2e/proxy/clients.js` builds with.
const MAVEN_GOAL: &str = "org.apache.maven.plugins:maven-compiler-plugin:3.13.0:help";

/// `/run` is replaced, because containerd keeps files there whatever its settings.
const SCRIPT: &str = r#"ip link set lo up && mount -t tmpfs run /run &&
PATH="$0/bin:$PATH" exec node --test --test-reporter=spec --test-concurrency=1 e2e/proxy/*.test.js"#;

pub(crate) fn run(clients: &[String]) -> Result<(), String> {
    setup::for_testing()?;
    setup::packages(DEBIAN)?;
    let (prefix, plugins) = (
        tools::directory("proxy")?,
        tools::directory("proxy-plugins")?,
    );
    tools::conda(&prefix, CONDA)?;
    // This uses the system's Java, which has the system's certificates.
    let mut maven = Command::new(prefix.join("bin/mvn"));
    maven.arg(format!("-Dmaven.repo.local={}", plugins.display()));
    tools::install(maven.args(["-B", "-q", MAVEN_GOAL]))?;
    tools::install(
        Command::new("unshare")
            .args(["--map-root-user", "--net", "--mount", "sh", "-c", SCRIPT])
            .arg(prefix)
            .env("E2E_CLIENTS", clients.join(" "))
            .env("E2E_MAVEN_PLUGINS", plugins)
            .env("E2E_DEVFLOW", build::quick(&[])?),
    )
}
