//! The timelines of issues and pull requests.
//!
//! One stored entry can be several of GitHub's events, or none, so a timeline is read whole and paged in memory.
//! The events of an entry have consecutive ids, beginning with its own.

use std::collections::HashMap;
use std::iter::repeat_n;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{AccountId, Action, Repository, Unit};
use github_core::NodeId;
use platform_db::sql;
use runtime::Timestamp;
use tracker_core::limits::LABELS_PER_ISSUE;
use tracker_core::query::{concat, distinct, is_in};
use tracker_core::{Change, Kind, Relation, Source, Verdict, has_readable_source};

use super::account::actor;
use super::issue::lock_reason;
use super::review::reviewer;
use super::{IssueNode, LabelNode, RepositoryNode, each};
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::git;
use crate::limits::{IDS_PER_QUERY, PAGE};
use crate::links::Link;

struct Entry {
    repository: Arc<Repository>,
    issue: i64,
    id: i64,
    actor: AccountId,
    created: Timestamp,
    change: Change,
    number: u64,
}

struct Event {
    entry: Arc<Entry>,
    /// Its place among the events of its entry.
    index: usize,
    type_name: &'static str,
}

/// Returns the types of the events of a change.
fn event_types(change: &Change, kind: Kind) -> Vec<&'static str> {
    vec![match change {
        Change::LabelsChanged { added, removed } => {
            return repeat_n("LabeledEvent", added.len())
                .chain(repeat_n("UnlabeledEvent", removed.len()))
                .collect();
        }
        Change::MilestoneChanged { old, new } => {
            let old = old.iter().map(|_| "DemilestonedEvent");
            return old.chain(new.iter().map(|_| "MilestonedEvent")).collect();
        }
        Change::Commented => "IssueComment",
        Change::Assigned { .. } => "AssignedEvent",
        Change::Unassigned { .. } => "UnassignedEvent",
        Change::Closed { .. } => "ClosedEvent",
        Change::Reopened => "ReopenedEvent",
        Change::TitleChanged { .. } => "RenamedTitleEvent",
        Change::Locked { .. } => "LockedEvent",
        Change::Unlocked => "UnlockedEvent",
        Change::Pinned => "PinnedEvent",
        Change::Unpinned => "UnpinnedEvent",
        Change::Referenced {
            source: Source::Issue { .. },
            ..
        } => "CrossReferencedEvent",
        Change::Referenced { .. } => "ReferencedEvent",
        Change::RelationAdded {
            relation: Relation::BlockedBy,
            ..
        } => "BlockedByAddedEvent",
        Change::RelationAdded {
            relation: Relation::Blocks,
            ..
        } => "BlockingAddedEvent",
        Change::RelationRemoved {
            relation: Relation::BlockedBy,
            ..
        } => "BlockedByRemovedEvent",
        Change::RelationRemoved {
            relation: Relation::Blocks,
            ..
        } => "BlockingRemovedEvent",
        Change::SubIssueAdded { .. } => "SubIssueAddedEvent",
        Change::SubIssueRemoved { .. } => "SubIssueRemovedEvent",
        Change::ParentAdded { .. } => "ParentIssueAddedEvent",
        Change::ParentRemoved { .. } => "ParentIssueRemovedEvent",
        Change::Transferred { .. } => "TransferredEvent",
        _ if kind == Kind::Issue => return Vec::new(),
        Change::Merged { .. } => return vec!["MergedEvent", "ClosedEvent"],
        Change::BaseChanged { .. } => "BaseRefChangedEvent",
        Change::HeadPushed {
            is_forced: true, ..
        } => "HeadRefForcePushedEvent",
        Change::BranchDeleted { .. } => "HeadRefDeletedEvent",
        Change::BranchRestored { .. } => "HeadRefRestoredEvent",
        Change::DraftChanged { is_draft: true } => "ConvertToDraftEvent",
        Change::DraftChanged { is_draft: false } => "ReadyForReviewEvent",
        Change::ReviewRequested { .. } => "ReviewRequestedEvent",
        Change::ReviewRequestRemoved { .. } => "ReviewRequestRemovedEvent",
        Change::ReviewSubmitted { .. } => "PullRequestReview",
        Change::ReviewDismissed { .. } => "ReviewDismissedEvent",
        Change::AutoMergeEnabled { method } => match method.as_str() {
            "squash" => "AutoSquashEnabledEvent",
            "rebase" => "AutoRebaseEnabledEvent",
            _ => "AutoMergeEnabledEvent",
        },
        Change::AutoMergeDisabled { .. } => "AutoMergeDisabledEvent",
        Change::Queued => "AddedToMergeQueueEvent",
        Change::Dequeued { .. } => "RemovedFromMergeQueueEvent",
        _ => return Vec::new(),
    }]
}

/// Reads the events of some issues, each issue's in order.
async fn read(
    cx: &Context,
    issues: &[&IssueNode],
    kind: Kind,
    since: Timestamp,
) -> Result<Vec<Event>> {
    const SELECT: &str = "SELECT t.issue_id, t.id, t.actor_id, t.created, t.change FROM issue_timeline t \
         WHERE t.created >= $1 AND t.issue_id";
    let repositories: HashMap<_, _> = issues
        .iter()
        .map(|it| (it.issue.id.0, (&it.repository, it.issue.number)))
        .collect();
    let (ids, mut events) = (Vec::from_iter(repositories.keys()), Vec::new());
    for ids in ids.chunks(PAGE as usize) {
        for offset in (0_usize..).step_by(IDS_PER_QUERY) {
            cx.budget.load(1)?;
            let query = concat([
                is_in(sql!(SELECT, since), ids),
                has_readable_source(&cx.viewer),
                sql!(
                    "ORDER BY t.issue_id, t.sequence LIMIT $1 OFFSET $2",
                    IDS_PER_QUERY,
                    offset
                ),
            ]);
            let rows: Vec<(i64, i64, AccountId, Timestamp, String)> =
                cx.db().fetch_all(query).await?;
            let is_last = rows.len() < IDS_PER_QUERY;
            for (issue, id, actor, created, change) in rows {
                cx.budget.hold(1, change.len())?;
                let change = serde_json::from_str(&change).unwrap_or(Change::Unknown);
                let repository = Arc::clone(repositories[&issue].0);
                let entry = Arc::new(Entry {
                    number: repositories[&issue].1,
                    repository,
                    issue,
                    id,
                    actor,
                    created,
                    change,
                });
                let types = event_types(&entry.change, kind).into_iter().enumerate();
                events.extend(types.map(|(index, type_name)| Event {
                    entry: Arc::clone(&entry),
                    index,
                    type_name,
                }));
            }
            if is_last {
                break;
            }
        }
    }
    Ok(events)
}

/// Resolves `timelineItems`, and the deprecated `timeline`, which has fewer types and bare commits.
#[boxed::future]
pub(super) async fn load(
    issues: &[&IssueNode],
    pulls: &[&super::PullNode],
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let (paging, since) = (
        field.paging()?,
        field.args.time("since").unwrap_or(Timestamp(0)),
    );
    let wanted = field.args.strings("itemTypes").unwrap_or_default();
    let mut wanted = distinct(wanted.iter().map(|it| it.replace('_', "")));
    if field.name == "timeline" {
        let union = crate::engine::union_members(&format!("{}TimelineItem", field.parent));
        wanted.extend(
            union
                .iter()
                .map(|it| it.replace("Commit", "PullRequestCommit")),
        );
    }
    let is_wanted =
        |name: &str| wanted.is_empty() || wanted.iter().any(|it| it.eq_ignore_ascii_case(name));
    let mut timelines: HashMap<i64, Vec<(Timestamp, Value)>> = HashMap::new();
    for event in read(
        field.cx,
        issues,
        if pulls.is_empty() {
            Kind::Issue
        } else {
            Kind::Pull
        },
        since,
    )
    .await?
    {
        if is_wanted(event.type_name) {
            timelines
                .entry(event.entry.issue)
                .or_default()
                .push((event.entry.created, event.into_value()));
        }
    }
    for node in pulls {
        if is_wanted("PullRequestCommit")
            && node
                .repository
                .allows(&field.cx.viewer, Action::Read, Unit::Pulls)
        {
            let (commits, mut at) = (git::dated_commits(field.cx, node).await?, 0);
            let timeline = timelines.entry(node.pull.issue.id.0).or_default();
            // Both lists keep their order, whatever the committers' clocks said.
            for mut commit in commits.into_iter().filter(|it| it.0 >= since) {
                if let ("timeline", Value::Object(it)) = (field.name, &commit.1) {
                    commit.1 = it.resolve(&field.renamed("commit")).into();
                }
                at += timeline[at..]
                    .iter()
                    .take_while(|it| it.0 < commit.0)
                    .count();
                timeline.insert(at, commit);
                at += 1;
            }
        }
    }
    Ok(each(issues, |it| {
        let all = timelines.get(&it.issue.id.0).map_or(&[][..], Vec::as_slice);
        let [filtered, shown] = paging.counts(all.len() as u64);
        let page = paging.all(all.iter().map(|it| it.1.clone()).collect());
        page.with("filteredCount", filtered)
            .with("pageCount", shown)
    }))
}

/// Finds an event by its id.
#[boxed::future]
pub(crate) async fn find_event(cx: &Context, id: i64) -> Result<Value> {
    let select =
        "SELECT issue_id FROM issue_timeline WHERE id BETWEEN $1 AND $2 ORDER BY id DESC LIMIT 1";
    let first = id.saturating_sub(2 * LABELS_PER_ISSUE as i64);
    let issues: Vec<i64> = cx.db().fetch_all(sql!(select, first, id)).await?;
    let Some(node) = cx
        .values(Link::Issue, &issues)
        .await?
        .first()
        .and_then(IssueNode::of)
    else {
        return Ok(Value::Null);
    };
    let events = read(cx, &[&node], node.issue.kind(), Timestamp(0)).await?;
    Ok(events
        .into_iter()
        .find(|it| it.id() == id)
        .map(Event::into_value)
        .into())
}

impl Event {
    fn id(&self) -> i64 {
        self.entry.id + self.index as i64
    }

    fn detail(&self, name: &str) -> Option<Value> {
        Some(match (name, &self.entry.change) {
            ("databaseId", _) => self.id().into(),
            ("enabler" | "disabler" | "enqueuer", _) => Value::Link(Link::User, self.entry.actor.0),
            ("reason", Change::AutoMergeDisabled { reason } | Change::Dequeued { reason }) => {
                reason.into()
            }
            ("fromRepository", Change::Transferred { repository, .. }) => {
                Value::Link(Link::Repository, repository.0)
            }
            (
                "previousReviewState",
                Change::ReviewDismissed {
                    verdict: Verdict::Approved,
                    ..
                },
            ) => "APPROVED".into(),
            ("previousReviewState", _) => "CHANGES_REQUESTED".into(),
            _ => return None,
        })
    }

    fn into_value(self) -> Value {
        match self.entry.change {
            Change::Commented => Value::Link(Link::Comment, self.entry.id),
            Change::ReviewSubmitted { review, .. } => Value::Link(Link::Review, review),
            _ => Value::object(self),
        }
    }
}

/// Returns a commit if the viewer may read the unit through which it is reached.
fn commit(cx: &Context, repository: &Arc<Repository>, unit: Unit, id: &str) -> Value {
    let id = id
        .parse()
        .ok()
        .filter(|_| repository.allows(&cx.viewer, Action::Read, unit));
    id.map(|id| git::pull_commit(repository, id)).into()
}

#[async_trait]
impl Object for Event {
    fn type_name(&self) -> &'static str {
        self.type_name
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (entry, repository) = (&self.entry, &self.entry.repository);
        Some(match (field.name, &entry.change) {
            ("id", _) => NodeId::IssueEvent(repository.key, self.id()).into(),
            ("actor", _) => actor(entry.actor),
            ("createdAt", _) => entry.created.into(),
            ("target", _) => Value::Link(Link::Issue, entry.issue),
            ("url", _) => field.cx.urls.pull_html(repository, entry.number).into(),
            ("mergeRef", Change::Merged { base, .. }) => git_id::RefName::branch(base)
                .ok()
                .filter(|_| repository.allows(&field.cx.viewer, Action::Read, Unit::Pulls))
                .map(|it| git::reference(repository, it))
                .into(),
            ("user", change) => change
                .account()
                .map(|it| Value::Link(Link::User, it.0))
                .into(),
            ("assignee", change) => change.account().map(actor).into(),
            ("label", Change::LabelsChanged { added, removed }) => {
                LabelNode::value(repository, added.iter().chain(removed).nth(self.index)?)
            }
            ("milestoneTitle", Change::MilestoneChanged { old, new }) => {
                old.iter().chain(new).nth(self.index)?.title.as_str().into()
            }
            ("stateReason", Change::Closed { reason, .. }) => {
                reason.as_str().to_ascii_uppercase().into()
            }
            ("stateReason", Change::Reopened) => "REOPENED".into(),
            ("stateReason", _) => "COMPLETED".into(),
            ("lockReason", Change::Locked { reason }) => lock_reason(reason).into(),
            ("willCloseTarget", Change::Referenced { closes, .. }) => (*closes).into(),
            ("previousTitle", Change::TitleChanged { old: text, .. })
            | ("currentTitle", Change::TitleChanged { new: text, .. })
            | ("previousRefName", Change::BaseChanged { old: text, .. })
            | ("currentRefName", Change::BaseChanged { new: text, .. })
            | ("mergeRefName", Change::Merged { base: text, .. })
            | ("headRefName", Change::BranchDeleted { branch: text })
            | ("dismissalMessage", Change::ReviewDismissed { message: text, .. }) => text.into(),
            ("commit", Change::Merged { commit: id, .. })
            | ("beforeCommit", Change::HeadPushed { old: id, .. })
            | ("afterCommit", Change::HeadPushed { new: id, .. }) => {
                commit(field.cx, repository, Unit::Pulls, id)
            }
            (
                "requestedReviewer",
                Change::ReviewRequested { reviewer: it }
                | Change::ReviewRequestRemoved { reviewer: it },
            ) => reviewer(*it),
            ("review", Change::ReviewDismissed { review, .. }) => {
                Value::Link(Link::Review, *review)
            }
            _ => return self.detail(field.name),
        })
    }

    /// Resolves the fields about the issue or the commit that caused an event.
    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let mut sources = each(items, |it| {
            it.entry.change.source().map(|source| match source {
                Source::Issue { issue, .. } => Value::Link(Link::Issue, issue.0),
                Source::Commit { repository, .. } => Value::Link(Link::Repository, repository.0),
            })
        });
        field.cx.follow_links(&mut sources).await;
        let values = items.iter().zip(sources).map(|(event, source)| {
            let here = event.entry.repository.key;
            match (field.name, event.entry.change.source()) {
                ("isCrossRepository", Some(Source::Commit { repository, .. })) => {
                    (repository != here).into()
                }
                ("isCrossRepository", _) => IssueNode::of(&source)
                    .map(|it| it.repository.key != here)
                    .into(),
                ("commit" | "closer", Some(Source::Commit { id, .. })) => {
                    let found = source.downcast::<RepositoryNode>();
                    found
                        .map(|it| commit(field.cx, &it.repository, Unit::Code, &id))
                        .into()
                }
                ("otherIssue", _) => source.downcast::<IssueNode>().into(),
                ("source" | "closer" | "commitRepository", _) => source,
                _ => field.unknown().into(),
            }
        });
        Ok(values.collect())
    }
}
