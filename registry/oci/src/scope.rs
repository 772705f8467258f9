//! Scopes of Docker's token authentication, such as `repository:alice/app:pull,push`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::error::{Code, OciError, excerpt};
use crate::limits::MAX_SCOPES;
use crate::name::ImageName;

/// The scope of `GET /v2/_catalog`.
pub(crate) const CATALOG_SCOPE: &str = "registry:catalog:*";

/// An action on an image. `Push` includes pulling and deleting, because clients disagree on
/// which actions to request for a delete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Action {
    Pull,
    Push,
}

/// The scopes that a client requested for a token.
///
/// They only narrow what the account may do; permissions are checked on every request. A token
/// requested without scopes is not narrowed, as in Gitea.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Scopes {
    images: BTreeMap<String, Action>,
    catalog: bool,
    restricted: bool,
}

impl Action {
    /// The scope that a client needs for this action on an image.
    pub(crate) fn scope(self, image: &ImageName) -> String {
        match self {
            Self::Pull => format!("repository:{image}:pull"),
            Self::Push => format!("repository:{image}:pull,push"),
        }
    }

    fn parse(name: &str) -> Option<Self> {
        match name {
            "pull" => Some(Self::Pull),
            "push" | "delete" | "*" => Some(Self::Push),
            _ => None,
        }
    }
}

impl Scopes {
    /// Parses `scope` parameters, each a list separated by spaces. As Docker's specification
    /// requires, unknown resources and actions grant nothing and are not an error.
    pub(crate) fn parse<'a>(lists: impl Iterator<Item = &'a str>) -> Result<Self, OciError> {
        let mut scopes = Self::default();
        for scope in lists.flat_map(str::split_whitespace) {
            scopes.add(scope)?;
            if scopes.images.len() > MAX_SCOPES {
                let message = format!("a token can have at most {MAX_SCOPES} scopes");
                return Err(Code::Unsupported.error(message));
            }
        }
        Ok(scopes)
    }

    fn add(&mut self, scope: &str) -> Result<(), OciError> {
        let parts = scope
            .split_once(':')
            .and_then(|(kind, rest)| Some((kind, rest.rsplit_once(':')?)));
        let Some((kind, (name, actions))) = parts else {
            return Err(Code::Unsupported.error(format!(
                "invalid scope {}: expected a scope such as repository:alice/app:pull",
                excerpt(scope)
            )));
        };
        self.restricted = true;
        self.catalog |= scope == CATALOG_SCOPE;
        if kind == "repository"
            && name.parse::<ImageName>().is_ok()
            && let Some(action) = actions.split(',').filter_map(Action::parse).max()
        {
            let granted = self.images.entry(name.to_owned()).or_insert(action);
            *granted = action.max(*granted);
        }
        Ok(())
    }

    pub(crate) fn allows(&self, action: Action, image: &ImageName) -> bool {
        !self.restricted || self.images.get(&image.to_string()) >= Some(&action)
    }

    /// Whether the token was requested in order to push to an image.
    pub(crate) fn is_for_push(&self, image: &ImageName) -> bool {
        self.restricted && self.allows(Action::Push, image)
    }

    pub(crate) fn allows_catalog(&self) -> bool {
        !self.restricted || self.catalog
    }
}

#[cfg(test)]
mod tests {
    use super::{Action, Scopes};

    #[test]
    fn scopes_narrow_a_token() {
        // The requested scopes; then pull of a/b, push to a/b, and the catalog.
        let cases = [
            ("", [true, true, true]),
            ("repository:a/b:pull", [true, false, false]),
            ("repository:a/b:push,pull", [true, true, false]),
            ("repository:a/b:* repository:a/b:pull", [true, true, false]),
            ("repository:a/b/c:pull,push", [false, false, false]),
            ("repository:a/b:fly", [false, false, false]),
            ("plugin:a/b:pull", [false, false, false]),
            ("registry:catalog:*", [false, false, true]),
        ];
        let image = "a/b".parse().unwrap();
        for (text, expected) in cases {
            let scopes = Scopes::parse([text].into_iter()).unwrap();
            let allows = |action| scopes.allows(action, &image);
            let actual = [
                allows(Action::Pull),
                allows(Action::Push),
                scopes.allows_catalog(),
            ];
            assert_eq!(actual, expected, "{text}");
        }
    }

    #[test]
    fn malformed_and_excessive_scopes_are_rejected() {
        assert!(Scopes::parse(["repository"].into_iter()).is_err());
        let many: Vec<_> = (0..65).map(|n| format!("repository:a/{n}:pull")).collect();
        assert!(Scopes::parse(many.iter().map(String::as_str)).is_err());
    }
}
