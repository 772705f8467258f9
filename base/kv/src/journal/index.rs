//! Where the values are.

use std::collections::BTreeMap;
use std::io;
use std::ops::{Bound, ControlFlow};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use runtime::File;

use super::files::damaged;
use super::record::{Change, Kind, Record};
use crate::memory::is_crossed;
use crate::{Direction, Family, KvError, Range, View, Visit};

/// Bytes that a pair takes in a record besides its key and its value, about.
const PAIR_BYTES: u64 = 20;

/// Where a value is, and its CRC-32.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    number: u32,
    offset: u32,
    len: u32,
    checksum: u32,
}

impl Place {
    fn read(&self, file: &dyn File) -> io::Result<Bytes> {
        let mut value = vec![0; self.len as usize];
        let read = file.read_at(&mut value, self.offset.into())?;
        if read < value.len() || crc32fast::hash(&value) != self.checksum {
            return Err(damaged(self.number, self.offset.into()));
        }
        Ok(value.into())
    }
}

type Pairs = BTreeMap<Arc<[u8]>, Place>;

/// The pairs of all families, and the files that their values are in. A clone stands still; while
/// there is one, the next change copies what it changes.
#[derive(Clone, Debug)]
pub(super) struct Index {
    families: BTreeMap<Family, Arc<Pairs>>,
    /// By number.
    files: Arc<BTreeMap<u32, Arc<dyn File>>>,
    /// Bytes that a log of nothing but the present pairs would have, about.
    live_bytes: u64,
}

/// An index that is read while it is written to.
pub(super) type SharedIndex = Arc<RwLock<Index>>;

pub(super) fn read(index: &SharedIndex) -> RwLockReadGuard<'_, Index> {
    index.read().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn write(index: &SharedIndex) -> RwLockWriteGuard<'_, Index> {
    index.write().unwrap_or_else(PoisonError::into_inner)
}

/// What a record holds that this index cannot take.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unknown {
    /// A change of a family that it does not have.
    Family(String),
    /// A change that this version cannot read.
    Change,
}

impl Index {
    pub(super) fn new(families: &[Family]) -> Self {
        Self {
            families: families.iter().map(|f| (*f, Arc::default())).collect(),
            files: Arc::default(),
            live_bytes: 0,
        }
    }

    pub(super) fn live_bytes(&self) -> u64 {
        self.live_bytes
    }

    /// Has values looked for in a file. It may be there already.
    pub(super) fn add_file(&mut self, number: u32, file: &Arc<dyn File>) {
        if !self.files.contains_key(&number) {
            Arc::make_mut(&mut self.files).insert(number, Arc::clone(file));
        }
    }

    /// Lets go of a file, which no value may be in.
    pub(super) fn remove_file(&mut self, number: u32) -> Option<Arc<dyn File>> {
        Arc::make_mut(&mut self.files).remove(&number)
    }

    pub(super) fn file(&self, number: u32) -> Option<&Arc<dyn File>> {
        self.files.get(&number)
    }

    pub(super) fn check(&self, family: Family) -> Result<(), KvError> {
        self.pairs(family).map(drop)
    }

    fn pairs(&self, family: Family) -> Result<&Arc<Pairs>, KvError> {
        let pairs = self.families.get(&family);
        pairs.ok_or(KvError::UnknownFamily { family })
    }

    fn named(&self, name: &str) -> Option<Family> {
        let mut families = self.families.keys();
        families.find(|family| family.name() == name).copied()
    }

    /// Whether the value that `change` put is still its key's, `at` being where the record is.
    pub(super) fn has(&self, number: u32, at: u64, change: &Change<'_>) -> bool {
        let pairs = self
            .named(change.family)
            .and_then(|f| self.families.get(&f));
        let place = pairs.and_then(|pairs| pairs.get(change.key));
        let offset = at + change.value_at as u64;
        place.is_some_and(|place| place.number == number && u64::from(place.offset) == offset)
    }

    /// Makes the changes of a record that is at `at` of file `number`.
    pub(super) fn apply(
        &mut self,
        number: u32,
        at: u64,
        record: Record<'_>,
    ) -> Result<(), Unknown> {
        for change in record.changes() {
            let change = change.ok_or(Unknown::Change)?;
            let family = self.named(change.family);
            let pairs = family.and_then(|family| self.families.get_mut(&family));
            let Some(pairs) = pairs else {
                return Err(Unknown::Family(change.family.to_owned()));
            };
            let pairs = Arc::make_mut(pairs);
            let gone = match change.kind {
                Kind::Put => {
                    let offset = u32::try_from(at + change.value_at as u64);
                    let len = u32::try_from(change.value.len());
                    let (Ok(offset), Ok(len)) = (offset, len) else {
                        return Err(Unknown::Change);
                    };
                    let place = Place {
                        number,
                        offset,
                        len,
                        checksum: crc32fast::hash(change.value),
                    };
                    self.live_bytes += bytes(change.key, &place);
                    let replaced = pairs.insert(change.key.into(), place);
                    replaced.map_or(0, |place| bytes(change.key, &place))
                }
                Kind::Delete => {
                    let removed = pairs.remove(change.key);
                    removed.map_or(0, |place| bytes(change.key, &place))
                }
                Kind::DeleteRange => {
                    let bounds = (Bound::Included(change.key), Bound::Excluded(change.value));
                    let range = pairs.range::<[u8], _>(bounds);
                    let keys: Vec<_> = range.map(|(key, _)| Arc::clone(key)).collect();
                    let removed = keys.iter().filter_map(|key| pairs.remove_entry(key));
                    removed.map(|(key, place)| bytes(&key, &place)).sum()
                }
            };
            self.live_bytes -= gone;
        }
        Ok(())
    }

    /// The pairs of a range, to be read when the index is free again.
    pub(super) fn select(
        &self,
        family: Family,
        range: Range<'_>,
        direction: Direction,
    ) -> Result<Selection, KvError> {
        let pairs = self.pairs(family)?;
        let mut selected = Vec::new();
        if !is_crossed(range) {
            let pairs = pairs.range::<[u8], _>(range);
            selected.extend(pairs.map(|(key, place)| (Arc::clone(key), *place)));
        }
        if direction == Direction::Descending {
            selected.reverse();
        }
        Ok(Selection {
            pairs: selected,
            files: Arc::clone(&self.files),
        })
    }
}

/// The range of one key.
pub(super) fn only(key: &[u8]) -> Range<'_> {
    (Bound::Included(key), Bound::Included(key))
}

fn bytes(key: &[u8], place: &Place) -> u64 {
    key.len() as u64 + u64::from(place.len) + PAIR_BYTES
}

/// Pairs whose values are still to be read. Their files are not used again before this is gone.
#[derive(Debug)]
pub(super) struct Selection {
    pairs: Vec<(Arc<[u8]>, Place)>,
    files: Arc<BTreeMap<u32, Arc<dyn File>>>,
}

impl Selection {
    /// The value of the first pair.
    pub(super) fn first(&self) -> io::Result<Option<Bytes>> {
        let mut first = None;
        self.show(&mut |_, value| {
            first = Some(Bytes::copy_from_slice(value));
            ControlFlow::Break(())
        })?;
        Ok(first)
    }

    pub(super) fn show(&self, visit: &mut Visit<'_>) -> io::Result<()> {
        for (key, place) in &self.pairs {
            let file = self.files.get(&place.number);
            let value = place.read(&**file.ok_or(io::ErrorKind::NotFound)?)?;
            if visit(key, &value).is_break() {
                break;
            }
        }
        Ok(())
    }
}

impl View for Index {
    fn get(&self, family: Family, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        let value = self
            .select(family, only(key), Direction::Ascending)?
            .first();
        value.map_err(|error| KvError::read(family, error))
    }

    fn scan(
        &self,
        family: Family,
        range: Range<'_>,
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), KvError> {
        let shown = self.select(family, range, direction)?.show(visit);
        shown.map_err(|error| KvError::read(family, error))
    }
}
