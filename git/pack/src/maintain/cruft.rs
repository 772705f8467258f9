use std::cmp::Reverse;
use std::path::Path;
use std::time::UNIX_EPOCH;

use git_id::ObjectId;

use super::sources::Sources;
use super::{MaintainError, MaintainOptions, Maintenance};
use crate::bitmap::Bitmap;
use crate::derived::load_mtimes;
use crate::holders::ObjectGraph;

/// The unreachable objects that are kept; by number, loose ones after packed ones.
pub(super) struct Cruft {
    pub(super) objects: Bitmap,
    /// When each object was last used, in seconds since the epoch.
    pub(super) times: Vec<u32>,
}

impl Cruft {
    /// Selects the unreachable objects that were used at `expire_before` or later and are not purged,
    /// and everything that they reach. An object is as young as the youngest one that reaches it.
    pub(super) fn select(
        maintenance: &Maintenance<'_>,
        sources: &Sources,
        graph: &mut ObjectGraph<'_>,
        reached: &Bitmap,
        options: &MaintainOptions,
        expire_before: Option<u32>,
    ) -> Result<Self, MaintainError> {
        let mut times = times(maintenance, sources)?;
        for (id, time) in &options.former_tips {
            if let Some(number) = graph.number(id) {
                times[number as usize] = times[number as usize].max(*time);
            }
        }
        let mut roots = survivors(graph, reached, &options.purged)?;
        roots.retain(|root| expire_before.is_none_or(|expiry| times[*root as usize] >= expiry));
        roots.sort_by_key(|root| Reverse(times[*root as usize]));
        let mut objects = reached.clone();
        for root in roots {
            let time = times[root as usize];
            graph.mark_with(root, &mut objects, &mut |added| {
                times[added as usize] = time
            })?;
        }
        objects.subtract(reached);
        Ok(Self { objects, times })
    }

    /// Returns when the oldest object was last used.
    pub(super) fn oldest_time(&self) -> Option<u32> {
        let numbers = self.objects.range(0..u32::MAX);
        numbers.map(|number| self.times[number as usize]).min()
    }
}

/// Returns the unreachable objects that a purge leaves in their own right. The trees and blobs of
/// purged history are not among them, so they stay only if one of these reaches them.
fn survivors(
    graph: &mut ObjectGraph<'_>,
    reached: &Bitmap,
    purged: &[ObjectId],
) -> Result<Vec<u32>, MaintainError> {
    let purged = graph.numbers_of(purged);
    if let Some(number) = purged.range(0..u32::MAX).find(|it| reached.contains(*it)) {
        let id = graph.id(number);
        return Err(MaintainError::Reachable { id });
    }
    let holders = graph.holders(&purged, reached.clone())?;
    let mut held = reached.clone();
    graph.mark(&holders, &mut held)?;
    let mut survivors = Vec::new();
    for number in graph.numbers() {
        let is_candidate = !reached.contains(number) && !holders.contains(number);
        if is_candidate && (!held.contains(number) || graph.is_history(number)?) {
            survivors.push(number);
        }
    }
    Ok(survivors)
}

/// Of each object, by number: the time that its cruft pack gives, or else that of its file.
fn times(maintenance: &Maintenance<'_>, sources: &Sources) -> Result<Vec<u32>, MaintainError> {
    let mut times = Vec::new();
    for pack in sources.objects.pack_list() {
        match load_mtimes(&pack.path().with_extension("mtimes"), pack) {
            Some(known) => times.extend(known),
            None => {
                let time = time_of(pack.path())?;
                times.extend((0..pack.count()).map(|_| time));
            }
        }
    }
    for id in &sources.loose {
        times.push(loose_time(maintenance, id)?);
    }
    // An object that came again is as new as its newest copy, whichever counts.
    let (objects, loose) = (&sources.objects, &sources.loose);
    for (pack, copies) in objects.pack_list().iter().enumerate().skip(1) {
        for position in 0..copies.count() {
            let time = times[objects.number(pack, position) as usize];
            if let Some(counts) = objects.number_among(loose, &copies.id(position)) {
                let newest = &mut times[counts as usize];
                *newest = time.max(*newest);
            }
        }
    }
    for id in &sources.packed_loose {
        if let Some(counts) = objects.number_among(loose, id) {
            let newest = &mut times[counts as usize];
            *newest = loose_time(maintenance, id)?.max(*newest);
        }
    }
    Ok(times)
}

fn loose_time(maintenance: &Maintenance<'_>, id: &ObjectId) -> Result<u32, MaintainError> {
    let hex = id.to_string();
    time_of(&maintenance.directory.join(&hex[..2]).join(&hex[2..]))
}

fn time_of(path: &Path) -> Result<u32, MaintainError> {
    let modified = path.metadata().and_then(|data| data.modified());
    let modified = modified.map_err(|source| MaintainError::Files {
        action: "look at",
        path: path.to_owned(),
        source,
    })?;
    let seconds = modified
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs());
    Ok(u32::try_from(seconds).unwrap_or(u32::MAX))
}
