//! GitHub, which has OAuth 2 without OpenID Connect. The identity comes from its REST API.

use openidconnect::{AuthUrl, IssuerUrl};
use platform_outbound::Url;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::error::SsoError;
use crate::identity::Identity;
use crate::limits::GITHUB_PAGES;
use crate::protocols::http::below;
use crate::protocols::oauth::{Endpoints, OAuth};
use crate::trace::{Field, Trace};

const PAGE_SIZE: usize = 100;

#[derive(Deserialize)]
struct Account {
    id: u64,
    login: String,
    name: Option<String>,
}

#[derive(Deserialize)]
struct Email {
    email: String,
    primary: bool,
    verified: bool,
}

#[derive(Deserialize)]
struct Team {
    slug: String,
    organization: Account,
}

pub(super) fn endpoints(url: &Url) -> Endpoints {
    Endpoints {
        issuer: IssuerUrl::from_url(url.clone()),
        authorization_endpoint: AuthUrl::from_url(below(url, "login/oauth/authorize")),
        token_endpoint: below(url, "login/oauth/access_token"),
        jwks_uri: None,
        userinfo_endpoint: None,
        token_endpoint_auth_methods_supported: vec!["client_secret_post".to_owned()],
        msgraph_host: None,
    }
}

/// Returns the token's user. The groups are `organisation` and `organisation/team`.
pub(super) async fn identity(oauth: &OAuth, token: &str) -> Result<Identity, SsoError> {
    let url = api_url(&oauth.url, "user");
    let account: Account = oauth.http.json(&url, Some(token)).await?;
    let emails: Vec<Email> = list(oauth, token, "user/emails").await?;
    let domains = &oauth.config.allowed_domains;
    let is_allowed = |email: &str| {
        let own = email.rsplit('@').next().unwrap_or_default();
        let mut domains = domains.iter();
        domains.any(|domain| own.eq_ignore_ascii_case(domain.trim_start_matches('@')))
    };
    let mut trace = Trace::default();
    trace.add_claim("REST API", "id", &[account.id.to_string()]);
    trace.add_claim("REST API", "login", &[&account.login]);
    let addresses = Vec::from_iter(emails.iter().map(|it| it.email.as_str()));
    trace.add_claim("REST API", "emails", &addresses);
    let emails = emails.into_iter();
    let email = emails.max_by_key(|it| (it.verified, is_allowed(&it.email), it.primary));
    let mut groups = Vec::new();
    if oauth.config.uses_groups() {
        let organizations: Vec<Account> = list(oauth, token, "user/orgs").await?;
        groups.extend(organizations.into_iter().map(|it| it.login));
        for team in list::<Team>(oauth, token, "user/teams").await? {
            groups.push(format!("{}/{}", team.organization.login, team.slug));
        }
        trace.add_claim("REST API", "organisations and teams", &groups);
        trace.set_source(Field::Groups, "organisations and teams");
    }
    Ok(Identity {
        issuer: oauth.url.to_string(),
        subject: account.id.to_string(),
        login: account.login,
        full_name: account.name.unwrap_or_default(),
        is_email_verified: email.as_ref().is_some_and(|email| email.verified),
        is_email_disclaimed: email.as_ref().is_some_and(|email| !email.verified),
        email: email.map(|email| email.email).unwrap_or_default(),
        groups,
        trace,
        ..Identity::default()
    })
}

async fn list<T: DeserializeOwned>(
    oauth: &OAuth,
    token: &str,
    path: &str,
) -> Result<Vec<T>, SsoError> {
    let (mut url, mut all) = (api_url(&oauth.url, path), Vec::new());
    for page in 1..=GITHUB_PAGES {
        url.set_query(Some(&format!("per_page={PAGE_SIZE}&page={page}")));
        let items: Vec<T> = oauth.http.json(&url, Some(token)).await?;
        let is_last = items.len() < PAGE_SIZE;
        all.extend(items);
        if is_last {
            return Ok(all);
        }
    }
    let reason = format!("/{path} has {} entries or more", all.len());
    Err(SsoError::Provider(reason))
}

/// GitHub's own service has its API on another host, and Enterprise Server below `/api/v3`.
fn api_url(base: &Url, path: &str) -> Url {
    let host = base.host_str().unwrap_or_default();
    let mut api = base.clone();
    let is_hosted = host == "github.com" || host.ends_with(".ghe.com");
    match is_hosted && api.set_host(Some(&format!("api.{host}"))).is_ok() {
        true => below(&api, path),
        false => below(base, &format!("api/v3/{path}")),
    }
}
