//! The transitive dependencies of a project, with one version chosen for each artifact.

use std::collections::{HashMap, VecDeque};

use platform_versions::maven::compare;

use super::{Declaration, Model, Models};
use crate::lockfiles::kinds::matches;
use crate::lockfiles::resolver::{Gap, Listing};
use crate::lockfiles::{Entry, Origin};

/// The most artifacts in the graph of one project.
const MAX_ARTIFACTS: usize = 10_000;
/// The most walks of a graph in which versions are still being raised.
const MAX_WALKS: usize = 20;
/// The most bytes of declarations that all walks for one manifest visit.
const VISITED_BYTES: usize = 256 << 20;

/// The rule that chooses among the requested versions of an artifact.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mediation {
    /// Maven's: the managed version, or the one nearest to the project.
    Nearest,
    /// Gradle's: the highest, of which a platform's is one.
    Highest,
    /// Gradle's with Spring's dependency management or an enforced platform: the managed one, or the highest.
    ManagedOrHighest,
}

pub(crate) fn is_exact(version: &str) -> bool {
    !matches!(version, "" | "LATEST" | "RELEASE")
        && !version.contains([',', '$', '[', '('])
        && !version.ends_with('+')
        && !version.starts_with("latest.")
}

fn is_higher(version: &str, other: &str) -> bool {
    version != other && is_exact(version) && is_exact(other) && compare(version, other).is_gt()
}

struct Artifact {
    declaration: Declaration,
    parent: Option<usize>,
    /// The position of the direct dependency that brings it in.
    root: usize,
    requires: Vec<usize>,
    is_local: bool,
    is_complete: bool,
}

struct Graph<'a> {
    project: &'a Model,
    mediation: Mediation,
    artifacts: Vec<Artifact>,
    places: HashMap<String, usize>,
    /// The versions that have won a conflict by being higher.
    raised: HashMap<String, String>,
    is_settled: bool,
}

impl Graph<'_> {
    fn add(&mut self, mut it: Declaration, parent: Option<usize>) -> usize {
        let key = it.key();
        if let Some(managed) = self.project.managed(&key) {
            let applies = match self.mediation {
                Mediation::Highest => is_higher(&managed.id.version, &it.id.version),
                _ => parent.is_some() && !managed.id.version.is_empty(),
            };
            if applies || it.id.version.is_empty() {
                it.id.version.clone_from(&managed.id.version);
            }
            if parent.is_some() && managed.scope == "test" && self.mediation == Mediation::Nearest {
                it.scope.clone_from(&managed.scope);
            }
            it.exclusions.extend_from_slice(&managed.exclusions);
        }
        if let Some(version) = self
            .raised
            .get(&key)
            .filter(|version| is_higher(version, &it.id.version))
        {
            it.id.version.clone_from(version);
        }
        if let Some(&index) = self.places.get(&key) {
            let first = &self.artifacts[index];
            let is_fixed = first.declaration.is_strict
                || match self.mediation {
                    Mediation::Nearest => true,
                    Mediation::Highest => false,
                    Mediation::ManagedOrHighest => first.parent.is_none(),
                };
            // Two declarations of a script may belong to different classpaths, so both are kept.
            if parent.is_some() {
                if !is_fixed && is_higher(&it.id.version, &first.declaration.id.version) {
                    self.raised.insert(key, it.id.version);
                    self.is_settled = false;
                }
                return index;
            }
        }
        let index = self.artifacts.len();
        let root = parent.map_or(index, |it| self.artifacts[it].root);
        self.places.entry(key).or_insert(index);
        self.artifacts.push(Artifact {
            declaration: it,
            parent,
            root,
            requires: Vec::new(),
            is_local: false,
            is_complete: false,
        });
        index
    }

    /// Returns the declaration of an artifact, and those that bring it in.
    fn ancestry(&self, index: usize) -> impl Iterator<Item = &Declaration> {
        std::iter::successors(Some(index), |it| self.artifacts[*it].parent)
            .map(|it| &self.artifacts[it].declaration)
    }

    fn is_excluded(&self, index: usize, dependency: &Declaration) -> bool {
        let (group, artifact) = dependency.id.parts();
        self.ancestry(index)
            .flat_map(|it| &it.exclusions)
            .filter_map(|it| it.split_once(':'))
            .any(|it| matches(it.0, group) && matches(it.1, artifact))
    }

    fn walk(&mut self, models: &mut Models<'_>, listing: &mut Listing) {
        let visited = &mut listing.visited_bytes;
        (self.artifacts, self.places, self.is_settled) = (Vec::new(), HashMap::new(), true);
        for it in self
            .project
            .dependencies
            .iter()
            .filter(|it| it.scope != "system")
        {
            self.add(it.clone(), None);
        }
        // Versions may change once a parent arrives, so nothing is requested for them yet.
        if self.project.is_provisional {
            return;
        }
        for index in 0..MAX_ARTIFACTS {
            let Some(artifact) = self
                .artifacts
                .get_mut(index)
                .filter(|_| *visited < VISITED_BYTES)
            else {
                break;
            };
            let Some(model) = models.get(&artifact.declaration.id) else {
                continue;
            };
            // Any POM in the repository can claim the coordinates of somebody else's release.
            let is_foreign = model.is_local
                && model.organization != self.project.organization
                && !artifact.declaration.id.version.ends_with("-SNAPSHOT");
            artifact.is_local = model.is_local && !is_foreign;
            artifact.is_complete = model.missing.is_empty() && !is_foreign;
            let exclusion_checks: usize =
                self.ancestry(index).map(|it| 1 + it.exclusions.len()).sum();
            for it in &model.dependencies {
                *visited += it.bytes() + exclusion_checks;
                let is_inherited = matches!(it.scope.as_str(), "" | "compile" | "runtime")
                    && it.optional != "true";
                if self.artifacts.len() >= MAX_ARTIFACTS || *visited >= VISITED_BYTES {
                    self.artifacts[index].is_complete = false;
                } else if is_inherited && !self.is_excluded(index, it) {
                    let required = self.add(it.clone(), Some(index));
                    *visited += self.artifacts[required].declaration.id.version.len();
                    self.artifacts[index].requires.push(required);
                }
            }
        }
        if listing.visited_bytes >= VISITED_BYTES {
            listing.gap(Gap::Expression, "a dependency graph of this size");
        }
    }

    /// Returns for each artifact whether only tests need it.
    fn test_only(&self) -> Vec<bool> {
        let mut flags = vec![true; self.artifacts.len()];
        let mut queue =
            VecDeque::from_iter((0..flags.len()).filter(|it| self.artifacts[*it].parent.is_none()));
        while let Some(index) = queue.pop_front() {
            if flags[index] && self.artifacts[index].declaration.scope != "test" {
                flags[index] = false;
                queue.extend(&self.artifacts[index].requires);
            }
        }
        flags
    }
}

impl Models<'_> {
    /// Lists the dependencies of a project. Those that it inherits get `default_line`.
    pub(crate) fn resolve(
        &mut self,
        project: &Model,
        mediation: Mediation,
        default_line: u32,
        listing: &mut Listing,
    ) {
        let mut graph = Graph {
            project,
            mediation,
            artifacts: Vec::new(),
            places: HashMap::new(),
            raised: HashMap::new(),
            is_settled: false,
        };
        for _ in 0..MAX_WALKS {
            if !graph.is_settled {
                graph.walk(self, listing);
            }
        }
        project
            .missing
            .iter()
            .for_each(|it| listing.gap(Gap::MissingPom, it));
        for it in project
            .dependencies
            .iter()
            .filter(|it| it.scope == "system")
        {
            listing.gap(Gap::Source, &it.id.name);
        }
        let key =
            |it: &Artifact| format!("{}:{}", it.declaration.id.name, it.declaration.id.version);
        for (artifact, is_dev) in graph.artifacts.iter().zip(graph.test_only()) {
            let (id, root) = (
                &artifact.declaration.id,
                &graph.artifacts[artifact.root].declaration,
            );
            if id.name.contains('$') || id.version == "${project.version}" {
                listing.gap(Gap::Expression, &id.name);
                continue;
            }
            let version = if is_exact(&id.version) && !artifact.is_local {
                &id.version
            } else {
                ""
            };
            if !(version.is_empty() || artifact.is_complete && graph.is_settled) {
                listing.gap(Gap::Transitive, &root.id.name);
            }
            listing.entries.push(Entry {
                origin: if artifact.is_local {
                    Origin::Other
                } else {
                    Origin::Registry
                },
                is_direct: Some(artifact.parent.is_none()),
                is_dev,
                keys: vec![key(artifact)],
                requires: artifact
                    .requires
                    .iter()
                    .map(|it| key(&graph.artifacts[*it]))
                    .collect(),
                ..Entry::new(
                    &id.name,
                    version,
                    if root.line > 0 {
                        root.line
                    } else {
                        default_line
                    },
                )
            });
        }
    }
}
