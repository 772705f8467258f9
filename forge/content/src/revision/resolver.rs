//! Evaluates a parsed revision against the objects of a repository.

use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError, not_reached};
use git_serve::RefSnapshot;

use super::spec::{Spec, Start, Step};
use super::{Expected, Revision};

/// The result of evaluating a revision.
pub(super) enum Resolution {
    Found(Revision),
    Missing,
    /// Several objects match an abbreviated id.
    Ambiguous(Vec<ObjectId>),
}

pub(super) struct Resolver<'a> {
    pub(super) refs: &'a RefSnapshot,
    pub(super) objects: &'a Objects,
    pub(super) cancel: &'a AtomicBool,
}

impl Resolver<'_> {
    pub(super) fn resolve(&self, spec: &Spec, expected: Expected) -> Result<Resolution, ReadError> {
        let expected_at_start = match spec.steps.first() {
            None => expected,
            Some(Step::Parent(_) | Step::Ancestor(_)) => Expected::Commit,
            Some(Step::Peel(kind)) => *kind,
        };
        let candidates = match &spec.start {
            Start::Ref(reference) => vec![reference.id],
            Start::Digits(digits) => self.expand(digits, expected_at_start)?,
        };
        let mut id = match candidates[..] {
            [] => return Ok(Resolution::Missing),
            [id] => id,
            _ => return Ok(Resolution::Ambiguous(candidates)),
        };
        for step in &spec.steps {
            let Some(next) = self.follow(id, *step)? else {
                return Ok(Resolution::Missing);
            };
            id = next;
        }
        let Some((tip, _)) = self.peel(id, expected)? else {
            return Ok(Resolution::Missing);
        };
        Ok(Resolution::Found(match &spec.start {
            Start::Ref(reference) if spec.steps.is_empty() => {
                Revision::of_ref(self.refs, &reference.name, id, tip)
            }
            _ => Revision {
                name: id.to_string(),
                reference: None,
                id,
                tip,
            },
        }))
    }

    /// Returns the objects that an id may stand for. An abbreviated id matches only objects that a
    /// ref reaches: otherwise anyone could find force-pushed commits by trying all short ids.
    fn expand(&self, digits: &str, expected: Expected) -> Result<Vec<ObjectId>, ReadError> {
        if digits.len() == self.objects.hash().len_hex() {
            return Ok(digits.parse().into_iter().collect());
        }
        let mut candidates = Vec::new();
        for id in self.objects.packed_with_prefix(digits) {
            if self.peel(id, expected)?.is_some() {
                candidates.push(id);
            }
        }
        if !candidates.is_empty() {
            let tips = self.refs.tips().collect();
            let unreachable = not_reached(self.objects, tips, &candidates, 1, self.cancel)?;
            candidates.retain(|id| unreachable.binary_search(id).is_err());
        }
        Ok(candidates)
    }

    /// Follows tags to the object that they name. Returns `None` if the kind is not as expected.
    fn peel(
        &self,
        id: ObjectId,
        expected: Expected,
    ) -> Result<Option<(ObjectId, Kind)>, ReadError> {
        let tip = self.objects.peel(&id)?.unwrap_or(id);
        let kind = self.objects.header(&tip)?.map(|header| header.kind);
        let is_expected = |kind: &Kind| match expected {
            Expected::Commit => *kind == Kind::Commit,
            Expected::Tree => matches!(kind, Kind::Commit | Kind::Tree),
            Expected::Blob => *kind == Kind::Blob,
            Expected::Tag => tip != id,
            Expected::Any => true,
        };
        Ok(kind.filter(is_expected).map(|kind| (tip, kind)))
    }

    fn follow(&self, id: ObjectId, step: Step) -> Result<Option<ObjectId>, ReadError> {
        let (parent, generations) = match step {
            Step::Peel(expected) => {
                return Ok(match (expected, self.peel(id, expected)?) {
                    (Expected::Tag, Some(_)) => Some(id),
                    (Expected::Tree, Some((tip, Kind::Commit))) => {
                        self.objects.commit(&tip)?.map(|commit| commit.tree)
                    }
                    (_, peeled) => peeled.map(|(tip, _)| tip),
                });
            }
            Step::Parent(0) => (0, 0),
            Step::Parent(number) => (number - 1, 1),
            Step::Ancestor(generations) => (0, generations),
        };
        let mut current = self.peel(id, Expected::Commit)?.map(|(tip, _)| tip);
        for _ in 0..generations {
            if self.cancel.load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let Some(id) = current else { break };
            let commit = self.objects.commit(&id)?;
            current = commit.and_then(|commit| commit.parents.get(parent).copied());
        }
        Ok(current)
    }
}
