//! Applying a rule's conditions to the content of a package, so that the tags of one image share its fate. No I/O.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use registry_core::{Cascade, Package, VersionId, VersionState};
use registry_protocol::Format;
use runtime::Timestamp;

use super::plan::{Extent, Name, Plan, Removal};
use crate::limits::PUSH_DURATION;
use crate::outline::{Item, Outline};
use crate::selection::CONTAINER;

/// The tag that clients pull by default.
const DEFAULT_TAG: &str = "latest";

/// What no rule removes from a package.
pub(super) struct Protected<'a> {
    pub(super) package: &'a Package,
    /// The versions of aliases and rollouts, and those that clients get by default.
    pub(super) versions: HashSet<String>,
}

impl Protected<'_> {
    fn is_immutable_tag(&self, item: &Item) -> bool {
        item.is_tag() && self.package.immutable_tags.matches(&item.version)
    }

    fn contains(&self, item: &Item) -> bool {
        match item.is_tag() {
            true => item.version == DEFAULT_TAG || self.is_immutable_tag(item),
            false => {
                self.package.is_immutable(&item.version) || self.versions.contains(&item.version)
            }
        }
    }
}

/// A version or an image, with those of its names that a rule selects.
struct Candidate<'a> {
    content: &'a Item,
    /// Its tags, or else itself. It is not empty.
    names: Vec<&'a Item>,
}

impl Candidate<'_> {
    /// Returns the time at which it was last uploaded or tagged.
    fn published(&self) -> Timestamp {
        let times = self.names.iter().map(|name| name.published());
        times.max().unwrap_or_default()
    }

    /// Whether a client can still choose it by a name that stays with it.
    fn is_offered(&self) -> bool {
        let is_offered = |item: &Item| {
            item.state != VersionState::Yanked && !(item.is_tag() && item.version == DEFAULT_TAG)
        };
        is_offered(self.content) && self.names.iter().any(|name| is_offered(name))
    }
}

/// Returns the last use of any of these items.
fn last_use(items: &[&Item]) -> Option<Timestamp> {
    items.iter().filter_map(|item| item.downloaded).max()
}

impl Plan<'_> {
    /// Returns what the rule removes, oldest first, and the number of candidates that only their use keeps.
    pub(super) fn choose(
        &self,
        outline: &Outline,
        format: Option<&dyn Format>,
        protected: &Protected<'_>,
    ) -> (Vec<Removal>, u64) {
        let is_pinned = |item: &&Item| {
            protected.contains(item) || (item.is_tag() && self.keep.matches(&item.version))
        };
        let mut staying = Vec::from_iter(outline.live().into_iter().filter(is_pinned));
        let (mut expired, mut in_use) = (Vec::new(), 0_u64);
        for (candidate, is_last) in self.mark_last(self.candidates(outline, format), format) {
            let parts = outline.with_parts(&[candidate.content]);
            let has_expired = !is_last && self.has_expired(&candidate, &parts, protected);
            if has_expired && !self.is_in_use(last_use(&parts)) {
                expired.push(candidate);
            } else {
                in_use += u64::from(has_expired);
                staying.push(candidate.content);
            }
        }
        let needed = outline.with_parts(&staying).into_iter().map(|item| item.id);
        let needed = HashSet::<VersionId>::from_iter(needed);
        expired.retain(|candidate| !needed.contains(&candidate.content.id));

        let (mut graph, mut removals) = (Graph::new(outline), Vec::new());
        for candidate in expired.iter().rev() {
            let parts = outline.with_parts(&[candidate.content]);
            let cascade = match parts.iter().any(|part| self.keep.matches(&part.version)) {
                true => Cascade::No,
                false => Cascade::Unused,
            };
            let rows = graph.delete(&candidate.names, cascade, protected);
            removals.push(Removal {
                names: candidate.names.iter().map(|name| Name::of(name)).collect(),
                has_content: rows.contains(&candidate.content.id),
                extent: Extent::Versions(cascade, rows),
                size: candidate.content.size,
                published: candidate.published(),
                used: last_use(&parts),
            });
        }
        (removals, in_use)
    }

    /// Groups the names that the rule selects by their content. The newest content comes first.
    fn candidates<'b>(
        &self,
        outline: &'b Outline,
        format: Option<&dyn Format>,
    ) -> Vec<Candidate<'b>> {
        let is_prerelease = |version: &str| format.is_some_and(|it| it.is_prerelease(version));
        let items = outline.live();
        let needed: HashSet<_> = items.iter().flat_map(|item| item.children()).collect();
        let live: HashSet<_> = items.iter().map(|item| item.version.as_str()).collect();
        let mut by_content = HashMap::<VersionId, Vec<&'b Item>>::new();
        for &item in &items {
            // Parts and signatures stay for as long as the version that they belong to.
            if !needed.contains(&item.id)
                && !item.subject.as_deref().is_some_and(|it| live.contains(it))
                && self.covers(&item.version)
                && (!self.rule.prereleases_only || is_prerelease(&item.version))
            {
                by_content.entry(item.target_id).or_default().push(item);
            }
        }
        let candidates = by_content.into_iter().filter_map(|(id, names)| {
            let content = outline.get(id)?;
            Some(Candidate { content, names })
        });
        let mut candidates = Vec::from_iter(candidates);
        candidates.sort_by_key(|it| {
            let name: &'b Item = it.names[0];
            Reverse((it.content.published(), name.created, name.version.as_str()))
        });
        candidates
    }

    /// Tells for each candidate whether `keep_last` keeps it.
    fn mark_last<'b>(
        &self,
        candidates: Vec<Candidate<'b>>,
        format: Option<&dyn Format>,
    ) -> Vec<(Candidate<'b>, bool)> {
        // A platform with a tag of its own counts with its index.
        let parts: HashSet<_> = (candidates.iter().flat_map(|it| it.content.children())).collect();
        // The free places, and the time of the last one taken. Untagged images have their own.
        let mut lists = [(self.rule.keep_last.unwrap_or(0), self.now); 2];
        let (mut kept, mut marked) = (HashSet::new(), Vec::new());
        for candidate in candidates {
            let content = candidate.content;
            let version = content.version.as_str();
            let release = format.map_or(version, |it| it.release_of(version));
            let (free, oldest) = &mut lists[usize::from(candidate.names[0].is_tag())];
            // An old image that has since got a tag, such as `stable`, stays without taking a place.
            let is_last = *free > 0 || kept.contains(release) || candidate.published() > *oldest;
            if *free > 0
                && candidate.is_offered()
                && !parts.contains(&content.id)
                && content.published() <= self.now
                && kept.insert(release)
            {
                (*free, *oldest) = (*free - 1, content.published());
            }
            marked.push((candidate, is_last));
        }
        marked
    }

    /// Whether a candidate is old enough, and has no protected part.
    fn has_expired(
        &self,
        candidate: &Candidate<'_>,
        parts: &[&Item],
        protected: &Protected<'_>,
    ) -> bool {
        let published = candidate.published();
        let is_untagged =
            protected.package.package_type == CONTAINER && !candidate.names[0].is_tag();
        (!is_untagged || self.now.since(published) >= PUSH_DURATION)
            && self.is_older(published, self.rule.older_than_days)
            && self.is_older(published, self.rule.not_downloaded_days)
            && !parts.iter().any(|part| protected.contains(part))
    }
}

/// The live versions of a package, on which deletions are tried as `Registry::delete_version` makes them.
struct Graph<'a> {
    outline: &'a Outline,
    /// The number of live versions and tags that need each version.
    parents: HashMap<VersionId, usize>,
    signatures: HashMap<&'a str, Vec<&'a Item>>,
    deleted: HashSet<VersionId>,
}

impl<'a> Graph<'a> {
    fn new(outline: &'a Outline) -> Self {
        let mut graph = Self {
            outline,
            parents: HashMap::new(),
            signatures: HashMap::new(),
            deleted: HashSet::new(),
        };
        for item in outline.live() {
            for child in item.children() {
                *graph.parents.entry(child).or_default() += 1;
            }
            if let Some(subject) = item.subject.as_deref() {
                graph.signatures.entry(subject).or_default().push(item);
            }
        }
        graph
    }

    /// Deletes versions or tags, and returns the sorted ids of all that go.
    fn delete(
        &mut self,
        names: &[&'a Item],
        cascade: Cascade,
        protected: &Protected<'_>,
    ) -> Vec<VersionId> {
        let (outline, mut rows, mut stack) = (self.outline, Vec::new(), names.to_vec());
        while let Some(item) = stack.pop() {
            if !item.is_live() || !self.deleted.insert(item.id) {
                continue;
            }
            rows.push(item.id);
            for child in item.children() {
                self.parents.entry(child).and_modify(|count| *count -= 1);
            }
            if cascade == Cascade::Unused {
                let signatures = self.signatures.get(item.version.as_str());
                let children = item.children().filter_map(|id| outline.get(id));
                let reached = children.chain(signatures.into_iter().flatten().copied());
                stack.extend(reached.filter(|it| {
                    self.parents.get(&it.id).is_none_or(|count| *count == 0)
                        && !protected.is_immutable_tag(it)
                }));
            }
        }
        rows.sort_unstable();
        rows
    }
}
