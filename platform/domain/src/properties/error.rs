use platform_db::DbError;

use crate::Failure;
use crate::limits::{
    PROPERTIES_PER_ORGANIZATION, PROPERTY_ALLOWED_VALUES, PROPERTY_DESCRIPTION,
    PROPERTY_REPOSITORIES_PER_CHANGE, PROPERTY_TEXT, PROPERTY_VALUES_PER_CHANGE,
};

/// An error from changing the definitions or the values of custom properties.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PropertyError {
    /// The request breaks a rule for one property.
    #[error("custom property \"{name}\": {problem}")]
    Refused {
        /// The property.
        name: String,
        /// The rule.
        problem: Problem,
    },
    /// Over [`PROPERTIES_PER_ORGANIZATION`].
    #[error("an organisation has at most {PROPERTIES_PER_ORGANIZATION} custom properties")]
    TooMany,
    /// There are no repositories, or over [`PROPERTY_REPOSITORIES_PER_CHANGE`].
    #[error("name 1 to {PROPERTY_REPOSITORIES_PER_CHANGE} repositories of the organisation")]
    Repositories,
    /// This ruleset of the site would stop applying to a repository.
    #[error("the {0} would no longer apply; ask a site administrator to change the values")]
    LeavesRuleset(String),
    /// The change does not fit into one batch.
    #[error(
        "the request changes too many properties, or more than {PROPERTY_VALUES_PER_CHANGE} values: split it"
    )]
    TooLarge,
    /// A definition changed after it was read.
    #[error("a custom property was changed at the same time; try again")]
    Changed,
    /// The organisation, the repository or the property does not exist.
    #[error("the {0} does not exist")]
    NotFound(&'static str),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

/// What is wrong with a definition or a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The name breaks the rule.
    #[error("a name has 1 to {PROPERTY_TEXT} ASCII letters, digits, '_', '-', '$' and '#'")]
    Name,
    /// The request has the property twice.
    #[error("it is named twice")]
    Repeated,
    /// The description breaks the rule.
    #[error("a description is one line of at most {PROPERTY_DESCRIPTION} characters")]
    Description,
    /// The allowed values do not fit the type.
    #[error(
        "a select property has 1 to {PROPERTY_ALLOWED_VALUES} allowed values, which differ by more \
         than letter case, and other types have none"
    )]
    AllowedValues,
    /// It is required and has no default.
    #[error("a required property needs a default value")]
    NoDefault,
    /// The type differs from the stored one.
    #[error("its type cannot be changed: delete it and create it again")]
    TypeChanged,
    /// A repository has one of these values, which would no longer be allowed.
    #[error("repositories still have one of the removed values ({0}): change those first")]
    InUse(String),
    /// This ruleset depends on the property.
    #[error("the {0} selects repositories by it, and must be changed first")]
    SelectedBy(String),
    /// The owner has no such property.
    #[error("the repository's owner has not defined it")]
    Undefined,
    /// A value breaks the rule.
    #[error("a value is one line of 1 to {PROPERTY_TEXT} bytes")]
    Text,
    /// A list was given for a type that has one value.
    #[error("it takes one value, not a list")]
    List,
    /// The value is not among the choices.
    #[error("\"{0}\" is not one of its allowed values")]
    NotAllowed(String),
    /// The caller does not act as an owner.
    #[error("only the organisation's owners may set it, and a token needs write:organization")]
    OwnersOnly,
}

impl Problem {
    /// Returns the error for a property, whose name may be untrusted input.
    pub(super) fn of(self, name: &str) -> PropertyError {
        PropertyError::Refused {
            name: name.chars().take(2 * PROPERTY_TEXT).collect(),
            problem: self,
        }
    }
}

impl PropertyError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Refused {
                problem: Problem::OwnersOnly,
                ..
            }
            | Self::LeavesRuleset(_) => Failure::Forbidden,
            Self::Refused { .. } | Self::TooMany | Self::Repositories | Self::TooLarge => {
                Failure::Invalid
            }
            Self::Changed => Failure::Conflict,
            Self::NotFound(_) => Failure::NotFound,
            Self::Db(error) => error.failure(),
        }
    }
}
