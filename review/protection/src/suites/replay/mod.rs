//! Evaluating a ruleset that is not saved against the last pushes of the ref history.
//!
//! Each push is evaluated against the refs as they were before it, and with today's rights, keys and default branch.

mod api;
mod history;
mod report;
mod view;

use std::collections::HashMap;
use std::sync::Arc;

use domain::repositories::{Filter, Sort};
use domain::{AccountId, Action, DbError, Repository, RepositoryKey, Slice, Unit, Viewer};
use frontend_core::AppState;
use frontend_ref_history::{Entry, Kind};
use git_store::PushOrigin;
use platform_db::ReadPoint;

pub(crate) use self::api::api_routes;
use self::history::{Timeline, command};
pub(crate) use self::report::Replay;
pub(crate) use self::view::replay_result;
use super::limits::{
    REPLAY_TIME, REPLAYED_REPOSITORIES, REPLAYED_UPDATES, REPOSITORIES_PER_SCAN,
    SCANNED_REPOSITORIES,
};
use crate::edit::Editor;
use crate::store::Purpose;
use crate::{Attempt, Enforcement, Evaluator, ProtectionError, Ruleset};

impl Editor {
    /// Evaluates a ruleset of this holder, as if it were active, against the last pushes to the repositories that it selects
    /// and whose code the viewer may read. It writes nothing.
    #[boxed::future]
    pub(crate) async fn replay(
        &self,
        state: &AppState,
        mut draft: Ruleset,
    ) -> Result<Replay, ProtectionError> {
        draft.enforcement = Enforcement::Active;
        let mut run = Run {
            state,
            report: Replay::new(&draft),
            draft: [Arc::new(draft)],
            actors: HashMap::new(),
        };
        let has_timed_out = tokio::select! {
            result = run.replay_all(self) => result.map(|()| false)?,
            () = state.runtime.clock.sleep(REPLAY_TIME) => true,
        };
        run.report.has_timed_out = has_timed_out;
        Ok(run.report)
    }

    /// Returns the most recently pushed of the repositories that a ruleset selects, and whose code the viewer may read.
    #[boxed::future]
    async fn selected_repositories(
        &self,
        draft: &[Arc<Ruleset>],
    ) -> Result<Vec<Repository>, DbError> {
        let filter = Filter {
            owner: self.scope.owner().map(|it| it.id),
            is_mirror: Some(false),
            sort: Sort::Pushed,
            descending: true,
            ..Filter::default()
        };
        let (mut selected, limit) = (Vec::new(), REPOSITORIES_PER_SCAN);
        for offset in (0..SCANNED_REPOSITORIES).step_by(limit as usize) {
            let (repositories, slice) = (&self.store.repositories, Slice { limit, offset });
            let mut page = match self.scope.repository() {
                Some(own) => vec![own.clone()],
                None => {
                    repositories
                        .list_uncounted(&self.viewer, &filter, slice)
                        .await?
                }
            };
            let is_last = page.len() < limit as usize;
            page.retain(|it| it.allows(&self.viewer, Action::Read, Unit::Code));
            let borrowed = Vec::from_iter(&page);
            let applying = self
                .store
                .select(draft, &borrowed, Purpose::Enforce)
                .await?;
            let pairs = page.into_iter().zip(applying);
            selected.extend(pairs.filter(|it| !it.1.is_empty()).map(|it| it.0));
            if is_last || selected.len() >= REPLAYED_REPOSITORIES {
                break;
            }
        }
        selected.truncate(REPLAYED_REPOSITORIES);
        Ok(selected)
    }
}

/// A pusher, with the repository as it was loaded for them.
type Pusher = Arc<(Viewer, Repository)>;

/// The state of one replay.
struct Run<'a> {
    state: &'a AppState,
    draft: [Arc<Ruleset>; 1],
    report: Replay,
    actors: HashMap<(RepositoryKey, Option<AccountId>), Pusher>,
}

impl Run<'_> {
    /// Replays the pushes of all repositories together, newest first.
    #[boxed::future]
    async fn replay_all(&mut self, editor: &Editor) -> Result<(), ProtectionError> {
        let mut timelines = Vec::new();
        for repository in editor.selected_repositories(&self.draft).await? {
            let timeline = Timeline::load(self.state, repository).await?;
            self.report.repository_count += 1;
            self.report.skipped_count += timeline.skipped;
            timelines.push(timeline);
        }
        while self.report.update_count < REPLAYED_UPDATES {
            let Some(timeline) = timelines.iter_mut().max_by_key(|it| it.newest()) else {
                break;
            };
            let Some(entries) = timeline.rewind() else {
                break;
            };
            self.replay_push(timeline, &entries).await?;
        }
        Ok(())
    }

    /// Evaluates the push that the timeline has just undone.
    #[boxed::future]
    async fn replay_push(&mut self, timeline: &Timeline, entries: &[Entry]) -> Result<(), DbError> {
        let covered = Vec::from_iter(
            entries
                .iter()
                .filter(|it| timeline.covers(&self.draft[0], it)),
        );
        let Some(first) = covered.first() else {
            return Ok(());
        };
        let acting = self.act_as(first.actor_id, &timeline.repository).await?;
        let (actor, repository) = &*acting;
        let updates = Vec::from_iter(entries.iter().filter_map(|it| command(repository, it)));
        let history = timeline.history();
        let attempt = Attempt {
            actor,
            origin: match first.kind {
                Kind::Merge => PushOrigin::Merge,
                _ => PushOrigin::Client,
            },
            repository,
            updates: &updates,
            history: &history,
        };
        let evaluator = Evaluator::new(self.state, attempt);
        for entry in covered
            .into_iter()
            .take(REPLAYED_UPDATES - self.report.update_count)
        {
            let Some(update) = command(repository, entry) else {
                self.report.skipped_count += 1;
                continue;
            };
            match evaluator.evaluate(&self.draft, &update).await {
                Ok(evaluations) => self.report.add(repository, (entry, &update), evaluations),
                Err(error) => {
                    tracing::debug!(%error, "cannot replay a ref update");
                    self.report.skipped_count += 1;
                }
            }
        }
        Ok(())
    }

    /// Returns a pusher with the rights of its account. One without an account gets no exemption.
    #[boxed::future]
    async fn act_as(
        &mut self,
        account: Option<AccountId>,
        repository: &Repository,
    ) -> Result<Arc<(Viewer, Repository)>, DbError> {
        if let Some(known) = self.actors.get(&(repository.key, account)) {
            return Ok(Arc::clone(known));
        }
        let forge = &self.state.forge;
        let user = match account {
            Some(id) => forge.accounts.by_id(id, ReadPoint::Linearizable).await?,
            None => None,
        };
        let viewer = user.map_or(Viewer::Anonymous, Viewer::with_password);
        let granted = forge
            .repositories
            .by_key_as(&viewer, repository.key)
            .await?;
        let acting = Arc::new((viewer, granted.unwrap_or_else(|| repository.clone())));
        self.actors
            .insert((repository.key, account), Arc::clone(&acting));
        Ok(acting)
    }
}
