use platform_db::{Columns, DbError, read_only, text_enum};
use storage_node_api::Timestamp;

use crate::AccountId;
use crate::allow_lists::{Origin, revision_column};
use crate::social::SocialCounts;
use crate::tokens::JobGrant;

text_enum! {
    /// The audience of an account. Its repositories and packages have no wider one.
    #[derive(Default)]
    pub enum Visibility {
        /// Everyone.
        #[default]
        Public = "public",
        /// Signed-in accounts that are not restricted.
        Limited = "limited",
        /// The account itself, an organisation's members, and administrators.
        Private = "private",
    }
}

impl Visibility {
    /// Parses a visibility's name in any letter case.
    pub fn parse(name: &str) -> Option<Self> {
        let all = [Self::Public, Self::Limited, Self::Private];
        all.into_iter()
            .find(|known| known.as_str().eq_ignore_ascii_case(name))
    }
}

/// An account, without its password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User {
    /// Its id, which never changes.
    pub id: AccountId,
    /// The name that it signs in with, and that its repositories' addresses begin with.
    pub name: String,
    /// Its email address.
    pub email: String,
    /// The person's name; may be empty.
    pub full_name: String,
    /// Gitea's `login_name`, which is stored for its clients and has no effect on signing in.
    pub login_name: String,
    /// Whether it is a site administrator.
    pub is_admin: bool,
    /// Whether it may sign in.
    pub is_active: bool,
    /// Its audience.
    pub visibility: Visibility,
    /// Whether it sees only the repositories that it owns or was granted.
    pub is_restricted: bool,
    /// Whether its password and tokens are refused until the password is changed.
    pub must_change_password: bool,
    /// When it was created.
    pub created: Timestamp,
    /// When it last changed. A change ends requests that were authenticated by password.
    pub updated: Timestamp,
    /// Whether it is an organisation, which can never sign in: `is_active` is false.
    pub is_organization: bool,
    /// The content hash of its uploaded avatar.
    pub avatar: Option<String>,
    /// A short text about it; may be empty.
    pub description: String,
    /// The address of its website; may be empty.
    pub website: String,
    /// Its location; may be empty.
    pub location: String,
    /// Its numbers of followers, followed accounts and stars.
    pub social: SocialCounts,
    /// Whether a link or an administrator has confirmed `email`.
    pub is_email_verified: bool,
    /// Whether signed-in users see `email` once it is verified.
    pub shows_email: bool,
    /// Whether the commits that the server makes for it have `email`, while that is shown.
    pub has_email_in_commits: bool,
    /// The most repositories that it may own; -1 for no limit.
    pub max_repositories: i64,
    /// Whether it may create organisations.
    pub may_create_organizations: bool,
    /// The rights of a CI job, if the account stands for one.
    pub job: Option<JobGrant>,
    /// The only repositories in which the account has its rights, if its token names some.
    pub chosen_repositories: Option<std::sync::Arc<[crate::RepositoryKey]>>,
    /// The organisations in which it has no rights, if its token is too old for some.
    pub aged_token: Option<std::sync::Arc<crate::tokens::AgedToken>>,
    /// Where it acts from, as far as IP allow lists are concerned.
    pub origin: Origin,
    /// The organisation that it belongs to, if it is a service account. This never changes.
    pub service_of: Option<AccountId>,
    /// Whether it is refused because the site requires two-factor authentication and it has none.
    pub must_enroll_two_factor: bool,
}

impl User {
    /// Returns an ordinary active user with an empty profile. It stores nothing.
    pub fn new(id: AccountId, name: String, created: Timestamp) -> Self {
        Self {
            id,
            name,
            email: String::new(),
            full_name: String::new(),
            login_name: String::new(),
            is_admin: false,
            is_active: true,
            visibility: Visibility::Public,
            is_restricted: false,
            must_change_password: false,
            created,
            updated: created,
            is_organization: false,
            avatar: None,
            description: String::new(),
            website: String::new(),
            location: String::new(),
            social: SocialCounts::default(),
            is_email_verified: false,
            shows_email: false,
            has_email_in_commits: false,
            max_repositories: -1,
            may_create_organizations: true,
            job: None,
            chosen_repositories: None,
            aged_token: None,
            origin: Origin::default(),
            service_of: None,
            must_enroll_two_factor: false,
        }
    }

    /// Returns whether it is one of the server's own bots. No other name has brackets.
    pub fn is_bot(&self) -> bool {
        self.name.ends_with("[bot]")
    }

    /// Returns the address that signed-in users may see.
    pub fn public_email(&self) -> Option<&str> {
        (self.shows_email && self.is_email_verified).then_some(self.email.as_str())
    }

    /// Returns its address in commits. Anybody may get to read those, so showing the real address to
    /// signed-in users is not consent enough.
    pub fn commit_email(&self) -> String {
        match self.public_email().filter(|_| self.has_email_in_commits) {
            Some(email) => email.to_owned(),
            None => format!("{}{}", self.name.to_lowercase(), super::NO_REPLY_SUFFIX),
        }
    }
}

/// The public part of a listed account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// Its id, which never changes.
    pub id: AccountId,
    /// Its name.
    pub name: String,
    /// The person's name; may be empty.
    pub full_name: String,
    /// When it was created.
    pub created: Timestamp,
    /// Its audience.
    pub visibility: Visibility,
    /// Whether it sees only the repositories that it owns or was granted.
    pub is_restricted: bool,
    /// Whether it may sign in.
    pub is_active: bool,
    /// Whether it is an organisation, which can never sign in: `is_active` is false.
    pub is_organization: bool,
    /// The content hash of its uploaded avatar.
    pub avatar: Option<String>,
    /// A short text about it; may be empty.
    pub description: String,
    /// The address of its website; may be empty.
    pub website: String,
    /// Its location; may be empty.
    pub location: String,
    /// Its numbers of followers, followed accounts and stars.
    pub social: SocialCounts,
    /// Whether it is a service account of an organisation.
    pub is_service_account: bool,
}

impl Owner {
    /// Returns whether it is a user who was disabled or deleted.
    pub fn is_disabled(&self) -> bool {
        !self.is_active && !self.is_organization
    }

    /// Returns the login at the source, if this is a placeholder: see [`USER_IS_AUTHOR`].
    pub fn imported_login(&self) -> Option<&str> {
        self.name.rsplit_once('@').map(|(login, _)| login)
    }
}

impl From<&User> for Owner {
    fn from(user: &User) -> Self {
        Self {
            id: user.id,
            name: user.name.clone(),
            full_name: user.full_name.clone(),
            created: user.created,
            visibility: user.visibility,
            is_restricted: user.is_restricted,
            is_active: user.is_active,
            is_organization: user.is_organization,
            avatar: user.avatar.clone(),
            description: user.description.clone(),
            website: user.website.clone(),
            location: user.location.clone(),
            social: user.social,
            is_service_account: user.service_of.is_some(),
        }
    }
}

/// The SQL condition that an account `u` and what it owns are shown.
pub const USER_IS_LISTED: &str = "(u.is_active = 1 OR u.is_organization = 1)";

/// The SQL condition that an account `u` is named as an author. That includes the placeholders for
/// imported authors, which are deleted accounts named `login@host`. No other name has an at sign.
pub const USER_IS_AUTHOR: &str = "(u.is_deleted = 0 OR u.name LIKE '%@%')";

/// The columns of table `users` (as `u`) that [`read_owner`] reads.
pub const OWNER_COLUMNS: &str = "u.id, u.name, u.full_name, u.created, u.visibility, \
     u.is_restricted, u.is_active, u.is_organization, u.avatar, u.description, u.website, u.location, \
     u.follower_count, u.following_count, u.starred_count, u.service_of";

/// Reads the columns of [`OWNER_COLUMNS`].
pub fn read_owner(row: &mut Columns) -> Result<Owner, DbError> {
    Ok(Owner {
        id: AccountId(row.integer()?),
        name: row.text()?,
        full_name: row.text()?,
        created: row.time()?,
        visibility: row.parsed(Visibility::parse)?,
        is_restricted: row.boolean()?,
        is_active: row.boolean()?,
        is_organization: row.boolean()?,
        avatar: row.optional_text()?,
        description: row.text()?,
        website: row.text()?,
        location: row.text()?,
        social: SocialCounts::read(row)?,
        is_service_account: row.optional_integer()?.is_some(),
    })
}

/// The columns of table `users` (as `u`) that [`read_user`] reads. The first lets a request notice a
/// read-only window without a query of its own.
pub(crate) const USER_COLUMNS: &str = concat!(
    "(SELECT max(rw.revision) FROM read_only_windows rw), \
     u.id, u.name, u.email, u.full_name, u.is_admin, \
     u.is_active, u.visibility, u.is_restricted, u.must_change_password, u.created, u.updated, \
     u.is_organization, u.avatar, u.description, u.website, u.location, \
     u.follower_count, u.following_count, u.starred_count, u.email_key, \
     u.shows_email, u.has_email_in_commits, u.max_repositories, u.may_create_organizations, \
     u.service_of, u.login_name, \
     (SELECT count(*) FROM two_factor_requirements tfr WHERE tfr.owner_id = 0 \
     AND u.is_active = 1 AND u.service_of IS NULL \
     AND NOT EXISTS (SELECT 1 FROM two_factor tf WHERE tf.user_id = u.id)), ",
    revision_column!()
);

pub(crate) fn read_user(row: &mut Columns) -> Result<User, DbError> {
    read_only::note_revision(row.optional_integer()?.unwrap_or(0));
    Ok(User {
        id: AccountId(row.integer()?),
        name: row.text()?,
        email: row.text()?,
        full_name: row.text()?,
        is_admin: row.boolean()?,
        is_active: row.boolean()?,
        visibility: row.parsed(Visibility::parse)?,
        is_restricted: row.boolean()?,
        must_change_password: row.boolean()?,
        created: row.time()?,
        updated: row.time()?,
        is_organization: row.boolean()?,
        avatar: row.optional_text()?,
        description: row.text()?,
        website: row.text()?,
        location: row.text()?,
        social: SocialCounts::read(row)?,
        is_email_verified: row.text()?.contains('@'),
        shows_email: row.boolean()?,
        has_email_in_commits: row.boolean()?,
        max_repositories: row.integer()?,
        may_create_organizations: row.boolean()?,
        service_of: row.optional_integer()?.map(AccountId),
        login_name: row.text()?,
        must_enroll_two_factor: row.boolean()?,
        origin: Origin::read(row)?,
        job: None,
        chosen_repositories: None,
        aged_token: None,
    })
}
