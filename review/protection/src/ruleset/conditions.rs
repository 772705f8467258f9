//! The refs and repositories to which a ruleset applies.

use domain::accounts::Owner;
use domain::properties::PropertyValues;
use domain::{AccountId, Repository, RepositoryKey};
use serde::Deserialize;
use serde_json::Value;

use super::{RulesetKind, RulesetSource, Target, read};
use crate::ProtectionError;
use crate::limits::LIST_ITEMS;
use crate::pattern::Pattern;
use crate::selection::{Selection, validate_names};

/// The pattern for each repository's default branch. No branch can have this name.
pub(crate) const DEFAULT_BRANCH: &str = "~DEFAULT_BRANCH";

const ALL: &str = "~ALL";

/// In `organization_name`, GitHub's pattern for the accounts of users.
const USERS: &str = "~EMUS";

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Names {
    include: Vec<String>,
    exclude: Vec<String>,
}

impl Names {
    fn selection(&self) -> Selection {
        let expand = |list: &[String]| {
            let all = list.iter().map(|it| it.trim().replace(ALL, "*"));
            Vec::from_iter(all.filter(|it| !it.is_empty()))
        };
        Selection {
            included: expand(&self.include),
            excluded: expand(&self.exclude),
        }
    }

    fn validate(&self, noun: &str) -> Result<(), String> {
        let Selection { included, excluded } = self.selection();
        validate_names(&included, noun)?;
        validate_names(&excluded, noun).map(drop)
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RepositoryIds {
    repository_ids: Vec<RepositoryKey>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct OrganizationIds {
    organization_ids: Vec<AccountId>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Properties {
    include: Vec<Property>,
    exclude: Vec<Property>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Property {
    name: String,
    property_values: Vec<String>,
    source: Option<String>,
}

impl Property {
    fn holds(&self, values: &PropertyValues) -> bool {
        let mut wanted = self.property_values.iter();
        wanted.any(|value| values.has(&self.name, value))
    }

    fn validate(&self) -> Result<(), String> {
        if self.source.as_deref().is_some_and(|it| it != "custom") {
            return Err("this server selects only by properties whose source is custom".to_owned());
        }
        match self.name.is_empty() || self.property_values.is_empty() {
            true => Err("a property needs a `name` and `property_values`".to_owned()),
            false => Ok(()),
        }
    }
}

/// The conditions as a document has them. All that are present must hold.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Given {
    ref_name: Names,
    repository_name: Option<Names>,
    repository_id: Option<RepositoryIds>,
    repository_topic: Option<Names>,
    repository_property: Option<Properties>,
    organization_name: Option<Names>,
    organization_id: Option<OrganizationIds>,
}

#[derive(Clone, Debug)]
enum RefPattern {
    All,
    DefaultBranch,
    /// An excluded name, which matches only in its own letter case.
    Exact(String),
    Glob(Pattern),
}

impl RefPattern {
    fn parse(
        text: &str,
        target: Target,
        kind: RulesetKind,
        is_excluded: bool,
    ) -> Result<Self, String> {
        let prefix = target.prefix();
        match (text, target) {
            (_, Target::Push) => {
                Err("a push ruleset covers every ref, and takes no `ref_name`".to_owned())
            }
            (ALL, _) => Ok(Self::All),
            (DEFAULT_BRANCH, Target::Branch) => Ok(Self::DefaultBranch),
            _ => match text.strip_prefix(prefix) {
                None => Err(format!("{text:.100} must begin with {prefix}")),
                Some(name) if kind == RulesetKind::TagRule => Pattern::tag(name).map(Self::Glob),
                Some(name) => Ok(match Pattern::branch(name)? {
                    Pattern::Name(_) if is_excluded => Self::Exact(name.to_owned()),
                    pattern => Self::Glob(pattern),
                }),
            },
        }
    }

    /// Returns `None` if that depends on a default branch that does not exist yet.
    fn matches(&self, name: &str, default_branch: Option<&str>) -> Option<bool> {
        match self {
            Self::All => Some(true),
            Self::DefaultBranch => default_branch.map(|it| it == name),
            Self::Exact(own) => Some(own == name),
            Self::Glob(pattern) => Some(pattern.matches(name)),
        }
    }
}

/// A ruleset's conditions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Conditions {
    given: Given,
    included: Vec<RefPattern>,
    excluded: Vec<RefPattern>,
}

fn invalid(message: impl Into<String>) -> ProtectionError {
    ProtectionError::invalid("conditions", message)
}

impl Conditions {
    pub(super) fn parse(
        value: &Value,
        target: Target,
        kind: RulesetKind,
    ) -> Result<Self, ProtectionError> {
        let mut value = value.clone();
        // Names are always protected: only the ruleset's holder may rename a repository out of it.
        if let Some(Value::Object(names)) = value.get_mut("repository_name") {
            names.remove("protected");
        }
        let given: Given = read("conditions", &value)?;
        let Names { include, exclude } = &given.ref_name;
        if include.len() + exclude.len() > LIST_ITEMS {
            return Err(invalid(format!(
                "at most {LIST_ITEMS} patterns are allowed"
            )));
        }
        let compile = |list: &[String], is_excluded: bool| {
            list.iter()
                .map(|it| RefPattern::parse(it, target, kind, is_excluded))
                .collect::<Result<Vec<_>, String>>()
                .map_err(invalid)
        };
        let (included, excluded) = (compile(include, false)?, compile(exclude, true)?);
        Ok(Self {
            given,
            included,
            excluded,
        })
    }

    /// Refuses selections that the holder may not have, or that can match nothing.
    pub(super) fn validate(&self, source: RulesetSource) -> Result<(), ProtectionError> {
        let it = &self.given;
        let has_owners = it.organization_name.is_some() || it.organization_id.is_some();
        let has_repositories = it.repository_name.is_some() || self.has_more_than_names();
        match source {
            RulesetSource::Repository(_) if has_owners || has_repositories => {
                Err(invalid("a ruleset of a repository takes only `ref_name`"))
            }
            RulesetSource::Organization(_) if has_owners => {
                Err(invalid("only a ruleset of the site selects organisations"))
            }
            RulesetSource::Organization(_) if !has_repositories => Err(invalid(
                "a ruleset of an organisation needs `repository_name`, `repository_id`, \
                 `repository_topic` or `repository_property`",
            )),
            _ => self.validate_lists().map_err(invalid),
        }
    }

    fn validate_lists(&self) -> Result<(), String> {
        let it = &self.given;
        for (noun, names) in [
            ("repository", &it.repository_name),
            ("organisation", &it.organization_name),
        ] {
            if let Some(mut names) = names.clone() {
                if names.selection().included.is_empty() {
                    return Err(format!("include at least one {noun}, or {ALL}"));
                }
                names
                    .include
                    .retain(|it| it != USERS || noun == "repository");
                names.validate(noun)?;
            }
        }
        if let Some(topics) = &it.repository_topic {
            topics.validate("topic")?;
        }
        let properties = it.repository_property.iter();
        let mut properties = properties.flat_map(|it| it.include.iter().chain(&it.exclude));
        properties.try_for_each(Property::validate)
    }

    /// Returns whether it selects by anything but the names of repositories.
    pub(crate) fn has_more_than_names(&self) -> bool {
        let it = &self.given;
        it.repository_id.is_some()
            || it.organization_name.is_some()
            || it.organization_id.is_some()
            || self.needs_topics()
            || self.needs_properties()
    }

    /// Returns the patterns for the names of repositories.
    pub(crate) fn selection(&self) -> Option<Selection> {
        self.given.repository_name.as_ref().map(Names::selection)
    }

    pub(crate) fn names_default_branch(&self) -> bool {
        let mut all = self.included.iter().chain(&self.excluded);
        all.any(|it| matches!(it, RefPattern::DefaultBranch))
    }

    /// Tests the short name of a branch or tag. While there is no default branch, a ref is included and not excluded as that.
    pub(crate) fn matches_ref(&self, name: &str, default_branch: Option<&str>) -> bool {
        let test = |it: &RefPattern| it.matches(name, default_branch);
        self.included.iter().any(|it| test(it) != Some(false))
            && !self.excluded.iter().any(|it| test(it) == Some(true))
    }

    /// Tests a repository's id and owner, and `name` as its name.
    pub(crate) fn matches_repository(&self, repository: &Repository, name: &str) -> bool {
        let ids = self.given.repository_id.as_ref();
        self.selection().is_none_or(|it| it.contains(name))
            && ids.is_none_or(|it| it.repository_ids.contains(&repository.key))
            && self.matches_owner(&repository.owner)
    }

    /// Tests the conditions for the owners of repositories.
    pub(crate) fn matches_owner(&self, owner: &Owner) -> bool {
        let is_owner_named = |names: &Names| match owner.is_organization {
            true => names.selection().contains(&owner.name),
            false => names.include.iter().any(|it| it == USERS),
        };
        let ids = self.given.organization_id.as_ref();
        (self.given.organization_name.as_ref()).is_none_or(is_owner_named)
            && ids.is_none_or(|it| it.organization_ids.contains(&owner.id))
    }

    pub(crate) fn needs_topics(&self) -> bool {
        self.given.repository_topic.is_some()
    }

    /// Returns whether no topic is excluded, and one is included unless that list is empty.
    pub(crate) fn matches_topics(&self, topics: &[String]) -> bool {
        self.given.repository_topic.as_ref().is_none_or(|names| {
            let lists = names.selection();
            (lists.included.is_empty() || topics.iter().any(|it| lists.includes(it)))
                && !topics.iter().any(|it| lists.excludes(it))
        })
    }

    pub(crate) fn needs_properties(&self) -> bool {
        self.given.repository_property.is_some()
    }

    pub(crate) fn names_property(&self, name: &str) -> bool {
        let lists = self.given.repository_property.iter();
        let mut all = lists.flat_map(|it| it.include.iter().chain(&it.exclude));
        all.any(|it| it.name.eq_ignore_ascii_case(name))
    }

    /// Returns whether every included property has one of its values, and no excluded one does.
    pub(crate) fn matches_properties(&self, values: &PropertyValues) -> bool {
        let lists = self.given.repository_property.iter();
        let mut included = lists.flat_map(|it| &it.include);
        included.all(|it| it.holds(values)) && !self.excludes_properties(values)
    }

    /// Returns whether an excluded property has one of its values.
    pub(crate) fn excludes_properties(&self, values: &PropertyValues) -> bool {
        let lists = self.given.repository_property.iter();
        lists.flat_map(|it| &it.exclude).any(|it| it.holds(values))
    }

    /// Describes the refs for a list.
    pub(crate) fn describe_refs(&self, target: Target) -> String {
        let join = |list: &[String]| {
            let names = list.iter().map(|it| it.trim_start_matches(target.prefix()));
            Vec::from_iter(names).join(", ")
        };
        let Names { include, exclude } = &self.given.ref_name;
        match target {
            Target::Push => "Every ref".to_owned(),
            _ if exclude.is_empty() => join(include),
            _ => format!("{} except {}", join(include), join(exclude)),
        }
    }
}
