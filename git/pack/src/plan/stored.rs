use std::io::Write;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use git_id::{HashKind, ObjectId};

use super::collect::{Found, collect, is_clone, reach_all};
use super::compose::first_copies;
use super::output::send_all;
use super::write::corrupt;
use super::{PackOptions, PlanError, Selection, WriteError};
use crate::bitmap::Bitmap;
use crate::history::{Graph, NumberSet};
use crate::objects::{Objects, Pack, ReadError};
use crate::reachability::Reachable;
use crate::{Kind, NoProgress};

/// A pack as it is stored.
#[derive(Clone, Debug)]
pub struct StoredPack {
    objects: Objects,
    at: usize,
}

impl Objects {
    /// The pack with that checksum at its end; `None` if it is not among them any more.
    pub fn stored_pack(&self, checksum: &ObjectId) -> Option<StoredPack> {
        let mut packs = self.pack_list().iter();
        let at = packs.position(|pack| pack.checksum() == *checksum)?;
        let objects = self.clone();
        Some(StoredPack { objects, at })
    }
}

impl StoredPack {
    fn pack(&self) -> &Pack {
        &self.objects.pack_list()[self.at]
    }

    /// The checksum at its end, by which git names it.
    pub fn checksum(&self) -> ObjectId {
        self.pack().checksum()
    }

    /// Its length.
    pub fn bytes(&self) -> u64 {
        self.pack().len()
    }

    /// Writes some of its bytes, as they come if it is still on its way.
    ///
    /// # Errors
    ///
    /// `out` fails, or the rest of the pack does not come.
    pub fn write(
        &self,
        range: Range<u64>,
        out: &mut dyn Write,
        cancel: &AtomicBool,
    ) -> Result<(), WriteError> {
        let pack = self.pack();
        for piece in pack.pieces(range.clone()) {
            let piece = piece.map_err(|defect| corrupt(pack, range.start, defect))?;
            send_all(out, piece, cancel)?;
        }
        Ok(())
    }

    /// Commits of the pack by which the histories of `tips` lead into it: whoever has it has all that
    /// these reach. The newest, and not more than `most`; none if the pack lacks something.
    ///
    /// # Errors
    ///
    /// Something is missing or unreadable.
    pub fn ends(
        &self,
        tips: &[ObjectId],
        most: usize,
        threads: usize,
        cancel: &AtomicBool,
    ) -> Result<Vec<ObjectId>, ReadError> {
        let ends = self.entered_by(tips, most)?;
        if ends.is_empty() {
            return Ok(ends);
        }
        let selection = Selection {
            wants: ends.clone(),
            ..Selection::default()
        };
        let found = reach_all(&self.objects, &selection, threads, &NoProgress, cancel)?;
        let first = self.objects.number(self.at, 0);
        let own = first..first + self.pack().count();
        let is_whole = match &found.reachable {
            Reachable::Everything => self.objects.pack_list().len() == 1,
            Reachable::Some(numbers) => numbers.count_range(own) == numbers.count(),
        };
        match is_whole && found.loose.is_empty() {
            true => Ok(ends),
            false => Ok(Vec::new()),
        }
    }

    /// The first commits of the pack that a walk from some tips meets.
    fn entered_by(&self, tips: &[ObjectId], most: usize) -> Result<Vec<ObjectId>, ReadError> {
        let mut graph = Graph::new(&self.objects);
        let mut open = Vec::new();
        for tip in tips {
            let number = graph.expect(tip)?;
            let (peeled, kind) = graph.peel(number, &mut |_| {})?;
            if kind == Kind::Commit {
                open.push(peeled);
            }
        }
        let (mut met, mut ends) = (NumberSet::default(), Vec::new());
        while let Some(commit) = open.pop() {
            if !met.insert(commit) {
                continue;
            }
            let node = graph.commit(commit)?;
            let place = self.objects.place_of_number(commit);
            if place.is_some_and(|(pack, _)| pack == self.at) {
                ends.push((std::cmp::Reverse(node.time), graph.id(commit)));
                continue;
            }
            for at in 0..Graph::parent_count(&node) {
                open.push(graph.expect_parent(commit, &node, at)?);
            }
        }
        ends.sort_unstable();
        Ok(ends.into_iter().take(most).map(|(_, id)| id).collect())
    }
}

/// Returns the stored packs of at least `min_bytes` of which a clone needs every object, largest
/// first. The client can download one of them separately ([`Selection::apart`]). There are none for a
/// fetch that is not a full clone.
///
/// # Errors
///
/// As [`super::plan`].
pub fn offloadable_packs(
    objects: &Objects,
    selection: &Selection,
    min_bytes: u64,
    options: &PackOptions,
    cancel: &AtomicBool,
) -> Result<Vec<StoredPack>, PlanError> {
    let packs = objects.pack_list();
    let is_candidate = |at: &usize| packs[*at].is_version_2() && packs[*at].len() >= min_bytes;
    let mut candidates: Vec<usize> = (0..packs.len()).filter(is_candidate).collect();
    if candidates.is_empty() || !selection.filter.is_empty() || !is_clone(objects, selection)? {
        return Ok(Vec::new());
    }
    let found = collect(objects, selection, options, &NoProgress, cancel)?;
    if let Reachable::Some(numbers) = &found.reachable {
        candidates.retain(|at| objects.is_pack_within(*at, numbers));
    }
    candidates.sort_by_key(|at| std::cmp::Reverse(packs[*at].len()));
    let stored = |at| StoredPack {
        objects: objects.clone(),
        at,
    };
    Ok(candidates.into_iter().map(stored).collect())
}

/// Those of some objects that answer a fetch.
///
/// # Errors
///
/// As [`super::plan`].
pub fn answering(
    objects: &Objects,
    selection: &Selection,
    ids: &[ObjectId],
    options: &PackOptions,
    cancel: &AtomicBool,
) -> Result<Vec<ObjectId>, PlanError> {
    let found = collect(objects, selection, options, &NoProgress, cancel)?;
    let is_found = |id: &&ObjectId| match (objects.find_packed(id.as_bytes()), &found.reachable) {
        (None, _) => found.loose.contains(id),
        (Some(_), Reachable::Everything) => true,
        (Some((pack, position)), Reachable::Some(numbers)) => {
            numbers.contains(objects.number(pack, position))
        }
    };
    Ok(ids.iter().filter(is_found).copied().collect())
}

/// Takes objects out of what was found.
pub(super) fn leave_out(objects: &Objects, found: &mut Found, without: &[ObjectId]) {
    if without.is_empty() {
        return;
    }
    let mut numbers = match std::mem::replace(&mut found.reachable, Reachable::Everything) {
        Reachable::Some(numbers) => Arc::unwrap_or_clone(numbers),
        Reachable::Everything => first_copies(objects),
    };
    let mut left_out = Bitmap::default();
    for (pack, position) in without
        .iter()
        .filter_map(|id| objects.find_packed(id.as_bytes()))
    {
        left_out.insert(objects.number(pack, position));
    }
    let loose = numbers.range(objects.packed_objects()..u32::MAX);
    let loose = loose
        .zip(&found.loose)
        .filter(|(_, id)| without.contains(id));
    loose.for_each(|(number, _)| {
        left_out.insert(number);
    });
    numbers.subtract(&left_out);
    found.loose.retain(|id| !without.contains(id));
    found.reachable = Reachable::Some(Arc::new(numbers));
}

/// What stands before a pack in a bundle (gitformat-bundle(5)) that needs nothing else. `ends` are
/// the commits from which all that matters in it is reached; who takes it makes branches of them.
pub fn bundle_header(hash: HashKind, ends: &[ObjectId]) -> Vec<u8> {
    let mut header = match hash {
        HashKind::Sha1 => "# v2 git bundle\n".to_owned(),
        HashKind::Sha256 => "# v3 git bundle\n@object-format=sha256\n".to_owned(),
    };
    for (number, end) in ends.iter().enumerate() {
        header.push_str(&format!("{end} refs/heads/stored-{number}\n"));
    }
    header.push('\n');
    header.into_bytes()
}
