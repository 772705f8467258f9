//! Filters and orders of cards. They run in memory, on cards that the viewer may read.

use std::cmp::Ordering;

use tracker_core::name_key;
use tracker_ui::{Query, Term};

use crate::cards::{Card, Related};
use crate::day::Day;
use crate::layout::{Field, FieldType, Layout, PartId, find};
use crate::limits::FILTER_CHARS;

/// The names that no field can have in a filter.
pub(crate) const RESERVED_NAMES: [&str; 9] = [
    "is",
    "no",
    "has",
    "title",
    "status",
    "assignee",
    "label",
    "milestone",
    "repo",
];
const ME: &str = "@me";

/// Something that cards have, and can be filtered and ordered by.
#[derive(Clone, Copy)]
enum Property<'a> {
    Title,
    Status(&'a Layout),
    Assignee,
    Label,
    Milestone,
    Repository,
    Field(&'a Field),
}

/// A value in the form in which it is compared.
#[derive(PartialEq, PartialOrd)]
enum Key {
    Number(f64),
    Text(String),
}

fn index_key(index: Option<usize>) -> Option<Key> {
    index.map(|index| Key::Number(index as f64))
}

/// Returns the key of a stored value. Days compare as text, and options by their place.
fn field_key(field: &Field, stored: &str) -> Option<Key> {
    match field.kind {
        FieldType::Number => stored.parse().ok().map(Key::Number),
        FieldType::Text | FieldType::Date => Some(Key::Text(name_key(stored))),
        FieldType::Choice | FieldType::Iteration => {
            let id = PartId(stored.parse().ok()?);
            index_key(field.options.iter().position(|option| option.id == id))
        }
    }
}

impl<'a> Property<'a> {
    fn parse(name: &str, layout: &'a Layout) -> Result<Self, String> {
        Ok(match name {
            "title" => Self::Title,
            "status" => Self::Status(layout),
            "assignee" => Self::Assignee,
            "label" => Self::Label,
            "milestone" => Self::Milestone,
            "repo" => Self::Repository,
            _ => {
                let field = layout.fields.iter().find(|field| field.key() == name);
                Self::Field(field.ok_or_else(|| format!("there is no field \"{name:.100}\""))?)
            }
        })
    }

    /// Returns a card's values.
    fn keys(self, card: &Card, related: &Related) -> Vec<Key> {
        let texts = match self {
            Self::Title => vec![card.title.as_str()],
            Self::Assignee => related.assignee_names(card),
            Self::Label => related.label_names(card),
            Self::Milestone => Vec::from_iter(related.milestone(card)),
            Self::Repository => vec![card.repository.name.as_str()],
            Self::Status(layout) => {
                let index = layout.columns.iter().position(|it| it.id == card.column);
                return Vec::from_iter(index_key(index));
            }
            Self::Field(field) => {
                let stored = field.stored(&card.values);
                return Vec::from_iter(stored.and_then(|stored| field_key(field, stored)));
            }
        };
        Vec::from_iter(texts.into_iter().map(|text| Key::Text(name_key(text))))
    }

    /// Returns the key of a value in a filter; none for `@current` between iterations.
    fn key(self, text: &str, today: Day) -> Result<Option<Key>, String> {
        Ok(match self {
            Self::Status(layout) => {
                let id = find(&layout.columns, text)?.id;
                index_key(layout.columns.iter().position(|column| column.id == id))
            }
            Self::Field(field) => {
                let stored = field.resolve(field.parse_relative(text)?, today);
                stored.ok().and_then(|stored| field_key(field, &stored))
            }
            _ => Some(Key::Text(name_key(text))),
        })
    }

    /// Returns whether a value matches by being a part of the text.
    fn is_text(self) -> bool {
        match self {
            Self::Field(field) => field.kind == FieldType::Text,
            property => matches!(property, Self::Title),
        }
    }
}

type Comparison = fn(Ordering) -> bool;

enum Test<'a> {
    /// A part of the title, or the number.
    Word(String),
    Is(fn(&Card) -> bool),
    Has(Property<'a>),
    AssignedToViewer,
    AnyOf(Property<'a>, Vec<Key>),
    Compare(Property<'a>, Comparison, Option<Key>),
}

fn state_test(name: &str) -> Result<fn(&Card) -> bool, String> {
    Ok(match name {
        "open" => |card| !card.state.is_closed,
        "closed" => |card| card.state.is_closed,
        "merged" => |card| card.state.is_merged,
        "draft" => |card| card.state.is_draft,
        "issue" => |card| !card.state.is_pull,
        "pr" => |card| card.state.is_pull,
        _ => return Err("\"is:\" takes open, closed, merged, draft, issue or pr".to_owned()),
    })
}

/// Splits a value such as `>=3` into its comparison and the rest.
fn comparison(value: &str) -> Option<(Comparison, &str)> {
    let signs = [
        (">=", Ordering::is_ge as Comparison),
        ("<=", Ordering::is_le),
        (">", Ordering::is_gt),
        ("<", Ordering::is_lt),
    ];
    let mut signs = signs.into_iter();
    signs.find_map(|(sign, test)| Some((test, value.strip_prefix(sign)?)))
}

impl<'a> Test<'a> {
    fn of_value(property: Property<'a>, value: &str, today: Day) -> Result<Self, String> {
        let whole = property.key(value, today);
        if matches!(property, Property::Field(_) | Property::Status(_))
            && whole.is_err()
            && let Some((test, rest)) = comparison(value).filter(|it| !it.1.is_empty())
        {
            return Ok(Self::Compare(property, test, property.key(rest, today)?));
        }
        // A comma separates alternatives, but may also be a part of a name.
        let parts = value.split(',').filter(|part| !part.trim().is_empty());
        let parts: Result<Vec<_>, _> = parts.map(|part| property.key(part, today)).collect();
        let keys = match (whole, parts) {
            (Err(_), Err(cause)) => return Err(cause),
            (whole, parts) => whole.into_iter().chain(parts.into_iter().flatten()),
        };
        Ok(Self::AnyOf(property, keys.flatten().collect()))
    }

    /// Returns the test, and whether a card must pass it.
    fn parse(term: &Term, layout: &'a Layout, today: Day) -> Result<(Self, bool), String> {
        let (name, is_wanted) = match term.name.strip_prefix('-') {
            Some(name) => (name, false),
            None => (term.name.as_str(), true),
        };
        let key = name_key(&term.value);
        let test = match name {
            "" => Self::Word(key.replace('"', "")),
            "is" => Self::Is(state_test(&key)?),
            "has" | "no" => Self::Has(Property::parse(&key, layout)?),
            "assignee" if key == ME => Self::AssignedToViewer,
            "assignee" if key.split(',').any(|part| part == ME) => {
                return Err(format!("{ME} cannot be one of several alternatives"));
            }
            name => Self::of_value(Property::parse(name, layout)?, &term.value, today)?,
        };
        Ok((test, is_wanted != (name == "no")))
    }

    fn passes(&self, card: &Card, related: &Related, viewer: Option<&str>) -> bool {
        match self {
            Self::Word(word) => {
                card.title.to_lowercase().contains(word)
                    || word.trim_start_matches('#').parse() == Ok(card.number)
            }
            Self::Is(test) => test(card),
            Self::Has(property) => !property.keys(card, related).is_empty(),
            Self::AssignedToViewer => {
                viewer.is_some_and(|name| related.assignee_names(card).contains(&name))
            }
            Self::AnyOf(property, wanted) => property.keys(card, related).iter().any(|key| {
                wanted.iter().any(|wanted| match (key, wanted) {
                    (Key::Text(text), Key::Text(part)) if property.is_text() => text.contains(part),
                    _ => key == wanted,
                })
            }),
            Self::Compare(property, test, bound) => {
                let compare = |key: &Key| key.partial_cmp(bound.as_ref()?);
                let keys = property.keys(card, related);
                keys.iter().filter_map(compare).any(test)
            }
        }
    }
}

/// A parsed filter. A card must meet all its terms.
pub(crate) struct Filter<'a>(Vec<(Test<'a>, bool)>);

impl<'a> Filter<'a> {
    pub(crate) fn parse(text: &str, layout: &'a Layout, today: Day) -> Result<Self, String> {
        if text.chars().count() > FILTER_CHARS {
            return Err(format!("a filter has at most {FILTER_CHARS} characters"));
        }
        let is_name = |name: &str| {
            name.starts_with(char::is_alphanumeric)
                && name.chars().all(|c| c.is_alphanumeric() || c == '-')
        };
        let Query(terms) = Query::parse_with(text, is_name);
        let tests = terms.iter().map(|term| Test::parse(term, layout, today));
        Ok(Self(tests.collect::<Result<_, _>>()?))
    }

    pub(crate) fn names_viewer(&self) -> bool {
        let mut tests = self.0.iter();
        tests.any(|(test, _)| matches!(test, Test::AssignedToViewer))
    }

    /// `viewer` is the name that `@me` stands for.
    pub(crate) fn matches(&self, card: &Card, related: &Related, viewer: Option<&str>) -> bool {
        let mut tests = self.0.iter();
        tests.all(|(test, is_wanted)| test.passes(card, related, viewer) == *is_wanted)
    }
}

/// An order by one property.
pub(crate) struct Sort<'a> {
    property: Property<'a>,
    is_descending: bool,
}

impl<'a> Sort<'a> {
    /// Parses a property's name, with `-` before it for descending order. Empty means none.
    pub(crate) fn parse(text: &str, layout: &'a Layout) -> Result<Option<Self>, String> {
        let text = name_key(text);
        if text.is_empty() {
            return Ok(None);
        }
        Ok(Some(Self {
            property: Property::parse(text.strip_prefix('-').unwrap_or(&text), layout)?,
            is_descending: text.starts_with('-'),
        }))
    }

    /// Sorts stably. Cards without a value come last in either direction.
    pub(crate) fn apply(&self, cards: &mut Vec<Card>, related: &Related) {
        let with_keys = |card| (self.property.keys(&card, related), card);
        let mut keyed = Vec::from_iter(cards.drain(..).map(with_keys));
        keyed.sort_by(|(one, _), (other, _)| {
            let order = one.partial_cmp(other).unwrap_or(Ordering::Equal);
            let order = if self.is_descending {
                order.reverse()
            } else {
                order
            };
            one.is_empty().cmp(&other.is_empty()).then(order)
        });
        cards.extend(keyed.into_iter().map(|(_, card)| card));
    }
}
