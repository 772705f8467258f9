use std::collections::{BTreeMap, BTreeSet};

use git_id::ObjectId;

use super::{FsckProblem, Severity};

/// Git's message ids for faults that are always accepted here without a warning.
const UNCHECKED_IDS: [&str; 7] = [
    "badTagName",
    "extraHeaderEntry",
    "gitattributesSymlink",
    "gitignoreSymlink",
    "gitmodulesParse",
    "mailmapSymlink",
    "missingTaggerEntry",
];

/// Decides which problems refuse a pack. The default accepts the harmless ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FsckPolicy {
    allowed: BTreeSet<FsckProblem>,
    allowed_objects: BTreeSet<ObjectId>,
}

/// A name that is not the message id of an object check.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a known check: use a message id of git-fsck(1), such as duplicateEntries")]
pub struct UnknownCheck(String);

impl Default for FsckPolicy {
    fn default() -> Self {
        let all = FsckProblem::ALL.iter().copied();
        Self::allowing(all.filter(|problem| problem.severity() == Severity::Harmless))
    }
}

impl FsckPolicy {
    /// Returns the policy of git's `receive.fsckObjects`, less three checks that large forges
    /// also turn off.
    pub fn strict() -> Self {
        Self::allowing([
            // Git itself only reports this one.
            FsckProblem::BadFilemode,
            FsckProblem::BadTimezone,
            FsckProblem::MissingSpaceBeforeDate,
            FsckProblem::ZeroPaddedFilemode,
        ])
    }

    fn allowing(problems: impl IntoIterator<Item = FsckProblem>) -> Self {
        Self {
            allowed: problems.into_iter().collect(),
            allowed_objects: BTreeSet::new(),
        }
    }

    /// Accepts the problem with this message id, in any letter case, in all objects.
    ///
    /// # Errors
    ///
    /// The id is unknown.
    pub fn allow_check(&mut self, id: &str) -> Result<(), UnknownCheck> {
        let matches = |known: &str| known.eq_ignore_ascii_case(id);
        match FsckProblem::ALL.iter().find(|known| matches(known.id())) {
            Some(problem) => self.allowed.extend([*problem]),
            None if UNCHECKED_IDS.into_iter().any(matches) => {}
            None => return Err(UnknownCheck(id.to_owned())),
        }
        Ok(())
    }

    /// Accepts all problems of one object.
    pub fn allow_object(&mut self, id: ObjectId) {
        self.allowed_objects.insert(id);
    }

    /// Returns the first problem of an object that is not allowed, or else records all as warnings.
    pub(crate) fn apply(
        &self,
        id: ObjectId,
        problems: &[FsckProblem],
        warnings: &mut FsckWarnings,
    ) -> Result<(), FsckProblem> {
        let mut refused = problems
            .iter()
            .filter(|found| !self.allowed.contains(found));
        if let Some(problem) = refused.next()
            && !self.allowed_objects.contains(&id)
        {
            return Err(*problem);
        }
        for problem in problems {
            warnings.add(FsckWarning {
                problem: *problem,
                example: id,
                objects: 1,
            });
        }
        Ok(())
    }
}

/// An accepted problem and the objects that have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FsckWarning {
    /// The problem.
    pub problem: FsckProblem,
    /// The lowest id among the objects.
    pub example: ObjectId,
    /// The number of objects.
    pub objects: u32,
}

/// The accepted problems of a pack: one entry per problem, however many objects have it.
#[derive(Debug, Default)]
pub(crate) struct FsckWarnings(BTreeMap<FsckProblem, FsckWarning>);

impl FsckWarnings {
    pub(crate) fn add(&mut self, new: FsckWarning) {
        let merge = |known: &mut FsckWarning| {
            known.example = known.example.min(new.example);
            known.objects = known.objects.saturating_add(new.objects);
        };
        self.0.entry(new.problem).and_modify(merge).or_insert(new);
    }

    pub(crate) fn into_vec(self) -> Vec<FsckWarning> {
        self.0.into_values().collect()
    }
}
