//! The JSON models of accounts, teams and repositories. Building one checks no permission.

mod account;
mod app;
mod links;
mod permissions;
mod repository;
mod team;

pub(crate) use account::BOT_SUFFIX;
pub use account::{
    ACTIONS_LOGIN, AccountType, SimpleOrganization, SimpleUser, account_name, avatar_url, login,
};
pub use app::{app, installations};
pub use links::Links;
pub use permissions::Permissions;
pub use repository::{License, Repository};
pub use team::Team;

/// Returns `None` for an empty text, which GitHub sends as `null`.
pub fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
