use git_id::{HashKind, RefName};
use platform_db::{Columns, DbError, SqlBuilder, sql};
use storage_node_api::{RepositoryId, Slot, Timestamp};

use crate::RepositoryKey;
use crate::accounts::{OWNER_COLUMNS, Owner, Visibility, read_owner};
use crate::permissions::{Grant, Subject, Unit, Units, fork_lock};
use crate::repositories::{MergeMethod, MergeSettings, MirrorSettings, RepositoryVisibility};

/// A repository's metadata. Its content is in the storage tier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repository {
    /// Its id in SQL and in the REST API.
    pub key: RepositoryKey,
    /// Its owner.
    pub owner: Owner,
    /// Its name.
    pub name: String,
    /// Its id in the storage tier.
    pub storage: RepositoryId,
    /// The hash that names its objects.
    pub hash: HashKind,
    /// Its audience, which the owner's visibility may narrow: see [`Self::audience`].
    pub visibility: RepositoryVisibility,
    /// Its description; may be empty.
    pub description: String,
    /// The address of its website; may be empty.
    pub website: String,
    /// When it was archived, if it is. An archived repository is read-only.
    pub archived: Option<Timestamp>,
    /// The repository that it was forked from, if that still exists.
    pub fork_of: Option<RepositoryKey>,
    /// When it was created.
    pub created: Timestamp,
    /// When its settings last changed.
    pub updated: Timestamp,
    /// Whether new repositories can be generated from it.
    pub is_template: bool,
    /// The units that are turned off. The code unit never is.
    pub disabled_units: Units,
    /// The content hash of its uploaded avatar.
    pub avatar: Option<String>,
    /// The number of its stars.
    pub star_count: u64,
    /// The number of its watchers.
    pub watcher_count: u64,
    /// The number of its published releases.
    pub release_count: u64,
    /// The number of its open issues.
    pub open_issue_count: u64,
    /// The number of its open pull requests.
    pub open_pull_count: u64,
    /// Its settings for pull requests.
    pub merge_settings: MergeSettings,
    /// The time of the last push.
    pub pushed: Option<Timestamp>,
    /// The address that it was imported from or mirrors, without credentials; may be empty.
    pub original_url: String,
    /// Its settings as a pull mirror, if it is one.
    pub mirror: Option<MirrorSettings>,
    /// The grant of the viewer for whom it was loaded.
    pub grant: Grant,
    /// Whether its own policy forbids forks while it is not public.
    pub forbids_forks: bool,
    /// Whether it is a private fork whose owner cannot read its origin. Only site administrators reach it.
    pub is_locked: bool,
}

impl Repository {
    /// Returns a private repository with default settings. It stores nothing.
    pub fn new(
        key: RepositoryKey,
        owner: Owner,
        name: String,
        storage: RepositoryId,
        created: Timestamp,
    ) -> Self {
        Self {
            key,
            owner,
            name,
            storage,
            hash: HashKind::default(),
            visibility: RepositoryVisibility::Private,
            description: String::new(),
            website: String::new(),
            archived: None,
            fork_of: None,
            created,
            updated: created,
            is_template: false,
            disabled_units: Units::default(),
            avatar: None,
            star_count: 0,
            watcher_count: 0,
            release_count: 0,
            open_issue_count: 0,
            open_pull_count: 0,
            merge_settings: MergeSettings::default(),
            pushed: None,
            original_url: String::new(),
            forbids_forks: false,
            is_locked: false,
            mirror: None,
            grant: Grant::default(),
        }
    }

    /// The slot of its group.
    pub fn slot(&self) -> Slot {
        self.storage.slot()
    }

    /// Returns whether it is private or internal, which is Gitea's `private`.
    pub fn is_private(&self) -> bool {
        self.visibility.is_private()
    }

    /// Returns whether anonymous clients may read it.
    pub fn is_public(&self) -> bool {
        self.audience() == RepositoryVisibility::Public
    }

    /// Returns its visibility as narrowed by its owner's.
    pub fn audience(&self) -> RepositoryVisibility {
        self.visibility.max(match self.owner.visibility {
            Visibility::Public => RepositoryVisibility::Public,
            Visibility::Limited => RepositoryVisibility::Internal,
            Visibility::Private => RepositoryVisibility::Private,
        })
    }

    /// Returns whether a unit is enabled.
    pub fn has_unit(&self, unit: Unit) -> bool {
        !self.disabled_units.contains(unit)
    }

    /// Returns whether this is its present address, in any case.
    pub fn is_at(&self, owner: &str, name: &str) -> bool {
        self.owner.name.eq_ignore_ascii_case(owner) && self.name.eq_ignore_ascii_case(name)
    }

    /// Returns a hint for a client that reached it by a former address, with or without `.git`.
    pub fn rename_notice(&self, owner: &str, name: &str) -> Option<String> {
        (!self.is_at(owner, name.strip_suffix(".git").unwrap_or(name))).then(|| {
            let name = self.full_name();
            format!("This repository was renamed to {name}. Update your remote with `git remote set-url`.")
        })
    }

    /// `owner/name`.
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.owner.name, self.name)
    }
}

/// Where a repository is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Creating,
    Importing,
    Active,
    Deleting,
}

impl State {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "creating" => Some(Self::Creating),
            "importing" => Some(Self::Importing),
            "active" => Some(Self::Active),
            "deleting" => Some(Self::Deleting),
            _ => None,
        }
    }
}

/// A repository in whatever state, with what it takes to finish it.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) repository: Repository,
    pub(crate) state: State,
    pub(crate) initial_head: RefName,
}

/// The columns that `repositories` and `removed_repositories` share and that move unchanged.
pub(super) const MOVED_COLUMNS: &str = "id, owner_id, storage, object_format, initial_head, \
     is_private, description, fork_of, created, website, archived, is_internal, is_template, \
     disabled_units, avatar, star_count, watcher_count, release_count, pushed, \
     open_issue_count, open_pull_count, merge_options, merge_method, original_url, forbids_forks, \
     mirror_interval, mirror_prunes, mirror_updated, origin_id, template_id";

/// Returns the start of a query for [`read_row`], from a repository `r` and its owner `u`.
pub(super) fn select_columns(state: &str, subject: Subject<'_>) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(format!(
        "SELECT r.id, {OWNER_COLUMNS}, r.name, r.storage, r.object_format, r.is_private, \
         r.is_internal, r.description, r.website, r.archived, r.fork_of, r.created, r.updated, \
         r.is_template, r.disabled_units, r.avatar, r.star_count, r.watcher_count, \
         r.release_count, r.open_issue_count, r.open_pull_count, r.merge_options, \
         r.merge_method, r.pushed, r.original_url, r.forbids_forks, r.mirror_interval, r.mirror_prunes, \
         r.mirror_updated, {}",
        fork_lock::is_locked("r")
    )));
    query
        .push(subject.grant_columns("r.id"))
        .push(sql!(format!(", {state}, r.initial_head")));
    query
}

/// Returns a query for [`read_row`] up to its `WHERE`, with the grant of `subject`.
pub(crate) fn select_rows(subject: Subject<'_>) -> SqlBuilder {
    let mut query = select_columns("r.state", subject);
    query.push(sql!(
        "FROM repositories r JOIN users u ON u.id = r.owner_id"
    ));
    query
}

/// Like [`select_rows`], for conditions that find few repositories without the columns of their owners.
pub(crate) fn select_few_rows(subject: Subject<'_>) -> SqlBuilder {
    let mut query = select_columns("r.state", subject);
    query.push(sql!(
        "FROM repositories r CROSS JOIN users u ON u.id = r.owner_id"
    ));
    query
}

pub(crate) fn read_row(row: &mut Columns) -> Result<Row, DbError> {
    let count = |row: &mut Columns| row.integer().map(|count| count.max(0).unsigned_abs());
    let repository = Repository {
        key: RepositoryKey(row.integer()?),
        owner: read_owner(row)?,
        name: row.text()?,
        storage: row.parsed(|text| text.parse().ok())?,
        hash: row.parsed(HashKind::from_name)?,
        visibility: RepositoryVisibility::from_flags(row.boolean()?, row.boolean()?),
        description: row.text()?,
        website: row.text()?,
        archived: row.optional_time()?,
        fork_of: row.optional_integer()?.map(RepositoryKey),
        created: row.time()?,
        updated: row.time()?,
        is_template: row.boolean()?,
        disabled_units: Units(row.integer()?),
        avatar: row.optional_text()?,
        star_count: count(row)?,
        watcher_count: count(row)?,
        release_count: count(row)?,
        open_issue_count: count(row)?,
        open_pull_count: count(row)?,
        merge_settings: MergeSettings {
            changed: row.integer()?,
            preferred: row.parsed(MergeMethod::parse)?,
        },
        pushed: row.optional_time()?,
        original_url: row.text()?,
        forbids_forks: row.integer()? != 0,
        mirror: MirrorSettings::read(row)?,
        is_locked: row.boolean()?,
        grant: Grant::read(row)?,
    };
    let state = row.parsed(State::parse)?;
    let initial_head = row.parsed(|text| RefName::new(text).ok())?;
    Ok(Row {
        repository,
        state,
        initial_head,
    })
}
