//! The bot and its pull requests.

use domain::permissions::{AccessLevel, Rights};
use domain::tokens::JobGrant;
use domain::{Accounts, Repository, Unit, User, Viewer, audit};
use frontend_core::api::ApiError;
use platform_db::sql;
use review_pulls::{NewPull, PATCH_BOT, Pull, PullEdit};
use serde::{Deserialize, Serialize};
use tracker_core::{LabelKey, MissingLabels, NewIssue, State};

use crate::job_api::Caller;
use crate::{Proposals, Result};

pub(crate) const BOT_NAME: &str = "devflow[bot]";
/// The most pull requests of an order that are remembered.
const KNOWN: u32 = 500;

/// An unmerged pull request of the bot.
#[derive(Serialize, Deserialize)]
pub(crate) struct Known {
    number: u64,
    branch: String,
    title: String,
    is_open: bool,
}

impl Proposals {
    pub(crate) fn bot_user(&self) -> User {
        User::new(PATCH_BOT, BOT_NAME.to_owned(), self.engine.db.now())
    }

    /// Returns the bot, which may read one repository's code and write its issues and pull requests.
    pub(crate) async fn bot(&self, repository: &Repository) -> Result<Viewer> {
        let (db, mut user) = (&self.engine.db, self.bot_user());
        db.execute(Accounts::create_bot(
            PATCH_BOT,
            BOT_NAME,
            "Patches from CI",
            db.now(),
        ))
        .await?;
        let write = |unit| Rights::of_unit(unit, AccessLevel::Write);
        let rights = Rights::of_unit(Unit::Code, AccessLevel::Read)
            | write(Unit::Pulls)
            | write(Unit::Issues);
        (user.job, user.is_restricted) = (
            Some(JobGrant {
                rights,
                ..JobGrant::new(repository, &[])
            }),
            true,
        );
        Ok(Viewer::with_password(user))
    }
}

impl Caller {
    /// Lists the unmerged pull requests of the order's branches, the open ones first.
    pub(crate) async fn known(&self) -> Result<Vec<Known>> {
        let (branch, select) = (
            &self.order.branch,
            "SELECT p.number, p.head_branch AS branch, i.title, 1 - i.is_closed AS is_open \
            FROM issues i CROSS JOIN pulls p WHERE i.author_id = $1 AND i.is_pull = 1 AND i.repository_id = $2 AND i.merged IS NULL \
            AND p.issue_id = i.id AND p.head_branch LIKE $3 ORDER BY i.is_closed, p.number DESC LIMIT $4",
        );
        let pattern = if branch.ends_with('/') {
            format!("{branch}%")
        } else {
            branch.clone()
        };
        Ok(self
            .module
            .engine
            .db
            .fetch_all(sql!(select, PATCH_BOT, self.repository.key, pattern, KNOWN))
            .await?)
    }

    async fn open_pull(&self, known: &[Known]) -> Result<Option<Pull>> {
        let Some(open) = known
            .iter()
            .find(|it| it.is_open && it.branch == self.branch)
        else {
            return Ok(None);
        };
        Ok(self
            .module
            .reviews
            .pulls
            .find(&self.repository, open.number)
            .await?)
    }

    /// Returns the title and the description of the pull request.
    fn texts(&self, description: &str) -> (String, String) {
        let (repository, run) = (&self.repository, &self.run);
        let (title, body) = description.split_once('\n').unwrap_or((description, ""));
        let title = format!(
            "{:.200}",
            if title.is_empty() {
                &run.title
            } else {
                title.trim()
            }
        );
        let base = self.module.engine.state.base_url();
        let body = format!(
            "{}\n\n{:.30000}\n\n[A CI job](<{}/{}/{}>) made this change. Its workflows get no secrets and a read-only token.",
            self.order.reference,
            body.trim(),
            base.as_str(),
            repository.full_name(),
            run.page_path()
        );
        (title, body)
    }

    /// Opens or updates the pull request of a patch, and returns a sentence for the job's log.
    pub(crate) async fn propose(&self, description: &str, patch: Vec<u8>) -> Result<String> {
        let (pulls, repository, run, known) = (
            &self.module.reviews.pulls,
            &self.repository,
            &self.run,
            self.known().await?,
        );
        let (title, body) = self.texts(description);
        let base = self.module.engine.state.base_url();
        let people = Vec::from_iter(
            [Some(PATCH_BOT), run.actor_id, run.triggering_actor_id]
                .into_iter()
                .flatten(),
        );
        let (existing, is_added) = (
            self.open_pull(&known).await?,
            self.branch == run.head_branch,
        );
        match &existing {
            Some(pull) => pulls.add_initiators(pull, &people).await?,
            None if is_added => return Err(ApiError::invalid("the pull request is closed")),
            None if known.iter().filter(|it| it.is_open).count() >= self.order.limit => {
                return Ok(
                    "It waits, because the limit of open pull requests is reached.".to_owned(),
                );
            }
            None => {}
        }
        match self.commit(&title, patch).await? {
            true => {}
            false if self.order.branch.ends_with('/') => {
                return Ok("The branch has other commits, and stays as it is.".to_owned());
            }
            false => return Err(ApiError::invalid("the branch has new commits; ask again")),
        }
        let bot = self.module.bot(repository).await?;
        let pull = match existing {
            Some(pull) if is_added => pull,
            Some(pull) => {
                let mut edit = PullEdit::default();
                (edit.issue.title, edit.issue.body) = (Some(title), Some(body));
                pulls.edit(&bot, repository, pull, edit).await?
            }
            None => {
                let pull = self.open(&bot, title, body).await?;
                pulls.add_initiators(&pull, &people).await?;
                pull
            }
        };
        Ok(format!(
            "Proposed in {}{}\n",
            base.as_str(),
            pull.path(repository)
        ))
    }

    async fn open(&self, bot: &Viewer, title: String, body: String) -> Result<Pull> {
        let label_keys = self
            .order
            .labels
            .iter()
            .cloned()
            .map(LabelKey::Name)
            .collect();
        let issue = NewIssue {
            title,
            body,
            label_keys,
            missing_labels: MissingLabels::Create,
            ..NewIssue::default()
        };
        let new = NewPull {
            issue,
            base: self.run.head_branch.clone(),
            head: self.branch.clone(),
            ..NewPull::default()
        };
        let (db, pull) = (
            &self.module.engine.db,
            self.module
                .reviews
                .pulls
                .create(bot, &self.repository, new)
                .await?,
        );
        let event = audit::Event::for_repository("proposal.open", &self.repository);
        db.execute(
            event
                .detail("pull", pull.number())
                .detail("run", self.run.id)
                .statement(db),
        )
        .await?;
        Ok(pull)
    }

    /// Closes an update that is no longer needed. Its title changes, so that it does not count as declined.
    pub(crate) async fn withdraw(&self) -> Result<&'static str> {
        let Some((pull, (writer, deletion))) = self
            .open_pull(&self.known().await?)
            .await?
            .zip(self.deletion().await?)
        else {
            return Ok("It stays as it is.");
        };
        let (bot, mut edit) = (
            self.module.bot(&self.repository).await?,
            PullEdit::default(),
        );
        (edit.issue.state, edit.issue.title) = (
            Some(State::Closed),
            Some(format!("{:.200} (no longer needed)", pull.issue.title)),
        );
        self.module
            .reviews
            .pulls
            .edit(&bot, &self.repository, pull, edit)
            .await?;
        writer.write(move |_| Ok(deletion.clone())).await?;
        Ok("It is no longer needed, and was closed.")
    }
}
