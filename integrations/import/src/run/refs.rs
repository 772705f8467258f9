//! Updating branches and tags, by the rules of `merge.rs`.
//!
//! No commit is lost: where both sides moved a ref, the side that does not get it stays as `refs/import/ID`.
//! A tip that the source has replaced or deleted stays below `refs/replaced/`.
//! Deletions wait for the end of the update. A reader would otherwise close the pull request of a merged
//! branch before the update reached it.

use std::collections::{BTreeMap, HashSet};

use domain::Repository;
use git_client::{ClientError, FetchOptions, Remote, RemoteRefs};
use git_id::{ObjectId, RefName};
use git_pack::Kind as ObjectKind;
use git_serve::RefCommand;
use git_services::Services as _;
use git_store::View;
use platform_db::{SqlBuilder, sql};

use super::commits::{keep, keeper};
use super::git::{counted_refs, fetch_options};
use super::{Result, Run, Stop};
use crate::checkpoint::Kind;
use crate::limits::{COMPARE_TIMEOUT, IDS_PER_STATEMENT, REFS_PER_PUSH};

const KEPT: &str =
    "These refs have changed both here and at the source, and were kept as they are here.";
const REPLACED: &str =
    "These refs had changed both here and at the source, and were set to the source's.";
const LOCAL: &str = "These refs were moved or deleted only here, and were kept so.";

fn is_copied(name: &RefName) -> bool {
    name.as_branch().or(name.as_tag()).is_some()
}

/// Returns whether a ref cannot be created because of another, as `a/b` because of `a`.
fn is_blocked(view: &View, name: &RefName) -> bool {
    let mut parents = name
        .as_str()
        .match_indices('/')
        .map(|(end, _)| &name.as_str()[..end]);
    !view.refs().beginning_with(&format!("{name}/")).is_empty()
        || parents.any(|it| RefName::new(it).is_ok_and(|it| view.refs().get(&it).is_some()))
}

/// The changes that both sides' refs call for. A missing ref has the null id.
#[derive(Default)]
struct Differences {
    /// Moved only at the source.
    moves: Vec<RefCommand>,
    /// Moved on both sides.
    diverged: Vec<RefCommand>,
    /// New at the source, under a name that is not free here yet.
    blocked: Vec<RefCommand>,
    /// Changed only here.
    local: Vec<String>,
}

/// The two ends of an update.
#[derive(Clone, Copy)]
struct Ends<'a> {
    remote: &'a Remote,
    repository: &'a Repository,
}

impl Run<'_> {
    fn ref_id(&self, repository: &Repository, name: &str) -> i64 {
        self.id(format_args!("ref {} {name}", repository.is_wiki()))
    }

    fn record_ref(&mut self, repository: &Repository, name: &str, value: String) {
        let id = self.ref_id(repository, name);
        self.rows.notes.push((id, None, value));
    }

    /// Records the refs of a first run.
    pub(super) fn record_refs(&mut self, repository: &Repository, remote: &RemoteRefs) {
        for (name, id) in remote.refs.iter().filter(|it| is_copied(it.0)) {
            self.record_ref(repository, name.as_str(), id.to_string());
        }
        if let Some(head) = &remote.head {
            self.record_ref(repository, "HEAD", head.to_string());
        }
    }

    /// Returns the values that refs had when both sides last agreed; the null id if they had none.
    async fn recorded_refs(
        &self,
        repository: &Repository,
        names: Vec<RefName>,
    ) -> Result<BTreeMap<RefName, ObjectId>> {
        let ids = Vec::from_iter(
            names
                .iter()
                .map(|name| self.ref_id(repository, name.as_str())),
        );
        let (records, null) = (
            self.records(ids.clone()).await?,
            ObjectId::null(repository.hash),
        );
        let values = ids.iter().map(|id| {
            records
                .get(id)
                .and_then(|it| it.value().parse().ok())
                .unwrap_or(null)
        });
        Ok(names.into_iter().zip(values).collect())
    }

    async fn open(&self, repository: &Repository) -> Result<View> {
        Ok(Box::pin(View::open(&self.module.state.git, repository)).await?)
    }

    async fn differences(
        &mut self,
        repository: &Repository,
        theirs: &RemoteRefs,
    ) -> Result<Differences> {
        let names = theirs
            .refs
            .keys()
            .filter(|it| is_copied(it))
            .cloned()
            .collect();
        let (recorded, view) = (
            self.recorded_refs(repository, names).await?,
            self.open(repository).await?,
        );
        let mut found = Differences::default();
        for (name, base) in recorded {
            let old = view
                .refs()
                .get(&name)
                .map_or(ObjectId::null(repository.hash), |it| it.id);
            let command = RefCommand {
                new: theirs.refs[&name],
                name,
                old,
            };
            if old == command.new {
                if base != old {
                    self.record_ref(repository, command.name.as_str(), old.to_string());
                }
            } else if base == command.new {
                found.local.push(command.name.to_string());
            } else if old.is_null() && is_blocked(&view, &command.name) {
                found.blocked.push(command);
            } else if base == old {
                found.moves.push(command);
            } else {
                found.diverged.push(command);
            }
        }
        Ok(found)
    }

    /// Applies commands, and keeps some commits under refs of their own.
    async fn apply(&self, ends: Ends<'_>, commands: &[RefCommand], kept: Vec<ObjectId>) -> Result {
        let (view, kept) = (
            self.open(ends.repository).await?,
            BTreeMap::from_iter(kept.into_iter().map(|id| (id, keep(id)))),
        );
        let kept = kept
            .into_values()
            .flatten()
            .filter(|it| !it.new.is_null() && view.refs().get(&it.name).is_none());
        let (all, options) = (
            Vec::from_iter(kept.chain(commands.iter().cloned())),
            FetchOptions {
                keeps_replaced: true,
                ..fetch_options(Vec::new())
            },
        );
        for commands in all.chunks(REFS_PER_PUSH) {
            let fetch = self.module.git.fetch_by_id(
                ends.remote,
                ends.repository,
                commands.to_vec(),
                &options,
            );
            let Err(error) = fetch.await else {
                continue;
            };
            let view = self.open(ends.repository).await?;
            let has_moved = |it: &RefCommand| {
                view.refs()
                    .get(&it.name)
                    .map_or(!it.old.is_null(), |now| now.id != it.old)
            };
            return Err(match error {
                // Somebody pushed meanwhile.
                ClientError::Refused(message) if commands.iter().any(has_moved) => {
                    Stop::Temporary(message)
                }
                error => error.into(),
            });
        }
        let git = &self.module.git;
        git.settle_replaced(ends.repository, &options).await?;
        Ok(())
    }

    /// Records and counts commands that were applied.
    fn note_applied(&mut self, repository: &Repository, commands: &[RefCommand]) {
        for RefCommand { name, old, new } in commands {
            self.record_ref(repository, name.as_str(), new.to_string());
            let mut kinds = counted_refs(repository).iter();
            if let Some((kind, _)) = kinds.find(|it| name.as_str().starts_with(it.1)) {
                self.count_change(*kind, old.is_null());
            }
        }
    }

    /// Creates and moves the branches and tags that have changed at the source.
    pub(super) async fn update_refs(&mut self, remote: &Remote, repository: &Repository) -> Result {
        let ends = Ends { remote, repository };
        let (theirs, mut invalid) = self.module.git.list_all_refs(remote).await?;
        invalid.retain(|it| it.starts_with("refs/heads/") || it.starts_with("refs/tags/"));
        let mut found = self.differences(repository, &theirs).await?;
        let waiting = found
            .diverged
            .iter()
            .chain(&found.blocked)
            .map(|it| it.new)
            .collect();
        Box::pin(self.apply(ends, &found.moves, waiting)).await?;
        self.note_applied(repository, &found.moves);
        let kept = Box::pin(self.settle(ends, found.diverged, &mut found.local)).await?;
        self.count_refs(repository, &theirs, &invalid);
        for (kind, prefix) in counted_refs(repository) {
            let names = kept.iter().chain(&found.blocked).map(|it| it.name.as_str());
            let lacking = names
                .chain(invalid.iter().map(String::as_str))
                .filter(|it| it.starts_with(prefix));
            let tally = self.progress.tally(*kind);
            tally.imported = tally.listed.saturating_sub(lacking.count() as u64);
        }
        let kept = kept
            .iter()
            .map(|it| format!("{} (the source's is refs/import/{})", it.name, it.new));
        self.report_refs(repository, KEPT, kept.collect(), true);
        self.report_refs(repository, LOCAL, found.local, false);
        Box::pin(self.follow_head(repository, theirs.head)).await?;
        if repository.is_wiki() {
            self.flush().await?;
            Box::pin(self.delete_refs(remote, repository)).await?;
        }
        Ok(())
    }

    /// Decides about refs that moved on both sides. Returns those that stay different.
    async fn settle(
        &mut self,
        ends: Ends<'_>,
        diverged: Vec<RefCommand>,
        local: &mut Vec<String>,
    ) -> Result<Vec<RefCommand>> {
        let view = self.open(ends.repository).await?;
        let bases = view.run_with_timeout(COMPARE_TIMEOUT, move |services| {
            let mut found = Vec::new();
            for it in diverged {
                let is_commit = |id: &ObjectId| matches!(services.objects.header(id), Ok(Some(it)) if it.kind == ObjectKind::Commit);
                let is_branch = it.name.as_branch().is_some() && !it.old.is_null() && is_commit(&it.old) && is_commit(&it.new);
                let bases = if is_branch { services.merge_bases(&it.old, &it.new)? } else { Vec::new() };
                found.push((it, bases));
            }
            Ok(found)
        });
        let (mut moves, mut kept) = (Vec::new(), Vec::new());
        let (mut replaced, mut settled) = (Vec::<RefCommand>::new(), HashSet::new());
        for (it, bases) in bases.await? {
            if bases.contains(&it.new) {
                // Everything of the source is here already.
                self.record_ref(ends.repository, it.name.as_str(), it.new.to_string());
                local.push(it.name.to_string());
                settled.insert(it.new);
            } else if bases.contains(&it.old) || self.import.plan.options.overwrites {
                settled.insert(it.new);
                replaced.extend((!bases.contains(&it.old)).then(|| it.clone()));
                moves.push(it);
            } else {
                kept.push(it);
            }
        }
        settled.retain(|id| {
            kept.iter().all(|it| it.new != *id) && replaced.iter().all(|it| it.old != *id)
        });
        let mut commands = moves.clone();
        commands.extend(settled.into_iter().filter_map(release));
        Box::pin(self.apply(ends, &commands, replaced.iter().map(|it| it.old).collect())).await?;
        self.note_applied(ends.repository, &moves);
        for RefCommand { name, old, .. } in replaced {
            let before = if old.is_null() {
                "deleted".to_owned()
            } else {
                format!("refs/import/{old}")
            };
            self.progress
                .omit(REPLACED, format_args!("{name} (the one here was {before})"));
        }
        Ok(kept)
    }

    /// Adopts the source's default branch, unless another was chosen here.
    async fn follow_head(&mut self, repository: &Repository, theirs: Option<RefName>) -> Result {
        let view = self.open(repository).await?;
        let Some(theirs) = theirs.filter(|it| view.refs().get(it).is_some()) else {
            return Ok(());
        };
        let ours = view
            .refs()
            .head_target()
            .filter(|it| view.refs().get(it).is_some());
        let base = self.noted(self.ref_id(repository, "HEAD")).await?;
        if ours.is_none_or(|it| *it == theirs || base.as_deref() == Some(it.as_str())) {
            let repositories = &self.module.state.forge.repositories;
            repositories
                .set_head(repository, theirs.as_branch().unwrap_or_default())
                .await?;
            self.record_ref(repository, "HEAD", theirs.to_string());
        }
        Ok(())
    }

    /// Deletes the imported refs that the source no longer has, and creates those that waited for that.
    pub(super) async fn delete_refs(&mut self, remote: &Remote, repository: &Repository) -> Result {
        let (ends, theirs) = (
            Ends { remote, repository },
            self.module.git.list_refs(remote).await?,
        );
        let view = self.open(repository).await?;
        let names = view.refs().refs().iter().map(|it| it.name.clone());
        // A source without any ref has more likely lost its data.
        let names = names
            .filter(|it| is_copied(it) && !theirs.refs.is_empty() && !theirs.refs.contains_key(it))
            .collect();
        let mut recorded = self.recorded_refs(repository, names).await?;
        recorded.retain(|_, base| !base.is_null());
        let (used, mut deletions) = (self.used_refs(repository, &recorded).await?, Vec::new());
        for (name, old) in recorded {
            let is_unchanged = view.refs().get(&name).is_some_and(|it| it.id == old);
            if is_unchanged
                && !used.contains(name.as_str())
                && view.refs().head_target() != Some(&name)
            {
                let new = ObjectId::null(repository.hash);
                deletions.push(RefCommand { name, old, new });
            } else {
                let reason = "These refs were deleted at the source, but were kept because they have changed or are in use here.";
                self.progress.omit(reason, name);
            }
        }
        let waiting = self.differences(repository, &theirs).await?.blocked;
        Box::pin(self.apply(ends, &deletions, Vec::new())).await?;
        self.note_deleted(repository, &deletions);
        Box::pin(self.create_blocked(ends, waiting)).await
    }

    fn note_deleted(&mut self, repository: &Repository, deletions: &[RefCommand]) {
        self.note_applied(repository, deletions);
        for RefCommand { name, old, .. } in deletions {
            let reason = "These refs were deleted at the source, and so were deleted here.";
            self.progress.omit(reason, format_args!("{name} ({old})"));
        }
        let branches = Vec::from_iter(deletions.iter().filter_map(|it| it.name.as_branch()));
        for branches in branches
            .chunks(IDS_PER_STATEMENT)
            .filter(|_| !repository.is_wiki())
        {
            let update = sql!(
                "UPDATE pulls SET has_head_branch = 0 WHERE head_repository_id = $1",
                repository.key
            );
            self.rows.statements.push(
                SqlBuilder::new(update)
                    .push_in("AND head_branch", branches)
                    .build(),
            );
        }
    }

    async fn create_blocked(&mut self, ends: Ends<'_>, waiting: Vec<RefCommand>) -> Result {
        let view = self.open(ends.repository).await?;
        let (blocked, free): (Vec<_>, Vec<_>) = waiting
            .into_iter()
            .partition(|it| is_blocked(&view, &it.name));
        Box::pin(self.apply(ends, &free, blocked.iter().map(|it| it.new).collect())).await?;
        self.note_applied(ends.repository, &free);
        for (kind, prefix) in counted_refs(ends.repository) {
            let count = free
                .iter()
                .filter(|it| it.name.as_str().starts_with(prefix))
                .count();
            let tally = self.progress.tally(*kind);
            tally.imported = tally.listed.min(tally.imported + count as u64);
        }
        for RefCommand { name, new, .. } in blocked {
            let reason =
                "These refs could not be created, because a ref here has a part of their name.";
            self.progress
                .omit_gap(reason, format_args!("{name} (it is refs/import/{new})"));
        }
        Ok(())
    }

    /// Returns those of some refs that an open pull request or a release needs.
    async fn used_refs(
        &self,
        repository: &Repository,
        refs: &BTreeMap<RefName, ObjectId>,
    ) -> Result<HashSet<String>> {
        let open = "FROM pulls p JOIN issues i ON i.id = p.issue_id AND i.is_closed = 0 WHERE";
        let queries = [
            (
                "refs/heads/",
                format!("SELECT DISTINCT p.base_branch {open} p.repository_id = $1 AND"),
                "p.base_branch",
            ),
            (
                "refs/heads/",
                format!("SELECT DISTINCT p.head_branch {open} p.head_repository_id = $1 AND"),
                "p.head_branch",
            ),
            (
                "refs/tags/",
                "SELECT tag FROM releases WHERE repository_id = $1 AND".to_owned(),
                "tag",
            ),
        ];
        let mut used = HashSet::new();
        if repository.is_wiki() {
            return Ok(used);
        }
        for (prefix, select, column) in queries {
            let names = Vec::from_iter(
                refs.keys()
                    .filter_map(|it| it.as_str().strip_prefix(prefix)),
            );
            for names in names.chunks(IDS_PER_STATEMENT) {
                let select = SqlBuilder::new(sql!(select.clone(), repository.key))
                    .push_in(column, names)
                    .build();
                let found: Vec<String> = self.module.db.fetch_all(select).await?;
                used.extend(found.into_iter().map(|name| format!("{prefix}{name}")));
            }
        }
        Ok(used)
    }

    /// Returns whether the update has changed a branch or a tag.
    pub(super) fn has_changed_refs(&self) -> bool {
        [Kind::Branches, Kind::Tags]
            .iter()
            .any(|it| self.progress.changes.contains_key(it))
    }
}

/// Returns the command that deletes the ref which keeps a commit.
fn release(id: ObjectId) -> Option<RefCommand> {
    Some(RefCommand {
        name: keeper(id)?,
        old: id,
        new: ObjectId::null(id.kind()),
    })
}
