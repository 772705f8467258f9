//! Turns a search into the tracker's filter.

use std::collections::HashMap;

use domain::{AccountId, Repository};
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use http::StatusCode;
use tracker_core::limits::QUERY_CHARS;
use tracker_core::{Condition, IssueFilter, Kind, LabelId, Match, Sort, State, Tracker};

use super::pulls::PullLists;
use super::query::{Query, Term};
use crate::context::Result;
use crate::limits::QUALIFIERS;

/// The orders, with their values in `sort:` and their names in the menu. The first is the default.
pub(super) const SORTS: [(Sort, &str, &str); 9] = [
    (Sort::Newest, "created-desc", "Newest"),
    (Sort::Oldest, "created-asc", "Oldest"),
    (Sort::RecentlyUpdated, "updated-desc", "Recently updated"),
    (
        Sort::LeastRecentlyUpdated,
        "updated-asc",
        "Least recently updated",
    ),
    (Sort::MostComments, "comments-desc", "Most commented"),
    (Sort::LeastComments, "comments-asc", "Least commented"),
    (Sort::MostVotes, "votes", "Most votes"),
    (Sort::NearestDue, "due-asc", "Nearest due date"),
    (Sort::FarthestDue, "due-desc", "Farthest due date"),
];

/// A search whose names are resolved.
pub(super) struct Search<'a> {
    visitor: &'a Visitor,
    tracker: &'a Tracker,
    pub(super) repo: Option<Repository>,
    pub(super) filter: IssueFilter,
}

fn refuse(message: String) -> PageError {
    PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
}

/// Returns the filter for a search as the lists' boxes take it, such as `crash label:bug is:open`.
#[boxed::future]
pub async fn search_filter(
    visitor: &Visitor,
    tracker: &Tracker,
    repo: Option<&Repository>,
    kind: Kind,
    text: &str,
) -> Result<IssueFilter> {
    let query = Query::parse(text);
    let search = Search::resolve(visitor, tracker, repo, kind, &query).await?;
    Ok(search.filter)
}

/// Returns the filter that a qualifier sets, if that filter takes only one value.
fn subject(term: &Term) -> Option<String> {
    let value = term.value.to_lowercase();
    let subject = match (term.name.trim_start_matches('-'), value.as_str()) {
        ("label", _) => return None,
        ("author" | "review" | "status" | "base" | "head", _) if term.name.starts_with('-') => {
            return None;
        }
        ("is", "open" | "closed") => "state",
        ("is", "issue" | "pr") => "type",
        ("is" | "no", value) => value.trim_start_matches("un"),
        ("user", _) => "org",
        (name, _) => name,
    };
    Some(subject.to_owned())
}

impl<'a> Search<'a> {
    pub(super) async fn resolve(
        visitor: &'a Visitor,
        tracker: &'a Tracker,
        repo: Option<&Repository>,
        kind: Kind,
        query: &Query,
    ) -> Result<Self> {
        let (words, mut qualifiers): (Vec<&Term>, Vec<&Term>) =
            query.0.iter().partition(|term| term.name.is_empty());
        let text = query.to_string();
        if qualifiers.len() > QUALIFIERS
            || text.chars().count() > QUERY_CHARS
            || text.contains('\0')
        {
            return Err(refuse(format!(
                "A search has at most {QUERY_CHARS} characters and {QUALIFIERS} qualifiers, and no NUL."
            )));
        }
        let text = words
            .iter()
            .map(|word| word.value.as_str())
            .collect::<Vec<_>>()
            .join(" ");
        let filter = IssueFilter {
            kind: Some(kind),
            text,
            ..IssueFilter::default()
        };
        let mut search = Self {
            visitor,
            tracker,
            repo: repo.cloned(),
            filter,
        };
        // Labels and milestones are looked up in the repository.
        qualifiers.sort_by_key(|term| term.name != "repo");
        let mut seen = HashMap::new();
        for term in qualifiers {
            let earlier = subject(term).and_then(|subject| seen.insert(subject, term));
            if let Some(earlier) = earlier.filter(|it| !it.is(&term.name, &term.value)) {
                return Err(refuse(format!(
                    "A search cannot have both “{earlier}” and “{term}”. Remove one."
                )));
            }
            search.apply(term).await?;
        }
        Ok(search)
    }

    async fn apply(&mut self, term: &Term) -> Result<()> {
        let (viewer, value) = (&self.visitor.viewer, term.value.to_lowercase());
        let unknown = || refuse(format!("The search does not support “{term}”."));
        match (term.name.as_str(), value.as_str()) {
            ("is" | "state", "open") => self.filter.state = Some(State::Open),
            ("is" | "state", "closed") => self.filter.state = Some(State::Closed),
            ("is" | "type", "issue" | "pr") => self.filter.kind = Some(Kind::of(value == "pr")),
            ("is", "merged" | "unmerged") => self.filter.is_merged = Some(value == "merged"),
            ("is", "draft") | ("draft", "true") => self.filter.is_draft = Some(true),
            ("-is", "draft") | ("draft", "false") => self.filter.is_draft = Some(false),
            ("is", "locked" | "unlocked") => self.filter.is_locked = Some(value == "locked"),
            ("no", "label") => self.filter.is_unlabeled = true,
            ("no", "milestone") => self.filter.milestone = Match::Missing,
            ("no", "assignee") => self.filter.assignee = Match::Missing,
            ("sort", "reactions-+1" | "reactions-+1-desc") => self.filter.sort = Sort::MostVotes,
            ("sort", value) => {
                let mut sorts = SORTS.iter();
                let found = sorts.find(|(_, name, _)| {
                    *name == value || name.strip_suffix("-desc") == Some(value)
                });
                self.filter.sort = found.ok_or_else(unknown)?.0;
            }
            ("label" | "-label", _) => match self.labels(&term.value).await? {
                ids if term.name == "label" => self.filter.labels.push(ids),
                ids => self.filter.excluded_labels.extend(ids),
            },
            ("milestone", _) => {
                let titles = std::slice::from_ref(&term.value);
                self.filter.milestone = Match::AnyOf(
                    self.tracker
                        .milestone_ids(viewer, self.repo.as_ref(), titles)
                        .await?,
                );
            }
            ("author", name) => self.filter.author = Some(self.account(name).await?),
            ("assignee", name) => {
                self.filter.assignee = Match::AnyOf(vec![self.account(name).await?])
            }
            ("mentions", name) => self.filter.mentioned = Some(self.account(name).await?),
            ("involves", name) => self.filter.involves = Some(self.account(name).await?),
            ("review-requested", name) => {
                self.filter.review_requested = Some(self.account(name).await?)
            }
            ("reviewed-by", name) => self.filter.reviewed_by = Some(self.account(name).await?),
            ("org" | "user", name) => self.filter.owner = Some(self.account(name).await?),
            ("repo", name) if self.repo.is_none() => {
                let (owner, name) = name.split_once('/').unwrap_or_default();
                let found = self
                    .tracker
                    .state
                    .forge
                    .repositories
                    .find_as(viewer, owner, name)
                    .await?;
                let missing = || refuse(format!("There is no repository “{}”.", term.value));
                self.repo = Some(
                    found
                        .filter(|repo| repo.is_visible_to(viewer))
                        .ok_or_else(missing)?,
                );
            }
            _ => {
                let condition = self.condition(term).await?.ok_or_else(unknown)?;
                self.filter.conditions.push(condition);
            }
        }
        Ok(())
    }

    /// Returns the condition of a qualifier that has no field in the filter.
    async fn condition(&self, term: &Term) -> Result<Option<Condition>> {
        let name = term.name.trim_start_matches('-');
        let condition = match (name, term.value.to_lowercase().as_str()) {
            ("archived", "true") => Some(Condition::archived()),
            ("archived", "false") => Some(Condition::archived().negate()),
            ("author", login) => Some(Condition::author(self.account(login).await?)),
            ("review" | "status" | "base" | "head" | "awaiting", value) => {
                let value = if name == "awaiting" {
                    self.account(value).await?.to_string()
                } else {
                    term.value.clone()
                };
                match self.tracker.extension::<PullLists>() {
                    Some(source) => source.0.condition(self.repo.as_ref(), name, &value).await?,
                    None => None,
                }
            }
            _ => None,
        };
        Ok(condition.map(|it| if name == term.name { it } else { it.negate() }))
    }

    /// Finds the labels with this name, or with one of the names between its commas.
    async fn labels(&self, value: &str) -> Result<Vec<LabelId>> {
        let mut names = vec![value.to_owned()];
        if value.contains(',') {
            names.extend(value.split(',').map(str::to_owned));
        }
        let groups = self
            .tracker
            .label_ids(&self.visitor.viewer, self.repo.as_ref(), &names)
            .await?;
        Ok(groups.concat())
    }

    async fn account(&self, name: &str) -> Result<AccountId> {
        let viewer = &self.visitor.viewer;
        if name == "@me" {
            return viewer
                .account()
                .ok_or_else(|| refuse("Sign in to search with “@me”.".to_owned()));
        }
        let found = self
            .tracker
            .state
            .forge
            .organizations
            .namespace(viewer, name.trim_start_matches('@'))
            .await?;
        found
            .map(|found| found.owner.id)
            .ok_or_else(|| refuse(format!("There is no account “{name}”.")))
    }
}
