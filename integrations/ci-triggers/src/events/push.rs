//! The events `push`, `create` and `delete`, and changes of the default branch.

use std::sync::Arc;

use ci_engine::NewRun;
use domain::automations::{Automations, Kind};
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, Repository};
use git_id::ObjectId;
use git_store::View;
use integrations_webhooks::payload::{Dialect, EventType, is_forced, ref_events};
use platform_db::Statement;
use platform_jobs::{RefUpdate, RefsPushed, RepositoryChange, RepositoryChanged};
use serde_json::{Value, json};
use storage_node_api::RepositoryId;

use super::{DONE, JobResult};
use crate::Triggers;
use crate::automation::person;
use crate::diff::{Diff, Start};
use crate::error::Result;
use crate::limits::{
    BRANCHES_PER_PUSH, COMMIT_LIST_BYTES, MIN_LISTED_COMMITS, RUNS_PER_PUSH, TAGS_PER_PUSH,
};
use crate::schedule::Schedule;
use crate::source::{Query, Source, skips_ci};
use crate::start::EventPayload;

/// The branches of merge queues, which have the event `merge_group` instead.
const QUEUE_PREFIX: &str = "refs/heads/gh-readonly-queue/";

/// A push that is being examined.
struct Push<'a> {
    triggers: &'a Triggers,
    repository: &'a Repository,
    view: Arc<View>,
    event: &'a RefsPushed,
    actor: Option<AccountId>,
}

fn parse(hex: Option<&String>) -> Option<ObjectId> {
    hex?.parse().ok()
}

/// Loads the repository of an entry of the push feed, unless no run can start in it.
async fn find(triggers: &Triggers, id: RepositoryId) -> Result<Option<Repository>> {
    if !triggers.engine.config.enabled {
        return Ok(None);
    }
    // This also finds one that is still being created from a template or by its first push.
    let repositories = &triggers.state.forge.repositories;
    Ok(match repositories.by_storage(id).await? {
        Some(it) if triggers.is_active(&it) && repositories.removed(it.key).await?.is_none() => {
            Some(it)
        }
        _ => None,
    })
}

pub(super) async fn on_repository_change(
    triggers: Triggers,
    event: RepositoryChanged,
) -> JobResult {
    if matches!(event.change, RepositoryChange::HeadMoved(_))
        && let Some(repository) = find(&triggers, event.repository).await?
    {
        triggers
            .refresh(&repository, Some(repository.owner.id))
            .await?;
    }
    DONE
}

pub(super) async fn on_push(triggers: Triggers, mut event: RefsPushed) -> JobResult {
    event
        .updates
        .retain(|update| !ref_events(update).is_empty() && !update.name.starts_with(QUEUE_PREFIX));
    if event.updates.is_empty() {
        return DONE;
    }
    let Some(repository) = find(&triggers, event.repository).await? else {
        return DONE;
    };
    let push = Push {
        triggers: &triggers,
        repository: &repository,
        view: triggers.view(&repository).await?,
        event: &event,
        actor: (event.actor != 0).then(|| AccountId(event.actor.cast_signed())),
    };
    let (updates, mut runs) = (push.updates(), 0);
    let head = push.view.refs().head_target().map(|head| head.as_str());
    let moves_head = event
        .updates
        .iter()
        .any(|update| Some(update.name.as_str()) == head);
    let mut needs_index = moves_head;
    for update in updates {
        if runs >= RUNS_PER_PUSH {
            break;
        }
        let source = match parse(update.new.as_ref()) {
            Some(new) => Source::read(&push.view, &update.name, new).await?,
            None => triggers.default_source(&repository, "delete").await?,
        };
        if let Some(source) = source.filter(|source| !source.files.is_empty()) {
            needs_index = true;
            for kind in ref_events(update) {
                runs += Box::pin(push.start(*kind, update, &source)).await?;
            }
        }
    }
    if needs_index {
        let (index, _) = triggers
            .refresh(&repository, push.actor.or(Some(repository.owner.id)))
            .await?;
        // A page or another event may have indexed this push first, without knowing the pusher.
        if let Some(pusher) = person(&repository, push.actor)
            && moves_head
            && !index.schedules.is_empty()
        {
            let update = Automations::attribute(Kind::Schedule, repository.key, event.time, pusher);
            let mut statements = vec![update];
            statements.extend(Box::pin(push.claim_schedules(&index.schedules, pusher)).await?);
            triggers.db.execute(statements).await?;
        }
    }
    DONE
}

impl Push<'_> {
    /// Returns the statements that make the pusher responsible for the indexed schedules that this
    /// push added. The index follows the branch's tip, so another user's push may have found them first.
    async fn claim_schedules(
        &self,
        indexed: &[Schedule],
        pusher: AccountId,
    ) -> Result<Vec<Statement>> {
        let head = self.view.refs().head_target().map(|head| head.as_str());
        let mut updates = self.event.updates.iter();
        let Some(update) = updates.find(|it| Some(it.name.as_str()) == head) else {
            return Ok(Vec::new());
        };
        let (mut before, mut added) = (Vec::new(), Vec::new());
        for (commit, schedules) in [(&update.old, &mut before), (&update.new, &mut added)] {
            if let Some(commit) = parse(commit.as_ref())
                && let Some(source) = Source::read(&self.view, &update.name, commit).await?
            {
                *schedules = Schedule::all(&source.files, indexed, pusher, self.event.time);
            }
        }
        added.retain(|it| indexed.contains(it) && !before.contains(it));
        Ok(self
            .triggers
            .record_schedules(self.repository, &[], &added, Some(pusher)))
    }

    /// Returns the updates that have events.
    fn updates(&self) -> Vec<&RefUpdate> {
        let mut updates = Vec::new();
        for (prefix, adjacent, limit) in [
            (
                "refs/heads/",
                self.event.adjacent.branches,
                BRANCHES_PER_PUSH,
            ),
            ("refs/tags/", self.event.adjacent.tags, TAGS_PER_PUSH),
        ] {
            let of_kind = self
                .event
                .updates
                .iter()
                .filter(|update| update.name.starts_with(prefix));
            if self.actor != Some(ACTIONS_ACCOUNT) && of_kind.clone().count() + adjacent <= limit {
                updates.extend(of_kind);
            }
        }
        updates
    }

    /// Starts the workflows of one event of an update, and returns their number.
    async fn start(&self, kind: EventType, update: &RefUpdate, source: &Source) -> Result<usize> {
        let mut query = Query {
            event: kind.as_str(),
            ..Query::default()
        };
        if kind == EventType::Push {
            if skips_ci(&source.message) {
                return Ok(0);
            }
            query.branch = update.name.strip_prefix("refs/heads/");
            query.tag = update.name.strip_prefix("refs/tags/");
            query.diff = query.branch.map(|_| Diff {
                start: self.start_of(update),
                tip: source.commit,
            });
            query.reports_faults = true;
        }
        let files = source.select(&query).await?;
        if files.is_empty() {
            return Ok(0);
        }
        let context = self.triggers.context(self.repository, self.actor).await?;
        let mut payload = context.ref_update(kind, update).await?.body;
        let RefsPushed {
            request,
            number,
            time,
            ..
        } = self.event;
        let occurrence = format!("{request} {number} {}", update.name);
        let mut run = NewRun {
            time: *time,
            ..self.triggers.new_run(query.event, occurrence, self.actor)
        };
        if kind == EventType::Push {
            run.title = source.subject();
            drop_file_lists(&mut payload);
        }
        if context.dialect == Dialect::Gitea && kind == EventType::Push {
            complete(
                &mut payload,
                update,
                is_forced(&self.view, update, source.commit).await,
            );
        } else if context.dialect == Dialect::Gitea {
            payload["master_branch"] = payload["repository"]["default_branch"].clone();
        }
        drop_oldest_commits(&mut payload);
        let payload = EventPayload::new(context.dialect, payload);
        Ok(self
            .triggers
            .start(self.repository, source, &files, payload, run)
            .await?
            .len())
    }

    fn start_of(&self, update: &RefUpdate) -> Start {
        if let Some(old) = parse(update.old.as_ref()) {
            return Start::Previous(old);
        }
        // The branches as they were before this push, as far as that is known.
        let branches = self.view.refs().beginning_with("refs/heads/").iter();
        let tips = branches.filter_map(|branch| {
            let pushed = self
                .event
                .updates
                .iter()
                .find(|update| update.name == branch.name.as_str());
            pushed.map_or(Some(branch.id), |update| parse(update.old.as_ref()))
        });
        Start::Branches(tips.collect())
    }
}

/// Adds GitHub's most used fields to Gitea's payload of a push.
fn complete(payload: &mut Value, update: &RefUpdate, is_forced: bool) {
    payload["created"] = json!(update.old.is_none());
    payload["deleted"] = json!(false);
    payload["forced"] = json!(is_forced);
    payload["compare"] = payload["compare_url"].clone();
    payload["pusher"]["name"] = payload["pusher"]["login"].clone();
    // GitHub lists the oldest first.
    if let Value::Array(commits) = &mut payload["commits"] {
        commits.reverse();
    }
}

/// Removes the commits' lists of files, which GitHub gives only to webhooks.
fn drop_file_lists(payload: &mut Value) {
    let drop_files = |commit: &mut Value| {
        if let Value::Object(fields) = commit {
            fields.retain(|name, _| !["added", "modified", "removed"].contains(&name.as_str()));
        }
    };
    drop_files(&mut payload["head_commit"]);
    payload["commits"]
        .as_array_mut()
        .into_iter()
        .flatten()
        .for_each(drop_files);
}

/// Cuts a long list of commits, which begins with the oldest.
fn drop_oldest_commits(payload: &mut Value) {
    let Some(Value::Array(commits)) = payload.get_mut("commits") else {
        return;
    };
    let mut bytes = 0;
    let fitting = commits.iter().rev().take_while(|commit| {
        bytes += commit.to_string().len();
        bytes <= COMMIT_LIST_BYTES
    });
    let excess = commits
        .len()
        .saturating_sub(fitting.count().max(MIN_LISTED_COMMITS));
    if excess > 0 {
        commits.drain(..excess);
        payload["truncated"] = json!(true);
    }
}
