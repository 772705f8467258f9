//! The `permissions` of a workflow or a job.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Node, NodeKind};

const ANY: &str = "read write none";

/// Every scope with the levels that it can have.
pub(crate) const SCOPES: [(&str, &str); 20] = [
    ("actions", ANY),
    ("artifact-metadata", ANY),
    ("attestations", ANY),
    ("checks", ANY),
    ("code-quality", ANY),
    ("contents", ANY),
    ("copilot-requests", "write none"),
    ("deployments", ANY),
    ("discussions", ANY),
    ("drives", ANY),
    ("id-token", "write none"),
    ("issues", ANY),
    ("models", "read none"),
    ("packages", ANY),
    ("pages", ANY),
    ("pull-requests", ANY),
    ("repository-projects", ANY),
    ("security-events", ANY),
    ("statuses", ANY),
    ("vulnerability-alerts", "read none"),
];

/// The access to one scope.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PermissionLevel {
    /// No access.
    #[default]
    None,
    /// Reading.
    Read,
    /// Reading and writing.
    Write,
}

impl PermissionLevel {
    /// Returns its name in a workflow.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Read => "read",
            Self::Write => "write",
        }
    }
}

/// Levels by scope, such as `contents`. A scope that is absent has no access.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permissions(pub BTreeMap<String, PermissionLevel>);

impl Permissions {
    /// Returns the permissions of `read-all` or `write-all`. Only the latter includes `id-token`.
    pub fn all(level: PermissionLevel) -> Self {
        let highest = |(scope, levels): &(&str, &str)| {
            let mut candidates = [level, level.min(PermissionLevel::Read)].into_iter();
            Some((
                (*scope).to_owned(),
                candidates.find(|level| levels.contains(level.as_str()))?,
            ))
        };
        Self(SCOPES.iter().filter_map(highest).collect())
    }

    /// Reads a valid `permissions`; `None` if the key is absent.
    pub(crate) fn read(node: &Node) -> Option<Self> {
        let level = |node: &Node| match node.as_str() {
            "write" | "write-all" => PermissionLevel::Write,
            "read" | "read-all" => PermissionLevel::Read,
            _ => PermissionLevel::None,
        };
        let scope = |(scope, value): &(Node, Node)| (scope.as_str().to_owned(), level(value));
        match &node.kind {
            NodeKind::Null => None,
            NodeKind::Mapping(entries) => Some(Self(entries.iter().map(scope).collect())),
            _ => Some(Self::all(level(node))),
        }
    }

    /// Returns the level of a scope.
    pub fn level(&self, scope: &str) -> PermissionLevel {
        self.0.get(scope).copied().unwrap_or_default()
    }
}
