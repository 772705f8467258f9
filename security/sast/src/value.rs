//! The knowledge about the value of an expression.

use std::rc::Rc;
use std::sync::LazyLock;

use regex::bytes::{Regex, RegexSet, RegexSetBuilder};

use crate::rules::Class;

/// The longest name that is kept.
pub(crate) const MAX_NAME_BYTES: usize = 160;
/// The most items of a list that are kept apart.
const MAX_ITEMS: usize = 16;
/// The most bytes of a literal that are searched for hints.
const MAX_LITERAL_BYTES: usize = 4000;

/// The set of all classes.
pub(crate) const ALL: u16 = u16::MAX;

/// The classes for which only the start of a text matters, since it decides the host.
pub(crate) const URL: u16 = Class::Ssrf.bit() | Class::Redirect.bit();

/// A hint: the text is SQL.
pub(crate) const SQL: u8 = 1;
/// A hint: something is inserted where SQL expects a value.
pub(crate) const OPERAND: u8 = 2;
/// A hint: the text has an HTML tag.
pub(crate) const HTML: u8 = 4;
/// A hint: the text is a format with `%d` or `%.2f`.
const NUMBER_FORMAT: u8 = 8;
/// A hint: the text is a format that takes strings.
const STRING_FORMAT: u8 = 16;
/// A hint: the text reads or changes a schema, whose names cannot be parameters.
pub(crate) const SCHEMA: u8 = 32;
/// A hint: it is named like a password.
pub(crate) const PASSWORD: u8 = 64;
/// A hint: it is a part of a request whose type is declared elsewhere, and may be a number or an enum.
pub(crate) const UNTYPED: u8 = 128;

/// A placeholder of a format. The group matches those for numbers.
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)%%|%[-+\d.]*(?:([df])\b|[a-zA-Z])").expect("the expression is valid")
});

/// The start of a literal that leaves the host of a URL to the next value.
static OPEN_URL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?i-u)^(location: *|redirect:)?((https?:)?//)?($|%[sv]|[${])")
        .expect("the expression is valid")
});

/// The expressions that give a literal its hints, in the order of their bits.
static HINTS: LazyLock<RegexSet> = LazyLock::new(|| {
    let patterns = [
        r#"^\w?\W*select\s|\b(insert\s+into|delete\s+from|order\s+by|update\s+\S+\s+set)\s
           |\bwhere\s+\S+\s*([=<>!]|(like|in)\b)|\b(drop|alter|create)\s+(table|database|user)\s"#,
        r#"(=|\blike)\s*['"%\\]*(%[sv]|\$?\{|\$[a-z_]|["']$)|'%*(%[sv]|\$?\{|\$[a-z_])|[(,]\s*'"$"#,
        r"</[a-z]\w*>|<(h\d|p|b|a|br|div|span|li|td|img|html|body|script|input)[\s>]",
        r"%\d*d|%\.\d+f",
        r"%[-+\d.\[\]$]*[svqr(]",
        r"\b(drop|alter|create)\s+(table|database|trigger|index|view)\s|sqlite_master|pragma_",
    ];
    let mut set = RegexSetBuilder::new(patterns);
    let set = set.unicode(false).case_insensitive(true);
    set.ignore_whitespace(true)
        .build()
        .expect("the hints are valid")
});

/// A value. The default is an anonymous constant. Each set holds the classes for which no
/// sanitiser was applied.
#[derive(Clone, Default)]
pub(crate) struct Value {
    /// Its origin with aliases resolved, such as `hashlib.md5.update`, or a literal's text.
    pub name: String,
    /// The set for which it has unknown parts.
    pub unknown: u16,
    /// The set for which it was built from unknown parts.
    pub dynamic: u16,
    /// The set for which it has request data.
    pub request: u16,
    /// The first lines that read its request data.
    pub sources: Vec<u32>,
    pub hints: u8,
    /// Whether it may be a non-empty string from the source code, or its bytes.
    pub is_literal: bool,
    /// Whether it is a literal after which, or in which, the next value chooses the host of a URL.
    pub is_open_url: bool,
    /// The set of its placeholders that take numbers, if it is a literal format.
    pub numeric_places: u32,
    /// Its first items, if it is a list. They are not lists.
    pub items: Option<Rc<[Value]>>,
    /// Its first members that are literals or request data, if it is an object. They are not objects.
    pub members: Option<Rc<[(String, Value)]>>,
}

impl Value {
    /// The most lines in `sources`.
    const MAX_SOURCES: usize = 32;

    pub(crate) fn unknown(name: &str) -> Self {
        let mut value = Self::default().named(name);
        value.unknown = ALL;
        value
    }

    /// Creates a constant from a string literal with its prefix and quotes.
    pub(crate) fn literal(text: &str) -> Self {
        let content =
            text.trim_start_matches(|it: char| it.is_alphabetic() || it == '$' || it == '@');
        let mut value = Self::default().named(content.trim_matches(['"', '\'', '`', '#']));
        value.is_literal = !value.name.is_empty();
        value.is_open_url = OPEN_URL.is_match(value.name.as_bytes());
        let start = &text.as_bytes()[..text.len().min(MAX_LITERAL_BYTES)];
        value.hints = HINTS.matches(start).iter().map(|bit| 1 << bit).sum();
        if value.hints & NUMBER_FORMAT != 0 {
            let places = PLACEHOLDER
                .captures_iter(start)
                .filter(|it| &it[0] != b"%%");
            for (place, bit) in places.zip(0..u32::BITS) {
                value.numeric_places |= u32::from(place.get(1).is_some()) << bit;
            }
        }
        value
    }

    /// Creates a list. Lists among the values are flattened.
    pub(crate) fn list(values: &[Self]) -> Self {
        let mut list = Self::any(values);
        let items = values.iter().flat_map(|value| match &value.items {
            Some(items) => &items[..],
            None => std::slice::from_ref(value),
        });
        list.items = Some(items.take(MAX_ITEMS).cloned().collect());
        list
    }

    /// Creates an object with one member. As a whole it is safe, since objects are sent as JSON or as parameters.
    pub(crate) fn entry(key: &str, value: &Self) -> Self {
        let is_kept = (value.request != 0 || value.is_literal) && key.len() <= MAX_NAME_BYTES;
        let flat = || Self {
            items: None,
            members: None,
            ..value.clone()
        };
        let members =
            (is_kept && value.items.is_none()).then(|| Rc::from([(key.to_owned(), flat())]));
        Self {
            members,
            ..Self::default()
        }
    }

    /// Gives it the members of several objects.
    pub(crate) fn with_members(mut self, objects: &[Self]) -> Self {
        self.members = Some(
            objects
                .iter()
                .flat_map(Self::entries)
                .take(MAX_ITEMS)
                .cloned()
                .collect(),
        );
        self
    }

    fn entries(&self) -> &[(String, Self)] {
        self.members.as_deref().unwrap_or_default()
    }

    /// Returns a known member.
    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        self.entries()
            .iter()
            .rfind(|it| it.0 == key)
            .map(|it| &it.1)
    }

    /// Returns the number of classes for which it, or a member, has request data.
    pub(crate) fn taint(&self) -> u32 {
        self.entries()
            .iter()
            .fold(self.request, |set, it| set | it.1.request)
            .count_ones()
    }

    /// Creates an anonymous value that may hold any of the values.
    pub(crate) fn any(values: &[Self]) -> Self {
        let mut any = Self::default();
        for value in values {
            for line in value.sources.iter().filter(|_| value.request != 0) {
                if any.sources.len() < Self::MAX_SOURCES && !any.sources.contains(line) {
                    any.sources.push(*line);
                }
            }
            any.unknown |= value.unknown;
            any.dynamic |= value.dynamic;
            any.request |= value.request;
            any.hints |= value.hints;
        }
        any
    }

    /// Creates one of several values, which is a list if one of them is.
    pub(crate) fn either(values: &[Self]) -> Self {
        let name = values.first().map_or("", |first| &first.name);
        match values.iter().any(|value| value.items.is_some()) {
            true => Self::list(values).named(name),
            false => Self::any(values).named(name),
        }
    }

    /// Creates the text that is built from parts, of which the first may be a format.
    pub(crate) fn built(parts: &[Self]) -> Self {
        let mut text = Self::any(parts);
        if parts.len() > 1 {
            text.dynamic |= text.unknown;
            let start = parts.iter().find(|it| !it.is_open_url);
            text.request &= !URL | start.map_or(0, |it| it.request);
        }
        // Spring redirects if the name of a view has this prefix.
        match parts.first() {
            Some(first) if first.name == "redirect:" => text.named(&first.name),
            _ => text,
        }
    }

    /// Creates the result of a call or of `%`, whose first part may be a format. Its numbers are safe.
    pub(crate) fn formatted(parts: &[Self]) -> Self {
        match parts {
            [format, ..] if format.hints & (NUMBER_FORMAT | STRING_FORMAT) == NUMBER_FORMAT => {
                Self::any(&parts[..1])
            }
            [format, rest @ ..] if format.numeric_places != 0 => {
                let values = match rest {
                    [
                        Self {
                            items: Some(tuple), ..
                        },
                    ] if tuple.len() < MAX_ITEMS => tuple,
                    _ => rest,
                };
                let is_text = |index| format.numeric_places.unbounded_shr(index) & 1 == 0;
                let texts = values.iter().zip(0..).filter(|it| is_text(it.1));
                let parts = [format].into_iter().chain(texts.map(|it| it.0));
                Self::built(&Vec::from_iter(parts.cloned()))
            }
            _ => Self::built(parts),
        }
    }

    pub(crate) fn named(mut self, name: &str) -> Self {
        self.name = name[..name.floor_char_boundary(MAX_NAME_BYTES)].to_owned();
        self
    }

    /// Marks it as request data that is read on a line.
    pub(crate) fn tainted(mut self, line: u32) -> Self {
        (self.unknown, self.request, self.sources) = (ALL, ALL, vec![line]);
        self
    }

    /// Marks it as safe for a set of classes.
    pub(crate) fn cleaned(mut self, classes: u16) -> Self {
        self.unknown &= !classes;
        self.dynamic &= !classes;
        self.request &= !classes;
        if classes != 0 {
            self.members = None;
        }
        self
    }
}
