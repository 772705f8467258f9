//! GitHub's search queries for repositories, as a filter.

use std::ops::RangeInclusive;

use domain::repositories::{Criterion, Filter, Sort};
use github_core::search::{Range, Term, parse};
use github_core::{Context, Error, Result};

/// The most values of one qualifier.
const MAX_ALTERNATIVES: usize = 8;

/// A parsed query such as `parser user:@me topic:rust sort:updated-desc`.
#[derive(Debug)]
pub struct RepositorySearch {
    criteria: Vec<Criterion>,
    sort: Sort,
    is_descending: bool,
}

impl RepositorySearch {
    /// Parses a query. As on GitHub, forks match only if it asks for them.
    pub fn parse(cx: &Context, query: &str) -> Result<Self> {
        let mut search = Self {
            criteria: Vec::new(),
            sort: Sort::Stars,
            is_descending: true,
        };
        let (terms, mut places, mut has_forks) = (parse(query)?, Vec::new(), false);
        let fields = text_fields(&terms)?;
        for term in &terms {
            let (name, value) = (
                term.qualifier.as_deref().unwrap_or_default(),
                term.value.to_lowercase(),
            );
            has_forks |= matches!((name, value.as_str()), ("fork", _) | ("is", "fork"));
            let criterion = match (name, value.as_str()) {
                ("in", _) | ("fork", "true") if !term.is_negated => continue,
                ("sort", order) if !term.is_negated => {
                    let key = order.trim_end_matches("-asc").trim_end_matches("-desc");
                    search.sort_by(key, !order.ends_with("-asc"))?;
                    continue;
                }
                ("", _) => Criterion::Any(
                    fields
                        .iter()
                        .map(|field| field(value.clone()))
                        .chain(full_name(&value))
                        .collect(),
                ),
                ("user" | "org" | "owner", "@me") => Criterion::Owner(cx.user()?.name.clone()),
                _ => Criterion::Any(
                    term.values
                        .iter()
                        .map(|value| qualifier(term, name, value))
                        .collect::<Result<_>>()?,
                ),
            };
            match name {
                _ if term.is_negated => search.criteria.push(criterion.negate()),
                "user" | "org" | "owner" | "repo" => places.push(criterion),
                _ => search.criteria.push(criterion),
            }
        }
        if !places.is_empty() {
            search.criteria.push(Criterion::Any(places));
        }
        if !has_forks {
            search.criteria.push(Criterion::Fork.negate());
        }
        Ok(search)
    }

    /// Sets the order by GitHub's name for it.
    pub fn sort_by(&mut self, key: &str, is_descending: bool) -> Result<()> {
        self.sort = match key {
            "stars" => Sort::Stars,
            "updated" => Sort::Pushed,
            "name" => Sort::Name,
            _ => return Err(Error::unsupported("sort")),
        };
        self.is_descending = is_descending;
        Ok(())
    }

    /// Returns the filter for `Repositories::list`.
    pub fn filter(&self) -> Filter<'_> {
        Filter {
            criteria: &self.criteria,
            sort: self.sort,
            descending: self.is_descending,
            ..Filter::default()
        }
    }
}

type TextField = fn(String) -> Criterion;

/// Returns the fields in which words are looked for.
fn text_fields(terms: &[Term]) -> Result<Vec<TextField>> {
    const ALL: [(&str, TextField); 3] = [
        ("name", Criterion::InName),
        ("description", Criterion::InDescription),
        ("topics", Criterion::Topic),
    ];
    let mut chosen = Vec::new();
    for term in terms
        .iter()
        .filter(|term| term.qualifier.as_deref() == Some("in"))
    {
        for value in &term.values {
            chosen.push(
                ALL.iter()
                    .find(|(name, _)| name == value)
                    .ok_or_else(|| term.unsupported())?
                    .0,
            );
        }
    }
    let fields = ALL
        .into_iter()
        .filter(|(name, _)| chosen.is_empty() || chosen.contains(name));
    Ok(fields.map(|(_, field)| field).collect())
}

fn full_name(text: &str) -> Option<Criterion> {
    let (owner, name) = text.split_once('/')?;
    Some(Criterion::All(vec![
        Criterion::Owner(owner.to_owned()),
        Criterion::Name(name.to_owned()),
    ]))
}

fn qualifier(term: &Term, name: &str, value: &str) -> Result<Criterion> {
    if term.values.len() > MAX_ALTERNATIVES {
        return Err(term.unsupported());
    }
    let value = value.to_lowercase();
    let criterion = match (name, value.as_str()) {
        ("user" | "org" | "owner", _) => Some(Criterion::Owner(value)),
        ("repo", _) => full_name(&value),
        ("topic", _) => Some(Criterion::Topic(value)),
        ("license", _) => Some(Criterion::License(value)),
        ("stars", _) => Some(Criterion::Stars(scale(term.numbers()?, 1))),
        ("created", _) => Some(Criterion::Created(scale(term.times()?, 1000))),
        ("pushed", _) => Some(Criterion::Pushed(scale(term.times()?, 1000))),
        ("is", kind) | (kind, "true" | "only") => kind_of_repository(kind),
        (kind, "false") => kind_of_repository(kind).map(Criterion::negate),
        _ => None,
    };
    criterion.ok_or_else(|| term.unsupported())
}

fn kind_of_repository(name: &str) -> Option<Criterion> {
    Some(match name {
        "public" => Criterion::Public,
        "internal" => Criterion::Internal,
        "private" => Criterion::Any(vec![Criterion::Public, Criterion::Internal]).negate(),
        "fork" => Criterion::Fork,
        "archived" => Criterion::Archived,
        "template" => Criterion::Template,
        "mirror" => Criterion::Mirror,
        _ => return None,
    })
}

/// Converts a range to a unit that is `factor` times finer.
fn scale(range: Range, factor: i64) -> RangeInclusive<i64> {
    let end = range.max.map_or(i64::MAX, |max| {
        max.saturating_mul(factor).saturating_add(factor - 1)
    });
    range.min.unwrap_or(0).saturating_mul(factor)..=end
}
