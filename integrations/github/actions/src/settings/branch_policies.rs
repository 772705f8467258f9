//! The patterns of the branches and tags that may deploy to an environment.

use axum::extract::Path;
use ci_engine::EnvironmentRules;
use ci_management::ScopeSettings;
use github_core::{Body, Error, Paging, Result, Routes, no_content, ok};
use serde::{Deserialize, Serialize};

use super::{Administer, ENVIRONMENT};

type PolicyPath = Path<(String, String, String, u32)>;

pub(super) fn routes() -> Routes {
    let all = format!("{ENVIRONMENT}/deployment-branch-policies");
    let one = format!("{all}/{{branch_policy_id}}");
    Routes::new()
        .get(&all, list)
        .post(&all, create)
        .get(&one, show)
        .put(&one, edit)
        .delete(&one, delete)
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    #[default]
    Branch,
    Tag,
}

#[derive(Clone, Serialize, Deserialize)]
struct Policy {
    #[serde(skip_deserializing)]
    id: u32,
    name: String,
    #[serde(default)]
    r#type: Kind,
}

impl Policy {
    /// A pattern has no row, so its id is a hash of it.
    fn new(kind: Kind, name: &str) -> Self {
        let [a, b, c, d, ..] = *blake3::Hasher::new()
            .update(&[kind as u8])
            .update(name.as_bytes())
            .finalize()
            .as_bytes();
        Self {
            id: u32::from_be_bytes([a, b, c, d]) >> 1,
            name: name.to_owned(),
            r#type: kind,
        }
    }
}

fn load(settings: &ScopeSettings) -> Result<Vec<Policy>> {
    let rules = &settings.environment()?.rules;
    let branches = rules
        .branches
        .iter()
        .filter(|it| *it != EnvironmentRules::NO_BRANCH)
        .map(|it| Policy::new(Kind::Branch, it));
    Ok(branches
        .chain(rules.tags.iter().map(|it| Policy::new(Kind::Tag, it)))
        .collect())
}

fn find(settings: &ScopeSettings, id: u32) -> Result<Policy> {
    load(settings)?
        .into_iter()
        .find(|it| it.id == id)
        .ok_or_else(Error::not_found)
}

/// Replaces, adds or removes one pattern. Removing the last leaves the environment closed.
async fn replace(
    settings: &ScopeSettings,
    kind: Kind,
    old: Option<&str>,
    new: Option<&str>,
) -> Result<()> {
    let change = |rules: &mut EnvironmentRules| {
        rules
            .branches
            .retain(|it| it != EnvironmentRules::NO_BRANCH);
        let patterns = if kind == Kind::Tag {
            &mut rules.tags
        } else {
            &mut rules.branches
        };
        let place = patterns
            .iter()
            .position(|it| Some(it.as_str()) == old.or(new));
        let range = place.map_or(patterns.len()..patterns.len(), |it| it..it + 1);
        patterns.splice(range, new.map(str::to_owned));
        if rules.branches.is_empty() && rules.tags.is_empty() {
            rules.branches.push(EnvironmentRules::NO_BRANCH.to_owned());
        }
    };
    Ok(settings.change_rules(&change).await?)
}

async fn list(Administer(settings): Administer, paging: Paging) -> Result {
    let (page, total) = paging.cut(load(&settings)?);
    Ok(paging.respond_counted("branch_policies", &page, total))
}

async fn create(Administer(settings): Administer, Body(new): Body<Policy>) -> Result {
    replace(&settings, new.r#type, None, Some(&new.name)).await?;
    Ok(ok(&Policy::new(new.r#type, &new.name)))
}

async fn show(Administer(settings): Administer, Path((.., id)): PolicyPath) -> Result {
    Ok(ok(&find(&settings, id)?))
}

async fn edit(
    Administer(settings): Administer,
    Path((.., id)): PolicyPath,
    Body(new): Body<Policy>,
) -> Result {
    let old = find(&settings, id)?;
    replace(&settings, old.r#type, Some(&old.name), Some(&new.name)).await?;
    Ok(ok(&Policy::new(old.r#type, &new.name)))
}

async fn delete(Administer(settings): Administer, Path((.., id)): PolicyPath) -> Result {
    let old = find(&settings, id)?;
    replace(&settings, old.r#type, Some(&old.name), None).await?;
    Ok(no_content())
}
