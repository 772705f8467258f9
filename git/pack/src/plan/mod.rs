//! Which objects answer a fetch, and the pack made of them.
//!
//! What is stored is sent as it is stored: entries are copied without inflating
//! them, deltas included where the receiver will have the base. What cannot go as a
//! stored delta is made one against another version of the same path that is sent before
//! or that the client has, if there is one and thin packs are allowed. A clone of everything is a stored pack byte for byte, checksum included.
//!
//! Each entry is verified against the CRC-32 in its index before it is copied.
//!
//! A stored pack goes out whole only if every object in it is reachable from what
//! the client wants: what was force-pushed away is in no later clone.

mod bases;
mod closure;
mod collect;
mod compose;
mod error;
mod make;
mod narrow;
mod output;
mod reach;
mod stored;
mod updates;
mod versions;
mod write;

use std::sync::atomic::AtomicBool;

use git_id::ObjectId;

pub use collect::not_reached;
pub(crate) use collect::walk_new_objects;
pub use error::{PlanError, WriteError};
pub(crate) use output::Output;
pub use stored::{StoredPack, answering, bundle_header, offloadable_packs};

use bases::ClientObjects;
use versions::Versions;

use crate::Progress;
use crate::bitmap::Bitmap;
use crate::filter::Filter;
use crate::history::NumberMap;
use crate::objects::Objects;
use crate::reachability::Reachable;

/// Which objects answer a fetch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Selection {
    /// What the client wants, with all that is reachable from it.
    pub wants: Vec<ObjectId>,
    /// Objects that the client has, with all that is reachable from them. Those that
    /// are not here are passed over.
    pub haves: Vec<ObjectId>,
    /// The client's shallow boundary: commits that it has without their parents.
    pub shallow: Vec<ObjectId>,
    /// Commits whose parents are not sent.
    pub boundary: Vec<ObjectId>,
    /// Commits of `shallow` whose parents are sent now.
    pub deepen_unshallow: Vec<ObjectId>,
    /// Tag objects to add where what they name is sent: the tag, and what it names when fully
    /// peeled.
    pub include_tags: Vec<(ObjectId, ObjectId)>,
    /// What of all that the client does without.
    pub filter: Filter,
    /// The checksum of a stored pack that the client gets in another way: what is in it is not sent.
    /// [`offloadable_packs`] says which it may be.
    pub apart: Option<ObjectId>,
    /// Single objects that the client gets in another way.
    pub without: Vec<ObjectId>,
    /// Trees and blobs that are not here are left out: the client gets them elsewhere.
    pub may_lack: bool,
}

/// What the client understands, and what may be spent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PackOptions {
    /// Deltas may build on objects that the client has.
    pub thin: bool,
    /// Deltas may give the distance to their base instead of its name.
    pub ofs_delta: bool,
    /// Threads for what can be done in parallel.
    pub threads: usize,
}

/// The pack that answers a fetch, ready to be written any number of times.
#[derive(Debug)]
pub struct Plan {
    objects: Objects,
    options: PackOptions,
    count: u32,
    /// What is taken from the pack of updates, which goes first.
    updates: Vec<updates::Taken>,
    parts: Vec<Part>,
    loose: Vec<(Source, ObjectId)>,
    /// The objects that the deltas of a thin pack may build on.
    client: ClientObjects,
    /// What may be sent as a delta that is not stored as one.
    versions: Versions,
}

/// Where an object to send is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// In that pack at that offset.
    Packed(usize, u64),
    /// In a file of its own, by number.
    Loose(u32),
}

/// What is taken from one pack.
#[derive(Debug)]
struct Part {
    pack: usize,
    content: Content,
}

#[derive(Debug)]
enum Content {
    /// All entries.
    Whole,
    /// These, in ascending order.
    Entries(Vec<Span>),
}

/// The bytes of an entry in its pack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Span {
    /// Its place in the order of the pack's entries.
    rank: usize,
    start: u64,
    end: u64,
}

/// What was written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// Objects in the pack.
    pub objects: u32,
    /// How many of them are deltas; those in packs that were copied whole are not counted.
    pub deltas: u32,
    /// How many were copied as they are stored.
    pub reused: u32,
    /// How many of those copied are deltas, counted like `deltas`.
    pub reused_deltas: u32,
    /// Bytes of the whole pack.
    pub bytes: u64,
}

/// Finds the objects that answer a fetch.
///
/// What is found about full clones is kept in the cache of `objects`
/// ([`crate::Reachability`]), so that the next plan for the same wants costs nothing.
///
/// # Errors
///
/// A wanted object, or one reachable from it, is missing or unreadable.
pub fn plan(
    objects: &Objects,
    selection: &Selection,
    options: &PackOptions,
    progress: &dyn Progress,
    cancel: &AtomicBool,
) -> Result<Plan, PlanError> {
    let options = PackOptions {
        // Only a size limit tells which bases a partial clone has. A client that gets some objects in
        // another way may not have them yet.
        thin: options.thin
            && selection.filter.is_at_most_size_limit()
            && selection.apart.is_none()
            && selection.without.is_empty(),
        ..*options
    };
    let mut found = collect::collect(objects, selection, &options, progress, cancel)?;
    stored::leave_out(objects, &mut found, &selection.without);
    if !options.thin && selection.filter.is_empty() {
        found.versions.clear();
    }
    let plan = compose::compose(objects, options, found, selection)?;
    progress.stage("Counting objects", Some(u64::from(plan.count)));
    progress.advance(u64::from(plan.count));
    progress.done();
    Ok(plan)
}

/// Plans a pack of exactly the objects with these numbers.
pub(crate) fn plan_exactly(objects: &Objects, numbers: Bitmap) -> Result<Plan, PlanError> {
    let found = collect::Found {
        reachable: Reachable::Some(numbers.into()),
        loose: Vec::new(),
        known: Bitmap::with_capacity(objects.packed_objects()),
        versions: NumberMap::default(),
        updates: Vec::new(),
    };
    let options = PackOptions {
        thin: false,
        ofs_delta: true,
        threads: 1,
    };
    compose::compose(objects, options, found, &Selection::default())
}

impl Plan {
    /// How many objects the pack has.
    pub fn objects(&self) -> u32 {
        self.count
    }

    /// Whether the answer is one stored pack, byte for byte.
    pub fn is_stored_pack(&self) -> bool {
        self.verbatim_pack().is_some()
    }

    /// Returns whether the pack is written by copying stored packs, with nothing to compute.
    pub fn is_copy(&self) -> bool {
        let is_known = |packs: Vec<usize>| self.objects.joined_checksum(&packs).is_some();
        self.is_stored_pack() || self.whole_packs().is_some_and(is_known)
    }

    /// Returns the stored packs that make up the response, if it has nothing but whole packs.
    fn whole_packs(&self) -> Option<Vec<usize>> {
        let whole = |part: &Part| matches!(part.content, Content::Whole).then_some(part.pack);
        let has_only_parts =
            self.loose.is_empty() && self.updates.is_empty() && !self.parts.is_empty();
        has_only_parts.then(|| self.parts.iter().map(whole).collect::<Option<_>>())?
    }

    fn verbatim_pack(&self) -> Option<usize> {
        match self.whole_packs()?[..] {
            [pack] if self.objects.pack_list()[pack].is_version_2() => Some(pack),
            _ => None,
        }
    }
}
