//! The rules for dependencies between crates. Tests may use any crate of the workspace.

mod libraries;
mod pages;

use std::fs;

use crate::tidy::Member;

/// The directories of crates. Each uses only itself and earlier ones.
const ORDER: &str = "xtask base chunking raft git storage-node platform frontend forge registry tracker ci review \
                     security insights integrations e2e jepsen benches devflow";

/// Crates that may use less than the order allows, with the directories that remain.
#[rustfmt::skip]
const NARROWER: &[(&str, &str)] = &[
    ("git", "base/boxed base/resources git"),
    ("storage-node/api", "base/boxed base/runtime chunking git/id"),
    ("storage-node/backup storage-node/client storage-node/metadata", "base chunking storage-node/api"),
    // It is deterministic, so it has no clock and no I/O.
    ("storage-node/machine", "chunking git/id storage-node/api"),
    // A runner knows nothing of the server but its protocol.
    (RUNNER, "base/boxed base/runtime base/tls-provider ci/builtins ci/executors ci/protocol ci/workflow"),
];
const RUNNER: &str = "ci/builtins ci/executors ci/protocol ci/runner ci/workflow";

/// The storage tier, the part of it that the application sees, and the crates that may use the rest.
const STORAGE: &str = "base/kv base/rpc raft storage-node";
const STORAGE_INTERFACE: &str = "storage-node/api storage-node/backup";
const STORAGE_USERS: &str = "raft storage-node platform/postgres e2e jepsen benches devflow";

fn is_in(member: &Member, directories: &str) -> bool {
    directories.split(' ').any(|it| member.path.starts_with(it))
}

fn rank(member: &Member) -> Option<usize> {
    ORDER.split(' ').position(|it| member.path.starts_with(it))
}

/// Returns the reason why one crate may not depend on another.
fn objection(user: &Member, used: &Member) -> Option<String> {
    if rank(used) > rank(user) {
        return Some(format!(
            "a directory uses only earlier ones, in the order {ORDER}"
        ));
    }
    if is_in(used, STORAGE) && !is_in(used, STORAGE_INTERFACE) && !is_in(user, STORAGE_USERS) {
        return Some("the application reaches storage through storage-node/api".to_owned());
    }
    let (_, allowed) = NARROWER
        .iter()
        .find(|it| is_in(user, it.0) && !is_in(used, it.1))?;
    Some(format!("it may use only {allowed}"))
}

/// Adds a fault for every dependency that breaks a rule.
pub(crate) fn check(members: &[Member], faults: &mut Vec<String>) {
    for member in members.iter().filter(|it| !crate::forge_tests::is_host(it)) {
        let name = member.name.as_str();
        if rank(member).is_none() {
            faults.push(format!(
                "{name}: its directory has no place in the order of {}",
                file!()
            ));
        }
        let manifest = fs::read_to_string(member.path.join("Cargo.toml")).unwrap_or_default();
        faults.extend(pages::check(name, &manifest));
        for (dependency, is_normal) in dependencies(&manifest) {
            let reason = match members.iter().find(|it| it.name == dependency) {
                Some(used) => objection(member, used).filter(|_| is_normal),
                None => libraries::CONFINED
                    .iter()
                    .find(|it| dependency.starts_with(it.0) && !it.1.contains(&name))
                    .map(|it| format!("only {} may", it.1.join(", "))),
            };
            faults.extend(reason.map(|it| format!("{name} must not depend on {dependency}: {it}")));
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
    use super::{Member, ORDER, dependencies, objection};

    #[test]
    fn a_crate_uses_only_earlier_directories_and_not_the_inside_of_storage() {
        let member = |path: &str| Member {
            name: String::new(),
            path: path.into(),
        };
        for (user, used, is_allowed) in [
            ("review/merge", "ci/engine", true),
            ("ci/engine", "review/merge", false),
            ("frontend", "forge/git", false),
            ("integrations/github/core", "integrations/webhooks", true),
            ("forge/git", "storage-node/api", true),
            ("forge/git", "storage-node/client", false),
            ("git/pack", "raft", false),
            ("ci/runner", "ci/protocol", true),
            ("ci/runner", "platform/db", false),
            ("storage-node/machine", "base/runtime", false),
        ] {
            assert_eq!(
                objection(&member(user), &member(used)).is_none(),
                is_allowed,
                "{user} {used}"
            );
        }
    }

    #[test]
    fn the_architecture_lists_the_directories_in_their_order() {
        let page = std::fs::read_to_string("../ARCHITECTURE.md").unwrap();
        let rows = page
            .lines()
            .filter_map(|it| it.strip_prefix("| `")?.split_once("/` |"));
        assert_eq!(
            Vec::from_iter(rows.map(|it| it.0)),
            Vec::from_iter(ORDER.split(' ').skip(1))
        );
    }

    #[test]
    fn dependencies_are_told_from_those_of_tests() {
        let manifest = "[package]\nname = \"a\"\n[dependencies]\nb.workspace = true\nc = \"1\"\n\n[dev-dependencies]\nd = { path = \"d\" }\n";
        let found: Vec<_> = dependencies(manifest).collect();
        assert_eq!(found, [("b", true), ("c", true), ("d", false)]);
    }
}
