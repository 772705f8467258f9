//! The units of a build, each weighed by its expected cost.
//!
//! Weights are roughly CPU seconds. Only their ratios matter, because the pace comes from the running build.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::cargo::{self, json_string};
use crate::files;

/// The weight of a kilobyte of the workspace's code.
const WORKSPACE_KB: f64 = 0.033;
/// The weight of the generics that even a small crate of the workspace instantiates.
const WORKSPACE_CRATE: f64 = 2.0;
/// The weight of a kilobyte of a dependency, which instantiates fewer generics.
const DEPENDENCY_KB: f64 = 0.0055;
/// Above this size, most of a dependency is tables or disabled features.
const MAX_DEPENDENCY_KB: f64 = 1000.0;
/// The weight of linking a program or a test binary.
const LINK: f64 = 1.0;
/// The cost of optimising, of only checking, and of integration tests, relative to unoptimised code.
const OPTIMISED: f64 = 3.0;
const CHECKED: f64 = 0.4;
const TEST_CODE: f64 = 0.5;
/// The build scripts that compile C, by the start of their package's name.
const BUILD_SCRIPTS: [(&str, f64); 7] = [
    ("libmimalloc-sys", 8.0),
    ("librocksdb-sys", 5.0),
    ("libsqlite3-sys", 90.0),
    ("onig_sys", 15.0),
    ("ring@", 12.0),
    ("tree-sitter", 4.0),
    ("zstd-sys", 40.0),
];
const BUNDLED_ROCKSDB: f64 = 3600.0;

/// One run of the compiler or of a build script.
pub(super) struct Unit {
    pub(super) package: String,
    /// The root source file; empty for the run of a build script.
    pub(super) source: String,
    pub(super) weight: f64,
}

impl Unit {
    pub(super) fn is_dependency(&self) -> bool {
        !self.package.starts_with("path+")
    }
}

/// Returns the units of a cargo command, lightest first, or none if cargo does not list them.
pub(super) fn read(build: &Command) -> Vec<Unit> {
    let is_clippy = build.get_args().next().is_some_and(|it| it == "clippy");
    let flags = ["-Zunstable-options", "--unit-graph"];
    let mut list = cargo::with_flags(build, is_clippy.then_some("check"), &flags);
    // No stable option lists units. This call compiles nothing, so the variable cannot affect the build.
    let Ok(graph) = list.env("RUSTC_BOOTSTRAP", "1").output() else {
        return Vec::new();
    };
    let compiles_rocksdb = build.get_envs().any(|(name, _)| name == "ROCKSDB_COMPILE")
        || !fs::read_to_string(".cargo/config.toml").is_ok_and(|it| it.contains("ROCKSDB_LIB_DIR"));
    let graph = String::from_utf8_lossy(&graph.stdout);
    let units = graph.split("{\"pkg_id\":\"").skip(1);
    let mut units: Vec<Unit> = units
        .filter_map(|json| parse(json, compiles_rocksdb))
        .collect();
    units.sort_by(|a, b| a.weight.total_cmp(&b.weight));
    units
}

fn parse(json: &str, compiles_rocksdb: bool) -> Option<Unit> {
    let package = json.split('"').next()?;
    let mut unit = Unit {
        package: package.to_owned(),
        source: String::new(),
        weight: 0.1,
    };
    let name = package.rsplit('#').next()?;
    match json_string(json, "mode") {
        "doctest" => return None,
        "run-custom-build" if compiles_rocksdb && name.starts_with("librocksdb-sys") => {
            unit.weight += BUNDLED_ROCKSDB
        }
        "run-custom-build" => {
            let script = BUILD_SCRIPTS.iter().find(|it| name.starts_with(it.0));
            unit.weight += script.map_or(0.0, |it| it.1);
        }
        mode => {
            unit.source = json_string(json, "src_path").to_owned();
            let (kind, size) = (
                json_string(json, "kind"),
                source_kb(Path::new(&unit.source)),
            );
            let code = match kind {
                _ if unit.is_dependency() => size.min(MAX_DEPENDENCY_KB) * DEPENDENCY_KB,
                "test" => size * WORKSPACE_KB * TEST_CODE,
                _ => WORKSPACE_CRATE + size * WORKSPACE_KB,
            };
            let link = if mode == "test" || kind == "bin" {
                LINK
            } else {
                0.0
            };
            unit.weight += match (mode, json_string(json, "opt_level")) {
                ("check", _) => code * CHECKED,
                (_, "0") => code + link,
                _ => code * OPTIMISED + link,
            };
        }
    }
    Some(unit)
}

/// Returns the size of the Rust files that belong to a root source file.
fn source_kb(root: &Path) -> f64 {
    let has_modules = root.ends_with("lib.rs")
        || (root.ends_with("main.rs") && !root.with_file_name("lib.rs").exists());
    let mut paths =
        files::list(root.parent().filter(|_| has_modules).unwrap_or(root)).unwrap_or_default();
    // A test binary may include the tests of other crates.
    let text = fs::read_to_string(root).unwrap_or_default();
    for included in text
        .lines()
        .filter_map(|line| line.strip_prefix("#[path = \"")?.rsplit_once('/'))
    {
        paths.extend(files::list(&root.with_file_name(included.0)).unwrap_or_default());
    }
    paths.sort();
    paths.dedup();
    paths.retain(|path| path.extension().is_some_and(|it| it == "rs"));
    paths
        .iter()
        .flat_map(fs::metadata)
        .map(|it| it.len() as f64 / 1e3)
        .sum()
}
