//! The end of a recipe, which lists its segments.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::DamagedRecipe;
use crate::limits::{MAX_PLAIN_BYTES, MAX_RECIPE_BYTES};

/// The last bytes of a recipe: the length of the index before them, a signature and the format's version.
pub const FOOTER_BYTES: u64 = 8;

const SIGNATURE: [u8; 3] = *b"DFR";
const VERSION: u8 = 1;

/// The stored lengths of a segment, and the place of its contents.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) original: u32,
    pub(crate) recipe: u32,
    pub(crate) contents: u32,
    pub(crate) contents_start: u64,
}

/// The places of a segment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checkpoint {
    /// The bytes of the file that it restores.
    pub original: Range<u64>,
    /// The bytes of the recipe that it needs.
    pub recipe: Range<u64>,
    /// The bytes of the contents that it needs.
    pub contents: Range<u64>,
}

/// The segments of a file, in order.
#[derive(Debug)]
pub struct Index(Vec<Checkpoint>);

pub(crate) fn encode(entries: &[Entry]) -> Vec<u8> {
    let mut bytes = postcard::to_vec(entries).expect("numbers can be encoded");
    bytes.extend((bytes.len() as u32).to_le_bytes());
    bytes.extend(SIGNATURE.into_iter().chain([VERSION]));
    bytes
}

impl Index {
    /// Returns how many of a recipe's last bytes [`Self::decode`] needs, given at least [`FOOTER_BYTES`] of them.
    pub fn length(tail: &[u8]) -> Result<u64, DamagedRecipe> {
        let [length @ .., a, b, c, version] = *tail
            .last_chunk::<{ FOOTER_BYTES as usize }>()
            .ok_or(DamagedRecipe::Malformed)?;
        let length = u32::from_le_bytes(length);
        if [a, b, c] != SIGNATURE || length as usize > MAX_RECIPE_BYTES {
            Err(DamagedRecipe::Malformed)
        } else if version != VERSION {
            Err(DamagedRecipe::Version(version))
        } else {
            Ok(u64::from(length) + FOOTER_BYTES)
        }
    }

    /// Reads the index from a recipe's last bytes.
    pub fn decode(tail: &[u8]) -> Result<Self, DamagedRecipe> {
        let start = tail.len().checked_sub(Self::length(tail)? as usize);
        let entries = start.and_then(|it| postcard::take_from_bytes(&tail[it..]).ok());
        let (entries, _): (Vec<Entry>, _) = entries.ok_or(DamagedRecipe::Malformed)?;
        let (mut checkpoints, mut last) = (Vec::new(), Checkpoint::default());
        for entry in entries {
            let after = |range: &Range<u64>, length| range.end..range.end + u64::from(length);
            let end = entry.contents_start.checked_add(entry.contents.into());
            last = Checkpoint {
                original: after(&last.original, entry.original),
                recipe: after(&last.recipe, entry.recipe),
                contents: entry.contents_start..end.ok_or(DamagedRecipe::Malformed)?,
            };
            if entry.contents as usize > MAX_PLAIN_BYTES || entry.recipe as usize > MAX_RECIPE_BYTES
            {
                return Err(DamagedRecipe::Malformed);
            }
            checkpoints.push(last.clone());
        }
        Ok(Self(checkpoints))
    }

    /// Returns the length of the file.
    pub fn original_length(&self) -> u64 {
        self.0.last().map_or(0, |it| it.original.end)
    }

    /// Returns the segments that overlap a range of the file.
    pub fn covering(&self, range: &Range<u64>) -> &[Checkpoint] {
        let rest = &self.0[self.0.partition_point(|it| it.original.end <= range.start)..];
        &rest[..rest.partition_point(|it| it.original.start < range.end)]
    }
}
