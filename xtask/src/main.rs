//! The chores of this repository, run through `./dev`.
//!
//! Without dependencies, so that it builds in a second before anything else.

#![expect(clippy::print_stdout, reason = "chores speak to a person")]
#![expect(clippy::disallowed_methods, reason = "chores read the environment")]

mod advisories;
mod build;
mod cargo;
mod ci_clients;
mod clients;
mod conformance;
mod deploy_clients;
mod earlier;
mod edges;
mod features;
mod files;
mod forge_tests;
mod futures;
mod fuzz;
mod gitea_clients;
mod github_clients;
mod github_schema;
mod harnesses;
mod integration_clients;
mod isolation;
mod licences;
mod lint;
mod model_client;
mod outcome;
mod package;
mod package_clients;
mod phases;
mod process;
mod programs;
mod proxy_clients;
mod rocksdb;
mod s3;
mod setup;
mod skips;
mod sudo;
mod suites;
mod tables;
mod test;
mod tidy;
mod tools;
mod web_clients;

use std::process::ExitCode;

type Chore = fn(&[String]) -> Result<(), String>;

/// Every chore: name, what it is for, what it runs.
const CHORES: &[(&str, &str, Chore)] = &[
    (
        "serve",
        "set up, build, and serve on 127.0.0.1:3000 (--release optimises everything; other arguments go to `devflow serve`)",
        programs::serve,
    ),
    (
        "demo",
        "like serve, but start a trial site with a sample project (arguments go to `devflow demo`)",
        programs::demo,
    ),
    (
        "test",
        "run the tests (--all adds the long tests; --postgres runs the modules on PostgreSQL; -p CRATE and FILTER run fewer; --cached leaves out what has passed unchanged; --strict fails on unlisted skips)",
        test::run,
    ),
    (
        "lint",
        "run tidy, rustfmt, clippy and the other linters (--strict fails if one is missing)",
        lint::run,
    ),
    (
        "suites",
        "list every suite with its state on this code (names add prerequisites and watched paths)",
        suites::list,
    ),
    (
        "release-check",
        "run the suites that have not passed on this code (all, or the named ones)",
        suites::release_check,
    ),
    (
        "ci",
        "the end of .ci/run: the short Chromium suites, and changed SQL on PostgreSQL",
        suites::ci::run,
    ),
    (
        "package",
        "build a release as a .deb and a tarball, in dist/ (--out DIR --lto --bundled-rocksdb)",
        package::run,
    ),
    (
        "setup",
        "install what building and testing need, and write .cargo/config.toml",
        |_| setup::for_testing(),
    ),
    (
        "tidy",
        "check dependency edges and features, table ownership, test harnesses, file sizes and licences",
        |_| tidy::run(),
    ),
    (
        "advisories",
        "check all dependencies against the RustSec database (fetched, or a directory)",
        advisories::check,
    ),
    (
        "clients",
        "real git against one node and a cluster; with a name or a package type, other real clients (`./dev suites` lists them)",
        clients::run,
    ),
    (
        "conformance",
        "GitHub's test data against the workflow language (`actions PATH [WORKFLOWS]`), Gitea's swagger file against the REST API (`gitea PATH`), or real pipeline files against the converter and actionlint (`pipelines PATH [OUT]`)",
        conformance::run,
    ),
    (
        "chaos",
        "faults against a cluster in use, and the verdict (--faults A,B --for 60s --seed N --page FILE --release)",
        |arguments| programs::jepsen("chaos", arguments),
    ),
    (
        "s3",
        "the cold tier and backups against a real S3 server (moto, installed for it)",
        s3::s3,
    ),
    (
        "failover",
        "how long writes stand still when a leader is lost (--times N --partition)",
        |arguments| programs::jepsen("failover", arguments),
    ),
    (
        "upgrade",
        "an upgrade under load from an earlier release (--from REV|PATH)",
        programs::upgrade,
    ),
    (
        "backups",
        "a backup and a restore that are killed in the middle, and finished by the next",
        |arguments| programs::jepsen("backups", arguments),
    ),
    (
        "simulate",
        "the real nodes in one process under faults that follow a seed (--seed N --seeds COUNT)",
        programs::simulate,
    ),
    (
        "model",
        "check the model of collection (a scenario, and how deep: `whole 1`)",
        programs::model,
    ),
    (
        "git-suite",
        "git's own scripts against the bare-directory mode (path of a built git tree)",
        |arguments| programs::jepsen("git-suite", arguments),
    ),
    (
        "fuzz",
        "fuzz the parsers of untrusted input (names of targets, --for 60s)",
        fuzz::fuzz,
    ),
    (
        "bench",
        "measure git serving beside git's http-backend (bare repositories; --help), or `registry`, `packages`, `requests`, `space`, `ci`, `review`, `web`, `search`, `import`, `tags`, `ref-history`, `rules`, `scale`, `retention`, `mixed` or `users`",
        programs::bench,
    ),
    (
        "figures",
        "measure the storage tier beside etcd, restic and the bare disk (names of figures; --help)",
        |arguments| programs::benches("figures", arguments),
    ),
];

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (name, rest) = match arguments.split_first() {
        Some((name, rest)) => (name.as_str(), rest),
        None => ("help", [].as_slice()),
    };
    let Some((_, _, chore)) = CHORES.iter().find(|(chore, _, _)| *chore == name) else {
        eprintln!("usage: ./dev CHORE [ARGUMENTS]\n");
        for (chore, purpose, _) in CHORES {
            eprintln!("  {chore:<13} {purpose}");
        }
        return if name == "help" {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        };
    };
    match chore(rest) {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("dev {name}: {message}");
            ExitCode::FAILURE
        }
    }
}
