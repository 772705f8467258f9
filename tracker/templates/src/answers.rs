//! Checks the answers to a form, and turns them into the text of an issue.
//!
//! An answer is a list: one text, or the labels of the selected options.

use crate::{FieldKind, FormField, IssueTemplate, Place};

/// An answer that a field does not accept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnswerError {
    /// The field's position.
    pub field: usize,
    /// The cause.
    pub message: String,
}

impl IssueTemplate {
    /// Returns the Markdown text for the answers, which are in the order of the fields.
    pub fn render(&self, answers: &[Vec<String>]) -> Result<String, Vec<AnswerError>> {
        let (mut sections, mut errors) = (Vec::new(), Vec::new());
        for (index, field) in self.fields.iter().enumerate() {
            let mut answer = field.initial_answer();
            if field.visible.contains(&Place::Form) && field.kind != FieldKind::Markdown {
                answer = answers.get(index).cloned().unwrap_or_default();
                answer.retain(|text| !text.trim().is_empty());
                errors.extend(field.refusal(&answer).map(|message| AnswerError {
                    field: index,
                    message,
                }));
            }
            if field.visible.contains(&Place::Content) {
                sections.push(field.section(&answer));
            }
        }
        if errors.is_empty() {
            Ok(sections.join("\n\n"))
        } else {
            Err(errors)
        }
    }
}

impl FormField {
    /// Returns the answer with which the form opens.
    pub fn initial_answer(&self) -> Vec<String> {
        let attributes = &self.attributes;
        let option = attributes
            .default
            .and_then(|index| attributes.options.get(index));
        let text = option.map_or(attributes.value.as_str(), |option| option.label());
        Vec::from_iter((!text.is_empty()).then(|| text.to_owned()))
    }

    fn refusal(&self, answer: &[String]) -> Option<String> {
        let (label, options, rules) = (
            &self.attributes.label,
            &self.attributes.options,
            &self.validations,
        );
        let is_chosen = |option: &str| answer.iter().any(|text| text == option);
        if let Some(option) = options
            .iter()
            .find(|it| it.is_required() && !is_chosen(it.label()))
        {
            return Some(format!("“{}” must be checked", option.label()));
        }
        let Some(text) = answer.first().map(|text| text.trim()) else {
            return rules.required.then(|| format!("“{label}” is required"));
        };
        let is_option = |text: &String| options.iter().any(|option| option.label() == text);
        let problem = match self.kind {
            FieldKind::Dropdown | FieldKind::Checkboxes if !answer.iter().all(is_option) => {
                "has no such option".to_owned()
            }
            FieldKind::Checkboxes => return None,
            _ if answer.len() > 1 && !self.attributes.multiple => "takes one answer".to_owned(),
            _ if rules.is_number && !text.parse().is_ok_and(f64::is_finite) => {
                "must be a number".to_owned()
            }
            _ if rules
                .pattern()
                .ok()
                .flatten()
                .is_some_and(|it| !it.is_match(text)) =>
            {
                format!("must match {}", rules.regex)
            }
            _ => return None,
        };
        Some(format!("“{label}” {problem}"))
    }

    fn section(&self, answer: &[String]) -> String {
        let attributes = &self.attributes;
        let joined = answer.join(", ").replace("\r\n", "\n");
        let text = joined.trim_start_matches('\n').trim_end();
        let text = match (self.kind, &attributes.render) {
            (FieldKind::Markdown, _) => return text.to_owned(),
            (FieldKind::Checkboxes, _) => {
                let options = attributes
                    .options
                    .iter()
                    .filter(|it| it.is_in(Place::Content));
                let lines = options.map(|option| {
                    let is_checked = answer.iter().any(|text| text == option.label());
                    format!(
                        "- [{}] {}",
                        if is_checked { 'x' } else { ' ' },
                        option.label()
                    )
                });
                lines.collect::<Vec<_>>().join("\n")
            }
            _ if text.is_empty() => "_No response_".to_owned(),
            (FieldKind::Textarea, Some(language)) => {
                let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
                let fence = "`".repeat(longest.max(2) + 1);
                format!("{fence}{language}\n{text}\n{fence}")
            }
            _ => text.to_owned(),
        };
        match attributes.hide_label {
            true => text,
            false => format!("### {}\n\n{text}", attributes.label.trim()),
        }
    }
}
