//! Matching the findings of a report with stored ones. All functions block.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::Ordering;

use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use scan_core::{Category, Finding, TextFile, excerpt};
use sha2::{Digest, Sha256};

use super::sightings::Sighting;
use super::versions::Versions;
use super::{Identity, Reported, line_anchor};
use crate::limits::TEXT_CHARS;
use crate::{Causes, Target};

/// Returns the content key that a finding would have at another place.
fn key_at(finding: &Finding, path: &str, anchor: String) -> String {
    Finding {
        path: path.to_owned(),
        anchor,
        ..finding.clone()
    }
    .fingerprint()
}

/// The findings on the lines of one version of a file.
struct Placed {
    blob: ObjectId,
    by_line: HashMap<u32, Vec<usize>>,
}

/// The positions of a report's findings.
#[derive(Default)]
struct Index<'a> {
    by_key: HashMap<&'a str, Vec<usize>>,
    /// The findings that a line identifies, by path.
    placed: HashMap<&'a str, Vec<Placed>>,
    /// The findings that a name or a secret's value identifies, by path.
    named: HashMap<&'a str, Vec<usize>>,
    /// All findings of `placed`.
    on_lines: HashSet<usize>,
}

impl<'a> Index<'a> {
    fn new(
        reported: &'a [Reported],
        head: ObjectId,
        versions: &mut Versions<'_>,
    ) -> Result<Self, ReadError> {
        let (mut index, mut all) = (Self::default(), Vec::from_iter(reported.iter().enumerate()));
        all.sort_by_key(|it| &it.1.finding.path);
        for (
            position,
            Reported {
                finding,
                key,
                commit,
            },
        ) in all
        {
            index.by_key.entry(key).or_default().push(position);
            if let Some((_, anchor)) = line_anchor(finding)
                && let Some(blob) = versions.blob(commit.or(Some(head)), &finding.path)?
                && versions.anchor(Some(blob), finding.line)?.as_deref() == Some(anchor)
            {
                let files = index.placed.entry(&finding.path).or_default();
                let file = files
                    .iter()
                    .position(|it| it.blob == blob)
                    .unwrap_or_else(|| {
                        files.push(Placed {
                            blob,
                            by_line: HashMap::new(),
                        });
                        files.len() - 1
                    });
                files[file]
                    .by_line
                    .entry(finding.line)
                    .or_default()
                    .push(position);
                index.on_lines.insert(position);
            } else {
                index.named.entry(&finding.path).or_default().push(position);
            }
        }
        Ok(index)
    }

    fn with_key(&self, key: &str) -> std::vec::IntoIter<usize> {
        self.by_key
            .get(key)
            .cloned()
            .unwrap_or_default()
            .into_iter()
    }
}

struct Matcher<'a> {
    target: &'a Target,
    reported: &'a [Reported],
    index: &'a Index<'a>,
    versions: Versions<'a>,
    causes: Option<Causes>,
    /// For each renamed file, the named findings at its new path by the keys that they had at the old one.
    former_keys: HashMap<String, HashMap<String, usize>>,
    identities: HashMap<usize, Identity>,
    /// The fingerprints whose code has been located, whether or not the report has a finding there.
    located: HashSet<String>,
}

impl Matcher<'_> {
    /// Returns whether a reported finding has a cause that a stored one lacked, given their files.
    fn has_new_cause(
        &self,
        stored: &Sighting,
        position: usize,
        [old, new]: [Option<&TextFile>; 2],
    ) -> bool {
        self.causes.is_some_and(|causes| {
            let mut finding = self.reported[position].finding.clone();
            finding.description = excerpt(&finding.description, TEXT_CHARS);
            let current = causes(&finding, new);
            finding.line = stored.line_number;
            if let Some(description) = &stored.description {
                finding.description.clone_from(description);
            }
            !current.is_empty() && !current.is_subset(&causes(&finding, old))
        })
    }

    /// Gives a stored finding's identity to the first of some findings that has none.
    fn assign(&mut self, stored: &Sighting, candidates: Vec<usize>, has_changed: bool) -> bool {
        let free = candidates.into_iter().find(|it| {
            !self.identities.contains_key(it) && !self.has_new_cause(stored, *it, [None; 2])
        });
        if let Some(position) = free {
            let identity = Identity {
                fingerprint: stored.fingerprint.clone(),
                is_outdated: has_changed
                    || stored.pull_number != self.target.scope
                    || stored.content_key != self.reported[position].key,
                must_be_unused: false,
            };
            self.identities.insert(position, identity);
            self.located.insert(stored.fingerprint.clone());
        }
        free.is_some()
    }

    /// Returns the path that a current finding's file has in the target, if it still exists.
    fn current_path(&mut self, stored: &Sighting) -> Result<Option<String>, ReadError> {
        let (target, path) = (self.target, &stored.file_path);
        if self.versions.blob(Some(target.commit), path)?.is_some() {
            return Ok(Some(path.clone()));
        }
        // A pull request cannot have renamed a file that the default branch gained after their merge base.
        let commits = [target.base, stored.scanned, stored.commit_sha.parse().ok()];
        match stored.pull_number == target.scope {
            true => self.versions.renamed(&commits, path),
            false => self.versions.renamed(&commits[..1], path),
        }
    }

    fn follow(&mut self, stored: &Sighting) -> Result<(), ReadError> {
        let index = self.index;
        let same = index.with_key(&stored.content_key);
        if self.assign(
            stored,
            same.filter(|it| !index.on_lines.contains(it)).collect(),
            false,
        ) {
            return Ok(());
        } else if !stored.is_current(self.target.scope) {
            return self.follow_line(stored, &stored.file_path);
        }
        let Some(path) = self.current_path(stored)? else {
            // A very long path is stored cut, and a finding on a removed line can be in a deleted file.
            if stored.file_path.ends_with('…') {
                self.match_untraceable(stored);
                return Ok(());
            }
            return self.follow_line(stored, &stored.file_path);
        };
        if path != stored.file_path && self.follow_name(stored, &path) {
            return Ok(());
        } else if !index.placed.contains_key(path.as_str()) {
            self.located.insert(stored.fingerprint.clone());
        }
        self.follow_line(stored, &path)
    }

    /// Follows a named finding into its renamed file.
    fn follow_name(&mut self, stored: &Sighting, path: &str) -> bool {
        let (index, reported) = (self.index, self.reported);
        let keys = self
            .former_keys
            .entry(stored.file_path.clone())
            .or_insert_with(|| {
                let named = index.named.get(path).into_iter().flatten();
                // A finding in the history is at the path that its own commit has.
                let named = named.filter(|it| reported[**it].commit.is_none());
                let keyed = named.map(|&position| {
                    let finding = &reported[position].finding;
                    (
                        key_at(finding, &stored.file_path, finding.anchor.clone()),
                        position,
                    )
                });
                keyed.collect()
            });
        let found = keys.get(&stored.content_key).copied();
        self.assign(stored, Vec::from_iter(found), true)
    }

    fn follow_line(&mut self, stored: &Sighting, path: &str) -> Result<(), ReadError> {
        let (index, reported, line) = (self.index, self.reported, stored.line_number);
        let Some(files) = index.placed.get(path) else {
            return Ok(());
        };
        let seen = self
            .versions
            .blob(stored.commit_sha.parse().ok(), &stored.file_path)?;
        let scanned = self.versions.blob(stored.scanned, &stored.file_path)?;
        let anchor = self.versions.anchor(seen.or(scanned), line)?;
        // A stored row may name an old commit, if its line number has stayed the same since.
        let latest = match scanned == seen || self.versions.anchor(scanned, line)? == anchor {
            true => scanned,
            false => seen,
        };
        let Some((old, anchor)) = latest.zip(anchor) else {
            self.match_untraceable(stored);
            return Ok(());
        };
        let is_current = stored.is_current(self.target.scope);
        // A tool that scanned a changed working tree has reported a line that its commit lacks.
        let is_misplaced = index.with_key(&stored.content_key).any(|position| {
            line_anchor(&reported[position].finding).is_some_and(|it| {
                it.1.split_once(':').map(|it| it.1) != anchor.split_once(':').map(|it| it.1)
            })
        });
        if is_misplaced && stored.dismissed_at.is_none() {
            self.match_untraceable(stored);
            return Ok(());
        }
        // Code that was removed or never merged passes on a dismissal only together with its context.
        let is_own = stored.pull_number == self.target.scope && stored.dismissed_at.is_none();
        for file in files {
            let successor = self.versions.successor([old, file.blob], line)?;
            let Some(successor) =
                successor.filter(|it| it.has_same_context || is_current || is_own)
            else {
                continue;
            };
            let mut candidates = file
                .by_line
                .get(&successor.line)
                .cloned()
                .unwrap_or_default();
            candidates.retain(|position| {
                let finding = &reported[*position].finding;
                let variant = line_anchor(finding).map_or("", |it| it.0);
                let key = key_at(finding, &stored.file_path, format!("{variant}{anchor}"));
                key == stored.content_key
            });
            if old != file.blob && !is_own {
                let files = [self.versions.text(old)?, self.versions.text(file.blob)?];
                let files = files.each_ref().map(Option::as_deref);
                candidates.retain(|it| !self.has_new_cause(stored, *it, files));
            }
            if self.assign(stored, candidates, seen != Some(file.blob)) {
                return Ok(());
            } else if is_current {
                self.located.insert(stored.fingerprint.clone());
            }
        }
        Ok(())
    }

    /// Matches by content key where the earlier version of a file cannot be read. A dismissal then holds
    /// only on the same line.
    fn match_untraceable(&mut self, stored: &Sighting) {
        let scope = self.target.scope;
        let candidates = self.index.with_key(&stored.content_key).filter(|it| {
            stored.is_current(scope) && self.reported[*it].finding.line == stored.line_number
                || stored.pull_number == scope && stored.dismissed_at.is_none()
        });
        let candidates = candidates.collect();
        self.assign(stored, candidates, true);
    }

    /// Returns the identities in the order of the report, with new ones for the unmatched findings.
    fn finish(mut self, stored: &[Sighting], avoids_keys: bool) -> Vec<Identity> {
        let mut assigned: HashSet<_> = self
            .identities
            .values()
            .map(|it| it.fingerprint.clone())
            .collect();
        let taken: HashSet<_> = stored.iter().map(|it| &it.fingerprint).collect();
        let identify = |(position, Reported { finding, key, .. }): (usize, &Reported)| {
            self.identities.remove(&position).unwrap_or_else(|| {
                let is_on_line = self.index.on_lines.contains(&position);
                // The key of a secret covers its value, so it never stands for another secret.
                let is_taken = taken.contains(key) && finding.category != Category::Secret;
                let derive = |from: &str| {
                    let hash =
                        Sha256::digest(format!("{from}\0{}\0{}", self.target.commit, finding.line));
                    hex::encode(hash)[..key.len()].to_owned()
                };
                let mut fingerprint = match is_taken || is_on_line && avoids_keys {
                    true => derive(key),
                    false => key.clone(),
                };
                while !assigned.insert(fingerprint.clone()) {
                    fingerprint = derive(&fingerprint);
                }
                Identity {
                    is_outdated: true,
                    must_be_unused: is_on_line && fingerprint == *key,
                    fingerprint,
                }
            })
        };
        self.reported.iter().enumerate().map(identify).collect()
    }
}

/// Returns a different identity for each reported finding. Earlier entries of `stored` take precedence.
pub(super) fn identify(
    services: &dyn Services,
    target: &Target,
    reported: &[Reported],
    stored: &[Sighting],
    causes: Option<Causes>,
    avoids_keys: bool,
) -> Result<Vec<Identity>, ReadError> {
    let mut versions = Versions::new(services, target.commit);
    let index = Index::new(reported, target.commit, &mut versions)?;
    let mut matcher = Matcher {
        target,
        reported,
        index: &index,
        causes,
        versions,
        former_keys: HashMap::new(),
        identities: HashMap::new(),
        located: HashSet::new(),
    };
    for sighting in stored {
        if services.cancel().load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        } else if matcher.identities.len() < reported.len()
            && !matcher.located.contains(&sighting.fingerprint)
        {
            matcher.follow(sighting)?;
        }
    }
    Ok(matcher.finish(stored, avoids_keys))
}
