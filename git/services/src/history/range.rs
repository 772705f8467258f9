//! Listing the commits that some tips reach and others do not.

use std::collections::{BinaryHeap, HashMap};
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;
use git_pack::{History, Kind, Objects, ReadError};

/// The known commits that are walked after the last new one, in case of wrong clocks.
const EXTRA_STEPS: usize = 20;

/// A part of a history. Both lists may have tags. Ids that lead to no commit are ignored.
#[derive(Clone, Debug)]
pub struct Range {
    /// The commits whose history is listed.
    pub tips: Vec<ObjectId>,
    /// The commits whose history is left out.
    pub known: Vec<ObjectId>,
}

/// A commit and its parents.
pub type Link = (ObjectId, Vec<ObjectId>);

struct Node {
    parents: Vec<ObjectId>,
    is_known: bool,
    is_queued: bool,
}

struct Walk<'a> {
    history: History<'a>,
    nodes: HashMap<ObjectId, Node>,
    /// Commits by time, with whether they were known when they were queued.
    queue: BinaryHeap<(i64, bool, ObjectId)>,
    /// The number of queued commits that are not known.
    pending: usize,
}

impl Walk<'_> {
    /// Queues a commit when it is first reached, and again if it then turns out to be known.
    fn reach(&mut self, id: ObjectId, is_known: bool) -> Result<(), ReadError> {
        match self.nodes.get(&id) {
            Some(node) if node.is_known || !is_known => return Ok(()),
            Some(node) => self.pending -= usize::from(node.is_queued),
            None => self.pending += usize::from(!is_known),
        }
        let (time, parents) = self.history.parents(&id)?;
        let is_queued = true;
        self.nodes.insert(
            id,
            Node {
                parents,
                is_known,
                is_queued,
            },
        );
        self.queue.push((time, is_known, id));
        Ok(())
    }
}

impl Range {
    /// Lists at most `limit` commits, the newest first, and returns the tips of the remaining ones. Unlike
    /// [`log`](super::log()), it reads known history only back to the time of the oldest new commit. Wrong clocks
    /// can make it list a known commit, but never hide a new one.
    ///
    /// # Errors
    ///
    /// An object is missing or damaged, or the work was cancelled.
    pub fn list(
        &self,
        objects: &Objects,
        limit: usize,
        cancel: &AtomicBool,
    ) -> Result<(Vec<Link>, Vec<ObjectId>), ReadError> {
        let mut walk = Walk {
            history: History::new(objects),
            nodes: HashMap::new(),
            queue: BinaryHeap::new(),
            pending: 0,
        };
        for (ids, is_known) in [(&self.known, true), (&self.tips, false)] {
            for id in ids {
                let id = objects.peel(id)?.unwrap_or(*id);
                if objects
                    .header(&id)?
                    .is_some_and(|it| it.kind == Kind::Commit)
                {
                    walk.reach(id, is_known)?;
                }
            }
        }
        let (mut commits, mut extra) = (Vec::new(), 0);
        while commits.len() < limit
            && extra < EXTRA_STEPS
            && let Some((_, is_known, id)) = walk.queue.pop()
        {
            if cancel.load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            extra += usize::from(walk.pending == 0);
            let Some(node) = walk.nodes.get_mut(&id).filter(|it| it.is_known == is_known) else {
                continue;
            };
            node.is_queued = false;
            let parents = node.parents.clone();
            for parent in &parents {
                walk.reach(*parent, is_known)?;
            }
            if !is_known {
                walk.pending -= 1;
                commits.push((id, parents));
            }
        }
        let is_new = |id: &ObjectId| walk.nodes.get(id).is_some_and(|it| !it.is_known);
        commits.retain(|(id, _)| is_new(id));
        let rest = walk.queue.iter().map(|entry| entry.2).filter(is_new);
        Ok((commits, rest.collect()))
    }
}
