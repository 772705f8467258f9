//! Pull requests.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::repositories::{MergeMethod, MergeOption};
use domain::{Action, Repository, Unit};
use platform_db::sql;
use review_merge::{Overview, auto_merges};
use review_pulls::{Mergeability, Pull};
use tracker_core::query::{concat, is_in};
use tracker_core::{IssueId, Reviewer};

use super::account::actor;
use super::{
    IssueNode, RepositoryNode, by_repository, closing, each, pull_files, review, thread, timeline,
};
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value};
use crate::git;
use crate::limits::IDS_PER_QUERY;
use crate::links::Link;

pub(crate) struct PullNode {
    pub(crate) repository: Arc<Repository>,
    pub(crate) pull: Pull,
    /// The resolver of the fields that issues have too.
    pub(super) conversation: Arc<IssueNode>,
}

impl PullNode {
    pub(super) fn value(repository: &Arc<Repository>, pull: Pull) -> Value {
        let conversation = Arc::new(IssueNode {
            repository: Arc::clone(repository),
            issue: pull.issue.clone(),
        });
        Value::object(Self {
            repository: Arc::clone(repository),
            pull,
            conversation,
        })
    }
}

/// Returns the nearest of GitHub's three methods.
pub(super) fn merge_method(method: MergeMethod) -> &'static str {
    match method {
        MergeMethod::Merge | MergeMethod::RebaseMerge => "MERGE",
        MergeMethod::Rebase | MergeMethod::FastForward => "REBASE",
        MergeMethod::Squash => "SQUASH",
    }
}

#[async_trait]
impl Object for PullNode {
    fn type_name(&self) -> &'static str {
        "PullRequest"
    }

    /// The scope `issue` covers only the conversation.
    fn authorize(&self, field: &Field<'_>) -> Result<()> {
        match field.is_also_on("Issue") {
            true => Ok(()),
            false => field
                .cx
                .require(&self.repository, Action::Read, Unit::Pulls),
        }
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (pull, analysis) = (&self.pull, &self.pull.analysis);
        Some(match field.name {
            "state" if pull.issue.merged.is_some() => "MERGED".into(),
            "isDraft" => pull.issue.is_draft.into(),
            "baseRefName" => pull.base_branch.as_str().into(),
            "baseRefOid" => analysis.base.into(),
            "baseRepository" => Value::Link(Link::Repository, self.repository.key.0),
            "headRefName" => pull.head_branch.as_str().into(),
            "headRefOid" => pull.recorded_head().into(),
            "isCrossRepository" => pull.is_from_fork().into(),
            "maintainerCanModify" => (pull.is_from_fork() && pull.allow_maintainer_edit).into(),
            "additions" => analysis.additions.into(),
            "deletions" => analysis.deletions.into(),
            "changedFiles" => analysis.changed_files.into(),
            "totalCommentsCount" => (pull.issue.comment_count + pull.review_comments).into(),
            "merged" => pull.issue.merged.is_some().into(),
            "mergedAt" => pull.issue.merged.into(),
            "mergedBy" => pull.merge.map(|it| actor(it.by)).into(),
            "mergeable" => match analysis.mergeability {
                _ if !pull.is_open() => "UNKNOWN".into(),
                Mergeability::Clean | Mergeability::UpToDate => "MERGEABLE".into(),
                Mergeability::Conflicts | Mergeability::Unrelated | Mergeability::TooLarge => {
                    "CONFLICTING".into()
                }
            },
            _ => return self.conversation.get(field),
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let conversations = Vec::from_iter(items.iter().map(|it| &*it.conversation));
        let loading = match field.name {
            "headRepository" | "headRepositoryOwner" => heads(items, field),
            "files" => pull_files::load(items, field),
            "autoMergeRequest" => auto_merge_requests(items, field.cx),
            "mergeStateStatus"
            | "reviewDecision"
            | "isInMergeQueue"
            | "isMergeQueueEnabled"
            | "viewerCanMergeAsAdmin"
            | "viewerCanEnableAutoMerge"
            | "viewerCanDisableAutoMerge" => merge_states(items, field),
            "viewerMergeHeadlineText" | "viewerMergeBodyText" => merge_messages(items, field),
            "closingIssuesReferences" => closing::issues_of(items, field),
            "reviews" | "latestReviews" | "latestOpinionatedReviews" => {
                review::of_pulls(items, field)
            }
            "reviewRequests" => review::requests(items, field),
            "reviewThreads" => thread::of_pulls(items, field),
            "timelineItems" | "timeline" => timeline::load(&conversations, items, field),
            "mergeQueue" | "mergeQueueEntry" => super::merge_queue::of_pulls(items, field),
            "viewerLatestReview" => own_reviews(items, field.cx),
            "viewerLatestReviewRequest" => own_requests(items, field.cx),
            "viewerCanEditFiles" | "viewerCanUpdateBranch" | "viewerCanDeleteHeadRef" => {
                head_permissions(items, field)
            }
            "canBeRebased" | "suggestedReviewers" => load_each(items, field),
            _ if field.is_also_on("Issue") => IssueNode::load(&conversations, field),
            _ => return git::pull_field(items, field).await,
        };
        loading.await
    }
}

/// A fork is named only to those who may read its code.
#[boxed::future]
async fn heads(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let keys = Vec::from_iter(items.iter().map(|it| it.pull.head_repository.0));
    let found = field
        .cx
        .objects::<RepositoryNode>(Link::Repository, &keys)
        .await?;
    Ok(each(items, |item| {
        let head = found.get(&item.pull.head_repository.0)?;
        let is_known = !item.pull.is_from_fork()
            || head
                .repository
                .allows(&field.cx.viewer, Action::Read, Unit::Code);
        is_known.then(|| match field.name {
            "headRepository" => Arc::clone(head).into(),
            _ => actor(head.repository.owner.id),
        })
    }))
}

#[boxed::future]
async fn auto_merge_requests(items: &[&PullNode], cx: &Context) -> Result<Vec<Value>> {
    let ids = Vec::from_iter(items.iter().map(|it| it.pull.issue.id));
    let found = auto_merges(cx.db(), &ids).await?;
    Ok(each(&ids, |id| {
        found.get(id).map(|merge| {
            Record::new()
                .with("commitHeadline", merge.title.as_ref())
                .with("commitBody", merge.message.as_ref())
                .with("mergeMethod", merge_method(merge.method))
                .with("enabledAt", merge.enabled)
                .with("enabledBy", actor(merge.actor))
                .with("pullRequest", Value::Link(Link::Issue, id.0))
        })
    }))
}

#[boxed::future]
async fn merge_states(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, mut values) = (field.cx, vec![Value::Null; items.len()]);
    let groups = by_repository(items.iter().map(|it| &it.repository));
    for (repository, indexes) in groups {
        let pulls = Vec::from_iter(indexes.iter().map(|it| &items[*it].pull));
        let overview = Overview::load(&cx.merger, &cx.viewer, repository, &pulls).await?;
        let mut automatic = HashMap::new();
        if field.name == "viewerCanDisableAutoMerge" {
            let ids = Vec::from_iter(pulls.iter().map(|it| it.issue.id));
            automatic = auto_merges(cx.db(), &ids).await?;
        }
        for (index, pull) in indexes.into_iter().zip(pulls) {
            cx.budget.load(1)?;
            values[index] = match field.name {
                "isInMergeQueue" => overview.is_queued(pull).into(),
                "isMergeQueueEnabled" => overview.rules(pull).queue().is_some().into(),
                "reviewDecision" => overview
                    .review_decision(pull)
                    .await?
                    .map(|it| it.as_str())
                    .into(),
                "mergeStateStatus" => overview
                    .merge_state(pull)
                    .await?
                    .as_str()
                    .to_ascii_uppercase()
                    .into(),
                _ if !may_merge(cx, repository, pull) => false.into(),
                "viewerCanMergeAsAdmin" => overview.requirements(pull).await?.may_override.into(),
                "viewerCanDisableAutoMerge" => {
                    (overview.is_queued(pull) || automatic.contains_key(&pull.issue.id)).into()
                }
                _ => {
                    let found = overview.requirements(pull).await?;
                    let is_allowed = repository.merge_settings.has(MergeOption::AutoMerge);
                    (is_allowed && found.may_merge() && !found.is_ready() && !pull.issue.is_draft)
                        .into()
                }
            };
        }
    }
    Ok(values)
}

#[boxed::future]
async fn merge_messages(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, mut values) = (field.cx, Vec::new());
    let chosen = MergeMethod::parse(&field.args.text("mergeType").to_ascii_lowercase());
    for PullNode {
        repository, pull, ..
    } in items
    {
        cx.budget.load(1)?;
        cx.require(repository, Action::Read, Unit::Code)?;
        let method = chosen.unwrap_or(repository.merge_settings.default_method());
        let message = cx.merger.default_message(repository, pull, method).await?;
        values.push(
            if field.name == "viewerMergeBodyText" {
                message.body
            } else {
                message.title
            }
            .into(),
        );
    }
    Ok(values)
}

fn may_merge(cx: &Context, repository: &Repository, pull: &Pull) -> bool {
    pull.is_open() && repository.allows(&cx.viewer, Action::Write, Unit::Code)
}

/// Resolves the fields that need each pull request's history.
#[boxed::future]
async fn load_each(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, mut values) = (field.cx, Vec::new());
    for node in items {
        cx.budget.load(1)?;
        values.push(match field.name {
            "canBeRebased" => git::can_be_rebased(cx, node).await?,
            _ if may_merge(cx, &node.repository, &node.pull) => {
                suggested_reviewers(cx, node).await?
            }
            _ => Value::List(Vec::new()),
        });
    }
    Ok(values)
}

async fn suggested_reviewers(cx: &Context, node: &PullNode) -> Result<Value> {
    let mut found = review_suggestions::Suggestions::new(cx.pulls())
        .reviewers(&node.repository, &node.pull)
        .await?;
    found.retain(|it| domain::permissions::may_see_account(&cx.viewer, &(&it.user).into()));
    Ok(Value::list(found.iter().map(|it| {
        Record::new()
            .with("reviewer", Value::Link(Link::User, it.user.id.0))
            .with("isAuthor", it.has_committed)
            .with("isCommenter", it.has_reviewed)
    })))
}

/// Resolves what the viewer may do with the head branches. It reads the rules of each head repository once.
#[boxed::future]
async fn head_permissions(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, protection) = (field.cx, &field.cx.merger.protection);
    let (mut values, mut groups) = (
        vec![Value::from(false); items.len()],
        HashMap::<_, Vec<usize>>::new(),
    );
    for (index, node) in items.iter().enumerate() {
        groups
            .entry(node.pull.head_repository)
            .or_default()
            .push(index);
    }
    let writes = |it: &Repository| it.allows(&cx.viewer, Action::Write, Unit::Code);
    for (key, indexes) in groups {
        cx.budget.load(1)?;
        let Some(head) = cx.repository(key).await? else {
            continue;
        };
        let branches = Vec::from_iter(
            indexes
                .iter()
                .map(|it| items[*it].pull.head_branch.as_str()),
        );
        let rules = protection.rules_of_branches(&head, &branches).await?;
        let person = protection.person(&cx.viewer, &head).await?;
        for (index, rules) in indexes.into_iter().zip(rules) {
            let (repository, pull) = (&items[index].repository, &items[index].pull);
            let may_push = pull.is_open()
                && rules.iter().all(|it| it.may_push(&person))
                && (writes(&head) || pull.allow_maintainer_edit && writes(repository));
            let is_allowed = match field.name {
                "viewerCanDeleteHeadRef" => {
                    !pull.is_open()
                        && writes(&head)
                        && rules.iter().all(|it| it.may_delete(&person))
                }
                "viewerCanUpdateBranch" => may_push && pull.analysis.behind > 0,
                _ => may_push,
            };
            values[index] = is_allowed.into();
        }
    }
    Ok(values)
}

#[boxed::future]
async fn own_reviews(items: &[&PullNode], cx: &Context) -> Result<Vec<Value>> {
    let select = "SELECT r.issue_id, r.id FROM reviews r WHERE r.author_id = $1 AND r.issue_id";
    let is_last = "AND NOT EXISTS (SELECT 1 FROM reviews l WHERE l.issue_id = r.issue_id \
        AND l.author_id = r.author_id AND l.sequence > r.sequence)";
    let ids = Vec::from_iter(items.iter().map(|it| it.pull.issue.id));
    let mut found = HashMap::new();
    for ids in ids.chunks(IDS_PER_QUERY) {
        let select = concat([is_in(sql!(select, cx.user()?.id), ids), sql!(is_last)]);
        found.extend(cx.db().fetch_all::<(IssueId, i64)>(select).await?);
    }
    Ok(each(&ids, |id| {
        found.get(id).map(|it| Value::Link(Link::Review, *it))
    }))
}

#[boxed::future]
async fn own_requests(items: &[&PullNode], cx: &Context) -> Result<Vec<Value>> {
    let (ids, user) = (
        Vec::from_iter(items.iter().map(|it| it.pull.issue.id)),
        cx.user()?.id,
    );
    let all = cx.tracker().review_requests(&ids).await?;
    Ok(each(&ids, |id| {
        all.contains(&(*id, Reviewer::User(user))).then(|| {
            Record::new()
                .with("requestedReviewer", Value::Link(Link::User, user.0))
                .with("pullRequest", Value::Link(Link::Issue, id.0))
        })
    }))
}
