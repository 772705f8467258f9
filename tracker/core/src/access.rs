//! Permissions on issues and pull requests.

use domain::accounts::Visibility;
use domain::permissions::{
    ACCESS_IN_EFFECT, AccessLevel, Reason, Rights, authorize_unit, listed_owners,
    readable_repositories,
};
use domain::repositories::RepositoryVisibility;
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Access, AccountId, Action, DbError, Repository, Unit, Viewer};
use platform_db::{Statement, sql};

use crate::error::Result;
use crate::query::{concat, exists};
use crate::{Issue, Kind, Post, Tracker, TrackerError};

const NOT_PERMITTED: TrackerError = TrackerError::Forbidden(Reason::NotPermitted);

/// Turns a decision into its error.
pub(crate) fn require(access: Access) -> Result<()> {
    match access {
        Access::Granted => Ok(()),
        Access::Hidden => Err(TrackerError::NotFound),
        Access::SignIn => Err(TrackerError::SignIn),
        Access::Forbidden(reason) => Err(TrackerError::Forbidden(reason)),
    }
}

/// Returns whether the credentials cover a unit. As in Gitea, the scope `issue` also covers the
/// conversation of a pull request.
pub(crate) fn has_scope(viewer: &Viewer, unit: Unit, level: Level) -> bool {
    match viewer {
        Viewer::Anonymous => true,
        Viewer::DeployKey(_) => false,
        Viewer::SignedIn(someone) => {
            someone.scopes.has(level, TokenPermission::of_unit(unit))
                || (unit == Unit::Pulls && someone.scopes.include(level, Category::Issue))
        }
    }
}

fn require_unarchived(repository: &Repository) -> Result<()> {
    match repository.archived {
        Some(_) => Err(TrackerError::Forbidden(Reason::Archived)),
        None => Ok(()),
    }
}

/// Checks that the viewer may perform an action on a repository's issues or pull requests.
pub fn authorize(
    viewer: &Viewer,
    repository: &Repository,
    kind: Kind,
    action: Action,
) -> Result<()> {
    match authorize_unit(viewer, action, Some(kind.unit()), Some(repository)) {
        Access::Forbidden(
            Reason::Scope { level, .. }
            | Reason::Permission {
                level,
                permission: TokenPermission::PullRequests,
            },
        ) if has_scope(viewer, kind.unit(), level) => {}
        access => require(access)?,
    }
    match action {
        Action::Read => Ok(()),
        _ => require_unarchived(repository),
    }
}

/// Like [`authorize`], for what both kinds share, such as labels and milestones.
pub fn authorize_any(viewer: &Viewer, repository: &Repository, action: Action) -> Result<()> {
    either_kind(|kind| authorize(viewer, repository, kind, action))
}

/// Succeeds if a check succeeds for one kind.
pub(crate) fn either_kind<T>(check: impl Fn(Kind) -> Result<T>) -> Result<T> {
    match check(Kind::Issue) {
        Err(TrackerError::NotFound) => check(Kind::Pull),
        Err(error) => check(Kind::Pull).or(Err(error)),
        granted => granted,
    }
}

/// Checks that the viewer may open issues, comment and react, and returns the account.
pub fn authorize_participant(
    viewer: &Viewer,
    repository: &Repository,
    kind: Kind,
) -> Result<AccountId> {
    let account = authorize_account(viewer, repository, kind)?;
    require_unarchived(repository)?;
    Ok(account)
}

/// Like [`authorize_participant`], also in an archived repository.
pub(crate) fn authorize_account(
    viewer: &Viewer,
    repository: &Repository,
    kind: Kind,
) -> Result<AccountId> {
    let (level, category) = (Level::Write, kind.unit().category());
    let permission = TokenPermission::of_unit(kind.unit());
    let is_readable = authorize(viewer, repository, kind, Action::Read);
    if !matches!(is_readable, Err(TrackerError::NotFound)) && !has_scope(viewer, kind.unit(), level)
    {
        let reason = viewer
            .signed_in()
            .and_then(|it| it.scopes.lack(level, permission));
        return Err(TrackerError::Forbidden(
            reason.unwrap_or(Reason::Scope { level, category }),
        ));
    }

    let lacks_permission = TrackerError::Forbidden(Reason::JobPermission { permission, level });
    if let Err(TrackerError::Forbidden(Reason::JobPermission { .. })) = is_readable {
        return Err(lacks_permission);
    }
    is_readable?;
    let user = viewer.user().ok_or(TrackerError::SignIn)?;
    domain::read_only::note_owner(repository.owner.id.0);
    if let Some(address) = viewer.refused_address(repository.owner.id) {
        return Err(TrackerError::Forbidden(Reason::Address(address)));
    }
    // People take part wherever they can read, but a job only where it may write.
    match user.job {
        None if !repository.is_chosen_by(user) => {
            Err(TrackerError::Forbidden(Reason::ChosenRepositories))
        }
        Some(job) if job.repository != repository.key => Err(NOT_PERMITTED),
        Some(job) if job.level_on(repository.key, kind.unit()) < AccessLevel::Write => {
            Err(lacks_permission)
        }
        _ => Ok(user.id),
    }
}

/// Returns whether the viewer may know the teams of the repository's owner.
pub(crate) fn sees_teams(viewer: &Viewer, repository: &Repository) -> bool {
    if viewer.is_app_without_teams() {
        return false;
    }
    let user = domain::permissions::privileged_user(viewer);
    user.is_some_and(|user| repository.rights_of(user).contains(Rights::MEMBER))
}

/// Returns whether the viewer owns the repository or was granted access. Only they may learn who can
/// be assigned, which reveals concealed members and private accounts.
pub fn is_insider(viewer: &Viewer, repository: &Repository) -> bool {
    domain::permissions::privileged_user(viewer).is_some_and(|user| {
        (repository.is_chosen_by(user)
            && repository.grant.rights_of(user.id).level() > AccessLevel::None)
            || repository.rights_of(user).contains(Rights::OWN)
    })
}

pub(crate) fn may_triage(viewer: &Viewer, repository: &Repository, kind: Kind) -> bool {
    authorize(viewer, repository, kind, Action::Triage).is_ok()
}

pub(crate) fn is_writer(viewer: &Viewer, repository: &Repository, kind: Kind) -> bool {
    authorize(viewer, repository, kind, Action::Write).is_ok()
}

/// A viewer's permissions on an issue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IssuePermissions {
    /// Comment and react, unless blocked.
    pub comment: bool,
    /// Edit its title and body, close it and reopen it.
    pub edit: bool,
    /// Change everything else.
    pub manage: bool,
    /// Delete it.
    pub delete: bool,
    /// Whether the viewer may label, assign, close and reopen it.
    pub triage: bool,
}

impl Issue {
    /// Checks that the viewer may close it or request reviews: as its author, or with the triage role.
    pub fn authorize_triage(&self, viewer: &Viewer, repository: &Repository) -> Result<AccountId> {
        match self.authorize(viewer, repository, Action::Triage) {
            Ok(()) => authorize_participant(viewer, repository, self.kind()),
            Err(_) => Post::body(self).authorize_edit(viewer, repository),
        }
    }

    /// Returns what the viewer may do with it.
    pub fn permissions(&self, viewer: &Viewer, repository: &Repository) -> IssuePermissions {
        IssuePermissions {
            comment: self.authorize_comment(viewer, repository).is_ok(),
            edit: Post::body(self).authorize_edit(viewer, repository).is_ok(),
            triage: self.authorize(viewer, repository, Action::Triage).is_ok(),
            manage: self.authorize(viewer, repository, Action::Write).is_ok(),
            delete: self
                .authorize(viewer, repository, Action::Administer)
                .is_ok(),
        }
    }

    /// Checks that it is in the repository, and that the viewer may perform the action on its kind.
    pub fn authorize(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        action: Action,
    ) -> Result<()> {
        if self.repository_id != repository.key {
            return Err(TrackerError::NotFound);
        }
        authorize(viewer, repository, self.kind(), action)
    }

    fn authorize_comment(&self, viewer: &Viewer, repository: &Repository) -> Result<AccountId> {
        let account = authorize_participant(viewer, repository, self.kind())?;
        self.authorize(viewer, repository, Action::Read)?;
        if self.is_locked() && !is_writer(viewer, repository, self.kind()) {
            return Err(TrackerError::Locked);
        }
        Ok(account)
    }
}

impl Post<'_> {
    pub(crate) fn authorize_read(self, viewer: &Viewer, repository: &Repository) -> Result<()> {
        if self.comment.is_some_and(|it| it.issue_id != self.issue.id) {
            return Err(TrackerError::NotFound);
        }
        self.issue.authorize(viewer, repository, Action::Read)
    }

    /// Checks that the viewer is a writer, or the author while the issue is unlocked. Returns the
    /// account.
    pub fn authorize_edit(self, viewer: &Viewer, repository: &Repository) -> Result<AccountId> {
        let account = self.issue.authorize_comment(viewer, repository)?;
        self.authorize_read(viewer, repository)?;
        let author = self.comment.map_or(self.issue.author_id, |it| it.author_id);
        let is_allowed = account == author || is_writer(viewer, repository, self.issue.kind());
        is_allowed.then_some(account).ok_or(NOT_PERMITTED)
    }
}

impl Tracker {
    /// Checks that the viewer may comment on an issue, minding its lock and blocked users. Returns
    /// the account.
    #[boxed::future]
    pub async fn authorize_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
    ) -> Result<AccountId> {
        let account = issue.authorize_comment(viewer, repository)?;
        self.require_unblocked(viewer, repository, issue.kind(), issue.author_id)
            .await?;
        Ok(account)
    }

    /// Refuses a viewer who is no writer, and whom the owner or `author` has blocked.
    pub(crate) async fn require_unblocked(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        kind: Kind,
        author: AccountId,
    ) -> Result<()> {
        let blockers = [repository.owner.id, author];
        match !is_writer(viewer, repository, kind) && self.is_blocked(viewer, blockers).await? {
            true => Err(TrackerError::Blocked),
            false => Ok(()),
        }
    }

    async fn is_blocked(
        &self,
        viewer: &Viewer,
        [one, other]: [AccountId; 2],
    ) -> Result<bool, DbError> {
        let query = "SELECT target_id FROM blocks WHERE account_id IN ($1, $2) AND target_id = $3";
        exists(&self.db, sql!(query, one, other, viewer.account())).await
    }
}

/// Returns the condition that the viewer may read a unit of the repository `r` of the owner `u`.
pub(crate) fn readable_unit(viewer: &Viewer, unit: Unit) -> Statement {
    match has_scope(viewer, unit, Level::Read) {
        true => concat([sql!("("), readable_repositories(viewer, unit), sql!(")")]),
        false => sql!("1 = 0"),
    }
}

/// Returns the start of a query for the ids of the repositories `r`, up to an `AND`.
pub(crate) fn select_repositories(viewer: &Viewer) -> Statement {
    sql!(format!(
        "SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id \
         WHERE r.state || '' = 'active' AND {} AND",
        listed_owners(viewer)
    ))
}

/// Returns the SQL condition that the viewer may read the issue `i`.
pub fn readable_condition(viewer: &Viewer) -> Statement {
    concat([
        sql!("EXISTS ("),
        select_repositories(viewer),
        sql!("r.id = i.repository_id AND CASE WHEN i.is_pull = 1 THEN"),
        readable_unit(viewer, Unit::Pulls),
        sql!("ELSE"),
        readable_unit(viewer, Unit::Issues),
        sql!("END)"),
    ])
}

/// Returns the condition that the user `u` owns the repository or was granted the right to read a kind.
pub(crate) fn is_granted(repository: &Repository, kind: Kind) -> Statement {
    granted(repository, sql!("$1", kind.unit().bit()))
}

fn granted(repository: &Repository, rights: Statement) -> Statement {
    let start = "(u.id IN (SELECT ALL $1 UNION SELECT a.account_id FROM access a \
         WHERE a.owner_id = $1 AND a.repository_id IN (0, $2) AND (a.rights &";
    concat([
        sql!(start, repository.owner.id, repository.key),
        rights,
        sql!(format!(") <> 0 AND {ACCESS_IN_EFFECT}))")),
    ])
}

/// Returns the condition that the user `u` may read a kind. It mirrors `Repository::rights_of`.
pub(crate) fn is_reader(repository: &Repository, kind: Kind) -> Statement {
    if !repository.has_unit(kind.unit()) {
        return sql!("1 = 0");
    }
    if repository.owner.is_disabled() {
        return sql!("u.is_active = 1 AND u.is_admin = 1");
    }
    let is_open = match (repository.visibility, repository.owner.visibility) {
        (RepositoryVisibility::Private, _) => sql!("1 = 0"),
        (_, Visibility::Private) => granted(repository, sql!("$1", Rights::MEMBER)),
        _ => sql!("1 = 1"),
    };
    concat([
        sql!("u.is_active = 1 AND (u.is_admin = 1 OR (u.is_restricted = 0 AND"),
        is_open,
        sql!(") OR"),
        is_granted(repository, kind),
        sql!(")"),
    ])
}
