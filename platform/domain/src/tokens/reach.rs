//! What a token's scopes allow.
//!
//! [`Scopes::allow`] asks for a whole category in every repository. A route that names no permission
//! is therefore closed to a token with single permissions or chosen repositories.

use crate::permissions::Reason;
use crate::tokens::{Category, Level, Scopes, TokenPermission};

impl Scopes {
    /// Returns whether they have a permission, by its name or through its category.
    pub fn has(&self, level: Level, permission: TokenPermission) -> bool {
        let is_in_repository =
            |it: &TokenPermission| matches!(it.category(), Category::Repository | Category::Issue);
        self.level(permission.category()) >= Some(permission.category_level(level))
            || self.permissions().get(&permission) >= Some(&level)
            || ((permission, level) == (TokenPermission::Metadata, Level::Read)
                && self.permissions().keys().any(is_in_repository))
    }

    /// Returns the reason for refusing them unless they have a permission. It names a category if the
    /// token was described by categories.
    pub fn lack(&self, level: Level, permission: TokenPermission) -> Option<Reason> {
        (!self.has(level, permission)).then(|| match self.permissions().is_empty() {
            true => Reason::Scope {
                level: permission.category_level(level),
                category: permission.category(),
            },
            false => Reason::Permission { permission, level },
        })
    }

    /// Returns whether they include a whole category in the repositories that they reach. For
    /// repositories, all permissions suffice without deletion and workflows, which are checked apart.
    pub fn include(&self, level: Level, category: Category) -> bool {
        let is_needed = |it: &TokenPermission| {
            it.category() == category && it.levels().len() > 1 && it.category_level(level) == level
        };
        let mut needed = TokenPermission::ALL.into_iter().filter(is_needed);
        self.level(category) >= Some(level)
            || (category == Category::Repository && needed.all(|it| self.has(level, it)))
    }

    /// Returns whether they include a whole category everywhere.
    pub fn allow(&self, level: Level, category: Category) -> bool {
        self.include(level, category)
            && !(self.repositories().is_some() && category.is_in_repositories())
    }

    /// Returns whether they may request the listings of a category, which show only what they reach.
    pub fn browse(&self, category: Category) -> bool {
        let reads = |permission| self.has(Level::Read, permission);
        match category {
            Category::Repository => reads(TokenPermission::Metadata),
            Category::Issue => {
                reads(TokenPermission::Issues)
                    || self
                        .permissions()
                        .contains_key(&TokenPermission::PullRequests)
            }
            Category::Package => reads(TokenPermission::Packages),
            Category::User => reads(TokenPermission::Profile),
            Category::Organization => reads(TokenPermission::Members),
            _ => self.include(Level::Read, category),
        }
    }

    /// Returns whether `other` has no category, permission or repository that these scopes lack. It
    /// does not compare `public-only` and `package-only:`.
    pub fn cover(&self, other: &Self) -> bool {
        let has_repositories = self.repositories().is_none_or(|own| {
            other
                .repositories()
                .is_some_and(|wanted| wanted.iter().all(|it| own.contains(it)))
        });
        // By its name it also opens the site's log, which the scopes of organisations do not.
        let names_log = |it: &Self| it.permissions().contains_key(&TokenPermission::AuditLog);
        has_repositories
            && (!names_log(other) || names_log(self) || self.allow(Level::Read, Category::Admin))
            && Category::ALL
                .into_iter()
                .all(|it| other.level(it).is_none_or(|level| self.include(level, it)))
            && TokenPermission::ALL.into_iter().all(|it| {
                it.levels()
                    .iter()
                    .all(|level| self.has(*level, it) || !other.has(*level, it))
            })
    }
}

#[cfg(test)]
mod tests {
    use crate::RepositoryKey;
    use crate::tokens::{Category, Level, ScopeError, Scopes, TokenPermission};

    fn parse(text: &str) -> Scopes {
        Scopes::parse(text.split(' ')).unwrap()
    }

    fn limited(text: &str, ids: &[i64]) -> Result<Scopes, ScopeError> {
        parse(text).limited_to(ids.iter().copied().map(RepositoryKey).collect())
    }

    #[test]
    fn a_permission_includes_no_other_but_metadata_and_no_category() {
        for permission in TokenPermission::ALL {
            for level in permission.levels() {
                let scopes = parse(&format!("{}:{level}", permission.name()));
                assert_eq!(scopes.has(Level::Write, permission), *level == Level::Write);
                for other in &TokenPermission::ALL[1..] {
                    assert_eq!(scopes.has(Level::Read, *other), *other == permission);
                }
                assert!(
                    !Category::ALL
                        .iter()
                        .any(|it| scopes.allow(Level::Read, *it))
                );
                assert!(Scopes::all().cover(&scopes) && !scopes.cover(&Scopes::all()));
            }
        }
    }

    #[test]
    fn permissions_and_repositories_are_read_in_every_stored_form() {
        for (scopes, text) in [
            (parse("write:repository"), "write:repository"),
            (
                parse("read:user Pull_Requests:WRITE"),
                "read:user,pull-requests:write",
            ),
            (
                limited("write:repository", &[9, 7, 9]).unwrap(),
                "write:repository,repositories:7 9",
            ),
            (
                Scopes::delegated(Some(parse("statuses:write"))),
                "oauth:statuses:write",
            ),
        ] {
            assert_eq!(scopes.to_text(), text);
            assert_eq!(Scopes::from_text(text), Some(scopes));
        }
        assert_eq!(
            Scopes::from_text("oauth:personal,contents:read,repositories:7"),
            limited("contents:read", &[7]).ok()
        );
    }

    #[test]
    fn chosen_repositories_exclude_what_reaches_all_of_them() {
        for wide in [
            "all",
            "write:user",
            "write:organization",
            "read:admin",
            "members:write",
            "audit-log:read",
        ] {
            assert!(
                matches!(limited(wide, &[1]), Err(ScopeError::BeyondRepositories(_))),
                "{wide}"
            );
        }
        assert_eq!(
            limited("contents:read", &[]),
            Err(ScopeError::RepositoryCount)
        );
        let [one, two] = [&[1][..], &[1, 2]].map(|ids| limited("write:repository", ids).unwrap());
        assert!(two.cover(&one) && !one.cover(&two) && !two.cover(&parse("contents:read")));
        assert!(one.has(Level::Write, TokenPermission::Contents));
        assert!(!one.allow(Level::Read, Category::Repository));
    }
}
