//! Translates GitHub's search syntax for issues and pull requests into the tracker's filter.

mod qualifiers;
mod text;

use domain::{AccountId, Action, Repository};
use github_core::search::{self, Term};
use github_core::{Context, Error, Result};
use review_merge::Merger;
use tracker_core::{
    Condition, IssueFilter, Kind, Measure, Sort, State, Tracker, TrackerError, authorize_any,
};

/// The most words and values of qualifiers in a search, since each may need a query.
const VALUES: usize = 100;

/// The arguments of [`Tracker::list`] for a search.
#[derive(Clone, Debug, Default)]
pub struct IssueSearch {
    /// The repository, if the search covers exactly one.
    pub repository: Option<Repository>,
    /// The filter and the order.
    pub filter: IssueFilter,
}

/// Parses the name of an order, such as `updated` or `reactions-+1`.
pub fn parse_sort(name: &str, is_descending: bool) -> Option<Sort> {
    let measure = match (name, is_descending) {
        ("created" | "best-match" | "relevance", true) => return Some(Sort::Newest),
        ("created", false) => return Some(Sort::Oldest),
        ("updated", true) => return Some(Sort::RecentlyUpdated),
        ("updated", false) => return Some(Sort::LeastRecentlyUpdated),
        ("comments", true) => return Some(Sort::MostComments),
        ("comments", false) => return Some(Sort::LeastComments),
        ("interactions", _) => Measure::Interactions,
        ("reactions", _) => Measure::Reactions(None),
        _ => Measure::Reactions(Some(match name.strip_prefix("reactions-")? {
            "+1" | " 1" => "+1",
            "-1" => "-1",
            "smile" => "laugh",
            "thinking_face" => "confused",
            "tada" => "hooray",
            "heart" => "heart",
            "rocket" => "rocket",
            "eyes" => "eyes",
            _ => return None,
        })),
    };
    Some(Sort::By {
        measure,
        is_descending,
    })
}

/// Finds the account that a filter or a field names, also a private one that the viewer knows from
/// the repository.
#[boxed::future]
pub async fn find_login(
    cx: &Context,
    tracker: &Tracker,
    repository: Option<&Repository>,
    login: &str,
) -> Result<Option<AccountId>> {
    match cx.find_account(login).await? {
        Some(account) => Ok(Some(account.id)),
        None => Ok(tracker.find_user(&cx.viewer, repository, login).await?),
    }
}

fn invalid(message: String) -> Error {
    Error::invalid("Search", "q", message)
}

impl IssueSearch {
    /// Translates a query. It refuses the qualifiers of GitHub that cannot be obeyed.
    #[boxed::future]
    pub async fn parse(cx: &Context, merger: &Merger, query: &str) -> Result<Self> {
        let terms = search::parse(query)?;
        if terms.iter().map(|it| it.values.len().max(1)).sum::<usize>() > VALUES {
            return Err(invalid(format!(
                "a search has at most {VALUES} words and values"
            )));
        }
        let mut translator = Translator {
            cx,
            merger,
            search: Self::default(),
        };
        let (scopes, terms): (Vec<_>, Vec<_>) = terms.into_iter().partition(|it| {
            matches!(
                it.qualifier.as_deref(),
                Some("repo" | "org" | "user" | "owner")
            )
        });
        translator.add_scopes(&scopes).await?;
        let words = translator.add_qualifiers(terms).await?;
        translator.add_text(&words).await?;
        Ok(translator.search)
    }
}

struct Translator<'a> {
    cx: &'a Context,
    merger: &'a Merger,
    search: IssueSearch,
}

impl Translator<'_> {
    fn tracker(&self) -> &Tracker {
        &self.merger.reviews.pulls.tracker
    }

    fn repository(&self) -> Option<&Repository> {
        self.search.repository.as_ref()
    }

    fn require(&mut self, condition: Condition) {
        self.search.filter.conditions.push(condition);
    }

    async fn find_repository(&self, full_name: &str) -> Result<Option<Repository>> {
        let (owner, name) = full_name.split_once('/').unwrap_or_default();
        let (viewer, repositories) = (&self.cx.viewer, &self.cx.state.forge.repositories);
        let Some(found) = repositories.find_as(viewer, owner, name).await? else {
            return Ok(None);
        };
        match authorize_any(viewer, &found, Action::Read) {
            Ok(()) => Ok(Some(found)),
            Err(TrackerError::NotFound | TrackerError::SignIn) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Limits the search to any of the named repositories and owners.
    async fn add_scopes(&mut self, terms: &[Term]) -> Result<()> {
        let (mut included, mut only) = (Vec::new(), (None, None));
        for term in terms {
            for name in &term.values {
                let (repository, owner) = match term.qualifier.as_deref() {
                    Some("repo") => (self.find_repository(name).await?, None),
                    _ => (None, self.cx.find_account(name).await?.map(|it| it.id)),
                };
                let condition = repository.as_ref().map(|it| Condition::repository(it.key));
                match (condition.or(owner.map(Condition::owner)), term.is_negated) {
                    (Some(condition), true) => self.require(condition.negate()),
                    (Some(condition), false) => {
                        included.push(condition);
                        only = (repository, owner);
                    }
                    (None, true) => {}
                    (None, false) => {
                        return Err(invalid(format!(
                            "{name:?} cannot be searched: it does not exist, or you may not read it"
                        )));
                    }
                }
            }
        }
        match included.len() {
            0 | 1 => (self.search.repository, self.search.filter.owner) = only,
            _ => self.require(Condition::any(included)),
        }
        Ok(())
    }

    /// Adds the qualifiers, and returns the terms that concern text.
    async fn add_qualifiers(&mut self, terms: Vec<Term>) -> Result<Vec<Term>> {
        let (mut words, mut authors) = (Vec::new(), Vec::new());
        for term in terms {
            let name = term.qualifier.as_deref().unwrap_or_default();
            if !term.is_negated && self.set_field(name, &term)? {
                continue;
            }
            let mut alternatives = Vec::new();
            for value in &term.values {
                alternatives.extend(Box::pin(self.condition(name, value, &term)).await?);
            }
            if alternatives.is_empty() {
                words.push(term);
            } else if term.is_negated {
                self.require(Condition::any(alternatives).negate());
            } else if name == "author" {
                authors.append(&mut alternatives);
            } else {
                self.require(Condition::any(alternatives));
            }
        }
        if !authors.is_empty() {
            self.require(Condition::any(authors));
        }
        Ok(words)
    }

    /// Sets the order, or the kind or state with which the indexes begin. Returns whether it did.
    fn set_field(&mut self, name: &str, term: &Term) -> Result<bool> {
        let (filter, value) = (&mut self.search.filter, term.value.to_ascii_lowercase());
        match (name, value.as_str()) {
            ("is" | "type", "issue" | "pr") if filter.kind.is_none() => {
                filter.kind = Some(Kind::of(value == "pr"))
            }
            ("is" | "state", "open" | "closed") if filter.state.is_none() => {
                filter.state = Some(State::of(value == "closed"))
            }
            ("sort", order) => {
                let sort = match order.strip_suffix("-asc") {
                    Some(name) => parse_sort(name, false),
                    None => parse_sort(order.trim_end_matches("-desc"), true),
                };
                filter.sort = sort.ok_or_else(|| term.unsupported())?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}
