//! OpenID Connect: discovery, and the identity in an ID token and the user information.

use serde_json::Value;

use crate::config::{ProviderConfig, ProviderType};
use crate::error::SsoError;
use crate::identity::Identity;
use crate::protocols::http::below;
use crate::protocols::oauth::{Endpoints, OAuth, Tokens};
use crate::protocols::{entra, id_token};
use crate::trace::{Field, Trace};

/// The claims that state whether `email` is verified: the standard's and Entra ID's.
const EMAIL_FLAGS: [&str; 2] = ["email_verified", "xms_edov"];

/// The claims with a login. ADFS and the first version of Entra ID lack the standard's.
const LOGIN: &[&str] = &["preferred_username", "upn", "unique_name"];

pub(super) async fn discover(oauth: &OAuth) -> Result<Endpoints, SsoError> {
    let url = below(&oauth.url, ".well-known/openid-configuration");
    let document = oauth.http.document(&url).await?;
    let endpoints: Endpoints =
        serde_json::from_str(&document).map_err(SsoError::provider(url.path()))?;
    let stated = endpoints.issuer.as_str();
    if stated.trim_end_matches('/') == oauth.url.as_str().trim_end_matches('/') {
        return Ok(endpoints);
    }
    Err(SsoError::Provider(match stated.contains("{tenantid}") {
        true => "url is that of all tenants: put your tenant's id into it".to_owned(),
        false => format!("the provider calls itself {stated}: set its url to that"),
    }))
}

pub(super) async fn identity(
    oauth: &OAuth,
    endpoints: &Endpoints,
    tokens: &Tokens,
    nonce: &str,
) -> Result<Identity, SsoError> {
    let token = id_token::verify(oauth, endpoints, tokens.id_token.as_deref(), nonce).await?;
    let mut claims = Claims {
        config: &oauth.config,
        is_entra: entra::is_issuer(endpoints, &token),
        token,
        info: Value::Null,
        trace: Trace::default(),
    };
    let access_token = tokens.access_token.as_str();
    let lost_groups = claims.complete(oauth, endpoints, access_token).await?;
    let secrets = [access_token, oauth.secret()];
    claims.trace.add_json("ID token", &claims.token, &secrets);
    claims.trace.add_json("userinfo", &claims.info, &secrets);
    let groups = match claims.groups() {
        Some(groups) => groups,
        None if claims.has_overage() => {
            claims.trace.set_source(Field::Groups, "Microsoft Graph");
            match oauth.config.uses_groups() {
                true => entra::fetch_groups(oauth, endpoints, access_token).await,
                false => Err("the user has too many groups for a token".to_owned()),
            }
        }
        // Providers leave the claim out for a user without groups.
        None => lost_groups.map_or(Ok(Vec::new()), Err),
    };
    let mut identity = claims.into_identity(endpoints.issuer.as_str());
    identity.set_groups(groups);
    Ok(identity)
}

/// The documents about a user.
struct Claims<'a> {
    config: &'a ProviderConfig,
    is_entra: bool,
    token: Value,
    /// The response of the userinfo endpoint, or null.
    info: Value,
    trace: Trace,
}

impl<'a> Claims<'a> {
    fn email_claim(&self) -> &'a str {
        self.config.email_attribute.as_deref().unwrap_or("email")
    }

    fn groups_claim(&self) -> &'a str {
        self.config.groups_attribute.as_deref().unwrap_or("groups")
    }

    fn find(&self, name: &str) -> Option<&Value> {
        claim(&self.token, name).or_else(|| claim(&self.info, name))
    }

    /// Reads the user information if the token lacks something that it may have. If that fails and
    /// only the groups depend on it, returns why they are unknown.
    async fn complete(
        &mut self,
        oauth: &OAuth,
        endpoints: &Endpoints,
        access_token: &str,
    ) -> Result<Option<String>, SsoError> {
        // ADFS returns only the subject, and refuses a token that was issued for a resource.
        let issuer = endpoints.issuer.as_str().trim_end_matches('/');
        let url = endpoints.userinfo_endpoint.as_ref();
        let Some(url) = url.filter(|_| !issuer.ends_with("/adfs")) else {
            return Ok(None);
        };
        let (config, lacks) = (self.config, |name: &str| self.find(name).is_none());
        // Older releases of GitLab leave the names out of the token.
        let needs_profile = config.kind == ProviderType::Gitlab || lacks(self.email_claim());
        // Entra ID has neither of these in its user information.
        let needs_flag =
            !self.is_entra && !config.trust_email && EMAIL_FLAGS.into_iter().all(lacks);
        let needs_groups = !self.is_entra && config.uses_groups() && lacks(self.groups_claim());
        if !(needs_profile || needs_flag || needs_groups) {
            return Ok(None);
        }
        let decides_admission = needs_flag && !config.allowed_domains.is_empty();
        match oauth.http.json::<Value>(url, Some(access_token)).await {
            Ok(info) if text(&info["sub"]) == text(&self.token["sub"]) => self.info = info,
            Ok(_) => {
                let reason = "the user information is about another user";
                return Err(SsoError::Provider(reason.to_owned()));
            }
            Err(error) if decides_admission || (needs_profile && !self.is_entra) => {
                return Err(error);
            }
            Err(error) => {
                let reason = format!("the user information cannot be read: {error}");
                self.trace
                    .note(&format!("Only the ID token counts, as {reason}."));
                return Ok(needs_groups.then_some(reason));
            }
        }
        Ok(None)
    }

    /// Returns whether the token only points to the groups.
    fn has_overage(&self) -> bool {
        let names = &self.token["_claim_names"];
        names.get(self.groups_claim()).is_some()
            || names.get("groups").is_some()
            || self.token.get("groups:src1").is_some()
            || flag(&self.token["hasgroups"]) == Some(true)
    }

    /// Returns the groups, or why they are unknown, if their claim is there.
    fn groups(&mut self) -> Option<Result<Vec<String>, String>> {
        let name = self.groups_claim();
        if self.token["_claim_names"].get(name).is_some() {
            return None;
        }
        let value = self.find(name)?;
        // ADFS sends a single group without a list.
        let groups: Option<Vec<_>> = match value {
            Value::Array(groups) => groups.iter().filter(|it| !it.is_null()).map(text).collect(),
            group => text(group).map(|group| vec![group]),
        };
        self.trace.set_source(Field::Groups, name);
        Some(groups.ok_or_else(|| format!("the claim {name} is not a list of names")))
    }

    /// Returns the first value of the chosen claim, or else of the first default that has one.
    fn read(&mut self, field: Field, chosen: Option<&str>, defaults: &[&str]) -> String {
        let names = chosen.map_or(defaults.to_vec(), |name| vec![name]);
        let found = names.into_iter().find_map(|name| {
            let value = self.find(name)?;
            let value = text(value.get(0).unwrap_or(value))?;
            (!value.is_empty()).then_some((name, value))
        });
        let Some((name, value)) = found else {
            return String::new();
        };
        self.trace.set_source(field, name);
        value
    }

    fn into_identity(mut self, issuer: &str) -> Identity {
        let config = self.config;
        let id_claim = config.id_attribute.as_deref().unwrap_or("sub");
        let subject = claim(&self.token, id_claim).and_then(text);
        self.trace.set_source(Field::Subject, id_claim);
        let email = self.read(Field::Email, Some(self.email_claim()), &[]);
        // A flag is about the claim `email` of the same document.
        let confirms = |source: &Value| {
            let own = source["email"].as_str().unwrap_or_default();
            let mut flags = EMAIL_FLAGS.iter();
            own.eq_ignore_ascii_case(&email) && flags.any(|it| flag(&source[it]) == Some(true))
        };
        let is_email_verified = confirms(&self.token) || confirms(&self.info);
        let stated = EMAIL_FLAGS.iter().find_map(|it| flag(self.find(it)?));
        let is_guest = self.is_entra && entra::is_guest(&self.token);
        let is_member = self.is_entra && !is_guest;
        let principal_claims: &[&str] = match is_member {
            true => &["upn", "preferred_username"],
            false => &["upn"],
        };
        let names = ["name", "commonname"];
        let mut full_name = self.read(Field::FullName, config.name_attribute.as_deref(), &names);
        if full_name.is_empty() && config.name_attribute.is_none() {
            let parts = ["given_name", "family_name"].map(|it| self.find(it).and_then(text));
            full_name = Vec::from_iter(parts.into_iter().flatten()).join(" ");
        }
        // A private Google account can keep a company's address after its user has left.
        let workspace = self.find("hd").and_then(text).unwrap_or_default();
        Identity {
            issuer: issuer.to_owned(),
            subject: subject.unwrap_or_default(),
            login: self.read(Field::Login, config.login_attribute.as_deref(), LOGIN),
            full_name,
            email,
            is_email_verified,
            is_email_disclaimed: stated == Some(false),
            principal_name: self.read(Field::PrincipalName, None, principal_claims),
            // A tenant can give its members names only in the domains that it has verified.
            is_principal_verified: is_member,
            is_guest,
            domain: (config.kind == ProviderType::Google).then_some(workspace),
            trace: self.trace,
            ..Identity::default()
        }
    }
}

/// Returns a claim by its name, or a nested one by a path such as `realm_access.roles`. The names in
/// a path may have dots of their own, as Auth0's `https://example.org/claims` does.
fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    let nested = || {
        let mut dots = name.match_indices('.');
        dots.find_map(|(at, _)| claim(claims.get(&name[..at])?, &name[at + 1..]))
    };
    claims.get(name).filter(|it| !it.is_null()).or_else(nested)
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Reads a boolean, which some providers write as text or as a number.
fn flag(value: &Value) -> Option<bool> {
    let written = || match text(value)?.to_ascii_lowercase().as_str() {
        "true" | "1" => Some(true),
        "false" | "0" => Some(false),
        _ => None,
    };
    value.as_bool().or_else(written)
}
