//! One field of the form, and the part of a document that it edits.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use super::entry::{ALWAYS, Entry, items, mode, text};
use super::names::Names;
use crate::Target;
use crate::limits::FORM_LINES;

/// Values with their labels.
pub(super) type Options = &'static [(&'static str, &'static str)];

pub(super) enum Kind {
    Text,
    /// Text in which spaces and line breaks matter.
    Pattern,
    /// Its default and its range.
    Number(u64, RangeInclusive<u64>),
    Flag,
    Select(Options),
    /// Radio buttons, each with a value, a label and a description.
    Cards(&'static [(&'static str, &'static str, &'static str)]),
    /// Any number of the options.
    Set(Options),
    /// The mode of the bypass actor with this type, and with this id if that matters.
    Role(&'static str, Option<i64>, Options),
    List(Entry),
    /// A parameter without a field, which GitHub's clients expect.
    Fixed(Value),
}

pub(super) struct Control {
    pub(super) name: String,
    /// The keys that lead to its value from its holder, which is a document or a rule.
    pub(super) path: Vec<&'static str>,
    pub(super) label: &'static str,
    pub(super) hint: &'static str,
    pub(super) kind: Kind,
}

/// Returns the value at a path, and creates the objects that lead to it.
fn slot<'a>(holder: &'a mut Value, path: &[&str]) -> &'a mut Value {
    let mut value = holder;
    for key in path {
        if !value.is_object() {
            *value = json!({});
        }
        value = &mut value[*key];
    }
    value
}

fn is_role(actor: &Value, actor_type: &str, id: Option<i64>) -> bool {
    actor["actor_type"] == actor_type && id.is_none_or(|id| actor["actor_id"] == id)
}

impl Control {
    fn get<'a>(&self, holder: &'a Value) -> &'a Value {
        self.path.iter().fold(holder, |value, key| &value[*key])
    }

    /// Returns whether a browser omits it when it is empty.
    pub(super) fn is_checkbox(&self) -> bool {
        matches!(self.kind, Kind::Flag | Kind::Set(_))
    }

    /// Sets its default in a new rule.
    pub(super) fn initialize(&self, rule: &mut Value) {
        let default = match &self.kind {
            Kind::Text | Kind::Set(_) | Kind::Cards(_) | Kind::Role(..) => return,
            Kind::Pattern => json!(""),
            Kind::Number(default, _) => json!(default),
            Kind::Flag => json!(false),
            Kind::Select(options) => json!(options.first().map(|it| it.0)),
            Kind::List(_) => json!([]),
            Kind::Fixed(value) => value.clone(),
        };
        *slot(rule, &self.path) = default;
    }

    /// Returns its values, as a browser would send them.
    pub(super) fn show(&self, holder: &Value, target: Target, names: &mut Names) -> Vec<String> {
        let value = self.get(holder);
        match self.kind {
            Kind::Fixed(_) => Vec::new(),
            Kind::Flag => {
                Vec::from_iter((value.as_bool() == Some(true)).then(|| "true".to_owned()))
            }
            Kind::Set(_) => items(value).iter().map(text).collect(),
            Kind::Role(actor_type, id, _) => {
                let actors = items(value).iter().filter(|it| is_role(it, actor_type, id));
                let widest = actors.map(mode).min_by_key(|it| *it != ALWAYS);
                vec![widest.unwrap_or_default().to_owned()]
            }
            Kind::List(entry) => {
                let own = items(value).iter().filter(|it| entry.covers(it));
                vec![Vec::from_iter(own.map(|it| entry.line(it, target, names))).join("\n")]
            }
            _ => vec![text(value)],
        }
    }

    /// Removes what a browser changes in values that nobody edited, and splits a list into its lines.
    pub(super) fn normalize(&self, values: &[String]) -> Vec<String> {
        let first = values.first().map_or("", String::as_str);
        match self.kind {
            Kind::Flag => Vec::from_iter(values.iter().find(|it| *it == "true").cloned()),
            Kind::Set(_) => {
                let mut values = values.to_vec();
                values.sort();
                values.dedup();
                values
            }
            Kind::List(_) => {
                let lines = first.lines().map(str::trim);
                lines
                    .filter(|it| !it.is_empty())
                    .map(str::to_owned)
                    .collect()
            }
            Kind::Pattern => vec![first.replace("\r\n", "\n").replace('\r', "\n")],
            _ => vec![first.trim().replace(['\r', '\n'], "")],
        }
    }

    /// Writes submitted values, unless they are those that the holder shows.
    pub(super) fn apply(
        &self,
        holder: &mut Value,
        values: &[String],
        target: Target,
        names: &mut Names,
    ) -> Result<(), String> {
        let values = self.normalize(values);
        if let Kind::List(entry) = self.kind {
            values
                .iter()
                .try_for_each(|line| entry.check(line, target))?;
        }
        if values == self.normalize(&self.show(holder, target, names)) {
            return Ok(());
        }
        let (old, first) = (
            items(self.get(holder)),
            values.first().map_or("", String::as_str),
        );
        let new = match &self.kind {
            Kind::Fixed(_) => return Ok(()),
            Kind::Text | Kind::Select(_) | Kind::Cards(_) => json!(first),
            Kind::Pattern => json!(first.trim_end_matches('\n')),
            Kind::Number(_, range) => match first.parse::<u64>() {
                Ok(number) if range.contains(&number) => json!(number),
                _ => {
                    return Err(format!(
                        "Enter a whole number from {} to {}.",
                        range.start(),
                        range.end()
                    ));
                }
            },
            Kind::Flag => json!(!values.is_empty()),
            Kind::Set(_) => json!(values),
            Kind::Role(actor_type, id, _) => {
                let others = old
                    .iter()
                    .filter(|it| !is_role(it, actor_type, *id))
                    .cloned();
                let actor =
                    json!({ "actor_type": actor_type, "actor_id": id, "bypass_mode": first });
                others.chain((!first.is_empty()).then_some(actor)).collect()
            }
            Kind::List(entry) => edit_list(*entry, old, &values, target, names)?,
        };
        *slot(holder, &self.path) = new;
        if let ["conditions", condition, list] = self.path[..] {
            tidy_condition(&mut holder["conditions"], condition, list);
        }
        Ok(())
    }
}

/// Returns a list with new lines for the items of one field. An unchanged line keeps its item, with all that it does not show.
fn edit_list(
    entry: Entry,
    old: &[Value],
    lines: &[String],
    target: Target,
    names: &mut Names,
) -> Result<Value, String> {
    if lines.len() > FORM_LINES {
        return Err(format!("Enter at most {FORM_LINES} lines."));
    }
    let own = old.iter().filter(|it| entry.covers(it));
    let mut unused = Vec::from_iter(own.map(|it| (entry.line(it, target, names), it)));
    let mut new = Vec::from_iter(old.iter().filter(|it| !entry.covers(it)).cloned().map(Ok));
    // Every line is parsed even after an error, so that `names` learns all that it must load.
    for line in lines {
        new.push(match unused.iter().position(|it| it.0 == *line) {
            Some(index) => Ok(unused.remove(index).1.clone()),
            None => entry.parse(line, target, names),
        });
    }
    new.into_iter().collect()
}

/// Removes a condition whose lists are empty, or else gives it both of GitHub's lists.
fn tidy_condition(conditions: &mut Value, name: &str, edited: &str) {
    let condition = &mut conditions[name];
    let lists = [edited, "include", "exclude"];
    if lists.iter().all(|it| items(&condition[*it]).is_empty()) {
        if let Some(all) = conditions.as_object_mut() {
            all.remove(name);
        }
    } else if lists[1..].contains(&edited) {
        for list in &lists[1..] {
            if condition[*list].is_null() {
                condition[*list] = json!([]);
            }
        }
    }
}
