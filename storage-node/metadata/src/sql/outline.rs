//! Recognises two simple forms in the text of a query that SQLite has compiled.
//!
//! This is no parser. A wrong answer would let the cache return outdated rows, so it matches exact sequences of tokens
//! and counts every mention of a name. Whatever it does not recognise yields `None`.

use std::collections::BTreeMap;

use super::dialect;

/// Stands for a pair of parentheses with their content.
const GROUP: &str = "(";

/// The words that combine queries.
const COMPOUND: [&str; 3] = ["union", "intersect", "except"];

/// The words that begin a clause after `FROM`. None of them can be a name.
const CLAUSES: [&str; 5] = ["where", "group", "having", "order", "limit"];

type Tokens<'a> = &'a [&'a str];

/// The tokens of a query in lower case.
pub(super) struct Outline<'a> {
    /// The content of each pair of parentheses, and last the query itself.
    levels: Vec<Vec<&'a str>>,
    /// How often each name occurs, also in quotes of either kind, but not as a qualifier.
    mentions: BTreeMap<&'a str, usize>,
}

/// One `SELECT` with a `FROM`.
struct Select<'a> {
    tokens: Tokens<'a>,
    /// The tokens before `FROM`.
    head: Tokens<'a>,
    sources: Vec<Source<'a>>,
}

/// A table in a `FROM`.
struct Source<'a> {
    table: &'a str,
    alias: &'a str,
    on: Tokens<'a>,
}

impl<'a> Outline<'a> {
    /// Reads a query that is in lower case.
    pub(super) fn new(sql: &'a str) -> Option<Self> {
        // The dialect ends a comment there, and SQLite does not.
        let tokens = dialect::tokens(sql).ok().filter(|_| !sql.contains("/*/"))?;
        let (mut levels, mut open, mut current) = (Vec::new(), Vec::new(), Vec::new());
        let mut mentions = BTreeMap::new();
        for (at, &token) in tokens.iter().enumerate() {
            if tokens.get(at + 1) != Some(&".") {
                *mentions.entry(token.trim_matches(['"', '\''])).or_default() += 1;
            }
            match token {
                "(" => {
                    current.push(GROUP);
                    open.push(std::mem::take(&mut current));
                }
                ")" => levels.push(std::mem::replace(&mut current, open.pop()?)),
                _ => current.push(token),
            }
        }
        levels.push(current);
        Some(Self { levels, mentions })
    }

    /// Returns the indexes of the parameters in `key = $n`, if such a condition restricts every use of the table.
    pub(super) fn restrictions(&self, table: &str, key: &str) -> Option<Vec<usize>> {
        let parts = self
            .levels
            .iter()
            .flat_map(|level| level.split(|it| COMPOUND.contains(it)));
        let mut parameters = Vec::new();
        for select in parts
            .filter(|it| it.contains(&table))
            .filter_map(Select::new)
        {
            for source in select.sources.iter().filter(|it| it.table == table) {
                let conditions = [select.clause("where"), source.on].into_iter();
                parameters.extend(conditions.filter_map(|it| source.equated(key, it)).take(1));
            }
        }
        (self.mentions.get(table) == Some(&parameters.len())).then_some(parameters)
    }

    /// Returns the place of the table's `key` in the result, and those of `columns` that the query only copies from the
    /// same row into the result. Their values decide nothing.
    pub(super) fn copied<'c>(
        &self,
        table: &str,
        key: &str,
        columns: impl Iterator<Item = &'c str>,
    ) -> Option<(usize, Vec<&'c str>)> {
        let top = self.levels.last()?;
        let select = Select::new(top)?;
        let ["select", results @ ..] = select.head else {
            return None;
        };
        let is_combining =
            |it: &&str| COMPOUND.contains(it) || ["distinct", "group", "having"].contains(it);
        // A star, an alias of the row id and a number in `ORDER BY` use a column without naming it.
        let has_star = |level: &Vec<&str>| level.len() > 1 && level.contains(&"*");
        let order = select.clause("order").get(1..).unwrap_or_default();
        let mut first_tokens = order.split(|it| *it == ",").filter_map(<[_]>::first);
        if top.iter().any(is_combining)
            || self.levels.iter().any(has_star)
            || ["oid", "rowid", "_rowid_"]
                .iter()
                .any(|it| self.mentions.contains_key(it))
            || !first_tokens.all(|it| is_word(it))
        {
            return None;
        }
        let results = Vec::from_iter(results.split(|it| *it == ","));
        let source = select.sources.iter().find(|it| it.table == table)?;
        let place = results.iter().position(|it| source.names(key, it))?;
        let is_copied = |column: &&str| {
            let copies = results.iter().filter(|it| source.names(column, it));
            self.mentions.get(*column) == Some(&copies.count())
        };
        Some((place, columns.filter(is_copied).collect()))
    }
}

impl<'a> Select<'a> {
    fn new(tokens: Tokens<'a>) -> Option<Self> {
        let count = |word: &str| tokens.iter().filter(|it| **it == word).count();
        // `window` can be a name or a clause. The two joins keep rows that fail their condition.
        let is_unusual = count("window") + count("right") + count("full") > 0;
        if count("select") != 1 || count("from") != 1 || is_unusual {
            return None;
        }
        let head = tokens.split(|it| *it == "from").next()?;
        // `IS DISTINCT FROM`
        if head.last() == Some(&"distinct") {
            return None;
        }
        let sources = clause(tokens, "from").split(|it| [",", "join"].contains(it));
        Some(Self {
            tokens,
            head,
            sources: sources.filter_map(Source::new).collect(),
        })
    }

    fn clause(&self, word: &str) -> Tokens<'a> {
        clause(self.tokens, word)
    }
}

impl<'a> Source<'a> {
    fn new(mut tokens: Tokens<'a>) -> Option<Self> {
        while let [rest @ .., "left" | "outer" | "inner" | "cross"] = tokens {
            tokens = rest;
        }
        let (name, on) = match tokens.iter().position(|it| *it == "on") {
            Some(at) => (&tokens[..at], &tokens[at + 1..]),
            None => (tokens, &tokens[..0]),
        };
        let (table, alias) = match *name {
            [table] => (table, table),
            [table, alias] | [table, "as", alias] => (table, alias),
            _ => return None,
        };
        (is_word(alias) && alias != "as").then_some(Self { table, alias, on })
    }

    /// Returns whether an expression is this table's column. If the table has the column, the same name cannot mean
    /// another table's: SQLite would refuse it as ambiguous.
    fn names(&self, column: &str, expression: &[&str]) -> bool {
        expression == [column] || expression == [self.alias, ".", column]
    }

    /// Returns the index of the parameter that the column equals whenever the condition holds.
    fn equated(&self, column: &str, condition: &[&str]) -> Option<usize> {
        // With these, an `AND` need not join terms that must all hold.
        if condition
            .iter()
            .any(|it| ["or", "between", "case"].contains(it))
        {
            return None;
        }
        condition.split(|it| *it == "and").find_map(|term| {
            let [expression @ .., "=", parameter] = term else {
                return None;
            };
            let number: usize = parameter.strip_prefix('$')?.parse().ok()?;
            number
                .checked_sub(1)
                .filter(|_| self.names(column, expression))
        })
    }
}

/// Returns the tokens between a word and the next clause.
fn clause<'a>(tokens: Tokens<'a>, word: &str) -> Tokens<'a> {
    let start = tokens.iter().position(|it| *it == word);
    let rest = start.map_or(&tokens[..0], |at| &tokens[at + 1..]);
    rest.split(|it| CLAUSES.contains(it)).next().unwrap_or(rest)
}

fn is_word(token: &str) -> bool {
    token.starts_with(|first: char| first.is_ascii_alphabetic())
}
