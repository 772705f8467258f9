//! Labels and milestones.

use domain::{Namespace, Repository};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::{LabelId, MilestoneId, State};

/// The owner of labels.
#[derive(Clone, Copy, Debug)]
pub enum LabelOwner<'a> {
    /// A repository.
    Repository(&'a Repository),
    /// An organisation, whose labels all its repositories can use.
    Organization(&'a Namespace),
}

/// A label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    /// Its id.
    pub id: LabelId,
    /// Whether it belongs to an organisation.
    pub is_organization: bool,
    /// Its name.
    pub name: String,
    /// Six hexadecimal digits in lower case, without `#`.
    pub color: String,
    /// Its description; may be empty.
    pub description: String,
    /// Whether it excludes the other exclusive labels of its scope.
    pub is_exclusive: bool,
    /// Whether it can no longer be added to issues.
    pub is_archived: bool,
}

impl Label {
    /// Returns the part of an exclusive label's name before the last `/`.
    pub fn scope(&self) -> Option<&str> {
        let (scope, rest) = self.name.rsplit_once('/')?;
        (self.is_exclusive && !scope.is_empty() && !rest.is_empty()).then_some(scope)
    }
}

/// The input for a label. `None` keeps a value; a new label needs a name and a colour.
#[derive(Clone, Debug, Default)]
pub struct LabelEdit {
    /// The name.
    pub name: Option<String>,
    /// Three or six hexadecimal digits, with or without `#`.
    pub color: Option<String>,
    /// The description.
    pub description: Option<String>,
    /// Whether it is exclusive in its scope.
    pub is_exclusive: Option<bool>,
    /// Whether it is archived.
    pub is_archived: Option<bool>,
}

/// A milestone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Milestone {
    /// Its id.
    pub id: MilestoneId,
    /// Its number in the repository, from 1.
    pub number: u64,
    /// Its title.
    pub title: String,
    /// Its description in Markdown.
    pub description: String,
    /// Its due date.
    pub due: Option<Timestamp>,
    /// When it was closed, if it is.
    pub closed: Option<Timestamp>,
    /// The number of its open issues and pull requests.
    pub open_count: u64,
    /// The number of its closed issues and pull requests.
    pub closed_count: u64,
    pub(crate) open_pulls: u64,
    pub(crate) closed_pulls: u64,
    /// When it was created.
    pub created: Timestamp,
    /// When it was last edited.
    pub updated: Timestamp,
}

/// The input for a milestone. `None` keeps a value; a new milestone needs a title.
#[derive(Clone, Debug, Default)]
pub struct MilestoneEdit {
    /// The title.
    pub title: Option<String>,
    /// The description.
    pub description: Option<String>,
    /// Sets or removes the due date.
    pub due: Option<Option<Timestamp>>,
    /// Closes or reopens it.
    pub state: Option<State>,
}
