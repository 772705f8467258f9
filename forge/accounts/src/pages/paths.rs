//! The addresses of pages, which are Gitea's where it has such a page.

pub(crate) use frontend_core::auth::PASSWORD_PATH as ACCOUNT;

pub(crate) const PROFILE: &str = "/user/settings";
pub(crate) const AVATAR: &str = "/user/settings/avatar";
pub(crate) const EMAIL: &str = "/user/settings/account/email";
pub(crate) const CHANGE_EMAIL: &str = "/user/settings/account/email/change";
pub(crate) const RENAME: &str = "/user/settings/account/rename";
pub(crate) const DELETE: &str = "/user/settings/account/delete";
pub(crate) const TOKENS: &str = "/user/settings/applications";
pub(crate) const REVOKE_TOKEN: &str = "/user/settings/applications/delete";
pub(crate) const SIGN_UP: &str = "/user/sign_up";
pub(crate) const INVITATION: &str = "/user/invitation";
pub(crate) const JOIN: &str = "/user/invitation/join";
pub(crate) const FORGOT_PASSWORD: &str = "/user/forgot_password";
pub(crate) const RESET_PASSWORD: &str = "/user/recover_account";
pub(crate) const VERIFY_EMAIL: &str = "/user/activate_email";
pub(crate) const SITE_INVITATIONS: &str = "/-/admin/invitations";
pub(crate) const SITE_EMAILS: &str = "/-/admin/emails";

/// Returns the page of a service account.
pub(crate) fn service_account(organization: &str, name: &str) -> String {
    format!("{}/{name}", service_accounts(organization))
}

/// Returns the page that lists an organisation's service accounts.
pub(crate) fn service_accounts(organization: &str) -> String {
    format!("/org/{organization}/settings/service_accounts")
}
