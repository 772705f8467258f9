//! The served schema, and selections of all its fields.

use std::collections::{BTreeMap, BTreeSet};

use github_testkit::Client;
use serde_json::Value;

use crate::github_graphql::fixture::{Fixture, data};

const INTROSPECTION: &str = "
    { __schema {
        queryType { name } mutationType { name } subscriptionType { name }
        directives { name locations args { ...Input } }
        types {
            kind name interfaces { ...Type } possibleTypes { ...Type } inputFields { ...Input } enumValues { name }
            fields(includeDeprecated: true) { name description isDeprecated args { ...Input } type { ...Type } }
        }
    } }
    fragment Input on __InputValue { name defaultValue type { ...Type } }
    fragment Type on __Type { kind name ofType { kind name ofType { kind name ofType { kind name } } } }
";

pub(super) struct Schema(pub(super) BTreeMap<String, Value>);

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the name of a field, or of a type without its wrappers.
pub(super) fn name(item: &Value) -> &str {
    item["name"]
        .as_str()
        .unwrap_or_else(|| name(&item["ofType"]))
}

pub(super) fn is_required(input: &Value) -> bool {
    input["type"]["kind"] == "NON_NULL" && input["defaultValue"].is_null()
}

/// Returns arguments with which a field finds something in the sample.
fn arguments(parent: &str, field: &Value) -> &'static str {
    match (parent, name(field)) {
        ("Query", "repository") => r#"(owner: "acme", name: "open")"#,
        ("Query", "user" | "repositoryOwner") => r#"(login: "alice")"#,
        ("Query", "organization") => r#"(login: "acme")"#,
        ("Query", "node") => "(id: $id)",
        ("Query", "nodes") => "(ids: [$id])",
        ("User" | "Organization", "repository") => r#"(name: "project")"#,
        (_, "resource") => r#"(url: "/alice/project/issues/1")"#,
        (_, "search") => r#"(type: ISSUE, query: "author:alice")"#,
        ("Repository", "issue" | "issueOrPullRequest" | "milestone") => "(number: 1)",
        ("Repository", "pullRequest") => "(number: 5)",
        ("Repository", "label") => r#"(name: "bug")"#,
        ("Repository", "ref") => r#"(qualifiedName: "main")"#,
        ("Repository", "refs") => r#"(refPrefix: "refs/heads/")"#,
        ("Repository", "object") => r#"(expression: "main:README.md")"#,
        ("Repository", "release") => r#"(tagName: "v1")"#,
        (_, "projectV2" | "view" | "workflow") if !items(&field["args"]).is_empty() => {
            "(number: 1)"
        }
        ("ProjectV2", "field") => r#"(name: "Status")"#,
        (_, "team") => r#"(slug: "secret-team")"#,
        (_, "compare") => r#"(headRef: "main")"#,
        (_, "file" | "blame") => r#"(path: "README.md")"#,
        (_, "fieldValueByName") => r#"(name: "Status")"#,
        ("Repository", "suggestedActors") => "(capabilities: CAN_BE_ASSIGNED)",
        (_, "isRequired") => "(pullRequestNumber: 5)",
        (_, name) => {
            assert!(
                !items(&field["args"]).iter().any(is_required),
                "add the arguments of {parent}.{name}"
            );
            ""
        }
    }
}

impl Schema {
    pub(super) async fn read(client: &Client) -> Self {
        let mut found = data(client, INTROSPECTION, Value::Null).await;
        // This forge lacks most REST routes. The binary's tests walk those routes, and read these fields.
        for fields in found["__schema"]["types"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .filter_map(|it| it["fields"].as_array_mut())
        {
            fields.retain(|it| it["description"] != "Resolved through REST or other fields.");
        }
        Self(
            items(&found["__schema"]["types"])
                .iter()
                .map(|it| (name(it).to_owned(), it.clone()))
                .collect(),
        )
    }

    pub(super) fn fields(&self, ty: &str) -> &[Value] {
        items(&self.0[ty]["fields"])
    }

    pub(super) fn is_node(&self, ty: &str) -> bool {
        items(&self.0[ty]["interfaces"])
            .iter()
            .any(|it| name(it) == "Node")
    }

    /// Selects a field with all that is below it, up to the ids of nodes.
    pub(super) fn select(&self, parent: &str, field: &Value) -> String {
        format!(
            "{}{} {} ",
            name(field),
            arguments(parent, field),
            self.selection(name(&field["type"]))
        )
    }

    pub(super) fn selection(&self, ty: &str) -> String {
        let fields: String = match self.0[ty]["kind"].as_str().unwrap() {
            "OBJECT" if self.is_node(ty) => "id".to_owned(),
            "OBJECT" => self
                .fields(ty)
                .iter()
                .map(|it| self.select(ty, it))
                .collect(),
            "INTERFACE" | "UNION" => {
                let members = items(&self.0[ty]["possibleTypes"]).iter().map(name);
                Vec::from_iter(members.map(|it| format!("... on {it} {}", self.selection(it))))
                    .concat()
            }
            _ => return String::new(),
        };
        format!("{{ __typename {fields} }}")
    }

    /// Adds the types that can be reached from one without a field that is always empty.
    pub(super) fn reachable<'a>(&'a self, ty: &'a str, found: &mut BTreeSet<&'a str>) {
        if found.insert(ty) {
            let fields = self
                .fields(ty)
                .iter()
                .filter(|it| it["description"] != "Always empty on this server.");
            for next in fields
                .map(|it| &it["type"])
                .chain(items(&self.0[ty]["possibleTypes"]))
            {
                self.reachable(name(next), found);
            }
        }
    }
}

/// With `GITHUB_GRAPHQL_RECORD=FILE`, it also saves the schema for `e2e/github/graphql-subset.js`.
#[tokio::test]
async fn introspection_describes_generated_and_inherited_fields() {
    let site = Fixture::new().await;
    let schema = Schema::read(&site.alice).await;
    let names = |list: &[Value]| Vec::from_iter(list.iter().map(name)).join(" ");
    assert_eq!(
        names(schema.fields("LabelConnection")),
        "edges nodes pageInfo totalCount"
    );
    let labels = schema
        .fields("Issue")
        .iter()
        .find(|it| name(it) == "labels")
        .unwrap();
    assert_eq!(
        names(items(&labels["args"])),
        "orderBy first last after before"
    );
    assert!(!names(schema.fields("Query")).contains("__"));
    if let Some(path) = std::env::var_os("GITHUB_GRAPHQL_RECORD") {
        std::fs::write(
            path,
            data(&site.alice, INTROSPECTION, Value::Null)
                .await
                .to_string(),
        )
        .unwrap();
    }
}
