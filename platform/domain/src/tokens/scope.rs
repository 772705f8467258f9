use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use super::delegated::DELEGATED_PREFIX;
use super::{JobGrant, PackageScope, TokenPermission};
use crate::RepositoryKey;

/// The most chosen repositories of one token.
pub const MAX_REPOSITORIES: usize = 100;

/// A prefix without meaning, which release 1.1.0 stored before the scopes of a personal or service token.
const PERSONAL_PREFIX: &str = "oauth:personal,";

/// The text before the ids of the chosen repositories, which end the stored scopes.
const REPOSITORIES: &str = ",repositories:";

/// The most `package-only:` scopes of one token.
const MAX_PACKAGE_SCOPES: usize = 32;

/// What a scope is about, as in Gitea.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Category {
    /// ActivityPub.
    ActivityPub,
    /// Administration.
    Admin,
    /// Issues.
    Issue,
    /// What has no category of its own.
    Misc,
    /// Notifications.
    Notification,
    /// Organisations.
    Organization,
    /// Packages.
    Package,
    /// Repositories and their content.
    Repository,
    /// The account itself.
    User,
}

/// How much of a category.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Look.
    Read,
    /// Look and change.
    Write,
}

/// What a token may be used for, at most what its account may do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scopes {
    levels: BTreeMap<Category, Level>,
    permissions: BTreeMap<TokenPermission, Level>,
    pub(super) repositories: Option<Arc<[RepositoryKey]>>,
    public_only: bool,
    packages: BTreeSet<PackageScope>,
    pub(super) job: Option<JobGrant>,
    is_delegated: bool,
}

/// A text that names no scope.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScopeError {
    /// Not one of the names.
    #[error("unknown token scope {0:?}: use \"all\", \"public-only\", or \"read:\" or \"write:\" and one of {list}; or a permission such as \"contents:read\"", list = Category::names())]
    Unknown(String),
    /// No scope at all.
    #[error("a token needs at least one scope, such as \"read:repository\"")]
    None,
    /// A malformed `package-only:` scope.
    #[error(
        "invalid token scope {0:?}: use package-only:TYPE, package-only:TYPE/OWNER or \
         package-only:TYPE/OWNER/NAME, where only NAME may end in *"
    )]
    Package(String),
    /// More `package-only:` scopes than the limit.
    #[error("a token can have at most {MAX_PACKAGE_SCOPES} package-only scopes")]
    TooManyPackages,
    /// A permission that does not exist.
    #[error("unknown permission {0:?}: use one of {list}", list = TokenPermission::ALL.map(TokenPermission::name).join(", "))]
    UnknownPermission(String),
    /// A level that the permission cannot have.
    #[error("the level of the permission {name} must be {levels}")]
    Level {
        /// The permission's name.
        name: &'static str,
        /// Its possible levels.
        levels: String,
    },
    /// No chosen repository, or more than the limit.
    #[error("choose 1 to {MAX_REPOSITORIES} repositories")]
    RepositoryCount,
    /// A scope that would undo the choice of repositories.
    #[error(
        "a token for chosen repositories cannot have {0}, which affects other repositories too"
    )]
    BeyondRepositories(String),
}

impl Category {
    /// Every category.
    pub const ALL: [Self; 9] = [
        Self::ActivityPub,
        Self::Admin,
        Self::Issue,
        Self::Misc,
        Self::Notification,
        Self::Organization,
        Self::Package,
        Self::Repository,
        Self::User,
    ];

    /// Its name within a scope.
    pub fn name(self) -> &'static str {
        match self {
            Self::ActivityPub => "activitypub",
            Self::Admin => "admin",
            Self::Issue => "issue",
            Self::Misc => "misc",
            Self::Notification => "notification",
            Self::Organization => "organization",
            Self::Package => "package",
            Self::Repository => "repository",
            Self::User => "user",
        }
    }

    /// Returns whether a token's choice of repositories limits it.
    pub fn is_in_repositories(self) -> bool {
        matches!(self, Self::Repository | Self::Issue | Self::Package)
    }

    fn names() -> String {
        Self::ALL.map(Self::name).join(", ")
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Read => "read",
            Self::Write => "write",
        })
    }
}

impl Scopes {
    /// Everything that the account may do.
    pub fn all() -> Self {
        let levels = Category::ALL
            .into_iter()
            .map(|category| (category, Level::Write));
        Self {
            levels: levels.collect(),
            permissions: BTreeMap::new(),
            repositories: None,
            public_only: false,
            packages: BTreeSet::new(),
            job: None,
            is_delegated: false,
        }
    }

    /// Returns the scopes of an OAuth application's token. `None` allows nothing.
    pub(super) fn delegated(scopes: Option<Self>) -> Self {
        let nothing = || Self {
            levels: BTreeMap::new(),
            public_only: true,
            ..Self::all()
        };
        Self {
            is_delegated: true,
            ..scopes.unwrap_or_else(nothing)
        }
    }

    /// Whether they belong to an OAuth application, which must not create credentials that outlive
    /// its grant. Such scopes are never [all](Self::is_all).
    pub fn is_delegated(&self) -> bool {
        self.is_delegated
    }

    /// Returns the scopes of a job's token. They are wide, because its grant limits it.
    pub(super) fn of_job(grant: JobGrant) -> Self {
        let written = [Category::Repository, Category::Issue, Category::Package];
        let levels = written.map(|category| (category, Level::Write));
        Self {
            levels: levels
                .into_iter()
                .chain([(Category::Misc, Level::Read)])
                .collect(),
            job: Some(grant),
            ..Self::all()
        }
    }

    /// The scopes of these names.
    pub fn parse<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<Self, ScopeError> {
        let mut scopes = Self {
            levels: BTreeMap::new(),
            ..Self::all()
        };
        for name in names {
            scopes.add(name)?;
        }
        if scopes.is_empty() {
            Err(ScopeError::None)
        } else {
            Ok(scopes)
        }
    }

    fn add(&mut self, name: &str) -> Result<(), ScopeError> {
        match name {
            "all" => self.levels = Self::all().levels,
            "public-only" => self.public_only = true,
            _ if name.starts_with(PackageScope::PREFIX) => {
                let scope = PackageScope::parse(name)
                    .ok_or_else(|| ScopeError::Package(name.chars().take(64).collect()))?;
                self.packages.insert(scope);
                if self.packages.len() > MAX_PACKAGE_SCOPES {
                    return Err(ScopeError::TooManyPackages);
                }
            }
            _ if is_permission(name) => {
                let (name, level) = name.split_once(':').unwrap_or_default();
                let (permission, level) = parse_permission(name, level)?;
                let held = self.permissions.entry(permission).or_insert(level);
                *held = (*held).max(level);
            }
            _ => {
                let (level, category) = parse_one(name)
                    .ok_or_else(|| ScopeError::Unknown(name.chars().take(64).collect()))?;
                let held = self.levels.entry(category).or_insert(level);
                *held = (*held).max(level);
            }
        }
        Ok(())
    }

    /// Limits them to some repositories. Elsewhere the token only reads what is public.
    pub fn limited_to(mut self, repositories: BTreeSet<RepositoryKey>) -> Result<Self, ScopeError> {
        if !(1..=MAX_REPOSITORIES).contains(&repositories.len()) {
            return Err(ScopeError::RepositoryCount);
        }
        for (category, level) in &self.levels {
            if let (Category::Admin, _) | (Category::Organization | Category::User, Level::Write) =
                (category, level)
            {
                return Err(ScopeError::BeyondRepositories(format!(
                    "{level}:{}",
                    category.name()
                )));
            }
        }
        for (permission, level) in &self.permissions {
            let is_harmless = matches!(
                (permission, level),
                (TokenPermission::Members, Level::Read)
                    | (TokenPermission::OrganizationProjects, _)
            );
            if permission.category() == Category::Organization && !is_harmless {
                return Err(ScopeError::BeyondRepositories(format!(
                    "{}:{level}",
                    permission.name()
                )));
            }
        }
        self.repositories = Some(repositories.into_iter().collect());
        Ok(self)
    }

    /// Returns the chosen repositories, or `None` if the token is for all.
    pub fn repositories(&self) -> Option<&[RepositoryKey]> {
        self.repositories.as_deref()
    }

    /// Returns the permissions that were granted by name.
    pub fn permissions(&self) -> &BTreeMap<TokenPermission, Level> {
        &self.permissions
    }

    /// Returns the level at which a category was granted by name.
    pub fn level(&self, category: Category) -> Option<Level> {
        self.levels.get(&category).copied()
    }

    /// Returns whether they allow nothing.
    pub fn is_empty(&self) -> bool {
        self.levels.is_empty() && self.permissions.is_empty()
    }

    /// Returns their names. The chosen repositories have none.
    pub fn names(&self) -> Vec<String> {
        let mut names = Vec::new();
        if self.public_only {
            names.push("public-only".to_owned());
        }
        if self.levels == Self::all().levels {
            names.push("all".to_owned());
        } else {
            let one =
                |(category, level): (&Category, &Level)| format!("{level}:{}", category.name());
            names.extend(self.levels.iter().map(one));
        }
        names.extend(
            self.permissions
                .iter()
                .map(|(it, level)| format!("{}:{level}", it.name())),
        );
        names.extend(self.packages.iter().map(ToString::to_string));
        names
    }

    /// Returns the only packages that the token is for. Empty means that it is for all of them.
    pub fn packages(&self) -> &BTreeSet<PackageScope> {
        &self.packages
    }

    /// Whether the token is for this package.
    pub fn cover_package(&self, package_type: &str, owner: &str, name: &str) -> bool {
        let covers = |scope: &PackageScope| scope.covers(package_type, owner, name);
        self.packages.is_empty() || self.packages.iter().any(covers)
    }

    /// Returns the same scopes without the right to write.
    pub(crate) fn read_only(mut self) -> Self {
        for level in self
            .levels
            .values_mut()
            .chain(self.permissions.values_mut())
        {
            *level = Level::Read;
        }
        self
    }

    /// Whether they are everything that the account may do.
    pub fn is_all(&self) -> bool {
        *self == Self::all()
    }

    /// Whether private things stay hidden.
    pub fn public_only(&self) -> bool {
        self.public_only
    }

    /// Returns their names and the ids of the chosen repositories, as the audit log shows them.
    pub(super) fn summary(&self) -> String {
        let names = self.names().join(",");
        let Some(keys) = self.repositories() else {
            return names;
        };
        let ids: Vec<_> = keys.iter().map(ToString::to_string).collect();
        format!("{names}{REPOSITORIES}{}", ids.join(" "))
    }

    /// As they are stored.
    pub(crate) fn to_text(&self) -> String {
        let prefix = match self.job {
            Some(job) => return job.to_text(),
            None if self.is_delegated => DELEGATED_PREFIX,
            None => "",
        };
        format!("{prefix}{}", self.summary())
    }

    pub(crate) fn from_text(text: &str) -> Option<Self> {
        if let Some(scopes) = text
            .strip_prefix(PERSONAL_PREFIX)
            .and_then(Self::from_summary)
        {
            return Some(scopes);
        }
        if let Some(summary) = text.strip_prefix(DELEGATED_PREFIX) {
            return Some(Self::delegated(Self::from_summary(summary)));
        }
        let job = JobGrant::from_text(text).map(Self::of_job);
        job.or_else(|| Self::from_summary(text))
    }

    fn from_summary(text: &str) -> Option<Self> {
        let Some((names, ids)) = text.split_once(REPOSITORIES) else {
            return Self::parse(text.split(',')).ok();
        };
        let keys = ids.split(' ').map(|id| id.parse().ok().map(RepositoryKey));
        Self::parse(names.split(','))
            .ok()?
            .limited_to(keys.collect::<Option<_>>()?)
            .ok()
    }
}

/// Returns whether a scope has the form `permission:level`, in which either part may be misspelt.
fn is_permission(scope: &str) -> bool {
    scope.split_once(':').is_some_and(|(name, level)| {
        TokenPermission::parse(name).is_some() || ["read", "write"].contains(&level)
    })
}

fn parse_permission(name: &str, level: &str) -> Result<(TokenPermission, Level), ScopeError> {
    let permission = TokenPermission::parse(name)
        .ok_or_else(|| ScopeError::UnknownPermission(name.chars().take(64).collect()))?;
    let levels = permission.levels();
    match levels
        .iter()
        .find(|it| it.to_string().eq_ignore_ascii_case(level.trim()))
    {
        Some(level) => Ok((permission, *level)),
        None => Err(ScopeError::Level {
            name: permission.name(),
            levels: Vec::from_iter(levels.iter().map(ToString::to_string)).join(" or "),
        }),
    }
}

fn parse_one(name: &str) -> Option<(Level, Category)> {
    let (level, category) = name.split_once(':')?;
    let level = match level {
        "read" => Level::Read,
        "write" => Level::Write,
        _ => return None,
    };
    let category = Category::ALL
        .into_iter()
        .find(|known| known.name() == category)?;
    Some((level, category))
}

#[cfg(test)]
mod tests {
    use super::{Category, Level, ScopeError, Scopes};

    #[test]
    fn write_includes_read_and_nothing_else() {
        let scopes = Scopes::parse(["write:repository", "read:repository", "read:user"]).unwrap();
        assert!(scopes.allow(Level::Read, Category::Repository));
        assert!(scopes.allow(Level::Write, Category::Repository));
        assert!(scopes.allow(Level::Read, Category::User));
        assert!(!scopes.allow(Level::Write, Category::User));
        assert!(!scopes.allow(Level::Read, Category::Admin));
        assert_eq!(scopes.names(), ["write:repository", "read:user"]);
    }

    #[test]
    fn scopes_read_back_what_they_store() {
        for names in [
            &["all"][..],
            &["public-only", "read:issue"],
            &["write:package"],
            &["write:package", "package-only:npm/alice/@alice/*"],
        ] {
            let scopes = Scopes::parse(names.iter().copied()).unwrap();
            assert_eq!(scopes.names(), names);
            assert_eq!(Scopes::from_text(&scopes.to_text()), Some(scopes));
        }
        assert!(Scopes::all().allow(Level::Write, Category::Admin));
    }

    #[test]
    fn delegated_scopes_stay_delegated_and_are_never_all() {
        for granted in [None, Scopes::parse(["read:user"]).ok(), Some(Scopes::all())] {
            let scopes = Scopes::delegated(granted.clone());
            assert!(scopes.is_delegated() && !scopes.is_all());
            assert_eq!(scopes.allow(Level::Read, Category::User), granted.is_some());
            assert_eq!(Scopes::from_text(&scopes.to_text()), Some(scopes));
        }
    }

    #[test]
    fn what_is_no_scope_is_refused() {
        for name in ["", "repo", "read:", "admin:repository", "read:everything"] {
            assert_eq!(
                Scopes::parse([name]),
                Err(ScopeError::Unknown(name.to_owned()))
            );
        }
        assert_eq!(Scopes::parse([]), Err(ScopeError::None));
        assert_eq!(Scopes::parse(["public-only"]), Err(ScopeError::None));
    }
}
