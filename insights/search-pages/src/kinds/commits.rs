//! Commits. They have no index, so a search reads the histories of the last pushed repositories.

use std::cmp::Reverse;
use std::sync::Arc;

use domain::accounts::NO_REPLY_SUFFIX;
use domain::repositories::{Filter, Sort};
use domain::{Action, Repository, Slice, Unit};
use frontend_code_ui::CommitSummary;
use frontend_content::{Accounts, short_id};
use frontend_ui::components::{icon, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::format::number;
use futures_util::{FutureExt, StreamExt, stream};
use maud::{Markup, html};

use super::history::{self, Matches, Test};
use super::list;
use crate::kind::Kind;
use crate::limits::{
    COMMIT_MATCHES, CONCURRENT_HISTORIES, FULL_HISTORY, HistoryLimits, RECENT_HISTORY,
};
use crate::query::{Term, invalid};
use crate::search::{Found, Purpose, Search};

/// Finds commits of default branches by their messages, authors and ids, newest first.
pub(crate) async fn find(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let limits = match purpose {
        Purpose::Page => FULL_HISTORY,
        _ => RECENT_HISTORY,
    };
    let mut tests = Vec::new();
    for term in &search.query.0 {
        if !term.is_scope() {
            tests.push(to_test(search, term).await?);
        }
    }
    let mut found = Found::default();
    let repositories = select(search, limits, &mut found).await?;
    let depth = limits.commits / repositories.len().max(1);
    let histories = read(search, &repositories, tests.into(), depth, limits).await;
    if histories.len() < repositories.len() {
        let (late, all) = (repositories.len() - histories.len(), repositories.len());
        let sentence =
            format!("The commits of {late} of {all} repositories were not read in time.");
        found.notes.push(sentence);
    }
    let (mut commits, mut is_cut) = (Vec::new(), false);
    for (repository, matches) in histories {
        match matches {
            Ok(matches) => {
                is_cut |= matches.is_cut;
                commits.extend(matches.commits.into_iter().map(|it| (repository, it)));
            }
            Err(error) => found.warnings.push(format!(
                "The commits of {} were not searched: {}.",
                repository.full_name(),
                error.message
            )),
        }
    }
    if is_cut {
        found.notes.push(format!(
            "In each repository, the search ends after the newest {} commits or {} matches.",
            number(depth as u64),
            number(COMMIT_MATCHES as u64)
        ));
    }
    found.is_lower_bound = !found.notes.is_empty() || !found.warnings.is_empty();
    found.total = commits.len() as u64;
    commits.sort_by_key(|(repository, commit)| (Reverse(commit.time), repository.key));
    let slice = search.slice(purpose);
    let start = usize::try_from(slice.offset).unwrap_or(usize::MAX);
    let page = Vec::from_iter(commits.iter().skip(start).take(slice.limit as usize));
    let emails = Vec::from_iter(page.iter().map(|it| it.1.author.email.as_str()));
    let accounts = Accounts::load(search.visitor.state(), search.viewer(), emails).await?;
    found.html = list(page.iter().map(|it| row(search, it.0, &it.1, &accounts)));
    Ok(found)
}

/// Returns the last pushed repositories of the scope whose code the visitor may read.
async fn select(
    search: &Search<'_>,
    limits: HistoryLimits,
    found: &mut Found,
) -> Result<Vec<Repository>, PageError> {
    let (criteria, limit) = (search.scope.criteria(), limits.repositories);
    let filter = Filter {
        criteria: &criteria,
        sort: Sort::Pushed,
        descending: true,
        ..Filter::default()
    };
    let slice = Slice {
        limit: limit + 1,
        offset: 0,
    };
    let repositories = &search.visitor.state().forge.repositories;
    let listed = repositories.list_uncounted(search.viewer(), &filter, slice);
    let mut listed = listed.await?;
    if listed.len() > limit as usize {
        listed.pop();
        found.notes.push(format!(
            "Commits were searched only in the {limit} most recently pushed repositories. \
             Add repo:OWNER/NAME to search another."
        ));
    }
    listed.retain(|it| it.allows(search.viewer(), Action::Read, Unit::Code));
    Ok(listed)
}

/// Searches histories until the time limit. The repositories that it did not finish are left out.
async fn read<'a>(
    search: &Search<'_>,
    repositories: &'a [Repository],
    tests: Arc<[Test]>,
    depth: usize,
    limits: HistoryLimits,
) -> Vec<(&'a Repository, Result<Matches, PageError>)> {
    let (state, mut searches) = (search.visitor.state(), Vec::new());
    for repository in repositories {
        let matches = history::search(&state.git, repository, Arc::clone(&tests), depth);
        searches.push(async move { (repository, matches.await) }.boxed());
    }
    let results = stream::iter(searches).buffer_unordered(CONCURRENT_HISTORIES);
    let deadline = state.runtime.clock.sleep(limits.time);
    results.take_until(deadline).collect().boxed().await
}

async fn to_test(search: &Search<'_>, term: &Term) -> Result<Test, PageError> {
    let value = term.value.to_lowercase();
    let test = match term.name.as_str() {
        "" => Test::Word(value),
        "hash" => Test::Id(value),
        "merge" => {
            let refusal = |_| invalid("Write “merge:true” or “merge:false”.");
            Test::Merge(value.parse().map_err(refusal)?)
        }
        name => Test::Person {
            is_author: name.starts_with("author"),
            addresses: addresses(search, &value).await?,
            text: Some(value).filter(|it| it != "@me"),
        },
    };
    Ok(match term.is_negated {
        true => Test::Not(Box::new(test)),
        false => test,
    })
}

/// Returns the addresses in the commits of the account with this name, if there is one.
async fn addresses(search: &Search<'_>, name: &str) -> Result<Vec<String>, PageError> {
    let user = match name {
        "@me" => {
            let refusal = || invalid("Sign in to search with “@me”.");
            Some(search.visitor.user().ok_or_else(refusal)?.clone())
        }
        name => {
            let accounts = &search.visitor.state().forge.accounts;
            accounts.find_visible(search.viewer(), name).await?
        }
    };
    let mut addresses = Vec::new();
    if let Some(user) = user {
        // Only its owner may learn an account's further addresses.
        if search.viewer().account() == Some(user.id) {
            let accounts = &search.visitor.state().forge.accounts;
            let emails = accounts.emails(user.id).await?.into_iter();
            addresses.extend(emails.filter(|it| it.is_verified).map(|it| it.email));
        }
        addresses.push(format!("{}{NO_REPLY_SUFFIX}", user.name));
        addresses.extend(Some(user.email).filter(|email| !email.is_empty()));
    }
    Ok(addresses)
}

fn row(
    search: &Search<'_>,
    repository: &Repository,
    commit: &CommitSummary,
    accounts: &Accounts<'_>,
) -> Markup {
    let name = repository.full_name();
    html! {
        li.entry {
            span.entry-icon { (icon(Kind::Commits.icon())) }
            div.grow {
                a.name href={ "/" (name) "/commit/" (commit.id) } { (commit.subject) }
                div.meta {
                    @if search.scope.repository().is_none() { span { (name) } }
                    span { (commit.author.render(accounts)) " committed " (relative_seconds(search.visitor, commit.time)) }
                    span.mono { (short_id(&commit.id)) }
                }
            }
        }
    }
}
