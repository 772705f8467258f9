//! A repository as its past pushes found it.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use async_trait::async_trait;
use domain::Repository;
use frontend_core::AppState;
use frontend_ref_history::{Entry, Filter, RefHistory, Tip, Via, Window};
use git_id::{ObjectId, RefName};
use git_pack::Objects;
use git_serve::{RefCommand, RefSnapshot, Reference};
use git_store::{CheckError, View, is_checked_ref};
use runtime::Timestamp;

use crate::suites::limits::SCANNED_UPDATES;
use crate::{History, ProtectionError, Ruleset};

/// A repository's last pushes, which are undone one by one.
pub(super) struct Timeline {
    pub(super) repository: Repository,
    /// The updates of a newest push that is too large to be read whole.
    pub(super) skipped: usize,
    view: View,
    /// The entries of each push, the newest push last.
    pushes: Vec<Vec<Entry>>,
    /// The values that refs had before the undone pushes.
    earlier: BTreeMap<RefName, Option<ObjectId>>,
}

impl Timeline {
    #[boxed::future]
    pub(super) async fn load(
        state: &AppState,
        repository: Repository,
    ) -> Result<Self, ProtectionError> {
        let view = View::open(&state.git, &repository).await?;
        let window = Window {
            is_oldest_first: false,
            cursor: None,
            limit: SCANNED_UPDATES,
        };
        let (history, all) = (RefHistory::new(state), Filter::default());
        let page = history.list(repository.key, &all, window).await?;
        let grouped = page.entries.chunk_by(|a, b| a.push_id == b.push_id);
        let mut pushes = Vec::from_iter(grouped.map(<[Entry]>::to_vec));
        // The refs before a push are known only from all of its entries.
        let cut = page.next.and_then(|_| pushes.pop());
        pushes.reverse();
        Ok(Self {
            repository,
            skipped: cut.filter(|_| pushes.is_empty()).map_or(0, |it| it.len()),
            view,
            pushes,
            earlier: BTreeMap::new(),
        })
    }

    /// Returns the time of the push that is undone next.
    pub(super) fn newest(&self) -> Option<Timestamp> {
        Some(self.pushes.last()?.first()?.created)
    }

    /// Undoes the newest push, and returns its entries.
    pub(super) fn rewind(&mut self) -> Option<Vec<Entry>> {
        let entries = self.pushes.pop()?;
        for entry in &entries {
            if let Ok(name) = RefName::new(&entry.ref_name) {
                self.earlier.insert(name, entry.old.id());
            }
        }
        Some(entries)
    }

    /// Returns whether a ruleset would have been evaluated for a change. A mirror copies what its source has.
    pub(super) fn covers(&self, ruleset: &Ruleset, entry: &Entry) -> bool {
        let default_branch = self.view.refs().head_target().and_then(RefName::as_branch);
        entry.via != Some(Via::Mirror)
            && RefName::new(&entry.ref_name).is_ok_and(|name| ruleset.covers(&name, default_branch))
    }

    /// Returns the content as the last undone push found it.
    pub(super) fn history(&self) -> PastHistory<'_> {
        PastHistory {
            timeline: self,
            refs: OnceLock::new(),
        }
    }
}

/// Returns the update of an entry; `None` if one of its objects was purged.
pub(super) fn command(repository: &Repository, entry: &Entry) -> Option<RefCommand> {
    let value = |tip: Tip| match tip {
        Tip::Absent => Some(ObjectId::null(repository.hash)),
        other => other.id(),
    };
    Some(RefCommand {
        name: RefName::new(&entry.ref_name).ok()?,
        old: value(entry.old)?,
        new: value(entry.new)?,
    })
}

/// Today's objects, and the refs before a past push. Maintenance keeps the objects of the ref history.
pub(super) struct PastHistory<'a> {
    timeline: &'a Timeline,
    refs: OnceLock<RefSnapshot>,
}

impl PastHistory<'_> {
    /// Returns the branches and tags before the push. Those of pull requests have no history, and would hide its commits.
    fn refs(&self) -> &RefSnapshot {
        self.refs.get_or_init(|| {
            let (present, earlier) = (self.timeline.view.refs(), &self.timeline.earlier);
            let unchanged = present
                .refs()
                .iter()
                .filter(|it| !earlier.contains_key(&it.name));
            let changed = earlier.iter().filter_map(|(name, id)| {
                Some(Reference {
                    name: name.clone(),
                    id: (*id)?,
                    peeled: None,
                    symref_target: None,
                })
            });
            let all = unchanged.cloned().chain(changed);
            let all = all.filter(|it| is_checked_ref(&it.name)).collect();
            RefSnapshot::new(present.head().cloned(), all)
        })
    }
}

#[async_trait]
impl History for PastHistory<'_> {
    async fn objects(&self) -> Result<Objects, CheckError> {
        Ok(self.timeline.view.objects().await?)
    }

    async fn head(&self) -> Result<Option<(RefName, Option<ObjectId>)>, CheckError> {
        let refs = self.refs();
        Ok(refs
            .head_target()
            .map(|name| (name.clone(), refs.head_id())))
    }

    async fn has_branches(&self) -> Result<bool, CheckError> {
        Ok(!self.refs().beginning_with("refs/heads/").is_empty())
    }

    async fn accepted_tips(
        &self,
        ruleset: &Ruleset,
        default_branch: Option<&str>,
    ) -> Result<Vec<ObjectId>, CheckError> {
        Ok(ruleset.accepted_tips(self.refs(), default_branch))
    }
}
