//! The commits of a payload, with the files that they change.
//!
//! Deployment tools choose what to do by the names of those files. A push whose commits do not all fit therefore still
//! names each file that it changes, at the oldest commit that it lists.

use std::collections::HashSet;

use frontend_content::{BranchCommit, Verification, parent_tree};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{FileChange, Services};
use serde_json::json;

use crate::limits::{COMMIT_LIST_BYTES, PUSHED_FILES};

/// Room for the names of accounts, which a commit gets later.
const ATTRIBUTION_BYTES: usize = 128;

#[derive(Default)]
pub(super) struct CommitList {
    /// The newest comes first.
    pub(super) commits: Vec<BranchCommit>,
    /// Whether each commit is listed with exactly its own files.
    pub(super) is_complete: bool,
}

/// Lists the files that differ between two trees. A renamed file is one removed and one added.
pub(super) fn changed_files(
    services: &dyn Services,
    before: Option<ObjectId>,
    after: Option<ObjectId>,
    limit: usize,
) -> Result<Vec<FileChange>, ReadError> {
    services.first_changes(before.as_ref(), after.as_ref(), limit)
}

fn add_files(commit: &mut BranchCommit, changes: &[FileChange]) {
    let [added, removed, modified] = [&mut commit.added, &mut commit.removed, &mut commit.modified]
        .map(Option::get_or_insert_default);
    for change in changes {
        let path = String::from_utf8_lossy(change.path()).into_owned();
        match (&change.before, &change.after) {
            (None, _) => added.push(path),
            (_, None) => removed.push(path),
            _ => modified.push(path),
        }
    }
}

impl CommitList {
    /// Reads up to `limit` of `ids`. They are what the first of them adds to `base`, and `url` precedes each id.
    pub(super) fn read(
        services: &dyn Services,
        ids: &[ObjectId],
        base: Option<ObjectId>,
        url: &str,
        limit: usize,
    ) -> Result<Self, ReadError> {
        let (mut list, mut totals, mut has_all_files) = (Self::default(), Vec::new(), true);
        for id in ids.iter().take(limit) {
            let Some(commit) = services.objects().commit(id)? else {
                break;
            };
            let verification = Verification::read(services.objects(), id)?;
            let mut model =
                BranchCommit::new(id.to_string(), &commit, format!("{url}{id}"), verification);
            let parent = parent_tree(services, &commit)?;
            let changes = changed_files(services, parent, Some(commit.tree), PUSHED_FILES)?;
            has_all_files &= changes.len() < PUSHED_FILES;
            add_files(&mut model, &changes);
            let bytes = json!(model).to_string().len() + ATTRIBUTION_BYTES;
            // The first is repeated as `head_commit`.
            let total = totals.last().unwrap_or(&bytes) + bytes;
            if total > COMMIT_LIST_BYTES && !totals.is_empty() {
                break;
            }
            totals.push(total);
            list.commits.push(model);
        }
        list.is_complete = has_all_files && totals.len() == ids.len();
        if (1..ids.len()).contains(&totals.len()) {
            let changes = net_changes(services, base, ids[0])?;
            let needed = changes
                .iter()
                .map(|it| it.path().len() + r#""","#.len())
                .sum::<usize>();
            let fitting = totals.partition_point(|total| total + needed <= COMMIT_LIST_BYTES);
            list.commits.truncate(fitting.max(1));
            list.add_unnamed(changes);
        }
        Ok(list)
    }

    /// Adds the files that no listed commit names to the oldest.
    fn add_unnamed(&mut self, mut changes: Vec<FileChange>) {
        let lists = self
            .commits
            .iter()
            .flat_map(|it| [&it.added, &it.removed, &it.modified]);
        let named: HashSet<&str> = lists.flatten().flatten().map(String::as_str).collect();
        changes.retain(|it| !named.contains(&*String::from_utf8_lossy(it.path())));
        if let Some(oldest) = self.commits.last_mut() {
            add_files(oldest, &changes);
        }
    }
}

/// Lists the files that `tip` has changed since it left `base`.
fn net_changes(
    services: &dyn Services,
    base: Option<ObjectId>,
    tip: ObjectId,
) -> Result<Vec<FileChange>, ReadError> {
    let tree = |id: &ObjectId| services.objects().commit(id).map(|it| Some(it?.tree));
    let bases = base
        .map(|base| services.merge_bases(&base, &tip))
        .transpose()?;
    let before = bases.unwrap_or_default().first().map_or(Ok(None), tree)?;
    changed_files(services, before, tree(&tip)?, PUSHED_FILES)
}
