//! Response bodies, as in Gitea's API description.

mod key;
mod token;

pub(super) use key::PublicKey;
pub(super) use token::AccessToken;
