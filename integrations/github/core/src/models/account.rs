//! Users, bots and organisations.

use domain::accounts::Owner;
use domain::tokens::{ACTIONS_ACCOUNT, ACTIONS_NAME};
use domain::{AccountId, User};
use runtime::Timestamp;
use serde::Serialize;

use crate::models::{Links, non_empty};
use crate::{NodeId, Urls, encode_segment};

/// The login of the account of jobs. Actions look for it to find their own comments.
pub const ACTIONS_LOGIN: &str = "github-actions[bot]";

/// The end of a bot's name. No person can choose such a name.
pub(crate) const BOT_SUFFIX: &str = "[bot]";

/// The stored name of a deleted account.
const GHOST_NAME: &str = "Ghost";

const USER_LINKS: &[(&str, &str)] = &[
    ("url", ""),
    ("followers_url", "/followers"),
    ("following_url", "/following{/other_user}"),
    ("gists_url", "/gists{/gist_id}"),
    ("starred_url", "/starred{/owner}{/repo}"),
    ("subscriptions_url", "/subscriptions"),
    ("organizations_url", "/orgs"),
    ("repos_url", "/repos"),
    ("events_url", "/events{/privacy}"),
    ("received_events_url", "/received_events"),
];

const ORGANIZATION_LINKS: &[(&str, &str)] = &[
    ("url", ""),
    ("repos_url", "/repos"),
    ("events_url", "/events"),
    ("hooks_url", "/hooks"),
    ("issues_url", "/issues"),
    ("members_url", "/members{/member}"),
    ("public_members_url", "/public_members{/member}"),
];

/// Returns the login under which an account appears.
pub fn login(account: &Owner) -> &str {
    match account.name.as_str() {
        _ if account.id == ACTIONS_ACCOUNT => ACTIONS_LOGIN,
        GHOST_NAME => "ghost",
        name => name,
    }
}

/// Returns the stored name for a login that a client sent.
pub fn account_name(login: &str) -> &str {
    let is_actions = [ACTIONS_LOGIN, "app/github-actions"]
        .iter()
        .any(|name| name.eq_ignore_ascii_case(login));
    if is_actions { ACTIONS_NAME } else { login }
}

/// Returns the URL of an account's avatar, which changes with the image.
pub fn avatar_url(account: &Owner, urls: &Urls) -> String {
    let version = account.avatar.as_ref().map(|hash| format!("?v={hash}"));
    let (name, version) = (encode_segment(&account.name), version.unwrap_or_default());
    urls.html(format_args!("/avatars/{name}{version}"))
}

/// The kind of an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum AccountType {
    /// A person or a service account.
    User,
    /// The account of jobs, or of another built-in automation.
    Bot,
    /// An organisation.
    Organization,
}

impl AccountType {
    /// Returns an account's kind.
    pub fn of(account: &Owner) -> Self {
        match account.is_organization {
            true => Self::Organization,
            false if login(account).ends_with(BOT_SUFFIX) => Self::Bot,
            false => Self::User,
        }
    }
}

/// An account of any kind, as other objects name it.
#[derive(Clone, Debug, Serialize)]
pub struct SimpleUser {
    /// Its login.
    pub login: String,
    /// Its id.
    pub id: i64,
    node_id: NodeId,
    /// The address of its picture.
    pub avatar_url: String,
    gravatar_id: &'static str,
    html_url: String,
    #[serde(flatten)]
    links: Links,
    r#type: AccountType,
    /// Whether it is a site administrator. Only a profile reveals that, to those who may know.
    pub site_admin: bool,
}

impl SimpleUser {
    /// Builds the model of an account.
    pub fn new(account: &Owner, urls: &Urls) -> Self {
        let segment = encode_segment(login(account));
        Self {
            login: login(account).to_owned(),
            id: account.id.0,
            node_id: NodeId::account(account),
            avatar_url: avatar_url(account, urls),
            gravatar_id: "",
            html_url: urls.html(format_args!("/{segment}")),
            links: Links::new(urls.api(format_args!("/users/{segment}")), USER_LINKS),
            r#type: AccountType::of(account),
            site_admin: false,
        }
    }

    /// Builds the model of a user.
    pub fn of(user: &User, urls: &Urls) -> Self {
        Self::new(&user.into(), urls)
    }

    /// Builds the placeholder for a deleted account.
    pub fn ghost(urls: &Urls) -> Self {
        Self::of(
            &User::new(AccountId(-1), GHOST_NAME.to_owned(), Timestamp(0)),
            urls,
        )
    }
}

/// An organisation, as lists and payloads name it.
#[derive(Clone, Debug, Serialize)]
pub struct SimpleOrganization {
    login: String,
    id: i64,
    node_id: NodeId,
    #[serde(flatten)]
    links: Links,
    avatar_url: String,
    description: Option<String>,
}

impl SimpleOrganization {
    /// Builds the model of an organisation.
    pub fn new(organization: &Owner, urls: &Urls) -> Self {
        let url = urls.api(format_args!("/orgs/{}", organization.name));
        Self {
            login: organization.name.clone(),
            id: organization.id.0,
            node_id: NodeId::Organization(organization.id),
            links: Links::new(url, ORGANIZATION_LINKS),
            avatar_url: avatar_url(organization, urls),
            description: non_empty(&organization.description),
        }
    }
}
