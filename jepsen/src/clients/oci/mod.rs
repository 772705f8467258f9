//! Runs real registry clients and the OCI conformance suite against `devflow`.

mod conformance;
mod failover;
mod image;
mod scenarios;
mod tool;

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context, ensure};
use clap::Args;
use serde_json::json;

use crate::harness::{ADMINISTRATOR, Http, serve};
use image::Layout;
use tool::Tools;

/// Options of `./dev clients oci`.
#[derive(Clone, Debug, Default, Args)]
pub struct Options {
    /// Run only these checks.
    #[arg(long, value_delimiter = ',', value_parser = CHECKS.map(|check| check.name))]
    pub only: Vec<String>,
    /// A directory that is searched for programs before PATH; may be repeated.
    #[arg(long, value_name = "DIR")]
    pub tools: Vec<PathBuf>,
    /// Keep images, server logs and the conformance report in this new directory.
    #[arg(long, value_name = "DIR")]
    pub keep: Option<PathBuf>,
}

/// One line of the report.
#[derive(Clone, Copy)]
struct Check {
    name: &'static str,
    /// The programs without which it is skipped.
    programs: &'static [&'static str],
    /// Returns a summary of what was checked.
    run: fn(&Setup) -> anyhow::Result<String>,
}

const CHECKS: [Check; 6] = [
    Check {
        name: "conformance",
        programs: &["conformance"],
        run: conformance::run,
    },
    Check {
        name: "skopeo",
        programs: &["skopeo", "busybox"],
        run: scenarios::skopeo,
    },
    Check {
        name: "crane",
        programs: &["crane", "busybox"],
        run: scenarios::crane,
    },
    Check {
        name: "oras",
        programs: &["oras"],
        run: scenarios::oras,
    },
    Check {
        name: "cosign",
        programs: &["cosign", "crane", "busybox"],
        run: scenarios::cosign,
    },
    Check {
        name: "failover",
        programs: &["skopeo", "busybox"],
        run: failover::run,
    },
];

/// A frontend and an access token for it.
#[derive(Clone)]
struct Registry {
    /// The address, such as `127.0.0.1:3000`.
    host: String,
    token: String,
}

impl Registry {
    /// Creates a `write:package` token on the frontend at the URL `base`.
    fn connect(base: &str) -> anyhow::Result<Self> {
        let host = base.trim_start_matches("http://").to_owned();
        let body = json!({"name": format!("registry-{}", host.replace(':', "-")), "scopes": ["write:package"]});
        let path = format!("/api/v1/users/{ADMINISTRATOR}/tokens");
        let created = Http::new(base).call("POST", &path, Some(&body))?;
        let token = created["sha1"]
            .as_str()
            .context("the response has no token")?;
        Ok(Self {
            host,
            token: token.to_owned(),
        })
    }

    /// Returns the full name of one of the administrator's images.
    fn image(&self, name: &str) -> String {
        format!("{}/{ADMINISTRATOR}/{name}", self.host)
    }
}

/// The server of one check, and its programs, which run in an empty directory with no login.
struct Setup {
    registry: Registry,
    tools: Tools,
}

impl Setup {
    fn path(&self, name: &str) -> PathBuf {
        self.tools.directory().join(name)
    }

    /// Builds a two-platform image in the directory `source`.
    fn build_image(&self, seed: u64, layer_bytes: usize) -> anyhow::Result<Layout> {
        let busybox = self.tools.find("busybox")?;
        Layout::build(&self.path("source"), &busybox, seed, layer_bytes)
    }
}

/// Runs the checks and prints one line for each. Fails if a check fails.
pub fn run(options: &Options) -> anyhow::Result<()> {
    let temporary = tempfile::tempdir()?;
    let directory = match &options.keep {
        Some(keep) => {
            std::fs::create_dir(keep).with_context(|| format!("create {}", keep.display()))?;
            keep.canonicalize()?
        }
        None => temporary.path().to_owned(),
    };
    run_in(&directory, options)
}

fn run_in(directory: &Path, options: &Options) -> anyhow::Result<()> {
    let server = serve("server", directory)?;
    let registry = Registry::connect(server.listener("http")?)?;
    let (mut passed, mut failed, mut skipped) = (0, 0, 0);
    for Check {
        name,
        programs,
        run,
    } in CHECKS
    {
        if !options.only.is_empty() && !options.only.iter().any(|only| only == name) {
            continue;
        }
        let tools = Tools::new(&directory.join(name), &options.tools)?;
        if let Some(error) = programs.iter().find_map(|name| tools.find(name).err()) {
            println!("{name:<12} skipped {error}");
            skipped += 1;
            continue;
        }
        let start = Instant::now();
        match run(&Setup {
            registry: registry.clone(),
            tools,
        }) {
            Ok(summary) => {
                println!("{name:<12} passed  {summary} ({:.1?})", start.elapsed());
                passed += 1;
            }
            Err(error) => {
                println!("{name:<12} FAILED  {error:#}");
                failed += 1;
            }
        }
    }
    println!("{passed} passed, {failed} failed, {skipped} skipped");
    ensure!(failed == 0, "run it again with --keep DIR for the logs");
    Ok(())
}
