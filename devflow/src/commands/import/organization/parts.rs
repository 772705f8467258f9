//! Copies as much of a rule as the forge accepts, and reports the rest.
//!
//! The forge alone decides what it can enforce. A rule is split into parts, and the report comes from comparing them with what the
//! forge has stored. It is therefore the same for a rule that an earlier run created.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use http::{Method, StatusCode};
use serde_json::{Value, json};

use super::{Migration, request, text};

/// A setting that the forge can accept or refuse on its own.
pub(super) struct Part {
    /// Its name in the report. It is empty for one that requires nothing, whose loss does not matter.
    pub(super) name: String,
    /// A document with only this setting.
    fragment: Value,
}

/// The forge's reasons, by the names of the parts that it refused.
pub(super) type Refusals = BTreeMap<String, String>;

/// A request that stores a document.
pub(super) struct Change<'a> {
    pub(super) method: Method,
    pub(super) path: &'a str,
    /// The GraphQL mutation that takes the document as `$input`.
    pub(super) mutation: Option<&'a str>,
}

impl<'a> Change<'a> {
    pub(super) fn rest(method: Method, path: &'a str) -> Self {
        Self {
            method,
            path,
            mutation: None,
        }
    }
}

impl Part {
    pub(super) fn new(name: impl Into<String>, fragment: Value) -> Self {
        Self {
            name: name.into(),
            fragment,
        }
    }

    pub(super) fn is_in(&self, document: &Value) -> bool {
        combine(document.clone(), [self]) == *document
    }
}

/// Returns whether an option is on, as opposed to null, false, zero or empty.
pub(super) fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is_on) => *is_on,
        Value::Number(_) => *value != 0,
        Value::String(text) => !text.is_empty(),
        Value::Array(list) => !list.is_empty(),
        Value::Object(fields) => fields.values().any(is_set),
    }
}

/// Returns a document with some parts added.
pub(super) fn combine<'a>(mut document: Value, parts: impl IntoIterator<Item = &'a Part>) -> Value {
    for part in parts {
        merge(&mut document, &part.fragment);
    }
    document
}

/// Adds the fields and list items of a fragment. Items of one `type`, which are rules, become one.
fn merge(document: &mut Value, fragment: &Value) {
    match (document, fragment) {
        (Value::Object(fields), Value::Object(new)) => {
            for (name, value) in new {
                merge(fields.entry(name.as_str()).or_insert(Value::Null), value);
            }
        }
        (Value::Array(list), Value::Array(new)) => {
            for item in new {
                let is_namesake =
                    |it: &Value| item["type"].is_string() && it["type"] == item["type"];
                let equal = list.iter().position(|it| it == item);
                match equal.or_else(|| list.iter().position(is_namesake)) {
                    Some(index) => merge(&mut list[index], item),
                    None => list.push(item.clone()),
                }
            }
        }
        (document, _) => *document = fragment.clone(),
    }
}

impl Migration {
    /// Sends a document. Returns the response, or the reason for which the forge refuses the document.
    pub(super) async fn attempt(
        &self,
        change: &Change<'_>,
        document: &Value,
    ) -> Result<Result<Value, String>> {
        let body = match change.mutation {
            Some(query) => json!({ "query": query, "variables": { "input": document } }),
            None => document.clone(),
        };
        match request(&self.forge, change.method.clone(), change.path, &body).await {
            Ok(reply) if reply.get("errors").is_some() => {
                Ok(Err(text(&reply["errors"][0], "message").to_owned()))
            }
            Err(error)
                if error.status == Some(StatusCode::UNPROCESSABLE_ENTITY)
                    || error.to_string().contains("archived") =>
            {
                Ok(Err(error.to_string()))
            }
            reply => reply
                .map(Ok)
                .with_context(|| format!("write {}", change.path)),
        }
    }

    /// Adds every part that the forge accepts to a stored document, by bisection.
    pub(super) async fn add_parts(
        &self,
        change: &Change<'_>,
        mut document: Value,
        parts: &[Part],
    ) -> Result<Refusals> {
        let mut waiting = Vec::from_iter(parts);
        loop {
            let (mut groups, mut refused) = (vec![waiting.clone()], Vec::new());
            while let Some(mut group) = groups.pop().filter(|it| !it.is_empty()) {
                let candidate = combine(document.clone(), group.iter().copied());
                match self.attempt(change, &candidate).await? {
                    Ok(_) => document = candidate,
                    Err(reason) if group.len() == 1 => refused.push((group[0], reason)),
                    Err(_) => {
                        let second_half = group.split_off(group.len() / 2);
                        groups.extend([second_half, group]);
                    }
                }
            }
            // A part may need one that came after it, so the refused ones are tried until none is accepted.
            if refused.len() == waiting.len() {
                return Ok(refused
                    .into_iter()
                    .map(|(part, reason)| (part.name.clone(), reason))
                    .collect());
            }
            waiting = refused.into_iter().map(|it| it.0).collect();
        }
    }

    pub(super) fn note_loss(&mut self, subject: &str, part: &str, reason: &str) {
        self.notes
            .insert(format!("not carried over: {subject}: {part} ({reason})"));
    }

    /// Reports each part that the stored document lacks.
    pub(super) fn note_missing_parts(
        &mut self,
        subject: &str,
        parts: &[Part],
        stored: &Value,
        refusals: &Refusals,
    ) {
        const DIFFERS: &str = "the copy here lacks it; add it, or delete the copy and import again";
        for part in parts
            .iter()
            .filter(|it| !it.name.is_empty() && !it.is_in(stored))
        {
            let reason = refusals.get(&part.name).map_or(DIFFERS, String::as_str);
            self.note_loss(subject, &part.name, reason);
        }
    }

    /// Reports each exemption of the stored document that the source's lacks.
    pub(super) fn note_added_exemptions(
        &mut self,
        subject: &str,
        exemptions: &[Part],
        wanted: &Value,
    ) {
        let added = exemptions.iter().filter(|it| !it.is_in(wanted));
        self.notes
            .extend(added.map(|it| format!("only here: {subject}: {}", it.name)));
    }
}
