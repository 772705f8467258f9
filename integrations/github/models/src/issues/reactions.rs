//! The counts of the reactions to a text.

use serde::ser::{Serialize, SerializeMap, Serializer};
use tracker_core::{EntryId, IssueId, REACTIONS, ReactionTotal};

/// The field `reactions`.
#[derive(Clone, Debug)]
pub(super) struct Reactions {
    url: String,
    counts: [u64; REACTIONS.len()],
}

impl Reactions {
    /// Picks the totals of one post, whose address is `parent`.
    pub(super) fn new(
        parent: &str,
        totals: &[ReactionTotal],
        post: (IssueId, Option<EntryId>),
    ) -> Self {
        let count = |(name, _): (&str, &str)| {
            let mut own = totals.iter().filter(|it| (it.issue_id, it.comment) == post);
            own.find(|it| it.content == name).map_or(0, |it| it.total)
        };
        Self {
            url: format!("{parent}/reactions"),
            counts: REACTIONS.map(count),
        }
    }
}

impl Serialize for Reactions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("url", &self.url)?;
        map.serialize_entry("total_count", &self.counts.iter().sum::<u64>())?;
        for ((name, _), count) in REACTIONS.iter().zip(&self.counts) {
            map.serialize_entry(name, count)?;
        }
        map.end()
    }
}
