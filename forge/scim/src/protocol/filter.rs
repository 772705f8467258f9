//! Evaluating filters and attribute paths (RFC 7644, section 3.4.2.2).

use frontend_core::time::parse_rfc3339;
use serde_json::Value;

use crate::protocol::attributes::{Attribute, Type};
use crate::protocol::items;

/// An attribute of a path, such as `emails[type eq "work"]`.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) attribute: &'static Attribute,
    pub(crate) filter: Option<Filter>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Equal,
    NotEqual,
    Contains,
    StartsWith,
    EndsWith,
    Greater,
    AtLeast,
    Less,
    AtMost,
}

/// A parsed filter. Its paths are never empty.
#[derive(Debug)]
pub(crate) enum Filter {
    Present(Vec<Step>),
    Compare(Vec<Step>, Operator, Value),
    And(Box<[Filter; 2]>),
    Or(Box<[Filter; 2]>),
    Not(Box<Filter>),
}

impl Step {
    pub(super) fn new(attribute: &'static Attribute) -> Self {
        Self {
            attribute,
            filter: None,
        }
    }

    pub(super) fn selects(&self, item: &Value) -> bool {
        self.filter
            .as_ref()
            .is_none_or(|filter| filter.matches(item))
    }
}

impl Filter {
    pub(crate) fn matches(&self, document: &Value) -> bool {
        match self {
            Self::Present(path) => values(path, document)
                .iter()
                .any(|value| value.as_str() != Some("")),
            Self::Compare(path, operator, operand) => {
                let data_type = path
                    .last()
                    .map_or(Type::Text, |step| step.attribute.data_type);
                let values = values(path, document);
                (values.is_empty() && *operator == Operator::NotEqual)
                    || values
                        .iter()
                        .any(|value| operator.holds(data_type, value, operand))
            }
            Self::And(both) => both.iter().all(|it| it.matches(document)),
            Self::Or(either) => either.iter().any(|it| it.matches(document)),
            Self::Not(filter) => !filter.matches(document),
        }
    }

    /// Returns whether the filter reads a top-level attribute.
    pub(crate) fn reads(&self, name: &str) -> bool {
        match self {
            Self::Present(path) | Self::Compare(path, ..) => path[0].attribute.name == name,
            Self::And(two) | Self::Or(two) => two.iter().any(|it| it.reads(name)),
            Self::Not(filter) => filter.reads(name),
        }
    }

    /// Returns a value that every match has at the path with these names.
    pub(crate) fn required_value(&self, names: &[&str]) -> Option<&Value> {
        match self {
            Self::Compare(path, Operator::Equal, value) => {
                let own = path.iter().map(|step| step.attribute.name);
                own.eq(names.iter().copied()).then_some(value)
            }
            Self::Present(path) => {
                let rest = names.strip_prefix(&[path[0].attribute.name])?;
                path[0].filter.as_ref()?.required_value(rest)
            }
            Self::And(both) => both.iter().find_map(|it| it.required_value(names)),
            _ => None,
        }
    }
}

fn values<'a>(path: &[Step], document: &'a Value) -> Vec<&'a Value> {
    path.iter().fold(vec![document], |parents, step| {
        let children = parents
            .into_iter()
            .flat_map(|parent| items(&parent[step.attribute.name]));
        children.filter(|child| step.selects(child)).collect()
    })
}

impl Operator {
    fn holds(self, data_type: Type, value: &Value, operand: &Value) -> bool {
        let [left, right] = [value, operand].map(|value| match (data_type, value.as_str()) {
            (Type::Exact | Type::Time, Some(text)) => text.to_owned(),
            (_, Some(text)) => text.to_lowercase(),
            (_, None) => value.to_string(),
        });
        let seconds = |text: &str| parse_rfc3339(text).map(|(seconds, _)| seconds);
        let order = match data_type {
            Type::Time => seconds(&left).cmp(&seconds(&right)),
            _ => left.cmp(&right),
        };
        match self {
            Self::Equal => order.is_eq(),
            Self::NotEqual => order.is_ne(),
            Self::Contains => left.contains(&right),
            Self::StartsWith => left.starts_with(&right),
            Self::EndsWith => left.ends_with(&right),
            Self::Greater => order.is_gt(),
            Self::AtLeast => order.is_ge(),
            Self::Less => order.is_lt(),
            Self::AtMost => order.is_le(),
        }
    }
}
