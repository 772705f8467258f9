//! The sections of the form, and the conversion between its input and a ruleset's document.
//!
//! A submission is applied to the stored document. A field that was not edited writes nothing, so the parts
//! that the form does not show stay.

use std::collections::BTreeMap;

use frontend_ui::form::Errors;
use serde::Deserialize;
use serde_json::{Value, json};

use super::control::{Control, Kind};
use super::entry::{Entry, items};
use super::names::Names;
use crate::edit::Editor;
use crate::scope::Scope;
use crate::{ProtectionError, RuleId, Target};

/// The values of each field, as a browser sends them.
#[derive(Default)]
pub(super) struct Input(BTreeMap<String, Vec<String>>);

impl Input {
    pub(super) fn of(fields: Vec<(String, String)>) -> Self {
        let mut input = Self::default();
        for (name, value) in fields {
            input.0.entry(name).or_default().push(value);
        }
        input
    }

    pub(super) fn get(&self, name: &str) -> &[String] {
        self.0.get(name).map(Vec::as_slice).unwrap_or_default()
    }

    pub(super) fn has(&self, name: &str, value: &str) -> bool {
        self.get(name).iter().any(|it| it == value)
    }
}

/// A type of rule: a checkbox, and the fields of its parameters.
pub(super) struct RuleForm {
    /// Its `type` in a document.
    pub(super) name: &'static str,
    pub(super) label: &'static str,
    pub(super) hint: &'static str,
    pub(super) targets: &'static [Target],
    pub(super) parameters: Vec<Control>,
}

impl RuleForm {
    /// Returns the name of its checkbox.
    pub(super) fn switch(&self) -> String {
        format!("rule-{}", self.name)
    }

    pub(super) fn find<'a>(&self, document: &'a Value) -> Option<&'a Value> {
        items(&document["rules"])
            .iter()
            .find(|it| it["type"] == self.name)
    }

    fn stored_or_new(&self, document: &Value) -> Value {
        self.find(document).cloned().unwrap_or_else(|| {
            let mut rule = json!({ "type": self.name });
            self.parameters
                .iter()
                .for_each(|it| it.initialize(&mut rule));
            rule
        })
    }

    /// Replaces, adds or removes this rule.
    fn set(&self, document: &mut Value, rule: Option<Value>) {
        let mut rules = items(&document["rules"]).to_vec();
        let index = rules
            .iter()
            .position(|it| it["type"] == self.name)
            .unwrap_or(rules.len());
        rules.retain(|it| it["type"] != self.name);
        if let Some(rule) = rule {
            rules.insert(index, rule);
        }
        document["rules"] = Value::Array(rules);
    }

    /// Returns the field that shows the errors of the whole rule: that of its free text, or else its checkbox.
    fn main_field(&self) -> String {
        let found = self
            .parameters
            .iter()
            .find(|it| matches!(it.kind, Kind::Pattern | Kind::List(_)));
        found.map_or_else(|| self.switch(), |it| it.name.clone())
    }
}

pub(super) struct Section {
    /// Empty for the first section.
    pub(super) title: &'static str,
    pub(super) hint: &'static str,
    /// The targets for which its controls are shown.
    pub(super) targets: &'static [Target],
    pub(super) controls: Vec<Control>,
    pub(super) rules: Vec<RuleForm>,
}

pub(super) struct Layout(pub(super) Vec<Section>);

fn target_of(document: &Value) -> Target {
    Target::deserialize(&document["target"]).unwrap_or(Target::Branch)
}

impl Layout {
    /// Returns the controls that are no parameters.
    pub(super) fn controls(&self) -> impl DoubleEndedIterator<Item = &Control> {
        self.0.iter().flat_map(|it| &it.controls)
    }

    pub(super) fn rules(&self) -> impl DoubleEndedIterator<Item = &RuleForm> {
        self.0.iter().flat_map(|it| &it.rules)
    }

    /// Returns the input that shows a document. The rules that it lacks show their defaults.
    pub(super) fn show(&self, document: &Value, names: &mut Names) -> Input {
        let (target, mut input) = (target_of(document), BTreeMap::new());
        for control in self.controls() {
            input.insert(control.name.clone(), control.show(document, target, names));
        }
        for form in self.rules() {
            input.insert(
                form.switch(),
                vec![form.find(document).is_some().to_string()],
            );
            let rule = form.stored_or_new(document);
            for control in &form.parameters {
                input.insert(control.name.clone(), control.show(&rule, target, names));
            }
        }
        Input(input)
    }

    /// Gives the fields that a submission lacks their shown values. A missing checkbox is cleared instead.
    pub(super) fn complete(&self, input: &mut Input, shown: &Input) {
        let parameters = self.rules().flat_map(|it| &it.parameters);
        for control in self
            .controls()
            .chain(parameters)
            .filter(|it| !it.is_checkbox())
        {
            let entry = input.0.entry(control.name.clone());
            entry.or_insert_with(|| shown.get(&control.name).to_vec());
        }
    }

    /// Returns a document with the input applied.
    pub(super) fn apply(
        &self,
        stored: &Value,
        input: &Input,
        names: &mut Names,
    ) -> Result<Value, Errors> {
        let (mut document, mut errors) = (stored.clone(), Errors::new());
        for control in self.controls() {
            // The target comes before the refs, whose lines then get its prefix. A push ruleset has none.
            let target = target_of(&document);
            let values: &[String] = match (&control.kind, target) {
                (Kind::List(Entry::Ref), Target::Push) => &[],
                _ => input.get(&control.name),
            };
            if let Err(message) = control.apply(&mut document, values, target, names) {
                errors.add(&control.name, message);
            }
        }
        let target = target_of(&document);
        for form in self.rules() {
            if !input.has(&form.switch(), "true") {
                form.set(&mut document, None);
                continue;
            }
            if !form.targets.contains(&target) {
                let message = format!("A {} ruleset cannot have this rule.", target.as_str());
                errors.add(&form.switch(), message);
            }
            let mut rule = form.stored_or_new(&document);
            for control in &form.parameters {
                if let Err(message) =
                    control.apply(&mut rule, input.get(&control.name), target, names)
                {
                    errors.add(&control.name, message);
                }
            }
            form.set(&mut document, Some(rule));
        }
        match errors.is_empty() {
            true => Ok(document),
            false => Err(errors),
        }
    }

    /// Assigns the error of a document to its field.
    pub(super) async fn errors_of(
        &self,
        editor: &Editor,
        id: Option<RuleId>,
        document: Value,
        error: ProtectionError,
    ) -> Errors {
        let ProtectionError::Invalid { field, message } = &error else {
            return Errors::from_failure("", &error);
        };
        if matches!(*field, "name" | "target" | "enforcement") {
            return Errors::of(field, message.as_str());
        }
        // The field's label replaces the name of the rule or parameter with which a message may begin.
        let is_key = |it: &str| it.contains('_') && !it.contains(' ');
        let prefixed = message.split_once(": ").filter(|it| is_key(it.0));
        let cause = prefixed.map_or(message.as_str(), |it| it.1);
        match self
            .find_cause(editor, id, document, (*field, message.as_str()))
            .await
        {
            Some(name) => Errors::of(&name, cause),
            None => Errors::from_failure("", &error),
        }
    }

    /// Removes rules and empties lists, from the last to the first, and returns the field with which the error goes away.
    /// The form thereby needs no copy of the model's checks.
    #[boxed::future]
    async fn find_cause(
        &self,
        editor: &Editor,
        id: Option<RuleId>,
        mut document: Value,
        error: (&str, &str),
    ) -> Option<String> {
        // Each actor would cost a query in each step.
        if error.0 != "bypass_actors" {
            document["bypass_actors"] = json!([]);
        }
        let (target, mut steps) = (target_of(&document), vec![(None, document.clone())]);
        for form in self.rules().rev() {
            form.set(&mut document, None);
            steps.push((Some(form.main_field()), document.clone()));
        }
        for control in self.controls().rev() {
            if matches!(control.kind, Kind::List(_) | Kind::Role(..)) {
                control
                    .apply(&mut document, &[], target, &mut Names::default())
                    .ok()?;
                steps.push((Some(control.name.clone()), document.clone()));
            }
        }
        steps.dedup_by(|later, earlier| later.1 == earlier.1);
        for (name, rest) in steps {
            match editor.draft_ruleset(id, &rest).await {
                Err(ProtectionError::Invalid { field, message })
                    if (field, message.as_str()) == error => {}
                Err(ProtectionError::Db(_)) => return None,
                _ => return name,
            }
        }
        None
    }
}

/// Refuses a document that selects nothing. A `stored` ruleset that has no refs may stay so.
pub(super) fn check_selection(
    scope: &Scope,
    stored: Option<&Value>,
    document: Value,
) -> Result<Value, Errors> {
    let lacks =
        |it: &Value, condition: &str| items(&it["conditions"][condition]["include"]).is_empty();
    let lacks_refs = |it: &Value| target_of(it) != Target::Push && lacks(it, "ref_name");
    let is_incomplete =
        |name: &str| document["conditions"][name].is_object() && lacks(&document, name);
    let has_repositories = (document["conditions"].as_object())
        .is_some_and(|all| all.keys().any(|it| it.starts_with("repository_")));
    let field = if lacks_refs(&document) && !stored.is_some_and(lacks_refs) {
        "refs"
    } else if is_incomplete("organization_name") {
        "organizations"
    } else if is_incomplete("repository_name") || scope.is_organization() && !has_repositories {
        "repositories"
    } else {
        return Ok(document);
    };
    Err(Errors::of(
        field,
        "Enter at least one name or pattern, or ~ALL.",
    ))
}
