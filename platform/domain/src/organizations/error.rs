use platform_db::DbError;

use crate::Failure;
use crate::accounts::{CreateUserError, DeleteUserError};
use crate::limits::{TEAM_DEPTH, TEAMS_PER_ORGANIZATION};

/// An error from changing an organisation, a team or a repository's collaborators.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OrganizationError {
    /// The organisation's name breaks a rule or is taken.
    #[error(transparent)]
    Name(CreateUserError),
    /// A value breaks a rule.
    #[error("{rule}")]
    Invalid {
        /// The name of the field, as in the REST API.
        field: &'static str,
        /// A sentence that states the rule.
        rule: &'static str,
    },
    /// The organisation, team, user or repository does not exist any more.
    #[error("the {0} does not exist")]
    NotFound(&'static str),
    /// A site administrator has turned it off for the future owner.
    #[error("this account may not create organisations; ask a site administrator")]
    CreationDenied,
    /// No owner would remain.
    #[error("an organisation needs an owner: make another member an owner first")]
    LastOwner,
    /// The organisation has a team of this name.
    #[error("a team named \"{0}\" already exists")]
    TeamNameTaken(String),
    /// The organisation has too many teams.
    #[error("an organisation has at most {TEAMS_PER_ORGANIZATION} teams")]
    TooManyTeams,
    /// The new parent is the team itself or one of its descendants.
    #[error("a team cannot be its own parent or the child of one of its descendants")]
    Cycle,
    /// The tree of teams would be too deep.
    #[error("teams nest at most {TEAM_DEPTH} levels deep")]
    TooDeep,
    /// The change is not allowed in the present state; the text says why.
    #[error("{0}")]
    Refused(&'static str),
    /// What was to be added is there already; the text names its role.
    #[error("{0}")]
    Exists(String),
    /// A permission on all repositories would raise the team's role on these.
    #[error(
        "the team has a lower role on {0}, which its permission on all repositories would raise: change that role first, or choose single repositories"
    )]
    LowerRoles(String),
    /// The team was changed after it was read.
    #[error("the team was changed at the same time; try again")]
    Changed,
    /// The change exceeds the work that the database allows one batch.
    #[error(
        "this change affects too many pairs of members and repositories: remove some members or \
         repositories from the team first, or give it all repositories"
    )]
    TooLarge,
    /// The organisation still owns data of this kind.
    #[error("the organisation still owns {0}: delete or transfer them first")]
    Owns(&'static str),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl OrganizationError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound(_) => Failure::NotFound,
            Self::CreationDenied => Failure::Forbidden,
            Self::Changed => Failure::Conflict,
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }

    /// Returns the name of the field that the error is about, if it is about one.
    pub fn field(&self) -> Option<&'static str> {
        match self {
            Self::Name(_) | Self::TeamNameTaken(_) => Some("name"),
            Self::Cycle | Self::TooDeep => Some("parent"),
            Self::Invalid { field, .. } => Some(field),
            _ => None,
        }
    }
}

impl From<DeleteUserError> for OrganizationError {
    fn from(error: DeleteUserError) -> Self {
        match error {
            DeleteUserError::Owns(kind) => Self::Owns(kind),
            DeleteUserError::Db(error) => Self::Db(error),
            _ => Self::NotFound("organisation"),
        }
    }
}

/// Fails with [`OrganizationError::Invalid`] unless a rule holds.
pub(super) fn check(
    holds: bool,
    field: &'static str,
    rule: &'static str,
) -> Result<(), OrganizationError> {
    match holds {
        true => Ok(()),
        false => Err(OrganizationError::Invalid { field, rule }),
    }
}

/// Returns whether text is one line of at most `chars` characters.
pub(super) fn is_line(text: &str, chars: usize) -> bool {
    text.chars().count() <= chars && !text.chars().any(char::is_control)
}
