//! Checks the inputs that a workflow is given.

use crate::parse::quote;
use crate::{Contexts, Input, InputType, Trigger, Value};

/// The most text in the inputs of one `workflow_dispatch`.
const MAX_DISPATCH_BYTES: usize = 65_535;

impl Trigger {
    /// Checks an object of given inputs against the declared ones, and returns the `inputs` context
    /// with defaults and the declared types. Strings are converted, as forms send them.
    pub fn resolve_inputs(&self, given: &Value, contexts: &Contexts) -> Result<Value, String> {
        if !matches!(given, Value::Null | Value::Object(_)) {
            return Err("the inputs must be an object".to_owned());
        }
        let is_call = self.event == "workflow_call";
        let mut bytes = 0;
        for (name, value) in given.entries() {
            self.input(name)?;
            bytes += value.to_text().len();
        }
        if !is_call && bytes > MAX_DISPATCH_BYTES {
            return Err(format!(
                "the inputs are larger than {MAX_DISPATCH_BYTES} bytes"
            ));
        }
        let resolve = |input: &Input| {
            let entry = given
                .entries()
                .find(|(name, _)| name.eq_ignore_ascii_case(&input.name));
            let value = input.resolve(entry.map(|(_, value)| value), is_call, contexts)?;
            Ok((input.name.clone(), value))
        };
        let resolved: Result<Vec<_>, String> = self.inputs.iter().map(resolve).collect();
        resolved.map(Value::object)
    }

    /// Returns a declared input by its name in any letter case.
    pub(crate) fn input(&self, name: &str) -> Result<&Input, String> {
        let input = self
            .inputs
            .iter()
            .find(|input| input.name.eq_ignore_ascii_case(name));
        input.ok_or_else(|| format!("the workflow has no input {}", quote(name)))
    }
}

impl Input {
    fn resolve(
        &self,
        given: Option<&Value>,
        is_call: bool,
        contexts: &Contexts,
    ) -> Result<Value, String> {
        // An empty value counts as none, except where empty text is a legal answer.
        let may_be_empty = self.kind == InputType::String && (is_call || !self.is_required);
        if let Some(value) = given.filter(|value| may_be_empty || !value.to_text().is_empty()) {
            let text = value.to_text();
            if self.kind == InputType::Choice && !self.options.contains(&text) {
                let (text, name) = (quote(&text), quote(&self.name));
                return Err(format!("{text} is not an option of the input {name}"));
            }
            return self.convert(value);
        }
        let default = self
            .default
            .evaluate(contexts)
            .map_err(|error| error.to_string())?;
        if !default.to_text().is_empty() {
            return self.convert(&default);
        }
        match self.kind {
            // A form sends nothing for a box that is not checked.
            InputType::Boolean if !is_call => Ok(false.into()),
            _ if self.is_required => Err(format!("the input {} is required", quote(&self.name))),
            InputType::Boolean => Ok(false.into()),
            InputType::Number if is_call => Ok(0.0.into()),
            _ => Ok("".into()),
        }
    }

    /// Converts a value to the input's type.
    pub(crate) fn convert(&self, value: &Value) -> Result<Value, String> {
        let text = value.to_text();
        let (converted, expected) = match (self.kind, value) {
            (_, Value::Array(_) | Value::Object(_)) => (None, "a single value"),
            (InputType::Number, Value::Number(_)) => (Some(value.clone()), "a number"),
            (InputType::Number, _) => {
                let number = text.trim().parse::<f64>().ok();
                (
                    number.filter(|n| n.is_finite()).map(Value::Number),
                    "a number",
                )
            }
            (InputType::Boolean, _) => (
                text.to_lowercase().parse().ok().map(Value::Bool),
                "`true` or `false`",
            ),
            _ => (
                (!text.contains('\0')).then(|| text.into()),
                "text without the character NUL",
            ),
        };
        converted.ok_or_else(|| format!("the input {} must be {expected}", quote(&self.name)))
    }
}
