//! Listing and marking an account's notifications.

use std::collections::HashMap;

use ci_engine::RunId;
use domain::accounts::USER_IS_LISTED;
use domain::permissions::{Rights, granted_repositories, notifying_repositories, privileged_user};
use domain::{AccountId, DbError, Page, Repository, RepositoryKey, Slice, Unit, Viewer};
use frontend_core::AppState;
use platform_db::{Batch, SqlBuilder, Statement, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::{EntryId, Period, Topic};

use crate::limits::{BATCH, FILTER_REPOSITORIES};
use crate::notice::Reason;

text_enum! {
    /// The status of a notification.
    #[derive(utoipa::ToSchema)]
    #[schema(as = NotifyStatus)]
    pub(crate) enum Status {
        Unread = "unread",
        Read = "read",
        Pinned = "pinned",
    }
}

/// A notification with its issue or its run.
#[derive(Debug, Deserialize)]
pub(crate) struct Notification {
    pub(crate) id: i64,
    pub(crate) repository_id: RepositoryKey,
    pub(crate) status: Status,
    pub(crate) reason: Reason,
    pub(crate) comment_id: Option<EntryId>,
    pub(crate) updated: Timestamp,
    /// The failed run. With one, only `title` of the following fields has a meaning.
    pub(crate) run_id: Option<RunId>,
    pub(crate) number: u64,
    pub(crate) title: String,
    pub(crate) is_pull: bool,
    pub(crate) is_closed: bool,
    pub(crate) is_draft: bool,
    pub(crate) merged: Option<Timestamp>,
    action: Option<String>,
    actor: Option<String>,
    subject: Option<String>,
    /// The failure of a run, if that is a pull request's latest event.
    failure: Option<String>,
}

impl Notification {
    /// Returns whether it is about a repository's security findings or a revoked credential. It then has only a title, like a run.
    pub(crate) fn is_alert(&self) -> bool {
        self.reason == Reason::SecurityAlert
    }

    /// Says who did what last.
    pub(crate) fn event(&self) -> Option<String> {
        let action = serde_json::from_value(self.action.clone().into())
            .ok()
            .map(crate::notice::Action::deed);
        let deed = action.or((self.reason == Reason::Release).then_some("published it"));
        deed.map(|deed| format!("{} {deed}", self.actor.as_deref().unwrap_or("ghost")))
            .or(self.failure.clone())
    }

    /// Returns the path of its subject's page.
    pub(crate) fn path(&self, repository: &Repository) -> String {
        if let Some(run) = self.run_id {
            return format!("/{}/actions/runs/{run}", repository.full_name());
        } else if let (Reason::Release, Some(tag)) = (self.reason, &self.subject) {
            return crate::releases::path(repository, tag);
        } else if self.is_alert() {
            let findings = || format!("/{}/security/findings", repository.full_name());
            return self.subject.clone().unwrap_or_else(findings);
        }
        let directory = if self.is_pull { "pulls" } else { "issues" };
        format!("/{}/{directory}/{}", repository.full_name(), self.number)
    }

    /// Returns the path of the latest comment.
    pub(crate) fn comment_path(&self, repository: &Repository) -> Option<String> {
        Some(format!(
            "{}#issuecomment-{}",
            self.path(repository),
            self.comment_id?
        ))
    }
}

/// Selects notifications. The default selects all.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    pub(crate) ids: Option<Vec<i64>>,
    pub(crate) reason: Option<Reason>,
    /// Whether to leave out those that come only from watching a repository.
    pub(crate) is_participating: bool,
    pub(crate) statuses: Option<Vec<Status>>,
    /// The values of `is_pull`. `None` stands for subjects other than issues and pull requests.
    pub(crate) kinds: Option<Vec<Option<bool>>>,
    /// Whether to select only those that wait for the mail about findings.
    pub(crate) is_mail_due: bool,
    pub(crate) repository: Option<RepositoryKey>,
    pub(crate) number: Option<u64>,
    pub(crate) updated: Period,
}

impl Filter {
    pub(crate) fn id(id: i64) -> Self {
        Self {
            ids: Some(vec![id]),
            ..Self::default()
        }
    }

    pub(crate) fn status(status: Status) -> Self {
        Self {
            statuses: Some(vec![status]),
            ..Self::default()
        }
    }
}

/// The notifications of a viewer's account whose subjects the viewer may read now.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Inbox<'a> {
    pub(crate) state: &'a AppState,
    pub(crate) viewer: &'a Viewer,
    pub(crate) account: AccountId,
    /// Whether it has those about runs, for which Gitea's API has no subject type.
    pub(crate) includes_runs: bool,
}

impl Inbox<'_> {
    fn select(&self, columns: &str, filter: &Filter) -> SqlBuilder {
        let select = format!(
            "SELECT {columns} FROM notifications n LEFT JOIN issues i ON i.id = n.issue_id WHERE n.account_id = $1 \
             AND EXISTS (SELECT 1 FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE r.id = n.repository_id AND r.state || '' = 'active' AND {USER_IS_LISTED} \
             AND CASE WHEN i.is_pull = 1 THEN"
        );
        // Unlike the tracker's own condition, this needs no token scope for issues.
        let mut query = SqlBuilder::new(sql!(select, self.account));
        query
            .push(notifying_repositories(self.viewer, Unit::Pulls))
            .push(sql!("WHEN i.is_pull = 0 THEN"));
        query.push(notifying_repositories(self.viewer, Unit::Issues));
        if self.includes_runs {
            query
                .push(sql!("WHEN n.run_id IS NOT NULL THEN"))
                .push(notifying_repositories(self.viewer, Unit::Actions))
                .push(sql!("WHEN n.reason = $1 THEN", Reason::Release))
                .push(notifying_repositories(self.viewer, Unit::Releases));
        }
        if let Some(user) = privileged_user(self.viewer).filter(|it| it.job.is_none()) {
            // An alert with a subject is about the account's own credential.
            query
                .push(sql!(
                    "WHEN n.reason = $1 AND n.subject IS NOT NULL THEN",
                    Reason::SecurityAlert
                ))
                .push(notifying_repositories(self.viewer, Unit::Code))
                .push(sql!("WHEN n.reason = $1 THEN", Reason::SecurityAlert))
                .push(notifying_repositories(self.viewer, Unit::Code))
                .push(sql!("AND"))
                .push(granted_repositories(user.id, Rights::to_write(Unit::Code)));
        }
        query.push(sql!("END)"));
        Self::narrow(query, filter)
    }

    /// Adds the conditions of a filter.
    fn narrow(mut query: SqlBuilder, filter: &Filter) -> SqlBuilder {
        if let Some(ids) = &filter.ids {
            query.push_in("AND n.id", ids);
        }
        if let Some(statuses) = &filter.statuses {
            query.push_in("AND n.status", statuses);
        }
        if let Some(kinds) = &filter.kinds {
            query.push_in(
                "AND coalesce(i.is_pull, -1)",
                kinds.iter().map(|it| it.map_or(-1, i64::from)),
            );
        }
        let conditions: [Option<Statement>; 7] = [
            filter
                .is_participating
                .then(|| sql!("AND n.reason <> $1", Reason::Watching)),
            filter.is_mail_due.then(|| sql!("AND n.is_mail_due = 1")),
            filter.reason.map(|it| sql!("AND n.reason = $1", it)),
            filter
                .repository
                .map(|key| sql!("AND n.repository_id = $1", key)),
            filter.number.map(|number| {
                sql!(
                    "AND i.number = $1 AND i.repository_id = n.repository_id",
                    number
                )
            }),
            filter
                .updated
                .since
                .map(|time| sql!("AND n.updated >= $1", time)),
            filter
                .updated
                .before
                .map(|time| sql!("AND n.updated <= $1", time)),
        ];
        for condition in conditions.into_iter().flatten() {
            query.push(condition);
        }
        query
    }

    /// Lists notifications with their repositories, the last updated first.
    pub(crate) async fn list(
        &self,
        filter: &Filter,
        slice: Slice,
    ) -> Result<Page<(Notification, Repository)>, DbError> {
        let columns = "n.id, n.repository_id, n.status, n.reason, n.comment_id, n.updated, \
             n.run_id, coalesce(i.number, 0) AS number, coalesce(i.title, n.title) AS title, \
             coalesce(i.is_pull, 0) AS is_pull, coalesce(i.is_closed, 0) AS is_closed, \
             coalesce(i.is_draft, 0) AS is_draft, i.merged, n.action, n.subject, CASE WHEN i.is_pull = 1 THEN n.title END AS failure, \
            (SELECT a.name FROM users a WHERE a.id = n.actor_id AND a.is_deleted = 0) AS actor";
        let query = self
            .select(columns, filter)
            .push(sql!("ORDER BY n.updated DESC, n.id"))
            .build();
        let forge = &self.state.forge;
        let Page { items, total } = forge.db.fetch_page::<Notification>(query, slice).await?;
        let keys: Vec<_> = items.iter().map(|it| it.repository_id).collect();
        let repositories = forge.repositories.visible(self.viewer, &keys).await?;
        let repositories: HashMap<_, _> = repositories.into_iter().map(|it| (it.key, it)).collect();
        let with_repository = |it: Notification| {
            let repository = repositories.get(&it.repository_id)?.clone();
            Some((it, repository))
        };
        let items = items.into_iter().filter_map(with_repository).collect();
        Ok(Page { items, total })
    }

    pub(crate) async fn get(&self, id: i64) -> Result<Option<(Notification, Repository)>, DbError> {
        let first = Slice {
            limit: 2,
            offset: 0,
        };
        Ok(self.list(&Filter::id(id), first).await?.items.pop())
    }

    pub(crate) async fn count(&self, filter: &Filter) -> Result<u64, DbError> {
        let query = self.select("count(*)", filter).build();
        self.state.forge.db.fetch_one(query).await
    }

    /// Counts the notifications of each reason that match the rest of a filter.
    pub(crate) async fn count_by_reason(
        &self,
        filter: &Filter,
    ) -> Result<Vec<(Reason, u64)>, DbError> {
        let rest = Filter {
            reason: None,
            ..filter.clone()
        };
        let mut query = self.select("n.reason, count(*)", &rest);
        query.push(sql!("GROUP BY n.reason ORDER BY n.reason DESC"));
        self.state.forge.db.fetch_all(query.build()).await
    }

    /// Like [`Self::count_by_reason`], for the full names of the repositories with the most.
    pub(crate) async fn count_by_repository(
        &self,
        filter: &Filter,
    ) -> Result<Vec<(String, u64)>, DbError> {
        let rest = Filter {
            repository: None,
            ..filter.clone()
        };
        let columns = "(SELECT o.name || '/' || x.name FROM repositories x JOIN users o ON o.id = x.owner_id \
             WHERE x.id = n.repository_id) AS repository_name, count(*) AS total";
        let mut query = self.select(columns, &rest);
        let order = "GROUP BY n.repository_id ORDER BY total DESC, repository_name LIMIT $1";
        query.push(sql!(order, FILTER_REPOSITORIES));
        self.state.forge.db.fetch_all(query.build()).await
    }

    /// Gives notifications a status, in batches. It writes nothing if none would change.
    pub(crate) async fn mark(&self, filter: &Filter, status: Status) -> Result<(), DbError> {
        let db = &self.state.forge.db;
        let mut next = self.select("n.id", filter);
        next.push(sql!("AND n.status <> $1 LIMIT $2", status, BATCH));
        loop {
            let ids: Vec<i64> = db.fetch_all(next.build()).await?;
            if !ids.is_empty() {
                let mut update =
                    SqlBuilder::new(sql!("UPDATE notifications SET status = $1", status));
                let mut batch = Batch::new();
                batch.push(update.push_in("WHERE id", &ids).build());
                Topic::Inbox(self.account).touch(db, &mut batch);
                db.execute(batch).await?;
            }
            if (ids.len() as u64) < BATCH {
                return Ok(());
            }
        }
    }
}
