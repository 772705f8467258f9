use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{History, Objects, ReadError};

use super::log::Seen;
use super::merge_bases;
use super::painted::Painted;
use crate::cancel;

/// How two commits stand to each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// Their best common ancestor; of several, the newest.
    pub base: Option<ObjectId>,
    /// Commits that only the second reaches, newest first.
    pub ahead: Vec<ObjectId>,
    /// How many commits only the first reaches.
    pub behind: usize,
}

/// Compares a commit with another one, which may be ahead of it and behind it.
///
/// # Errors
///
/// An object is missing or damaged, or nobody waits any more.
pub fn compare(
    objects: &Objects,
    from: &ObjectId,
    to: &ObjectId,
    cancel: &AtomicBool,
) -> Result<Comparison, ReadError> {
    let mut history = History::new(objects);
    let base = merge_bases(objects, from, to, cancel)?.first().copied();
    let mut walk = Painted::new(BOTH);
    walk.paint(&mut history, *from, FROM)?;
    walk.paint(&mut history, *to, TO)?;
    let (mut order, mut slop) = (Vec::new(), SLOP);
    while let Some((commit, colour, parents)) = walk.next() {
        cancel::check(cancel)?;
        if colour != BOTH {
            order.push(commit);
            slop = SLOP;
        } else if walk.is_settled() {
            slop -= 1;
            if slop == 0 {
                break;
            }
        }
        for parent in parents {
            walk.paint(&mut history, parent, colour)?;
        }
    }
    Ok(Comparison {
        base,
        behind: order
            .iter()
            .filter(|commit| walk.colour(commit) == FROM)
            .count(),
        ahead: order
            .into_iter()
            .filter(|commit| walk.colour(commit) == TO)
            .collect(),
    })
}

const FROM: u8 = 1;
const TO: u8 = 2;
const BOTH: u8 = FROM | TO;

/// Commits beyond the last of one side only that are walked in search of others, since clocks go wrong;
/// as many as in git.
const SLOP: usize = 5;

/// Returns commits at which a walk from `tip` must stop so that it leaves out exactly what `not` reaches.
///
/// Usually the commits that only `tip` reaches all descend from one other commit. Whatever is left to walk is then an
/// ancestor of that one and cannot reach them, however wrong the clocks were. Otherwise the whole history is read.
pub(super) fn boundary(
    history: &mut History<'_>,
    tip: &ObjectId,
    not: &[ObjectId],
    cancel: &AtomicBool,
) -> Result<Seen, ReadError> {
    if not.is_empty() {
        return Ok(Seen::new());
    }
    let (mut walk, mut own) = (Painted::new(BOTH), Vec::new());
    walk.paint(history, *tip, TO)?;
    for commit in not {
        walk.paint(history, *commit, FROM)?;
    }
    while !walk.is_settled()
        && let Some((commit, colour, parents)) = walk.next()
    {
        cancel::check(cancel)?;
        for parent in &parents {
            walk.paint(history, *parent, colour)?;
        }
        if colour == TO {
            own.push((commit, parents));
        }
    }
    own.retain(|it| walk.colour(&it.0) == TO);
    let met = own.iter().flat_map(|it| &it.1).chain([tip]);
    let boundary: Seen = met.filter(|it| walk.colour(it) == BOTH).copied().collect();
    match boundary.len() == 1 && own.iter().all(|it| !it.1.is_empty()) {
        true => Ok(boundary),
        false => reached(history, not, cancel),
    }
}

/// Returns all commits that some commits reach.
fn reached(
    history: &mut History<'_>,
    tips: &[ObjectId],
    cancel: &AtomicBool,
) -> Result<Seen, ReadError> {
    let mut seen = Seen::new();
    let mut path: Vec<ObjectId> = tips.to_vec();
    while let Some(commit) = path.pop() {
        cancel::check(cancel)?;
        if seen.insert(commit) {
            path.extend(history.parents(&commit)?.1);
        }
    }
    Ok(seen)
}
