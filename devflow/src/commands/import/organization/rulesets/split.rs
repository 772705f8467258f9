//! Splits a ruleset into parts, and replaces the source's ids in them.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::commands::import::organization::parts::{Part, is_set};
use crate::commands::import::organization::{items, text};

/// The ids of the roles maintain, write and admin, which are the same everywhere.
const BASE_ROLES: [i64; 3] = [2, 4, 5];

/// The settings of a merge queue that the forge stores without effect.
const QUEUE_GROUPS: [&str; 4] = [
    "grouping_strategy",
    "max_entries_to_merge",
    "min_entries_to_merge",
    "min_entries_to_merge_wait_minutes",
];

/// A team or repository of the source.
pub(super) struct Counterpart {
    pub(super) name: String,
    /// The id of its copy, if it has one.
    pub(super) id: Option<i64>,
}

/// The source's teams and repositories, by their ids there.
#[derive(Default)]
pub(super) struct Ids {
    pub(super) teams: BTreeMap<i64, Counterpart>,
    pub(super) repositories: BTreeMap<i64, Counterpart>,
}

/// Returns the name and the new id of a team or repository.
pub(super) fn look_up(all: &BTreeMap<i64, Counterpart>, id: &Value) -> (String, Option<i64>) {
    let found = id.as_i64().and_then(|id| all.get(&id));
    found.map_or_else(|| (id.to_string(), None), |it| (it.name.clone(), it.id))
}

/// A ruleset's refs, rules and bypass list.
#[derive(Default)]
pub(super) struct Split {
    pub(super) parts: Vec<Part>,
    /// The parts that cannot be sent, with the reason. An id of the source would name something else here.
    pub(super) losses: Vec<(String, &'static str)>,
}

fn ref_parts(ruleset: &Value, list: &str) -> Vec<Part> {
    let patterns = items(&ruleset["conditions"]["ref_name"][list]).iter();
    let part = |it: &Value| {
        Part::new(
            format!("ref_name.{list} {it}"),
            json!({ "conditions": { "ref_name": { list: [it] } } }),
        )
    };
    patterns.map(part).collect()
}

/// Returns the bypass actors and excluded refs of a ruleset that is stored here.
pub(super) fn exemptions(ruleset: &Value) -> Vec<Part> {
    let actors = items(&ruleset["bypass_actors"]).iter();
    let actors = actors.map(|it| {
        Part::new(
            format!("bypass actor {it}"),
            json!({ "bypass_actors": [it] }),
        )
    });
    actors.chain(ref_parts(ruleset, "exclude")).collect()
}

impl Split {
    pub(super) fn of(ruleset: &Value, ids: &Ids) -> Self {
        let mut split = Self::default();
        split.parts.extend(ref_parts(ruleset, "include"));
        split.parts.extend(ref_parts(ruleset, "exclude"));
        for rule in items(&ruleset["rules"]) {
            split.add_rule(rule, ids);
        }
        for actor in items(&ruleset["bypass_actors"]) {
            split.add_actor(actor, ids);
        }
        split
    }

    fn add_actor(&mut self, actor: &Value, ids: &Ids) {
        let (kind, mut actor) = (text(actor, "actor_type"), actor.clone());
        let mut name = format!("bypass actor {kind} {}", actor["actor_id"]);
        match kind {
            "OrganizationAdmin" | "DeployKey" => name = format!("bypass actor {kind}"),
            "RepositoryRole" if BASE_ROLES.iter().any(|it| actor["actor_id"] == *it) => {}
            "Team" => {
                let (slug, id) = look_up(&ids.teams, &actor["actor_id"]);
                name = format!("bypass actor Team {slug}");
                if id.is_none() {
                    return self.losses.push((name, "the team was not copied"));
                }
                actor["actor_id"] = json!(id);
            }
            _ => return self.losses.push((name, "it has no counterpart here")),
        }
        self.parts
            .push(Part::new(name, json!({ "bypass_actors": [actor] })));
    }

    fn add_rule(&mut self, rule: &Value, ids: &Ids) {
        let kind = text(rule, "type");
        let with =
            |parameters: Value| json!({ "rules": [{ "type": kind, "parameters": parameters }] });
        // A part of a pattern rule could mean the opposite of the whole.
        let parameters = rule["parameters"].as_object();
        let Some(parameters) =
            parameters.filter(|it| !it.is_empty() && !kind.ends_with("_pattern"))
        else {
            return self.parts.push(Part::new(
                format!("rule {kind}"),
                json!({ "rules": [rule] }),
            ));
        };
        if rule["parameters"]["update_allows_fetch_and_merge"] == true {
            let name = format!("rule {kind}, update_allows_fetch_and_merge");
            self.losses.push((name, "it has no effect here"));
        }
        if !is_set(&rule["parameters"]) {
            self.parts.push(Part::new(
                format!("rule {kind}"),
                json!({ "rules": [{ "type": kind }] }),
            ));
        } else if kind == "merge_queue" {
            // These three are required. GitHub's defaults stand in for a number that is refused.
            let required = json!({
                "merge_method": rule["parameters"]["merge_method"], "check_response_timeout_minutes": 60, "max_entries_to_build": 5,
            });
            self.parts.push(Part::new("", with(required)));
            let name = format!("rule {kind}, {}", QUEUE_GROUPS.join(", "));
            self.losses
                .push((name, "the queue tests and merges each entry alone"));
        }
        for (parameter, value) in parameters {
            let name = format!("rule {kind}, {parameter}");
            if items(value).is_empty() {
                let name = if is_set(value) {
                    name.clone()
                } else {
                    String::new()
                };
                self.parts
                    .push(Part::new(name, with(json!({ parameter: value }))));
            }
            for item in items(value) {
                if let Some((name, item)) = self.map_item(&name, parameter, item.clone(), ids) {
                    self.parts
                        .push(Part::new(name, with(json!({ parameter: [item] }))));
                }
            }
        }
    }

    /// Returns the name of an item of a list parameter, and the item with this forge's ids.
    fn map_item(
        &mut self,
        prefix: &str,
        parameter: &str,
        mut item: Value,
        ids: &Ids,
    ) -> Option<(String, Value)> {
        let (all, pointer, detail) = match parameter {
            "required_reviewers" if item["reviewer"]["type"] == "Team" => {
                (&ids.teams, "/reviewer/id", "file_patterns")
            }
            "required_reviewers" => {
                self.losses
                    .push((format!("{prefix} {item}"), "it has no counterpart here"));
                return None;
            }
            "workflows" => (&ids.repositories, "/repository_id", "path"),
            "required_status_checks" => {
                let name = format!("{prefix} {}", item["context"]);
                let app = item
                    .as_object_mut()
                    .and_then(|it| it.remove("integration_id"));
                if app.is_some_and(|it| is_set(&it)) {
                    self.losses.push((
                        format!("{name}, integration_id"),
                        "any writer or app can report the check",
                    ));
                }
                return Some((name, item));
            }
            _ => return Some((format!("{prefix} {item}"), item)),
        };
        let (counterpart, id) = look_up(all, item.pointer(pointer).unwrap_or(&Value::Null));
        let name = format!("{prefix} {} of {counterpart}", item[detail]);
        let Some(id) = id else {
            self.losses
                .push((name, "that team or repository was not copied"));
            return None;
        };
        *item.pointer_mut(pointer)? = id.into();
        Some((name, item))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Counterpart, Ids, Split};
    use crate::commands::import::organization::parts::combine;

    #[test]
    fn no_id_of_the_source_is_sent_and_each_loss_has_a_name() {
        let counterparts = |name: &str| {
            let (copied, missing) = (name.to_owned(), format!("other-{name}"));
            [
                (
                    1,
                    Counterpart {
                        name: copied,
                        id: Some(11),
                    },
                ),
                (
                    2,
                    Counterpart {
                        name: missing,
                        id: None,
                    },
                ),
            ]
            .into()
        };
        let ids = Ids {
            teams: counterparts("team"),
            repositories: counterparts("repository"),
        };
        let actor = |kind: &str, id: i64| json!({ "actor_type": kind, "actor_id": id, "bypass_mode": "pull_request" });
        let reviewer = |id: i64| json!({ "file_patterns": ["auth/**"], "minimum_approvals": 1, "reviewer": { "id": id, "type": "Team" } });
        let workflow = |id: i64| json!({ "path": "ci.yml", "repository_id": id });
        let rule = |kind: &str, parameters| json!({ "type": kind, "parameters": parameters });
        let pattern = rule(
            "commit_message_pattern",
            json!({ "operator": "contains", "pattern": "WIP", "negate": true }),
        );
        let source = json!({
            "bypass_actors": [actor("Team", 1), actor("Team", 2), actor("Integration", 1), actor("User", 1), actor("RepositoryRole", 5), actor("RepositoryRole", 77)],
            "rules": [
                rule("pull_request", json!({ "required_reviewers": [reviewer(1), reviewer(2)], "require_code_owner_review": false })),
                rule("required_status_checks", json!({ "required_status_checks": [{ "context": "test", "integration_id": 1 }] })),
                rule("workflows", json!({ "workflows": [workflow(1), workflow(2)] })),
                pattern,
            ],
        });
        let split = Split::of(&source, &ids);
        let expected = json!({
            "bypass_actors": [actor("Team", 11), actor("RepositoryRole", 5)],
            "rules": [
                rule("pull_request", json!({ "required_reviewers": [reviewer(11)], "require_code_owner_review": false })),
                rule("required_status_checks", json!({ "required_status_checks": [{ "context": "test" }] })),
                rule("workflows", json!({ "workflows": [workflow(11)] })),
                pattern,
            ],
        });
        assert_eq!(combine(json!({}), &split.parts), expected);
        assert!(split.parts.iter().all(|it| it.is_in(&expected)));
        assert_eq!(
            split
                .parts
                .iter()
                .filter(|it| it.name.contains("commit_message_pattern"))
                .count(),
            1
        );
        assert_eq!(
            Vec::from_iter(split.losses.iter().map(|it| it.0.as_str())),
            [
                r#"rule pull_request, required_reviewers ["auth/**"] of other-team"#,
                r#"rule required_status_checks, required_status_checks "test", integration_id"#,
                r#"rule workflows, workflows "ci.yml" of other-repository"#,
                "bypass actor Team other-team",
                "bypass actor Integration 1",
                "bypass actor User 1",
                "bypass actor RepositoryRole 77",
            ]
        );
    }
}
