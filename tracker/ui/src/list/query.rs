//! The text of the search box: words and qualifiers such as `label:"help wanted"`.

use std::fmt;

/// The names that make `name:value` a qualifier. Any other word with a colon is text. Some of
/// GitHub's are listed only so that they are refused instead of searched for.
const QUALIFIERS: &str = "is state type label milestone no author assignee mentions commenter involves \
    review-requested draft sort repo org user created updated closed merged in project comments reactions \
    review reviewed-by status head base linked reason archived has awaiting";

/// A word, a phrase or a qualifier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    /// The qualifier's name in lower case, with its `-` if it is negated. It is empty for text.
    pub name: String,
    /// The value, without quotes. Text keeps its quotes.
    pub value: String,
}

/// A parsed search. It is displayed in a form that parses to the same.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query(pub Vec<Term>);

impl Query {
    pub(crate) fn parse(text: &str) -> Self {
        Self::parse_with(text, |name| QUALIFIERS.split(' ').any(|it| it == name))
    }

    /// Parses a search whose qualifiers have the names that `is_qualifier` accepts.
    pub fn parse_with(text: &str, is_qualifier: fn(&str) -> bool) -> Self {
        let (mut is_quoted, mut is_escaped) = (false, false);
        let words = text.split(|c: char| {
            is_quoted ^= c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            c.is_whitespace() && !is_quoted
        });
        Self(
            words
                .filter(|word| !word.is_empty())
                .map(|word| Term::parse(word, is_qualifier))
                .collect(),
        )
    }

    pub(crate) fn has(&self, name: &str, value: &str) -> bool {
        self.0.iter().any(|term| term.is(name, value))
    }

    /// Returns the search without the terms that match.
    pub(crate) fn without(&self, matches: impl Fn(&Term) -> bool) -> Self {
        Self(
            self.0
                .iter()
                .filter(|term| !matches(term))
                .cloned()
                .collect(),
        )
    }

    pub(crate) fn with(mut self, name: &str, value: &str) -> Self {
        self.0.push(Term {
            name: name.to_owned(),
            value: value.to_owned(),
        });
        self
    }

    /// Returns the search after a click in a filter menu. A second click undoes it. Labels add up,
    /// and any other choice replaces the earlier one of its menu.
    pub(crate) fn toggled(&self, name: &str, value: &str) -> Self {
        if self.has(name, value) {
            return self.without(|term| term.is(name, value));
        }
        let menu = if name == "no" { value } else { name };
        let rest =
            self.without(|term| term.is("no", menu) || (term.name == menu && name != "label"));
        rest.with(name, value)
    }
}

impl Term {
    fn parse(word: &str, is_qualifier: fn(&str) -> bool) -> Self {
        let (name, value) = word.split_once(':').unwrap_or_default();
        let name = name.to_lowercase();
        let is_known = is_qualifier(name.strip_prefix('-').unwrap_or(&name));
        if !is_known || value.is_empty() {
            return Self {
                name: String::new(),
                value: word.to_owned(),
            };
        }
        let (mut plain, mut characters) = (String::new(), value.chars());
        while let Some(character) = characters.next() {
            match character {
                '\\' => plain.extend(characters.next()),
                '"' => {}
                _ => plain.push(character),
            }
        }
        Self { name, value: plain }
    }

    pub(crate) fn is(&self, name: &str, value: &str) -> bool {
        self.name == name && self.value.to_lowercase() == value.to_lowercase()
    }
}

impl fmt::Display for Term {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, value } = self;
        if name.is_empty() {
            formatter.write_str(value)
        } else if value.is_empty()
            || value.contains(|c: char| c.is_whitespace() || c == '"' || c == '\\')
        {
            write!(
                formatter,
                "{name}:\"{}\"",
                value.replace('\\', "\\\\").replace('"', "\\\"")
            )
        } else {
            write!(formatter, "{name}:{value}")
        }
    }
}

impl fmt::Display for Query {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let terms: Vec<String> = self.0.iter().map(Term::to_string).collect();
        formatter.write_str(&terms.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::Query;

    #[test]
    fn any_value_survives_the_search_box() {
        for value in [
            "bug",
            "help wanted",
            "a \"b\" c",
            "back\\slash\\",
            "kind:bug",
            "größe",
        ] {
            let query = Query::parse("std::io \"two words\"")
                .with("label", value)
                .with("is", "open");
            assert_eq!(Query::parse(&query.to_string()), query, "{query}");
        }
    }

    #[test]
    fn menus_add_replace_and_undo() {
        for (before, name, value, after) in [
            ("label:a", "label", "b", "label:a label:b"),
            ("Label:A x", "label", "a", "x"),
            ("label:a label:b", "no", "label", "no:label"),
            (
                "no:assignee no:label",
                "assignee",
                "bob",
                "no:label assignee:bob",
            ),
            ("sort:votes", "sort", "created-asc", "sort:created-asc"),
        ] {
            assert_eq!(Query::parse(before).toggled(name, value).to_string(), after);
        }
    }
}
