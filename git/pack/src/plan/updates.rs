use std::sync::atomic::AtomicBool;

use git_id::ObjectId;

use super::collect::Found;
use super::reach::reach_by_bitmaps;
use super::write::Writer;
use super::{PackOptions, Plan, Selection, WriteError};
use crate::bitmap::Bitmap;
use crate::derived::{Update, UpdateBase, Updates};
use crate::entry::{Representation, push_header};
use crate::objects::{Objects, ReadError};
use crate::reachability::Reachable;

/// An entry that is taken from the pack of updates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Taken {
    /// Its place there.
    place: u32,
    base: Base,
}

/// What it builds on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Base {
    /// Another that is taken, by its place in the list.
    Taken(u32),
    /// An object that the client has.
    Had(ObjectId),
}

/// What answers a client that has much of it, from bitmaps and the pack of updates; nothing if those do not
/// help.
pub(super) fn collect_updates(
    objects: &Objects,
    selection: &Selection,
    options: &PackOptions,
    cancel: &AtomicBool,
) -> Result<Option<Found>, ReadError> {
    // Under a filter, a walk skips the omitted blobs and finds the client's versions of the rest.
    let applies = options.thin
        && selection.filter.is_empty()
        && options.ofs_delta
        && !selection.haves.is_empty()
        && !selection.may_lack
        && objects.updates().is_some();
    if !applies {
        return Ok(None);
    }
    let found = reach_by_bitmaps(objects, selection, cancel)?;
    Ok(found.and_then(|found| take_updates(objects, found)))
}

/// Takes from the pack of updates what it has of the objects to send. What is taken builds on what is taken
/// before or on what the client has, and on nothing else.
///
/// `None` if it has so little of what is not newer than the bitmaps that it is better to look for
/// versions in the trees of the commits.
fn take_updates(objects: &Objects, mut found: Found) -> Option<Found> {
    let (updates, bitmaps) = (objects.updates()?, objects.bitmaps()?);
    let Reachable::Some(selected) = &found.reachable else {
        return None;
    };
    let (mut places, mut newer) = (Vec::new(), 0);
    for number in selected.range(0..objects.packed_objects()) {
        let (pack, position) = objects.place_of_number(number)?;
        match updates.find(objects.pack_list()[pack].id_bytes(position)) {
            Some(place) => places.push((place, number)),
            None => newer += usize::from(bitmaps.bit(number).is_none()),
        }
    }
    places.sort_unstable();
    let had = |id: ObjectId| {
        let (pack, position) = objects.find_packed(id.as_bytes())?;
        let known = found.known.contains(objects.number(pack, position));
        known.then_some(Base::Had(id))
    };
    let mut taken: Vec<Taken> = Vec::with_capacity(places.len());
    let mut numbers = Bitmap::with_capacity(objects.packed_objects());
    for (place, number) in places {
        let base = match updates.get(place)?.base {
            UpdateBase::Before(base) => match find(&taken, base) {
                Some(at) => Some(Base::Taken(at as u32)),
                None => had(updates.id(base)),
            },
            UpdateBase::Elsewhere(id) => had(id),
        };
        if let Some(base) = base {
            taken.push(Taken { place, base });
            numbers.insert(number);
        }
    }
    if (taken.len() + newer) * 2 < selected.count() as usize {
        return None;
    }
    let mut rest = Bitmap::clone(selected);
    rest.subtract(&numbers);
    found.reachable = Reachable::Some(std::sync::Arc::new(rest));
    found.updates = taken;
    Some(found)
}

/// The place in the list of the entry at a place of the pack of updates.
fn find(taken: &[Taken], place: u32) -> Option<usize> {
    taken.binary_search_by_key(&place, |taken| taken.place).ok()
}

impl Plan {
    /// Where the answer has an object that is taken from the pack of updates, given where each that was
    /// taken went.
    pub(super) fn placed_update(&self, placed: &[u64], id: &ObjectId) -> Option<u64> {
        if placed.is_empty() {
            return None;
        }
        let place = self.objects.updates()?.find(id.as_bytes())?;
        placed.get(find(&self.updates, place)?).copied()
    }
}

impl Writer<'_> {
    /// Copies what is taken from the pack of updates; gives where each went.
    pub(super) fn updates(&mut self, updates: &Updates) -> Result<Vec<u64>, WriteError> {
        let mut placed = Vec::with_capacity(self.plan.updates.len());
        let mut header = Vec::new();
        for taken in &self.plan.updates {
            let Update { size, deflated, .. } = updates
                .get(taken.place)
                .ok_or_else(|| super::write::corrupt(updates.pack(), 0, crate::Defect::Checksum))?;
            let offset = self.out.offset();
            header.clear();
            let representation = match taken.base {
                Base::Taken(at) => Representation::Offset(offset - placed[at as usize]),
                Base::Had(id) => Representation::Reference(id),
            };
            push_header(&mut header, &representation, size);
            self.out.put(&header)?;
            self.out.put(deflated)?;
            placed.push(offset);
            self.report(1);
        }
        let taken = placed.len() as u32;
        self.written.deltas += taken;
        self.written.reused += taken;
        self.written.reused_deltas += taken;
        Ok(placed)
    }
}
