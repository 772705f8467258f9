//! `%(describe)`: names a commit after the nearest tag, as git-describe(1) does.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Glob, History, Objects, ReadError};

use super::fields::abbreviate;
use super::{FormatContext, FormatRef};
use crate::cancel;
use crate::history::ByTime;

/// The number of tags that are considered, as in git.
const CANDIDATES: usize = 10;

/// The shortest abbreviation that git accepts.
const MIN_DIGITS: usize = 4;

/// The options of the placeholder.
#[derive(Default)]
pub(super) struct Describe {
    /// Whether lightweight tags count too.
    tags: bool,
    /// The least number of digits; 0 omits the distance and the id.
    abbrev: Option<usize>,
    matches: Vec<Glob>,
    excludes: Vec<Glob>,
}

impl Describe {
    /// Parses the text between `%(describe` and `)`. Returns `None` if git would not accept it.
    pub(super) fn parse(text: &[u8]) -> Option<Self> {
        let mut describe = Self::default();
        if text.is_empty() {
            return Some(describe);
        }
        let options = str::from_utf8(text).ok()?.strip_prefix(':')?;
        let glob = |pattern: &str| Glob::new(&without_slashes(pattern));
        for option in options.split_terminator(',') {
            match option.split_once('=') {
                None if option == "tags" => describe.tags = true,
                Some(("tags", value)) => describe.tags = parse_bool(value).unwrap_or(describe.tags),
                Some((_, "")) => return None,
                Some(("abbrev", value)) => {
                    describe.abbrev = Some(match value.parse::<i64>().ok()? {
                        0 => 0,
                        digits => usize::try_from(digits).unwrap_or(0).max(MIN_DIGITS),
                    });
                }
                Some(("match", pattern)) => describe.matches.push(glob(pattern)),
                Some(("exclude", pattern)) => describe.excludes.push(glob(pattern)),
                _ => return None,
            }
        }
        Some(describe)
    }

    /// Returns the commit's description, which is empty if it reaches no suitable tag.
    pub(super) fn run(
        &self,
        objects: &Objects,
        context: &FormatContext,
        commit: &ObjectId,
        cancel: &AtomicBool,
    ) -> Result<Vec<u8>, ReadError> {
        let mut tags: HashMap<ObjectId, Vec<&FormatRef>> = HashMap::new();
        for reference in context.refs.iter().filter(|it| self.accepts(it)) {
            tags.entry(reference.target()).or_default().push(reference);
        }
        let nearest = match tags.contains_key(commit) {
            true => Some((*commit, 0)),
            false if tags.is_empty() => None,
            false => Search::new(objects, cancel).run(commit, &|id| tags.contains_key(id))?,
        };
        let Some((tagged, distance)) = nearest else {
            return Ok(Vec::new());
        };
        let mut names = Vec::new();
        for reference in &tags[&tagged] {
            let ref_name = reference.name.as_tag().unwrap_or_default();
            names.push(match objects.tag(&reference.id)? {
                Some(tag) => (Reverse(Some(tag.tagger.time)), ref_name, tag.name),
                None => (Reverse(None), ref_name, ref_name.into()),
            });
        }
        // The newest annotated tag wins, and among equals the first by name.
        let (_, ref_name, mut name) = names.into_iter().min().unwrap_or_default();
        // A tag object whose ref has another name does not identify the commit.
        if name != ref_name.as_bytes() || (tagged != *commit && self.abbrev != Some(0)) {
            let id = match self.abbrev {
                Some(0) => commit.to_string(),
                digits => abbreviate(objects, commit, digits),
            };
            name.extend(format!("-{distance}-g{id}").bytes());
        }
        Ok(name)
    }

    fn accepts(&self, reference: &FormatRef) -> bool {
        let Some(name) = reference.name.as_tag().map(without_slashes) else {
            return false;
        };
        let matches = |glob: &Glob| glob.matches(&name);
        (self.tags || reference.peeled.is_some())
            && (self.matches.is_empty() || self.matches.iter().any(matches))
            && !self.excludes.iter().any(matches)
    }
}

/// Replaces slashes by a byte that no ref name has, because wildcards match them in a tag's name.
fn without_slashes(text: &str) -> Vec<u8> {
    text.replace('/', "\0").into_bytes()
}

fn parse_bool(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" | "" => Some(false),
        number => number.parse::<i32>().ok().map(|number| number != 0),
    }
}

/// A tagged commit that the search has met.
struct Candidate {
    commit: ObjectId,
    /// Marks the commits that it reaches.
    bit: u16,
    /// The number of visited commits that it does not reach.
    distance: usize,
}

/// A walk down from the described commit, newest first.
struct Search<'a> {
    history: History<'a>,
    cancel: &'a AtomicBool,
    queue: ByTime<ObjectId>,
    queued: HashSet<ObjectId>,
    /// The bits of the candidates that reach each commit that has been met.
    marks: HashMap<ObjectId, u16>,
}

impl<'a> Search<'a> {
    fn new(objects: &'a Objects, cancel: &'a AtomicBool) -> Self {
        Self {
            history: History::new(objects),
            cancel,
            queue: ByTime::default(),
            queued: HashSet::new(),
            marks: HashMap::new(),
        }
    }

    /// Returns the nearest tagged commit and the number of commits since it.
    fn run(
        mut self,
        start: &ObjectId,
        is_tagged: &dyn Fn(&ObjectId) -> bool,
    ) -> Result<Option<(ObjectId, usize)>, ReadError> {
        let (mut candidates, mut visited) = (Vec::<Candidate>::new(), 0);
        self.marks.insert(*start, 0);
        self.enqueue(*start)?;
        while let Some(commit) = self.pop()? {
            if is_tagged(&commit) {
                if candidates.len() == CANDIDATES {
                    self.enqueue(commit)?;
                    break;
                }
                let bit = 1 << candidates.len();
                *self.marks.entry(commit).or_default() |= bit;
                candidates.push(Candidate {
                    commit,
                    bit,
                    distance: visited,
                });
            }
            visited += 1;
            let mark = self.marks[&commit];
            for candidate in &mut candidates {
                candidate.distance += usize::from(mark & candidate.bit == 0);
            }
            // No later tag can be nearer once the nearest one reaches all that is left.
            let nearest = candidates.iter().min_by_key(|it| it.distance);
            if self.queued.is_empty() && nearest.is_some_and(|it| mark & it.bit != 0) {
                break;
            }
            self.mark_parents(&commit)?;
        }
        let Some(nearest) = candidates.into_iter().min_by_key(|it| it.distance) else {
            return Ok(None);
        };
        let distance = nearest.distance + self.count_unmarked(nearest.bit)?;
        Ok(Some((nearest.commit, distance)))
    }

    /// Counts the remaining commits that a candidate does not reach.
    fn count_unmarked(&mut self, bit: u16) -> Result<usize, ReadError> {
        let mut unmarked = self.queued.clone();
        unmarked.retain(|commit| self.marks[commit] & bit == 0);
        let mut count = 0;
        while !unmarked.is_empty()
            && let Some(commit) = self.pop()?
        {
            count += usize::from(unmarked.remove(&commit));
            for parent in self.mark_parents(&commit)? {
                match self.queued.contains(&parent) && self.marks[&parent] & bit == 0 {
                    true => unmarked.insert(parent),
                    false => unmarked.remove(&parent),
                };
            }
        }
        Ok(count)
    }

    /// Passes a commit's marks to its parents, queues the new ones, and returns all of them.
    fn mark_parents(&mut self, commit: &ObjectId) -> Result<Vec<ObjectId>, ReadError> {
        let (mark, (_, parents)) = (self.marks[commit], self.history.parents(commit)?);
        for parent in &parents {
            if !self.marks.contains_key(parent) {
                self.enqueue(*parent)?;
            }
            *self.marks.entry(*parent).or_default() |= mark;
        }
        Ok(parents)
    }

    fn enqueue(&mut self, commit: ObjectId) -> Result<(), ReadError> {
        self.queue.push(self.history.parents(&commit)?.0, commit);
        self.queued.insert(commit);
        Ok(())
    }

    fn pop(&mut self) -> Result<Option<ObjectId>, ReadError> {
        cancel::check(self.cancel)?;
        Ok(self.queue.pop().inspect(|commit| {
            self.queued.remove(commit);
        }))
    }
}
