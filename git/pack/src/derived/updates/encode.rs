use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;

use super::{UpdateBase, Updates};
use crate::blocks::in_blocks;
use crate::derived::changes::{Introduced, NO_OLDER};
use crate::derived::file::seal;
use crate::derived::{Changes, Commits, IndexEntry, canonical, encode_index};
use crate::entry::{Representation, deflate, make_delta, parse_header, push_header};
use crate::history::{NumberMap, NumberSet};
use crate::objects::{Loaded, Objects, ReadError, Reader};

/// What the commits of this time before the newest changed is listed, in seconds: half a year. Who comes back later is
/// answered in another way.
const SPAN: i64 = 180 * 24 * 60 * 60;

/// So many objects are listed in any case, so that projects that rest have more of their history in it.
const LEAST: u32 = 1 << 14;

/// One in so many objects of the repository is listed at most.
const SHARE: u32 = 4;

/// So many versions of a file or directory build each on the one before. The next builds on one as far back,
/// so that who comes back after years does not get a chain of all versions since. That costs
/// whoever fetches that very version some kilobytes more, so it must be seldom; a chain of a thousand costs
/// a client some milliseconds, until its git packs anew.
const CHAIN: u32 = 1000;

/// Larger objects are not compared.
const MAX_BYTES: usize = 32 << 20;

/// Deltas that one thread makes in one go.
const BLOCK: usize = 512;

/// A pack of updates and its index, ready to be written.
pub(crate) struct MadeUpdates {
    pub(crate) pack: Vec<u8>,
    pub(crate) index: Vec<u8>,
}

/// An object that replaced another at some path, by number.
struct Step {
    number: u32,
    older: u32,
    /// How many versions are known to be before it, and the step that made the first of them.
    version: u32,
    first: u32,
    /// What its delta builds on, if that pays: it, or a version before it.
    base: u32,
}

/// A delta that makes an object.
struct Delta {
    /// What it builds on, by number.
    base: u32,
    size: u64,
    deflated: Vec<u8>,
}

/// Makes the pack of updates of a repository, taking from an `earlier` one and from the packs what deltas
/// they have. `tip` is that of the main line. `None` if there is nothing to put into it.
pub(crate) fn encode_updates(
    objects: &Objects,
    commits: &Commits,
    changes: &Changes,
    tip: Option<&ObjectId>,
    earlier: Option<&Updates>,
    threads: usize,
    cancel: &AtomicBool,
) -> Result<Option<MadeUpdates>, ReadError> {
    let mut maker = Maker {
        objects,
        earlier,
        steps: Vec::new(),
        step_of: NumberMap::default(),
        from_before: NumberSet::default(),
    };
    for commit in in_order(commits, changes, objects, tip) {
        maker.add(changes.introduced(commit));
    }
    let deltas = maker.deltas(threads, cancel)?;
    Ok(Writer::new(&maker).run(deltas))
}

/// The newest commits, each after its parents: first all that the main line has, since what one of them
/// and another branch's have in common must build on what everybody has who follows the main line.
fn in_order(
    commits: &Commits,
    changes: &Changes,
    objects: &Objects,
    tip: Option<&ObjectId>,
) -> Vec<usize> {
    let most = (objects.packed_objects() / SHARE).max(LEAST) as usize;
    let latest = commits.rows().first().map_or(0, |row| row.time);
    let mut listed = 0;
    let is_listed = |commit: &usize| {
        listed += changes.introduced(*commit).len();
        let is_new = latest.saturating_sub(commits.rows()[*commit].time) <= SPAN;
        listed <= if is_new { most } else { LEAST as usize }
    };
    let newest = (0..commits.len()).take_while(is_listed).count();
    let mut on_main = vec![false; commits.len()];
    for commit in 0..newest {
        if on_main[commit] || Some(&commits.rows()[commit].id) == tip {
            on_main[commit] = true;
            let parents = commits.parents(commit).iter();
            parents.for_each(|parent| on_main[*parent as usize] = true);
        }
    }
    let (mut order, others): (Vec<usize>, Vec<usize>) =
        (0..newest).rev().partition(|commit| on_main[*commit]);
    order.extend(others);
    order
}

struct Maker<'a> {
    objects: &'a Objects,
    earlier: Option<&'a Updates>,
    /// Oldest first.
    steps: Vec<Step>,
    /// The step that makes an object.
    step_of: NumberMap<u32>,
    /// What the first versions build on. None of it is made, even if it comes back later: nothing may
    /// build on itself.
    from_before: NumberSet,
}

impl<'a> Maker<'a> {
    /// Adds what a commit brought in the place of something.
    fn add(&mut self, introduced: &[Introduced]) {
        for Introduced { number, older, .. } in introduced {
            let (number, older) = (*number, *older);
            let is_known = self.step_of.contains_key(&number) || self.from_before.contains(&number);
            // A file whose mode alone changed is its own older version.
            if older == NO_OLDER || older == number || is_known {
                continue;
            }
            let step = self.steps.len() as u32;
            let (version, first) = match self.step_of.get(&older) {
                Some(before) => {
                    let before = &self.steps[*before as usize];
                    (before.version + 1, before.first)
                }
                None => {
                    self.from_before.insert(older);
                    (1, step)
                }
            };
            let base = self.base(older, version);
            self.step_of.insert(number, step);
            self.steps.push(Step {
                number,
                older,
                version,
                first,
                base,
            });
        }
    }

    /// What a version builds on: the one before, or once in [`CHAIN`] versions the one that many before.
    fn base(&self, older: u32, version: u32) -> u32 {
        if !version.is_multiple_of(CHAIN) {
            return older;
        }
        let before = |number: &u32| {
            let step = self.step_of.get(number)?;
            Some(self.steps[*step as usize].older)
        };
        let versions = std::iter::successors(Some(older), before);
        versions.take(CHAIN as usize).last().unwrap_or(older)
    }

    /// A delta for each step, where one pays.
    fn deltas(&self, threads: usize, cancel: &AtomicBool) -> Result<Vec<Option<Delta>>, ReadError> {
        // File by file, since one version is read by way of others.
        let mut order: Vec<usize> = (0..self.steps.len()).collect();
        order.sort_unstable_by_key(|step| (self.steps[*step].first, *step));
        let work = |reader: &mut Reader, range: Range<usize>| {
            let delta = |step: &usize| match cancel.load(Ordering::Relaxed) {
                true => Err(ReadError::Cancelled),
                false => self.delta(reader, &self.steps[*step]),
            };
            order[range]
                .iter()
                .map(delta)
                .collect::<Result<Vec<_>, _>>()
        };
        let made = in_blocks(order.len(), BLOCK, threads, Reader::new, work)?;
        let mut deltas: Vec<Option<Delta>> = order.iter().map(|_| None).collect();
        for (step, delta) in order.iter().zip(made.into_iter().flatten()) {
            deltas[*step] = delta;
        }
        Ok(deltas)
    }

    fn delta(&self, reader: &mut Reader, step: &Step) -> Result<Option<Delta>, ReadError> {
        let Step {
            number,
            older,
            base,
            ..
        } = *step;
        let delta = self.delta_on(reader, number, base)?;
        match delta {
            // Too much has changed since.
            None if base != older => self.delta_on(reader, number, older),
            delta => Ok(delta),
        }
    }

    fn delta_on(
        &self,
        reader: &mut Reader,
        number: u32,
        base: u32,
    ) -> Result<Option<Delta>, ReadError> {
        let known = self.made_earlier(number, base);
        match known.or_else(|| self.stored(number, base)) {
            Some(known) => Ok(Some(known)),
            None => self.make(reader, number, base),
        }
    }

    /// The delta that the pack of updates before this one has.
    fn made_earlier(&self, number: u32, base: u32) -> Option<Delta> {
        let earlier = self.earlier?;
        let id = self.objects.id_among(&[], number);
        let update = earlier.get(earlier.find(id.as_bytes())?)?;
        let there = match update.base {
            UpdateBase::Before(place) => earlier.id(place),
            UpdateBase::Elsewhere(id) => id,
        };
        let is_same = there == self.objects.id_among(&[], base);
        is_same.then(|| Delta {
            base,
            size: update.size,
            deflated: update.deflated.to_vec(),
        })
    }

    /// The delta that the object is stored as: so it is where it was pushed.
    fn stored(&self, number: u32, base: u32) -> Option<Delta> {
        let (at, position) = self.objects.place_of_number(number)?;
        let pack = &self.objects.pack_list()[at];
        if pack.has_duplicates() {
            return None;
        }
        let start = pack.offset(position);
        let bytes = pack.entry_bytes(start).ok()?;
        let header = parse_header(bytes, self.objects.hash()).ok()?;
        let there = match header.representation {
            Representation::Whole(_) => return None,
            Representation::Offset(distance) => pack.position_at(start.checked_sub(distance)?)?,
            Representation::Reference(base) => pack.lookup(base.as_bytes())?,
        };
        let is_same = canonical(self.objects, at, there) == base;
        is_same.then(|| Delta {
            base,
            size: header.size,
            deflated: bytes[header.length..].to_vec(),
        })
    }

    fn make(
        &self,
        reader: &mut Reader,
        number: u32,
        base: u32,
    ) -> Result<Option<Delta>, ReadError> {
        let new = self.load(reader, number)?;
        let old = self.load(reader, base)?;
        if new.kind != old.kind || new.data.len().max(old.data.len()) > MAX_BYTES {
            return Ok(None);
        }
        let delta = make_delta(&old.data, &new.data, new.data.len() / 2);
        Ok(delta.map(|delta| {
            let mut deflated = Vec::new();
            deflate(&delta, &mut deflated);
            Delta {
                base,
                size: delta.len() as u64,
                deflated,
            }
        }))
    }

    fn load(&self, reader: &mut Reader, number: u32) -> Result<Loaded, ReadError> {
        let (pack, position) = self
            .objects
            .place_of_number(number)
            .expect("steps are between packed objects");
        let offset = self.objects.pack_list()[pack].offset(position);
        reader.load_packed(self.objects, pack, offset)
    }
}

struct Writer<'a> {
    maker: &'a Maker<'a>,
    pack: Vec<u8>,
    entries: Vec<IndexEntry>,
    /// Where the delta of each step is, if it has one.
    written: Vec<Option<u64>>,
}

impl<'a> Writer<'a> {
    fn new(maker: &'a Maker<'a>) -> Self {
        Self {
            maker,
            pack: b"PACK\0\0\0\x02\0\0\0\0".to_vec(),
            entries: Vec::new(),
            written: vec![None; maker.steps.len()],
        }
    }

    fn run(mut self, deltas: Vec<Option<Delta>>) -> Option<MadeUpdates> {
        for (step, delta) in deltas.into_iter().enumerate() {
            if let Some(delta) = delta {
                self.put(step, &delta);
            }
        }
        if self.entries.is_empty() {
            return None;
        }
        let hash = self.maker.objects.hash();
        self.pack[8..12].copy_from_slice(&(self.entries.len() as u32).to_be_bytes());
        let checksum = seal(&mut self.pack, hash);
        self.entries.sort_unstable();
        let index = encode_index(hash, &self.entries, checksum);
        Some(MadeUpdates {
            pack: self.pack,
            index,
        })
    }

    fn put(&mut self, step: usize, delta: &Delta) {
        let objects = self.maker.objects;
        let id = |number| -> ObjectId { objects.id_among(&[], number) };
        let offset = self.pack.len() as u64;
        let (number, base) = (self.maker.steps[step].number, delta.base);
        let base_step = self.maker.step_of.get(&base);
        let representation = match base_step.and_then(|step| self.written[*step as usize]) {
            Some(base) => Representation::Offset(offset - base),
            None => Representation::Reference(id(base)),
        };
        push_header(&mut self.pack, &representation, delta.size);
        self.pack.extend_from_slice(&delta.deflated);
        self.entries.push(IndexEntry {
            id: id(number),
            offset,
            crc: crc32fast::hash(&self.pack[offset as usize..]),
        });
        self.written[step] = Some(offset);
    }
}
