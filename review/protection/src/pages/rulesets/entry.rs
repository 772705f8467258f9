//! The items of a document's lists as lines of text.

use serde_json::{Value, json};

use super::names::{Names, Noun};
use crate::Target;
use crate::ruleset::DEFAULT_BRANCH;

pub(super) const ALWAYS: &str = "always";
pub(super) const PULL_REQUEST: &str = "pull_request";

/// The kind of a list's items.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Entry {
    Text,
    /// A pattern without `refs/heads/` or `refs/tags/`.
    Ref,
    /// The context of a required check.
    Check,
    /// `NAME = VALUE | VALUE`
    Property,
    Id(Noun),
    /// The teams or apps among the bypass actors that have this mode.
    Actor(Noun, &'static str),
    /// `OWNER/REPOSITORY/PATH[@REF] [COMMIT]`
    Workflow,
    /// `TEAM APPROVALS [PATTERN; PATTERN]`
    Reviewer,
}

/// Returns the items of a list, and none for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Returns a string or a number as text.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Returns the mode of a bypass actor. `exempt` has the effect of `always`.
pub(super) fn mode(actor: &Value) -> &'static str {
    match actor["bypass_mode"] == PULL_REQUEST {
        true => PULL_REQUEST,
        false => ALWAYS,
    }
}

fn actor_type(noun: Noun) -> &'static str {
    match noun {
        Noun::App => "Integration",
        _ => "Team",
    }
}

fn join(list: &Value, separator: &str) -> String {
    Vec::from_iter(items(list).iter().map(text)).join(separator)
}

fn split(list: &str, separator: char) -> Vec<&str> {
    let parts = list.split(separator).map(str::trim);
    parts.filter(|it| !it.is_empty()).collect()
}

impl Entry {
    /// Returns whether an item belongs to this field. Several fields share the bypass actors.
    pub(super) fn covers(self, item: &Value) -> bool {
        match self {
            Self::Actor(noun, own) => item["actor_type"] == actor_type(noun) && mode(item) == own,
            _ => true,
        }
    }

    pub(super) fn line(self, item: &Value, target: Target, names: &mut Names) -> String {
        let line = match self {
            Self::Text => text(item),
            Self::Ref => {
                let name = item.as_str().unwrap_or_default();
                name.strip_prefix(target.prefix())
                    .unwrap_or(name)
                    .to_owned()
            }
            Self::Check => text(&item["context"]),
            Self::Property => {
                format!(
                    "{} = {}",
                    text(&item["name"]),
                    join(&item["property_values"], " | ")
                )
            }
            Self::Id(noun) => names.name(noun, item),
            Self::Actor(noun, _) => names.name(noun, &item["actor_id"]),
            Self::Workflow => {
                let repository = names.name(Noun::Repository, &item["repository_id"]);
                let [path, name, commit] = ["path", "ref", "sha"].map(|it| text(&item[it]));
                let separator = if name.is_empty() { "" } else { "@" };
                format!("{repository}/{path}{separator}{name} {commit}")
            }
            Self::Reviewer => {
                let team = names.name(Noun::Team, &item["reviewer"]["id"]);
                let approvals = item["minimum_approvals"].as_u64().unwrap_or_default();
                format!("{team} {approvals} {}", join(&item["file_patterns"], "; "))
            }
        };
        line.trim().replace('\n', "\\n").replace('\r', "\\r")
    }

    /// Converts a line that is new or was edited.
    pub(super) fn parse(
        self,
        line: &str,
        target: Target,
        names: &mut Names,
    ) -> Result<Value, String> {
        Ok(match self {
            Self::Text => json!(line),
            Self::Ref if line.starts_with('~') || line.starts_with("refs/") => json!(line),
            Self::Ref => json!(format!("{}{line}", target.prefix())),
            Self::Check => json!({ "context": line }),
            Self::Property => parse_property(line, names)?,
            Self::Id(noun) => json!(names.id(noun, line)?),
            Self::Actor(noun, mode) => {
                let id = names.id(noun, line)?;
                json!({ "actor_type": actor_type(noun), "actor_id": id, "bypass_mode": mode })
            }
            Self::Workflow => parse_workflow(line, names)?,
            Self::Reviewer => parse_reviewer(line, names)?,
        })
    }

    /// Refuses a line that does not suit the target, even if it was not edited.
    pub(super) fn check(self, line: &str, target: Target) -> Result<(), String> {
        match self == Self::Ref && target == Target::Tag && line == DEFAULT_BRANCH {
            true => Err(format!(
                "{DEFAULT_BRANCH} is no tag. Enter a pattern such as v*, or ~ALL."
            )),
            false => Ok(()),
        }
    }
}

fn malformed(line: &str, example: &str) -> String {
    format!("“{line:.200}” must have the form “{example}”.")
}

fn parse_property(line: &str, names: &Names) -> Result<Value, String> {
    let (name, values) = line.split_once('=').unwrap_or_default();
    let (name, values) = (name.trim(), split(values, '|'));
    if name.is_empty() || values.is_empty() {
        return Err(malformed(line, "tier = gold | silver"));
    }
    // A misspelt name or value would silently select no repository.
    if let Some(definitions) = &names.properties {
        let found = definitions
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name));
        let found = found.ok_or_else(|| format!("There is no custom property “{name:.200}”."))?;
        let allowed = Vec::from_iter(found.allowed_values.iter().map(|it| it.to_lowercase()));
        let unknown = values
            .iter()
            .find(|it| !allowed.is_empty() && !allowed.contains(&it.to_lowercase()));
        if let Some(value) = unknown {
            return Err(format!(
                "The property “{name}” has no value “{value:.200}”."
            ));
        }
    }
    Ok(json!({ "name": name, "property_values": values, "source": "custom" }))
}

fn parse_workflow(line: &str, names: &mut Names) -> Result<Value, String> {
    let is_commit =
        |it: &str| matches!(it.len(), 40 | 64) && it.bytes().all(|byte| byte.is_ascii_hexdigit());
    let (file, commit) = line
        .rsplit_once(' ')
        .filter(|it| is_commit(it.1))
        .unwrap_or((line, ""));
    let file = file.trim_end();
    let (file, name) = file.split_once('@').unwrap_or((file, ""));
    // An id stands for both the owner and the repository.
    let Some((end, _)) = file
        .match_indices('/')
        .nth(usize::from(!file.starts_with('#')))
    else {
        return Err(malformed(
            line,
            "acme/policies/.github/workflows/scan.yml@main",
        ));
    };
    let repository = names.id(Noun::Repository, &file[..end])?;
    let mut item = json!({ "repository_id": repository, "path": &file[end + 1..] });
    for (key, value) in [("ref", name), ("sha", commit)] {
        if !value.is_empty() {
            item[key] = json!(value);
        }
    }
    Ok(item)
}

fn parse_reviewer(line: &str, names: &mut Names) -> Result<Value, String> {
    let (team, rest) = line.split_once(char::is_whitespace).unwrap_or_default();
    let rest = rest.trim_start();
    let (approvals, patterns) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
    let Ok(approvals) = approvals.parse::<u32>() else {
        return Err(malformed(line, "security 2 /auth/; *.sql"));
    };
    let reviewer = json!({ "id": names.id(Noun::Team, team)?, "type": "Team" });
    Ok(
        json!({ "reviewer": reviewer, "minimum_approvals": approvals, "file_patterns": split(patterns, ';') }),
    )
}
