//! The older form of audits, whose request is a tree and whose response has paths in it.

use std::collections::{BTreeMap, VecDeque};

use registry_protocol::{Error, Result};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

use super::audit::{Installed, Report, affected, decode};

/// The most packages in a tree.
const MAX_NODES: usize = 100_000;

/// The most paths that are shown for a version.
const MAX_PATHS: usize = 10;

/// The longest path that is shown in full.
const MAX_PATH_BYTES: usize = 500;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Request {
    version: Option<String>,
    dev: Option<bool>,
    integrity: Option<IgnoredAny>,
    requires: Option<BTreeMap<String, IgnoredAny>>,
    dependencies: Option<BTreeMap<String, Request>>,
}

#[derive(Default)]
struct Node {
    name: String,
    version: String,
    is_dev: bool,
    parent: Option<usize>,
    children: BTreeMap<String, usize>,
    requires: Vec<String>,
    /// The shortest chain of packages that requires it, as `a>b>c`.
    path: String,
}

/// The installed packages. The first node is the project.
pub(super) struct Tree(Vec<Node>);

pub(super) fn parse(body: &[u8]) -> Result<(Installed, Tree)> {
    let mut queue = VecDeque::from([(String::new(), decode::<Request>(body)?, None::<usize>)]);
    let (mut installed, mut nodes) = (Installed::default(), Vec::<Node>::new());
    while let Some((name, request, parent)) = queue.pop_front() {
        let (position, version) = (nodes.len(), request.version.unwrap_or_default());
        if position > MAX_NODES {
            let message = format!("the audit has more than {MAX_NODES} packages");
            return Err(Error::invalid(message));
        }
        if let Some(parent) = parent {
            nodes[parent].children.insert(name.clone(), position);
        }
        // pnpm's root has no version, and its children are the directories of a workspace.
        let is_directory = parent == Some(0)
            && nodes[0].version.is_empty()
            && request.requires.is_some()
            && request.integrity.is_none();
        if parent.is_some() && !is_directory {
            (installed.0.entry(name.clone()).or_default()).insert(version.clone());
        }
        let children = request.dependencies.into_iter().flatten();
        queue.extend(children.map(|(name, child)| (name, child, Some(position))));
        nodes.push(Node {
            name,
            version,
            is_dev: request.dev == Some(true),
            parent,
            requires: request.requires.unwrap_or_default().into_keys().collect(),
            ..Node::default()
        });
    }
    let mut tree = Tree(nodes);
    tree.find_paths();
    Ok((installed, tree))
}

/// Returns the versions above a range, in the form that `pnpm audit --fix` writes as an override.
fn patched(range: &str) -> String {
    let last = range.rsplit("||").next().unwrap_or_default();
    match last.rsplit_once('<').filter(|it| !it.1.starts_with('=')) {
        Some((_, fixed)) => format!(">={}", fixed.trim()),
        None => "<0.0.0".to_owned(),
    }
}

impl Tree {
    /// Finds a package as Node.js does: below a node, or else below its nearest ancestor.
    fn resolve(&self, from: usize, name: &str) -> Option<usize> {
        let mut ancestors = std::iter::successors(Some(from), |at| self.0[*at].parent);
        ancestors.find_map(|at| self.0[at].children.get(name).copied())
    }

    fn set_path(&mut self, at: usize, dependent: usize) {
        let (name, before) = (&self.0[at].name, &self.0[dependent].path);
        self.0[at].path = match (1..=MAX_PATH_BYTES).contains(&before.len()) {
            true => format!("{before}>{name}"),
            false => name.clone(),
        };
    }

    /// Walks the requirements breadth first. A package that none reaches gets its place in the tree.
    fn find_paths(&mut self) {
        for start in 0..self.0.len() {
            if self.0[start].path.is_empty() {
                self.set_path(start, self.0[start].parent.unwrap_or(0));
            }
            let mut queue = VecDeque::from([start]);
            while let Some(from) = queue.pop_front() {
                for name in std::mem::take(&mut self.0[from].requires) {
                    if let Some(at) = self.resolve(from, &name)
                        && self.0[at].path.is_empty()
                    {
                        self.set_path(at, from);
                        queue.push_back(at);
                    }
                }
            }
        }
    }

    pub(super) fn render(&self, installed: &Installed, report: Report) -> Value {
        let mut places = BTreeMap::<_, Vec<&Node>>::new();
        for node in &self.0 {
            (places.entry((&*node.name, &*node.version)).or_default()).push(node);
        }
        let levels = ["info", "low", "moderate", "high", "critical"];
        let mut counts = BTreeMap::from(levels.map(|it| (it, 0)));
        let (mut advisories, mut actions) = (Map::new(), Vec::new());
        for (name, versions) in &installed.0 {
            for entry in report.get(name).into_iter().flatten() {
                let (mut findings, mut resolves) = (Vec::new(), Vec::new());
                for version in affected(entry, versions) {
                    let nodes = places.get(&(name.as_str(), version.as_str()));
                    let nodes = Vec::from_iter(nodes.into_iter().flatten().take(MAX_PATHS));
                    let paths = Vec::from_iter(nodes.iter().map(|it| &it.path));
                    findings.push(json!({"version": version, "paths": paths}));
                    resolves.extend(nodes.iter().map(|it| {
                        json!({"id": entry["id"], "path": it.path, "dev": it.is_dev, "optional": false, "bundled": false})
                    }));
                }
                let level = levels.into_iter().find(|it| entry["severity"] == *it);
                let level = level.unwrap_or("high");
                *counts.entry(level).or_default() += 1;
                let text = |key: &str| entry[key].as_str().unwrap_or_default();
                let github = text("url").strip_prefix("https://github.com/advisories/");
                let mut advisory = entry.clone();
                advisory["module_name"] = json!(name);
                advisory["severity"] = json!(level);
                advisory["findings"] = json!(findings);
                advisory["patched_versions"] = json!(patched(text("vulnerable_versions")));
                advisory["github_advisory_id"] = json!(github.unwrap_or_default());
                advisory["cves"] = entry.get("cves").cloned().unwrap_or(json!([]));
                advisories.insert(entry["id"].to_string().replace('"', ""), advisory);
                actions.push(json!({"action": "review", "module": name, "resolves": resolves}));
            }
        }
        let (total, dev) = (
            self.0.len() - 1,
            self.0[1..].iter().filter(|it| it.is_dev).count(),
        );
        json!({
            "actions": actions,
            "advisories": advisories,
            "muted": [],
            "metadata": {
                "vulnerabilities": counts,
                "dependencies": total - dev,
                "devDependencies": dev,
                "optionalDependencies": 0,
                "totalDependencies": total,
            },
        })
    }
}
