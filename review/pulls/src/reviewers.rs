//! Requests for reviews.

use std::collections::HashSet;

use domain::permissions::{AccessLevel, Rights, privileged_user};
use domain::{AccountId, Action, DbError, Page, Repository, Slice, TeamId, Unit, User, Viewer};
use platform_db::{Batch, SqlBuilder, sql};
use tracker_core::{Change, Kind, Reviewer, authorize_participant};

use crate::edit::authorize_triage;
use crate::error::Result;
use crate::limits::REVIEWERS;
use crate::{Pull, PullError, Pulls};

/// Returns the right to read pull requests.
fn read_pulls() -> Rights {
    Rights::of_unit(Unit::Pulls, AccessLevel::Read)
}

/// Returns whether the viewer may know the teams of the repository's organization.
pub(crate) fn sees_teams(viewer: &Viewer, repository: &Repository) -> bool {
    if viewer.is_app_without_teams() {
        return false;
    }
    privileged_user(viewer).is_some_and(|user| repository.rights_of(user).contains(Rights::MEMBER))
}

impl Pulls {
    /// Lists the users who were granted access to the pull requests, and can be asked for a review.
    #[boxed::future]
    pub async fn reviewer_candidates(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        slice: Slice,
    ) -> Result<Page<User>> {
        tracker_core::authorize(viewer, repository, Kind::Pull, Action::Read)?;
        // A repository's read-only users are not shown to outsiders.
        let rights = match repository.allows(viewer, Action::Write, Unit::Pulls)
            || sees_teams(viewer, repository)
        {
            true => read_pulls(),
            false => Rights::to_write(Unit::Pulls),
        };
        Ok(self
            .state()
            .forge
            .repositories
            .granted_users(repository, rights, slice)
            .await?)
    }

    /// Lists the users and teams whose review is awaited.
    #[boxed::future]
    pub async fn requested(&self, pull: &Pull) -> Result<Vec<Reviewer>, DbError> {
        let requests = self.tracker.review_requests(&[pull.issue.id]).await?;
        Ok(requests.into_iter().map(|(_, reviewer)| reviewer).collect())
    }

    /// Requests reviews from users and teams, by name. Returns all of them, also those that were
    /// requested already.
    #[boxed::future]
    pub async fn request_reviews(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        users: &[String],
        teams: &[String],
    ) -> Result<Vec<Reviewer>> {
        self.exchange_requests(viewer, repository, pull, [users, teams], &[])
            .await
    }

    /// Requests some reviews and withdraws other requests, all or nothing. Each side names users and teams.
    #[boxed::future]
    pub async fn change_reviewers(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        added: [&[String]; 2],
        removed: [&[String]; 2],
    ) -> Result<()> {
        authorize_triage(viewer, repository, pull)?;
        let removed = self.find_removed(viewer, repository, removed).await?;
        self.exchange_requests(viewer, repository, pull, added, &removed)
            .await
            .map(drop)
    }

    async fn exchange_requests(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        [users, teams]: [&[String]; 2],
        removed: &[Reviewer],
    ) -> Result<Vec<Reviewer>> {
        let actor = authorize_triage(viewer, repository, pull)?;
        if !pull.is_open() {
            return Err(PullError::invalid(
                "reviewers",
                "the pull request is closed",
            ));
        }
        let reviewers = self
            .find_reviewers(viewer, repository, pull, users, teams)
            .await?;
        self.set_requests(pull, actor, &reviewers, removed).await?;
        Ok(reviewers)
    }

    /// Withdraws requests for reviews. A requested user may withdraw their own.
    #[boxed::future]
    pub async fn remove_review_requests(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        users: &[String],
        teams: &[String],
    ) -> Result<()> {
        let actor = authorize_participant(viewer, repository, Kind::Pull)?;
        let is_own = |name: &String| {
            viewer
                .user()
                .is_some_and(|user| user.name.eq_ignore_ascii_case(name))
        };
        if users.is_empty() || !users.iter().all(is_own) || !teams.is_empty() {
            authorize_triage(viewer, repository, pull)?;
        }
        let removed = self
            .find_removed(viewer, repository, [users, teams])
            .await?;
        self.set_requests(pull, actor, &[], &removed).await
    }

    /// Finds the users and teams whose requests are withdrawn. They need no access.
    async fn find_removed(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        [users, teams]: [&[String]; 2],
    ) -> Result<Vec<Reviewer>> {
        check_count(users, teams)?;
        let (forge, mut reviewers) = (&self.state().forge, Vec::new());
        for name in users {
            let user = forge.accounts.by_name_even_disabled(name).await?;
            reviewers.extend(user.map(|user| Reviewer::User(user.id)));
        }
        for name in teams.iter().filter(|_| sees_teams(viewer, repository)) {
            let team = forge
                .organizations
                .team_by_name_as(viewer, repository.owner.id, name)
                .await?;
            reviewers.extend(team.map(|team| Reviewer::Team(team.id)));
        }
        if reviewers.len() < users.len() + teams.len() {
            return Err(PullError::invalid(
                "reviewers",
                "not all of these users and teams exist",
            ));
        }
        Ok(reviewers)
    }

    /// Requests reviews by id. With `replaces`, also withdraws the other requests that the viewer sees.
    #[boxed::future]
    pub async fn set_reviewers(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        wanted: &[Reviewer],
        replaces: bool,
    ) -> Result<()> {
        let actor = authorize_triage(viewer, repository, pull)?;
        let mut requested = self.requested(pull).await?;
        requested.retain(|it| matches!(it, Reviewer::User(_)) || sees_teams(viewer, repository));
        let (mut users, mut team_ids) = (Vec::new(), Vec::new());
        for reviewer in wanted {
            match reviewer {
                _ if requested.contains(reviewer) => {}
                Reviewer::User(id) => users.push(*id),
                Reviewer::Team(id) => team_ids.push(*id),
            }
        }
        // The message has no name, because the viewer may not know whose id it is.
        let unfit = || {
            PullError::invalid(
                "reviewers",
                "reviewers must have access to the repository, and cannot be the author",
            )
        };
        let accounts = self.tracker.accounts(users.clone()).await?;
        let users = Vec::from_iter(users.into_iter().map(|id| accounts.get(id).name));
        let teams = self.visible_teams(viewer, repository, &team_ids).await?;
        if !team_ids
            .iter()
            .all(|id| teams.iter().any(|team| team.id == *id))
        {
            return Err(unfit());
        }
        let teams = Vec::from_iter(teams.into_iter().map(|team| team.settings.name));
        check_count(&users, &teams)?;
        requested.retain(|it| replaces && !wanted.contains(it));
        if users.is_empty() && teams.is_empty() {
            return self.set_requests(pull, actor, &[], &requested).await;
        }
        match self
            .exchange_requests(viewer, repository, pull, [&users, &teams], &requested)
            .await
        {
            Err(error) if pull.is_open() && error.field() == Some("reviewers") => Err(unfit()),
            result => result.map(drop),
        }
    }

    async fn set_requests(
        &self,
        pull: &Pull,
        actor: AccountId,
        added: &[Reviewer],
        removed: &[Reviewer],
    ) -> Result<()> {
        let (requested, mut batch) = (self.requested(pull).await?, Batch::new());
        let mut seen = HashSet::new();
        for &reviewer in added.iter().chain(removed) {
            let is_wanted = added.contains(&reviewer);
            if requested.contains(&reviewer) != is_wanted && seen.insert(reviewer) {
                let change = match is_wanted {
                    true => Change::ReviewRequested { reviewer },
                    false => Change::ReviewRequestRemoved { reviewer },
                };
                self.tracker
                    .record(&mut batch, &pull.issue, actor, change)?;
            }
        }
        if batch.is_empty() {
            return Ok(());
        }
        match self.db().execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Err(PullError::CHANGED),
            result => Ok(result.map(drop)?),
        }
    }

    /// Resolves the names of users and teams that the viewer may ask for a review.
    pub(crate) async fn find_reviewers(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        users: &[String],
        teams: &[String],
    ) -> Result<Vec<Reviewer>> {
        check_count(users, teams)?;
        let mut found = Vec::new();
        for name in users {
            let Some(user) = self.find_reviewer(viewer, repository, name.trim()).await? else {
                let message = format!("{name:?} is not a user who can review in this repository");
                return Err(PullError::invalid("reviewers", message));
            };
            if user == pull.issue.author_id {
                return Err(PullError::invalid(
                    "reviewers",
                    "the author cannot be a reviewer",
                ));
            }
            found.push(Reviewer::User(user));
        }
        for name in teams {
            let select = teams_with(repository, read_pulls())
                .push(sql!("AND"))
                .push(domain::permissions::visible_teams(viewer))
                .push(sql!(
                    "AND t.name_key = $1",
                    name.trim().to_ascii_lowercase()
                ))
                .build();
            let team = match sees_teams(viewer, repository) && !name.contains('\0') {
                true => self.db().fetch_optional::<TeamId>(select).await?,
                false => None,
            };
            let message = || format!("{name:?} is not a team with access to this repository");
            let team = team.ok_or_else(|| PullError::invalid("team_reviewers", message()))?;
            found.push(Reviewer::Team(team));
        }
        let mut seen = HashSet::new();
        found.retain(|reviewer| seen.insert(*reviewer));
        Ok(found)
    }

    /// Anyone may ask a writer. Writers may ask any reader whom they can see.
    async fn find_reviewer(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        name: &str,
    ) -> Result<Option<AccountId>, DbError> {
        let forge = &self.state().forge;
        let Some(user) = forge.accounts.by_name(name).await? else {
            return Ok(None);
        };
        let blocks = sql!(
            "SELECT target_id FROM blocks WHERE account_id = $1 AND target_id = $2",
            user.id,
            viewer.account()
        );
        let is_allowed = self.db().fetch_optional::<i64>(blocks).await?.is_none()
            && (self
                .tracker
                .is_assignable(repository, Kind::Pull, user.id)
                .await?
                || (repository.allows(viewer, Action::Write, Unit::Pulls)
                    && forge.accounts.find_visible(viewer, name).await?.is_some()
                    && !self
                        .tracker
                        .readers_among(repository, Kind::Pull, &[user.id])
                        .await?
                        .is_empty()));
        Ok(is_allowed.then_some(user.id))
    }
}

/// Returns a query for the ids of the teams `t` that have or inherit any of `rights`.
pub(crate) fn teams_with(repository: &Repository, rights: Rights) -> SqlBuilder {
    let own = domain::organizations::team_rights("g");
    let select = format!(
        "SELECT t.id FROM teams t WHERE t.organization_id = $1 AND EXISTS \
        (SELECT 1 FROM teams g WHERE g.organization_id = $1 AND (COALESCE((SELECT o.rights FROM team_repositories o \
         WHERE o.team_id = g.id AND o.repository_id = $2), {own}) & $3) <> 0 \
        AND (g.id = t.id OR g.id IN (SELECT a.ancestor_id FROM team_ancestors a WHERE a.team_id = t.id)) \
        AND (g.all_repositories = 1 OR g.id IN \
        (SELECT r.team_id FROM team_repositories r WHERE r.repository_id = $2)))"
    );
    SqlBuilder::new(sql!(select, repository.owner.id, repository.key, rights))
}

fn check_count(users: &[String], teams: &[String]) -> Result<()> {
    match users.len() + teams.len() <= REVIEWERS {
        true => Ok(()),
        false => Err(PullError::invalid(
            "reviewers",
            format!("name at most {REVIEWERS} reviewers at once"),
        )),
    }
}
