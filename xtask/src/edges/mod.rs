//! Which crate may depend on which: the architecture, checked.

mod feature_base;
mod features;
mod pages;

use std::fs;

use self::feature_base::FEATURE_BASE;
use self::features::FEATURES;
use crate::tidy::Member;

/// Crates of this workspace and the workspace crates that each may use.
/// `devflow`, the benches and the black-box tests put everything together.
const ALLOWED: &[(&str, &[&str])] = &[
    (
        "backup",
        &["chunking", "objects", "runtime", "storage-node-api"],
    ),
    ("benches", &["*"]),
    ("benches-load", &["runtime"]),
    ("allocator", &[]),
    ("boxed", &[]),
    ("chunking", &[]),
    ("ci-builtins", &[]),
    ("ci-executors", &[]),
    ("ci-protocol", &["ci-workflow"]),
    (
        "ci-runner",
        &[
            "ci-builtins",
            "ci-executors",
            "ci-protocol",
            "ci-workflow",
            "runtime",
        ],
    ),
    ("ci-testkit", &["*"]),
    ("ci-workflow", &[]),
    ("devflow", &["*"]),
    (
        "domain",
        &[
            "chunking",
            "git-id",
            "platform-blobs",
            "platform-db",
            "platform-jobs",
            "platform-openpgp",
            "platform-secrets",
            "runtime",
            "storage-node-api",
        ],
    ),
    (
        "frontend",
        &[
            "domain",
            "frontend-accounts",
            "frontend-core",
            "frontend-git",
            "frontend-repositories",
            "frontend-ssh",
            "frontend-ui",
            "platform-blobs",
            "platform-db",
            "platform-jobs",
            "platform-outbound",
            "platform-resources",
            "runtime",
            "storage-node-api",
        ],
    ),
    (
        "frontend-core",
        &[
            "domain",
            "frontend-ssh",
            "git-id",
            "git-pack",
            "git-store",
            "platform-blobs",
            "platform-db",
            "platform-jobs",
            "platform-outbound",
            "platform-resources",
            "runtime",
            "storage-node-api",
            "trace-context",
        ],
    ),
    (
        "frontend-git",
        &[
            "chunking",
            "domain",
            "frontend-core",
            "frontend-ssh",
            "git-id",
            "git-pack",
            "git-serve",
            "git-services",
            "git-store",
            "git-wire",
            "platform-blobs",
            "platform-outbound",
            "platform-db",
            "platform-jobs",
            "platform-resources",
            "runtime",
            "storage-node-api",
            "trace-context",
        ],
    ),
    ("frontend-markup", &[]),
    ("frontend-notebook", &["frontend-markup"]),
    ("frontend-renderers", &["frontend-documents"]),
    ("frontend-rst", &[]),
    ("frontend-ssh", &["runtime"]),
    (
        "frontend-ui",
        &[
            "domain",
            "frontend-core",
            "git-id",
            "platform-db",
            "runtime",
        ],
    ),
    (
        "git-client",
        &[
            "chunking",
            "domain",
            "git-id",
            "git-pack",
            "git-serve",
            "git-store",
            "git-wire",
            "platform-blobs",
            "platform-outbound",
            "runtime",
        ],
    ),
    ("git-id", &[]),
    ("git-pack", &["git-id"]),
    (
        "git-serve",
        &["git-id", "git-pack", "git-wire", "platform-resources"],
    ),
    ("git-services", &["git-id", "git-pack"]),
    // frontend-ssh verifies the signatures of signed pushes.
    (
        "git-store",
        &[
            "chunking",
            "domain",
            "frontend-ssh",
            "git-id",
            "git-pack",
            "git-serve",
            "git-services",
            "platform-resources",
            "runtime",
            "storage-node-api",
        ],
    ),
    ("git-wire", &["git-id"]),
    ("integrations-convert", &["ci-workflow"]),
    (
        "integrations-sources",
        &["platform-outbound", "registry-upstream", "runtime"],
    ),
    ("github-testkit", &["*"]),
    ("jepsen", &["*"]),
    ("jepsen-collection-model", &[]),
    ("jepsen-history", &[]),
    ("jepsen-simulation", &["*"]),
    ("kv", &["runtime"]),
    ("objects", &["retry", "runtime"]),
    (
        "platform-blobs",
        &[
            "chunking",
            "platform-db",
            "platform-jobs",
            "platform-resources",
            "runtime",
            "storage-node-api",
        ],
    ),
    ("platform-db", &["runtime", "storage-node-api"]),
    (
        "platform-jobs",
        &[
            "platform-db",
            "platform-resources",
            "runtime",
            "storage-node-api",
        ],
    ),
    ("platform-openpgp", &[]),
    ("platform-jwt", &[]),
    ("platform-outbound", &["retry", "runtime"]),
    ("retry", &[]),
    // It shares the limits of storage-node-metadata, and gives tests a storage-node-memory.
    (
        "platform-postgres",
        &[
            "chunking",
            "runtime",
            "storage-node-api",
            "storage-node-memory",
            "storage-node-metadata",
        ],
    ),
    ("platform-resources", &["runtime"]),
    ("platform-search", &[]),
    ("platform-secrets", &["runtime"]),
    ("platform-testkit", &["*"]),
    ("platform-versions", &[]),
    ("raft", &["kv", "rpc", "runtime"]),
    ("registry-testkit", &["*"]),
    ("review-testkit", &["*"]),
    ("rpc", &["runtime"]),
    ("runtime", &[]),
    ("scan-core", &["frontend-markup", "git-services"]),
    ("scan-dependencies", &["platform-versions", "scan-core"]),
    (
        "scan-quality",
        &["scan-core", "scan-secrets", "scan-syntax"],
    ),
    (
        "scan-sast",
        &["ci-workflow", "scan-core", "scan-secrets", "scan-syntax"],
    ),
    ("scan-secrets", &["scan-core"]),
    ("scan-syntax", &["scan-core"]),
    ("search-index", &[]),
    ("search-symbols", &["scan-syntax"]),
    ("storage-node-api", &["chunking", "git-id", "runtime"]),
    (
        "storage-node-client",
        &[
            "chunking",
            "rpc",
            "runtime",
            "storage-node-api",
            "trace-context",
        ],
    ),
    (
        "storage-node-machine",
        &["chunking", "git-id", "storage-node-api"],
    ),
    (
        "storage-node-memory",
        &[
            "chunking",
            "runtime",
            "storage-node-api",
            "storage-node-machine",
            "storage-node-metadata",
        ],
    ),
    ("storage-node-metadata", &["runtime", "storage-node-api"]),
    (
        "storage-node-server",
        &[
            "chunking",
            "kv",
            "objects",
            "raft",
            "rpc",
            "runtime",
            "storage-node-api",
            "storage-node-client",
            "storage-node-machine",
            "storage-node-metadata",
        ],
    ),
    ("trace-context", &[]),
    ("xtask", &[]),
];

/// Stands for all of [`FEATURES`] in [`WALLS`].
const ANY_FEATURE: &str = "any feature";

/// Outside crates that stay behind one wall (a prefix, and who may use them).
const WALLS: &[(&str, &[&str])] = &[
    ("gix", &["git-pack"]),
    ("object_store", &["backup", "objects"]),
    ("openraft", &["raft"]),
    ("rocksdb", &["kv"]),
    // review-images reads the package databases of rpm.
    (
        "rusqlite",
        &[
            // A test reads the plans of queries.
            "devflow",
            "integrations-backups",
            "platform-search",
            "review-images",
            "search-index",
            "storage-node-metadata",
        ],
    ),
    (
        "tonic",
        &[
            // As a client of etcd, to measure beside it.
            "benches",
            "raft",
            "rpc",
            "storage-node-client",
            "storage-node-server",
        ],
    ),
    ("asciidoc", &["frontend-renderers"]),
    ("hayro", &["frontend-renderers"]),
    ("mermaid", &["frontend-renderers"]),
    ("math-core", &["frontend-markup"]),
    ("bollard", &["ci-executors"]),
    ("fastcdc", &["chunking"]),
    ("imara-diff", &["git-services"]),
    ("russh", &["frontend-ssh", "git-client"]),
    ("sqlx", &["platform-postgres"]),
    ("lettre", &["platform-outbound"]),
    ("tree-sitter", &["scan-syntax"]),
    ("pgp", &["platform-openpgp"]),
    (
        "axum",
        &[
            // For the mock servers of their tests.
            "ci-executors",
            "ci-runner",
            "devflow",
            "frontend",
            "frontend-core",
            "frontend-git",
            "frontend-ui",
            "registry-testkit",
            ANY_FEATURE,
        ],
    ),
];

/// Adds to `faults` every dependency that the tables do not allow.
/// Dependencies of tests are free, but for the walls.
pub(crate) fn check(members: &[Member], faults: &mut Vec<String>) {
    for member in members.iter().filter(|it| !crate::forge_tests::is_host(it)) {
        let is_member = |(name, _): &&(&str, &[&str])| *name == member.name;
        let feature = FEATURES.iter().find(is_member);
        let Some((_, allowed)) = feature.or(ALLOWED.iter().find(is_member)) else {
            faults.push(format!(
                "{}: not in the table of edges (xtask/src/edges/)",
                member.name
            ));
            continue;
        };
        let manifest = fs::read_to_string(member.path.join("Cargo.toml")).unwrap_or_default();
        faults.extend(pages::check(&member.name, &manifest));
        for (dependency, normal) in dependencies(&manifest) {
            let internal = members.iter().any(|other| other.name == dependency);
            let is_allowed = *allowed == ["*"]
                || dependency == "boxed"
                || allowed.contains(&dependency)
                || feature.is_some() && FEATURE_BASE.contains(&dependency);
            if internal && normal && !is_allowed {
                faults.push(format!("{} must not depend on {dependency}", member.name));
            }
            for (wall, inside) in WALLS {
                let is_inside = inside.contains(&member.name.as_str())
                    || feature.is_some() && inside.contains(&ANY_FEATURE);
                if !internal && dependency.starts_with(wall) && !is_inside {
                    faults.push(format!(
                        "{} must not depend on {dependency}: {wall} stays inside {inside:?}",
                        member.name
                    ));
                }
            }
        }
    }
}

/// The names below `[dependencies]` (true) and `[dev-dependencies]` (false).
fn dependencies(manifest: &str) -> impl Iterator<Item = (&str, bool)> {
    let mut section = "";
    manifest.lines().filter_map(move |line| {
        if line.starts_with('[') {
            section = line;
            return None;
        }
        let normal = match section {
            "[dependencies]" => true,
            "[dev-dependencies]" => false,
            _ => return None,
        };
        let name = line.split(['.', ' ', '=']).next()?;
        (!name.is_empty() && !name.starts_with('#')).then_some((name, normal))
    })
}

#[cfg(test)]
mod tests {
    use super::dependencies;

    #[test]
    fn dependencies_are_told_from_those_of_tests() {
        let manifest = "[package]\nname = \"a\"\n[dependencies]\nb.workspace = true\nc = \"1\"\n\n[dev-dependencies]\nd = { path = \"d\" }\n";
        let found: Vec<_> = dependencies(manifest).collect();
        assert_eq!(found, [("b", true), ("c", true), ("d", false)]);
    }
}
