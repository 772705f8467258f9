//! The payloads about refs and commits: push, create, delete, wiki, status and merge group.

use domain::statuses::Status;
use domain::{Failure, Repository};
use frontend_content::{BranchCommit, attribute_tips, truncate_lossy};
use frontend_core::time::rfc3339;
use git_id::{ObjectId, RefName};
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use git_store::{View, ViewError};
use platform_jobs::RefUpdate;
use review_merge::{MergeGroupAction, MergeGroupChanged};
use serde_json::{Value, json};

use super::commits::{CommitList, changed_files};
use super::{Context, Dialect, EventType, HookError, Payload};
use crate::limits::{COUNTED_COMMITS, LISTED_COMMITS, WIKI_EVENTS};

/// Returns `branch` or `tag` and the short name, if a ref is either.
fn split_ref(name: &str) -> Option<(&'static str, &str)> {
    let branch = name.strip_prefix("refs/heads/").map(|it| ("branch", it));
    branch.or_else(|| Some(("tag", name.strip_prefix("refs/tags/")?)))
}

/// Returns the events of a ref's update. Refs other than branches and tags have none.
pub fn ref_events(update: &RefUpdate) -> &'static [EventType] {
    match (split_ref(&update.name), &update.old, &update.new) {
        (None, ..) => &[],
        (_, _, None) => &[EventType::Delete],
        (_, None, _) => &[EventType::Create, EventType::Push],
        _ => &[EventType::Push],
    }
}

pub(super) fn parse(hex: Option<&str>) -> Option<ObjectId> {
    hex?.parse().ok()
}

/// Reads objects. An event is still sent if they are gone or too many, so only an error that will
/// pass is returned.
pub(super) async fn read_or_default<T: Default + Send + 'static>(
    view: &View,
    read: impl FnOnce(&dyn Services) -> Result<T, ReadError> + Send + 'static,
) -> Result<T, ViewError> {
    let result = view.run(move |services| read(services)).await;
    result.or_else(|error| match error.failure() {
        Failure::Overloaded | Failure::Unavailable | Failure::Uncertain => Err(error),
        _ => Ok(T::default()),
    })
}

impl Context {
    pub(super) async fn view(&self, repository: &Repository) -> Result<View, ViewError> {
        View::open(&self.state.git, repository).await
    }

    async fn commits(
        &self,
        view: &View,
        ids: Vec<ObjectId>,
        base: Option<ObjectId>,
    ) -> Result<CommitList, HookError> {
        let mut list = CommitList::default();
        // If the commits take too long to compare, the newest alone names all files.
        for limit in [LISTED_COMMITS, 1] {
            let (url, ids) = (self.page_url("commit/"), ids.clone());
            list = read_or_default(view, move |services| {
                CommitList::read(services, &ids, base, &url, limit)
            })
            .await?;
            if list.is_complete || !list.commits.is_empty() {
                break;
            }
        }
        attribute_tips(&self.state, &self.viewer, &mut list.commits).await?;
        Ok(list)
    }

    async fn commit(&self, id: &str) -> Result<Option<BranchCommit>, HookError> {
        let (view, ids) = (self.view(&self.repository).await?, parse(Some(id)));
        Ok(self
            .commits(&view, Vec::from_iter(ids), None)
            .await?
            .commits
            .pop())
    }

    /// Builds one of the [`ref_events`] of an update.
    #[boxed::future]
    pub async fn ref_update(
        &self,
        event: EventType,
        update: &RefUpdate,
    ) -> Result<Payload, HookError> {
        let (kind, name) = split_ref(&update.name).unwrap_or_default();
        let is_github = self.dialect == Dialect::Github;
        let body = match event {
            EventType::Create if is_github => self.github_create(kind, name),
            EventType::Create => json!({ "ref": name, "ref_type": kind, "sha": update.new }),
            EventType::Delete => json!({ "ref": name, "ref_type": kind, "pusher_type": "user" }),
            _ => {
                let payload = self.push(update, kind == "branch").await?;
                return Box::pin(self.finish_push(payload, update)).await;
            }
        };
        Ok(self.envelope.wrap(event, body))
    }

    /// The commits of a new branch are those that the default branch lacks. A tag has none.
    async fn push(&self, update: &RefUpdate, is_branch: bool) -> Result<Payload, HookError> {
        let view = self.view(&self.repository).await?;
        let (old, new) = (parse(update.old.as_deref()), parse(update.new.as_deref()));
        let head = view.refs().head_target();
        let is_default = head.is_some_and(|head| head.as_str() == update.name);
        let base = old.or(view.refs().head_id().filter(|_| is_branch && !is_default));
        let (tip, added) = read_or_default(&view, move |services| {
            let tip = new
                .map_or(Ok(None), |new| services.objects().peel(&new))?
                .or(new);
            let options = LogOptions {
                not: Vec::from_iter(base),
                limit: COUNTED_COMMITS,
                ..LogOptions::default()
            };
            let log = tip
                .filter(|_| is_branch)
                .map(|tip| services.log(&tip, &options));
            Ok((tip, log.transpose()?.unwrap_or_default().commits))
        })
        .await?;
        let listed = match added.is_empty() {
            true => Vec::from_iter(tip),
            false => added.clone(),
        };
        let CommitList {
            commits,
            is_complete,
        } = self.commits(&view, listed, base).await?;
        let hex = |id: Option<ObjectId>| {
            id.unwrap_or(ObjectId::null(self.repository.hash))
                .to_string()
        };
        // Gitea links a new tag too. It is compared with the default branch, as a new branch is.
        let is_linked_tag = !is_branch && self.dialect == Dialect::Gitea;
        let tag = view.refs().head_id().zip(tip).filter(|_| is_linked_tag);
        let range = base.map(|base| (base, hex(new)));
        let range = range.or(tag.map(|(head, tip)| (head, tip.to_string())));
        let compare = range.map(|(from, to)| self.page_url(&format!("compare/{from}...{to}")));
        let mut body = json!({
            "ref": update.name,
            "before": hex(old),
            "after": hex(new),
            "compare_url": compare.unwrap_or_default(),
            "head_commit": commits.first(),
            "commits": commits[..commits.len().min(added.len())],
            "total_commits": added.len(),
            "pusher": self.envelope.0.get("sender"),
        });
        if is_branch && (!is_complete || tip != new) {
            body["truncated"] = json!(true);
        }
        Ok(self.envelope.wrap(EventType::Push, body))
    }

    /// Builds a push of the one commit at a branch, tag or commit id, by default the default branch.
    #[boxed::future]
    pub async fn sample_push(&self, name: Option<&str>) -> Result<Payload, HookError> {
        let view = self.view(&self.repository).await?;
        let refs = view.refs();
        let default = refs
            .head_target()
            .map_or("refs/heads/main", RefName::as_str);
        let find = |name: &str| {
            let candidates = ["refs/heads/", "refs/tags/", ""].map(|it| format!("{it}{name}"));
            let mut all = refs.refs().iter();
            let found = all.find(|it| candidates.iter().any(|name| name == it.name.as_str()));
            found.map(|it| (it.name.as_str(), it.id))
        };
        let (full_name, id) = match name.filter(|name| !name.is_empty()) {
            None => (default, refs.head_id()),
            Some(name) => {
                let found = find(name).or(parse(Some(name)).map(|id| (default, id)));
                let (full_name, id) = found.ok_or_else(unknown_ref)?;
                (full_name, Some(id))
            }
        };
        let update = RefUpdate {
            name: full_name.to_owned(),
            old: id.map(|id| id.to_string()),
            new: id.map(|id| id.to_string()),
        };
        let mut payload = self.push(&update, false).await?;
        match payload.body["head_commit"].clone() {
            Value::Null if id.is_some() => return Err(unknown_ref()),
            Value::Null => {}
            commit => {
                payload.body["commits"] = json!([commit]);
                payload.body["total_commits"] = json!(1);
            }
        }
        Box::pin(self.finish_push(payload, &update)).await
    }

    /// Builds an event for each page that a push to the wiki's default branch changed, with the
    /// page's path.
    #[boxed::future]
    pub async fn wiki(&self, update: &RefUpdate) -> Result<Vec<(String, Payload)>, HookError> {
        let view = self.view(&self.repository.wiki()).await?;
        let head = view.refs().head_target();
        let is_default = head.is_some_and(|head| head.as_str() == update.name);
        let (old, new) = (parse(update.old.as_deref()), parse(update.new.as_deref()));
        let (comment, changes) = read_or_default(&view, move |services| {
            let read =
                |id: Option<ObjectId>| id.map_or(Ok(None), |id| services.objects().commit(&id));
            let Some(commit) = read(new.filter(|_| is_default))? else {
                return Ok(Default::default());
            };
            let changes = changed_files(
                services,
                read(old)?.map(|old| old.tree),
                Some(commit.tree),
                WIKI_EVENTS,
            )?;
            Ok((truncate_lossy(&commit.message), changes))
        })
        .await?;
        let payloads = changes.iter().filter_map(|change| {
            let path = String::from_utf8_lossy(change.path()).into_owned();
            let action = match (&change.before, &change.after) {
                (None, _) => "created",
                (_, None) => "deleted",
                _ => "edited",
            };
            let page = frontend_wiki::title_of_file(&path)?;
            if self.dialect == Dialect::Github {
                return change
                    .after
                    .is_some()
                    .then(|| (path, self.gollum(action, &page, update)));
            }
            let body = json!({ "action": action, "page": page, "comment": comment.trim_end() });
            Some((path, self.envelope.wrap(EventType::Wiki, body)))
        });
        Ok(payloads.collect())
    }

    /// Builds the event of a commit status.
    #[boxed::future]
    pub async fn status(&self, status: &Status) -> Result<Payload, HookError> {
        if self.dialect == Dialect::Github {
            return Box::pin(self.github_status(status)).await;
        }
        let commit = self.commit(&status.commit_id).await?;
        let body = json!({
            "id": status.id,
            "sha": status.commit_id,
            "commit": commit,
            "context": status.context,
            "state": status.state,
            "description": status.description,
            "target_url": status.target_url,
            "created_at": rfc3339(status.created),
            "updated_at": rfc3339(status.created),
        });
        Ok(self.envelope.wrap(EventType::Status, body))
    }

    /// Builds the event of a merge group, in GitHub's shape.
    #[boxed::future]
    pub async fn merge_group(&self, event: &MergeGroupChanged) -> Result<Payload, HookError> {
        let commit = self.commit(&event.head_sha).await?;
        let mut body = json!({
            "action": event.action.as_str(),
            "merge_group": {
                "head_sha": event.head_sha,
                "head_ref": event.head_ref,
                "base_sha": event.base_sha,
                "base_ref": event.base_ref,
                "head_commit": commit,
            },
        });
        if self.dialect == Dialect::Github {
            let view = self.view(&self.repository).await?;
            super::github::convert_commits(&view, vec![&mut body["merge_group"]["head_commit"]])
                .await?;
        }
        if let MergeGroupAction::Destroyed(reason) = event.action {
            body["reason"] = json!(reason);
        }
        Ok(self.envelope.wrap(EventType::MergeGroup, body))
    }
}

fn unknown_ref() -> HookError {
    HookError::invalid("ref", "is not a branch, tag or commit of this repository")
}
