use git_id::{HashKind, RefName};
use platform_db::{Columns, DbError};
use storage_node_api::{RepositoryId, Slot, Timestamp};

use crate::accounts::{Owner, Visibility};
use crate::{AccountId, RepositoryKey};

/// One repository as SQL knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repository {
    /// Its id for people and programs.
    pub key: RepositoryKey,
    /// Whose it is.
    pub owner: Owner,
    /// Its name.
    pub name: String,
    /// Its id in its group.
    pub storage: RepositoryId,
    /// The hash that names its objects.
    pub hash: HashKind,
    /// Hidden from strangers.
    pub is_private: bool,
    /// What it is about; may be empty.
    pub description: String,
    /// The address of its website; may be empty.
    pub website: String,
    /// When it was archived, if it is. An archived repository is read-only.
    pub archived: Option<Timestamp>,
    /// What it was forked from, if that still exists.
    pub fork_of: Option<RepositoryKey>,
    /// When it was made.
    pub created: Timestamp,
    /// When its settings last changed; its content is the group's to know.
    pub updated: Timestamp,
}

impl Repository {
    /// The slot of its group.
    pub fn slot(&self) -> Slot {
        self.storage.slot()
    }

    /// Returns whether anonymous clients may read it.
    pub fn is_public(&self) -> bool {
        !self.is_private && self.owner.visibility == Visibility::Public
    }

    /// Returns a hint for a client that reached it by a former name, with or without `.git`.
    pub fn rename_notice(&self, requested: &str) -> Option<String> {
        let requested = requested.strip_suffix(".git").unwrap_or(requested);
        let name = self.full_name();
        (!self.name.eq_ignore_ascii_case(requested)).then(|| {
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
    Active,
    Deleting,
}

impl State {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "creating" => Some(Self::Creating),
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

/// What [`read_row`] reads, from `repositories` as `r` and its owner as `u`.
pub(crate) const ROW: &str = "SELECT r.id, u.id, u.name, u.full_name, u.created, \
     u.visibility, u.is_restricted, u.is_active, r.name, r.storage, r.object_format, r.is_private, \
     r.description, r.website, r.archived, r.fork_of, r.created, r.updated, \
     r.state, r.initial_head FROM repositories r JOIN users u ON u.id = r.owner_id";

pub(crate) fn read_row(row: &mut Columns) -> Result<Row, DbError> {
    let repository = Repository {
        key: RepositoryKey(row.integer()?),
        owner: Owner {
            id: AccountId(row.integer()?),
            name: row.text()?,
            full_name: row.text()?,
            created: row.time()?,
            visibility: row.parsed(Visibility::parse)?,
            is_restricted: row.boolean()?,
            is_active: row.boolean()?,
        },
        name: row.text()?,
        storage: row.parsed(|text| text.parse().ok())?,
        hash: row.parsed(HashKind::from_name)?,
        is_private: row.boolean()?,
        description: row.text()?,
        website: row.text()?,
        archived: row.optional_time()?,
        fork_of: row.optional_integer()?.map(RepositoryKey),
        created: row.time()?,
        updated: row.time()?,
    };
    let state = row.parsed(State::parse)?;
    let initial_head = row.parsed(|text| RefName::new(text).ok())?;
    Ok(Row {
        repository,
        state,
        initial_head,
    })
}
