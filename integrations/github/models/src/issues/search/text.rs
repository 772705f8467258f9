//! The words, phrases and commit ids of a search.

use domain::{Action, Slice};
use github_core::Result;
use github_core::search::Term;
use review_pulls::conditions as pulls;
use tracker_core::{Condition, IssueFilter, Kind, TextField, authorize};

use super::{Translator, invalid};

const ALL_FIELDS: [TextField; 3] = [TextField::Title, TextField::Body, TextField::Comments];

/// The most commit ids in a search, since each may read history.
const COMMITS: usize = 10;

fn is_commit_id(term: &Term) -> bool {
    matches!(term.qualifier.as_deref(), None | Some("sha" | "hash"))
        && !term.is_negated
        && (7..=64).contains(&term.value.len())
        && term.value.bytes().all(|it| it.is_ascii_hexdigit())
}

fn is_field_list(term: &Term) -> bool {
    term.qualifier.as_deref() == Some("in")
}

/// Returns the texts that `in:` names.
fn named_fields(terms: &[Term]) -> Result<Vec<TextField>> {
    let mut fields = Vec::new();
    for term in terms.iter().filter(|it| is_field_list(it)) {
        for value in &term.values {
            fields.push(
                match (value.to_ascii_lowercase().as_str(), term.is_negated) {
                    ("title", false) => TextField::Title,
                    ("body", false) => TextField::Body,
                    ("comments" | "comment", false) => TextField::Comments,
                    _ => return Err(term.unsupported()),
                },
            );
        }
    }
    let is_named = |field: &TextField| fields.is_empty() || fields.contains(field);
    Ok(ALL_FIELDS.into_iter().filter(is_named).collect())
}

impl Translator<'_> {
    /// Adds the terms that are no filters. The full-text index finds the words anywhere in an issue;
    /// `in:` and negation then compare substrings.
    pub(super) async fn add_text(&mut self, terms: &[Term]) -> Result<()> {
        let fields = named_fields(terms)?;
        let is_everywhere = fields == ALL_FIELDS;
        let has_commits = is_everywhere && self.add_commits(terms).await?;
        for term in terms {
            if is_field_list(term) || (has_commits && is_commit_id(term)) {
                continue;
            }
            let text = match &term.qualifier {
                Some(name) => format!("{name}:{}", term.value),
                None => term.value.clone(),
            };
            let contains = Condition::any(
                fields
                    .iter()
                    .map(|it| Condition::contains(*it, &text))
                    .collect(),
            );
            if term.is_negated {
                self.require(contains.negate());
                continue;
            }
            if !is_everywhere {
                self.require(contains);
            }
            let quote = if term.is_quoted { "\"" } else { "" };
            self.search.filter.text += &format!("{quote}{}{quote} ", text.replace('"', " "));
        }
        Ok(())
    }

    /// Selects the pull requests that have any of the named commits. Returns false if there are none,
    /// in which case the digits are ordinary words.
    async fn add_commits(&mut self, terms: &[Term]) -> Result<bool> {
        let ids = Vec::from_iter(terms.iter().filter(|it| is_commit_id(it)));
        let (viewer, repository) = (&self.cx.viewer, self.repository());
        let reads_pulls =
            repository.is_none_or(|it| authorize(viewer, it, Kind::Pull, Action::Read).is_ok());
        if ids.is_empty() || !reads_pulls || self.search.filter.kind == Some(Kind::Issue) {
            return Ok(false);
        }
        if ids.len() > COMMITS {
            return Err(invalid(format!("a search names at most {COMMITS} commits")));
        }
        let mut alternatives = Vec::new();
        for term in ids {
            alternatives.push(pulls::commit(repository.map(|it| it.key), &term.value));
            if let Some((repository, commit)) = repository.zip(term.value.parse().ok()) {
                let service = &self.merger.reviews.pulls;
                let found = service.with_commit(viewer, repository, commit).await?;
                alternatives.push(Condition::among(&Vec::from_iter(
                    found.iter().map(|it| it.issue.id),
                )));
            }
        }
        let condition = Condition::any(alternatives);
        let filter = IssueFilter {
            conditions: vec![condition.clone()],
            ..IssueFilter::default()
        };
        let count_only = Slice {
            limit: 0,
            offset: 0,
        };
        let found = self
            .tracker()
            .list(viewer, repository, &filter, count_only)
            .await?;
        if found.total > 0 {
            self.require(condition);
        }
        Ok(found.total > 0)
    }
}
