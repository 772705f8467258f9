//! The main line of history in a pack of its own, which any clone of that branch needs completely
//! and can therefore download as it is stored.

use git_id::ObjectId;

use super::sources::Sources;
use crate::bitmap::Bitmap;
use crate::derived::{Changes, Commits};
use crate::holders::ObjectGraph;
use crate::objects::ReadError;
use crate::repack::geometric_split;

/// Returns everything that the tips reach. `commits` includes their history.
pub(super) fn reached_from(
    graph: &mut ObjectGraph<'_>,
    commits: &Commits,
    changes: &Changes,
    tips: &[ObjectId],
) -> Result<Bitmap, ReadError> {
    let tips = graph.numbers_of(tips);
    let mut reached = Bitmap::default();
    // Complete lists of changes spare reading the trees again.
    if !changes.is_partial {
        let mut is_ancestor = vec![false; commits.len()];
        for (place, row) in commits.rows().iter().enumerate() {
            let missing = || ReadError::Missing {
                id: row.id,
                referrer: None,
            };
            let number = graph.number(&row.id).ok_or_else(missing)?;
            if !is_ancestor[place] && !tips.contains(number) {
                continue;
            }
            reached.insert(number);
            for parent in commits.parents(place) {
                is_ancestor[*parent as usize] = true;
            }
            for introduced in changes.introduced(place) {
                reached.insert(introduced.number);
            }
        }
    }
    graph.mark(&tips, &mut reached)?;
    Ok(reached)
}

/// The objects of the main line, in a repository that is large enough to keep them apart.
pub(super) struct MainLine {
    pub(super) objects: Bitmap,
    /// The size from which a pack of them is protected from geometric consolidation.
    pub(super) min_pack_bytes: u64,
}

impl MainLine {
    /// Chooses among the eligible packs, which are sorted by ascending object count, for a geometric
    /// consolidation. The largest pack that holds nothing but the main line stays out of it, until
    /// the main line has outgrown it by `1 / factor`: then all packs are taken and split again.
    /// Returns `None` if there is no such pack.
    pub(super) fn choose(
        &self,
        sources: &Sources,
        eligible: &[usize],
        factor: u32,
    ) -> Option<Vec<usize>> {
        let (objects, packs) = (&sources.objects, sources.objects.pack_list());
        let candidates = eligible.iter().copied().filter(|at| {
            packs[*at].len() >= self.min_pack_bytes && objects.is_pack_within(*at, &self.objects)
        });
        let base = candidates.max_by_key(|at| packs[*at].len())?;
        let mut others = eligible.to_vec();
        others.retain(|at| *at != base);
        let on_main_line = |at: &usize| {
            let first = objects.number(*at, 0);
            u64::from(self.objects.count_range(first..first + packs[*at].count()))
        };
        let growth: u64 = others.iter().map(on_main_line).sum();
        if growth * u64::from(factor) > u64::from(packs[base].count()) {
            return Some(eligible.to_vec());
        }
        let counts: Vec<u32> = others.iter().map(|at| packs[*at].count()).collect();
        others.truncate(geometric_split(&counts, factor));
        Some(others)
    }
}
