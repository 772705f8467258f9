//! Accounts, tested through their pages and REST routes.

mod avatars;
mod emails;
mod mail;
mod mail_oauth;
mod names;
mod settings;
mod sign_up;
mod site;
mod support;
mod token_expiry;
