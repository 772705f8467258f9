//! The scopes that a client requests: claims about the user, and access with the scopes of access tokens.

use std::collections::BTreeSet;
use std::fmt;

use domain::Scopes;
use domain::tokens::{Category, Level};
use serde::{Deserialize, Deserializer};

use crate::error::ProtocolError;

/// The scopes of OpenID Connect that release claims.
pub(crate) const IDENTITY: [&str; 4] = ["openid", "profile", "email", "groups"];

const PUBLIC_ONLY: &str = "public-only";

/// The scope of a request that names none. Tools for Gitea expect full access then.
const DEFAULT: &str = "profile email groups all";

/// Scopes of OpenID Connect that add nothing: every client gets a refresh token, and accounts have
/// no postal address or phone number.
const WITHOUT_EFFECT: [&str; 3] = ["offline_access", "address", "phone"];

/// Names that clients send to Gitea and GitHub alike.
const ALIASES: [(&str, &str); 5] = [
    ("repo", crate::github_scope::REPO),
    // A client that is written for Gitea cannot ask for workflows apart.
    ("repo", "workflows:write"),
    ("repo:status", "statuses:write"),
    ("user:email", "profile:read emails:read"),
    ("read:org", "members:read organization-projects:read"),
];

/// A normalised scope.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    identity: BTreeSet<&'static str>,
    /// The access to REST, git and packages.
    pub(crate) access: Option<Scopes>,
    /// Whether the access and the `groups` claim are limited to what is public.
    is_public_only: bool,
}

impl Scope {
    /// Parses names that are separated by spaces or, as by `tea`, commas.
    pub(crate) fn parse(text: &str) -> Result<Self, ProtocolError> {
        let text = match text.trim_matches([' ', ',']) {
            "" => DEFAULT,
            text => text,
        };
        let (mut identity, mut access) = (BTreeSet::new(), Vec::new());
        for name in text.split([' ', ',']) {
            if let Some(known) = IDENTITY.into_iter().find(|known| *known == name) {
                identity.insert(known);
            } else if !name.is_empty() && !WITHOUT_EFFECT.contains(&name) {
                access.extend(access_names(name)?);
            }
        }
        let is_public_only = access.iter().any(|name| name == PUBLIC_ONLY);
        // It fails only if there is no level.
        let access = Scopes::parse(access.iter().map(String::as_str)).ok();
        if identity.is_empty() && access.is_none() {
            let message = "the scope allows nothing: add openid, or one such as read:repository";
            return Err(ProtocolError::new("invalid_scope", message));
        }
        Ok(Self {
            identity,
            access,
            is_public_only,
        })
    }

    /// Returns whether it has one of [`IDENTITY`].
    pub(crate) fn has(&self, name: &str) -> bool {
        self.identity.contains(name)
    }

    pub(crate) fn is_public_only(&self) -> bool {
        self.is_public_only
    }

    /// Returns the level at which it names a category.
    pub(crate) fn level(&self, category: Category) -> Option<Level> {
        self.access.as_ref()?.level(category)
    }

    /// Returns whether `other` allows nothing that this scope does not.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        let is_within = |wanted| self.access.as_ref().is_some_and(|it| it.cover(wanted));
        // The groups claim of a public-only scope omits private organisations.
        let reads_private = other.access.is_some() || other.has("groups");
        self.identity.is_superset(&other.identity)
            && other.access.as_ref().is_none_or(is_within)
            && (!self.is_public_only() || other.is_public_only() || !reads_private)
    }

    /// Returns the same claims with other access.
    pub(crate) fn with_access(&self, access: Option<Scopes>) -> Self {
        let access = access.filter(|it| !it.is_empty());
        Self {
            identity: self.identity.clone(),
            is_public_only: self.is_public_only || access.as_ref().is_some_and(Scopes::public_only),
            access,
        }
    }

    pub(crate) fn names(&self) -> Vec<String> {
        let identity = IDENTITY.into_iter().filter(|name| self.has(name));
        // The names of the access include it.
        let identity =
            identity.chain((self.is_public_only && self.access.is_none()).then_some(PUBLIC_ONLY));
        let access = self.access.iter().flat_map(Scopes::names);
        identity.map(str::to_owned).chain(access).collect()
    }
}

/// Returns the token scopes that a name stands for. An application never gets `write:admin`, with
/// which it could create accounts and set passwords.
fn access_names(name: &str) -> Result<Vec<String>, ProtocolError> {
    let is_category = |name: &str| Category::ALL.iter().any(|known| known.name() == name);
    let aliases = ALIASES.iter().filter(|(alias, _)| *alias == name);
    let meant = Vec::from_iter(
        aliases
            .flat_map(|(_, names)| names.split(' '))
            .map(str::to_owned),
    );
    let is_permission = Scopes::parse([name]).is_ok_and(|it| !it.permissions().is_empty());
    Ok(match (name, name.split_once(':')) {
        _ if !meant.is_empty() => meant,
        _ if is_permission => vec![name.to_owned()],
        ("all", _) => (Category::ALL.iter())
            .filter(|category| **category != Category::Admin)
            .map(|category| format!("write:{}", category.name()))
            .collect(),
        ("admin" | "write:admin", _) => vec!["read:admin".to_owned()],
        (PUBLIC_ONLY, _) => vec![name.to_owned()],
        (_, Some(("read" | "write", category))) if is_category(category) => vec![name.to_owned()],
        _ if is_category(name) => vec![format!("write:{name}")],
        _ => {
            let categories = Category::ALL.map(Category::name).join(", ");
            let message = format!(
                "unknown scope {name:.64}: use {}, all, public-only, a permission such as contents:read, or read: or write: with one of {categories}",
                IDENTITY.join(", ")
            );
            return Err(ProtocolError::new("invalid_scope", message));
        }
    })
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names().join(" "))
    }
}

impl<'de> Deserialize<'de> for Scope {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).map_err(|error| serde::de::Error::custom(error.description))
    }
}
