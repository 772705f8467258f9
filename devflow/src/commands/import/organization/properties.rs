//! Custom properties and their values, by which rulesets select repositories.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use domain::limits::PROPERTY_REPOSITORIES_PER_CHANGE;
use http::Method;
use serde_json::{Value, json};

use super::parts::Change;
use super::{Migration, Pair, get, is_unavailable, items, list, segment, text};

/// The fields of a definition that are copied.
const FIELDS: [&str; 6] = [
    "value_type",
    "required",
    "default_value",
    "description",
    "allowed_values",
    "values_editable_by",
];

/// Finds a property in a list of definitions or values.
fn find<'a>(all: &'a Value, name: &str) -> Option<&'a Value> {
    items(all)
        .iter()
        .find(|it| text(it, "property_name").eq_ignore_ascii_case(name))
}

/// Returns a value, or its choices in any order.
fn choices(value: &Value) -> BTreeSet<&str> {
    let all = items(value).iter().chain([value]).filter_map(Value::as_str);
    all.map(str::trim).filter(|it| !it.is_empty()).collect()
}

impl Migration {
    pub(super) async fn copy_properties(&mut self, repositories: &[Pair]) -> Result<()> {
        let schema = self.organization.join("properties/schema");
        let wanted = match get(&self.source, &schema.from).await {
            Err(error) if is_unavailable(&error) => {
                self.notes
                    .insert(format!("the source lists no custom properties: {error:#}"));
                return Ok(());
            }
            wanted => wanted?,
        };
        if items(&wanted).is_empty() {
            return Ok(());
        }
        let present = get(&self.forge, &schema.to).await?;
        for definition in items(&wanted) {
            let result = self.copy_definition(definition, &present, &schema.to).await;
            self.check(result);
        }
        let definitions = get(&self.forge, &schema.to).await?;
        self.copy_values(&definitions, repositories).await
    }

    async fn copy_definition(
        &mut self,
        definition: &Value,
        present: &Value,
        schema: &str,
    ) -> Result<()> {
        let name = text(definition, "property_name");
        let subject = format!("the custom property {name:?}");
        let given = FIELDS.into_iter().filter(|it| !definition[it].is_null());
        let mut copy = Value::from_iter(given.map(|it| (it, definition[it].clone())));
        if copy["value_type"] == "url" {
            copy["value_type"] = "string".into();
            self.note_loss(&subject, "the type url", "the copy takes any text");
        }
        if definition["require_explicit_values"] == true {
            copy["required"] =
                json!(copy["required"] == true && !choices(&copy["default_value"]).is_empty());
            self.note_loss(&subject, "require_explicit_values", "this server lacks it");
        }
        if let Some(stored) = find(present, name) {
            for field in [
                "value_type",
                "default_value",
                "allowed_values",
                "values_editable_by",
            ] {
                if !copy[field].is_null() && choices(&copy[field]) != choices(&stored[field]) {
                    self.note_loss(&subject, field, "the definition here differs");
                }
            }
            return Ok(());
        }
        let path = format!("{schema}/{}", segment(definition, "property_name"));
        match self
            .attempt(&Change::rest(Method::PUT, &path), &copy)
            .await?
        {
            Ok(_) => *self.added.entry("custom properties").or_default() += 1,
            Err(reason) => self.note_loss(&subject, "all of it, with its values", &reason),
        }
        Ok(())
    }

    /// Sets the values of the repositories that have none here but the default.
    async fn copy_values(&mut self, definitions: &Value, repositories: &[Pair]) -> Result<()> {
        let all = self.organization.join("properties/values");
        let by_path = |rows: Vec<Value>| {
            let path =
                |it: &Value| format!("repos/{}", text(it, "repository_full_name")).to_lowercase();
            BTreeMap::from_iter(rows.into_iter().map(|it| (path(&it), it)))
        };
        let there = by_path(list(&self.source, &all.from).await?);
        let here = by_path(list(&self.forge, &all.to).await?);
        // The repositories that get each value.
        let mut changes = BTreeMap::<String, (Value, Vec<&str>)>::new();
        for repository in repositories {
            let (Some(source), Some(copy)) = (
                there.get(&repository.from.to_lowercase()),
                here.get(&repository.to.to_lowercase()),
            ) else {
                self.note_loss(
                    &repository.to,
                    "its custom properties",
                    "one side does not list the repository",
                );
                continue;
            };
            for property in items(&source["properties"]) {
                let (name, value) = (text(property, "property_name"), &property["value"]);
                let Some(definition) = find(definitions, name) else {
                    continue;
                };
                let stored = find(&copy["properties"], name)
                    .map(|it| choices(&it["value"]))
                    .unwrap_or_default();
                if stored == choices(value) {
                    continue;
                }
                if value.is_null() || stored != choices(&definition["default_value"]) {
                    self.note_loss(
                        &repository.to,
                        &format!("the value {value} of {name:?}"),
                        "it has another here",
                    );
                    continue;
                }
                let new = json!({ "property_name": name, "value": value });
                changes
                    .entry(new.to_string())
                    .or_insert((new, Vec::new()))
                    .1
                    .push(text(copy, "repository_name"));
            }
        }
        let change = Change::rest(Method::PATCH, &all.to);
        for (new, names) in changes.into_values() {
            for names in names.chunks(PROPERTY_REPOSITORIES_PER_CHANGE) {
                let body = json!({ "repository_names": names, "properties": [new] });
                match self.attempt(&change, &body).await? {
                    Ok(_) => {
                        *self.added.entry("values of custom properties").or_default() +=
                            names.len() as u64
                    }
                    Err(reason) => {
                        let part =
                            format!("the value {} of {}", new["value"], new["property_name"]);
                        self.note_loss(&names.join(", "), &part, &reason);
                    }
                }
            }
        }
        Ok(())
    }
}
