//! Users: their names, addresses, profiles and passwords, and invitations.
//!
//! Names are unique whatever their case. Passwords are kept as Argon2id in the
//! PHC string format; hashing runs off the asynchronous threads, a bounded
//! number at a time, and takes as long for unknown names as for known ones.
//!
//! Not here: what an account may do (`permissions`), tokens (`tokens`).

mod administrator;
mod claim;
mod create;
mod delete;
mod directory;
mod edit;
mod emails;
mod external;
mod former_names;
mod invitations;
mod link;
mod list;
mod mail;
mod mapping;
mod name;
mod password;
mod profile;
mod provisioned;
mod rename;
mod reset;
mod service;
mod sign_in;
mod synthetic;
mod user;

pub use administrator::EnsureAdministratorError;
pub use create::{CreateUserError, NewUser, check_email};
pub use delete::{DeleteUserError, OwnedData};
pub use directory::DirectoryFilter;
pub use edit::{AccountEdit, EditAccountError};
pub use emails::{EmailAddress, EmailError};
pub use former_names::{NAMED_OWNER, Published, ReservedName};
pub use invitations::{Invitation, InvitationId, NewInvitation};
pub use link::LinkSecret;
pub use list::{NO_REPLY_SUFFIX, UserFilter, UserSort};
pub use mail::AccountMail;
pub use mapping::AccountMapping;
pub use name::{UserName, UserNameError};
pub use password::{PasswordCost, PasswordError};
pub use profile::{Profile, ProfileError};
pub use service::Accounts;
pub use sign_in::SignInError;
pub use user::{
    OWNER_COLUMNS, Owner, USER_IS_AUTHOR, USER_IS_LISTED, User, Visibility, read_owner,
};

pub(crate) use name::is_plain;
pub(crate) use user::{USER_COLUMNS, read_user};
