//! The job that publishes a review, and the commit status of a blocking one.

use domain::Repository;
use domain::statuses::{NewStatus, SetStatusError, StatusState};
use platform_jobs::{JobError, Progress};
use review_findings::{FindingsChanged, Scope};
use review_pulls::{By, Pull};
use scan_core::Level;

use crate::analyze::Publish;
use crate::limits::PULLS_PER_HEAD;
use crate::review::Overview;
use crate::{Analyzer, BOT_ACCOUNT, Status};

const CONTEXT: &str = "devflow/code-review";

/// Returns the status that a review calls for, if it blocks.
fn verdict(overview: &Overview) -> Option<(StatusState, String)> {
    let (settings, open) = (&overview.row.settings, &overview.open);
    let failed = overview
        .parts
        .iter()
        .find(|part| part.status == Status::Failed);
    let error = overview.row.config_error.as_ref();
    Some(match failed {
        _ if !settings.blocking || !settings.enabled => return None,
        _ if overview.status().is_pending() => {
            (StatusState::Pending, "The review is running".to_owned())
        }
        _ if error.is_some_and(|it| !it.is_repaired) => (
            StatusState::Failure,
            "The base branch's code-review.yml has an error".to_owned(),
        ),
        _ if open.iter().any(|it| it.1 == Level::Error) || overview.has_blocking_files() => {
            (StatusState::Failure, overview.headline())
        }
        Some(part) => (
            StatusState::Failure,
            format!("The {} scan failed", part.name),
        ),
        None if overview.status() == Status::Partial && overview.unchecked_count() == 0 => (
            StatusState::Success,
            format!("{}; partly checked", overview.headline()),
        ),
        None => (StatusState::Success, overview.headline()),
    })
}

impl Analyzer {
    pub(crate) async fn findings_changed(
        self,
        event: FindingsChanged,
    ) -> Result<Progress, JobError> {
        if let Scope::Pull(number) = event.scope {
            self.enqueue(Publish(event.repository, number)).await?;
            if self.model.get().is_some() {
                self.enqueue(crate::analyze::RunModel(event.repository, number))
                    .await?;
            }
        }
        Ok(Progress::Done)
    }

    pub(crate) async fn publish(self, Publish(key, number): Publish) -> Result<Progress, JobError> {
        let loaded = self.load(key, number).await?;
        if let Some((repository, pull)) = loaded.filter(|it| it.0.archived.is_none()) {
            let overview = Box::pin(self.overview(&repository, &pull)).await?;
            Box::pin(self.set_status(&repository, &pull, &overview)).await?;
            if pull.is_open() {
                Box::pin(self.comment(&repository, &pull, &overview)).await?;
                Box::pin(self.post_summary(&repository, &pull, &overview)).await?;
            }
        }
        Ok(Progress::Done)
    }

    /// Sets the status of a head. It is the worst verdict of all open pull requests with that head, so that
    /// one into another branch cannot lift it.
    async fn set_status(
        &self,
        repository: &Repository,
        pull: &Pull,
        own: &Overview,
    ) -> Result<(), JobError> {
        let (key, head, statuses) = (repository.key, pull.head(), &self.state().forge.statuses);
        let latest = statuses.latest(key, &head).await?;
        let latest = latest.iter().find(|status| status.has_context(CONTEXT));
        let own = verdict(own).filter(|_| pull.is_open());
        if own.is_none() && latest.is_none_or(|it| it.creator_id != Some(BOT_ACCOUNT)) {
            return Ok(());
        }
        let mut verdicts = Vec::from_iter(own.map(|it| (it, pull)));
        let all = self
            .reviews
            .pulls
            .open_pulls(key, By::Commit(head), 0, PULLS_PER_HEAD)
            .await?;
        for other in all.iter().filter(|it| it.number() != pull.number()) {
            let overview = Box::pin(self.overview(repository, other)).await?;
            verdicts.extend(verdict(&overview).map(|it| (it, other)));
        }
        if all.len() == PULLS_PER_HEAD as usize {
            let reason = "Too many open pull requests have this commit".to_owned();
            verdicts.push(((StatusState::Failure, reason), pull));
        }
        verdicts
            .sort_by_key(|((state, _), it)| (state.has_failed(), !state.has_passed(), it.number()));
        let ((state, description), pull) = match verdicts.pop() {
            Some(worst) => worst,
            None if pull.is_open() => (
                (
                    StatusState::Skipped,
                    "The review no longer blocks".to_owned(),
                ),
                pull,
            ),
            None => return Ok(()),
        };
        if latest.is_some_and(|it| it.state == state && it.description == description) {
            return Ok(());
        }
        self.create_bot().await?;
        let status = NewStatus {
            context: CONTEXT,
            state,
            description: &description,
            target_url: &self.tab_url(repository, pull),
            creator: Some(BOT_ACCOUNT),
        };
        match statuses.set(key, &head, status).await {
            Err(SetStatusError::Db(error)) => return Err(error.into()),
            Err(error) => {
                tracing::warn!(repo.key = %key, %error, "the status of a review was refused")
            }
            Ok(_) => {}
        }
        Ok(())
    }

    pub(crate) fn tab_url(&self, repository: &Repository, pull: &Pull) -> String {
        format!(
            "{}{}/review",
            self.state().base_url().as_str(),
            pull.path(repository)
        )
    }
}
