//! Searching the history of default branches. There is no index, so the query must name the repositories.

use std::collections::HashMap;
use std::sync::Arc;

use frontend_repositories::limits::SEARCH_TIMEOUT;
use git_id::ObjectId;
use git_pack::{Commit as GitCommit, ReadError, Signature};
use git_services::{LogOptions, Services};
use git_store::View;
use github_core::search::Term;
use github_core::{Context, Error, Paging, Query, Result, models};
use github_models::commit::Commit;

use super::{Hit, SearchQuery, respond, split_scope};
use crate::commits::{Addresses, filtered_log};
use crate::limits::MAX_MATCHES;

type Test = Box<dyn Fn(&ObjectId, &GitCommit) -> bool + Send + Sync>;

/// Selects the author or the committer.
type Role = fn(&GitCommit) -> &Signature;

fn role(name: &str) -> Role {
    match name.starts_with("author") {
        true => |commit| &commit.author,
        false => |commit| &commit.committer,
    }
}

fn contains(text: &[u8], word: &str) -> bool {
    String::from_utf8_lossy(text).to_lowercase().contains(word)
}

async fn to_test(cx: &Context, term: &Term) -> Result<Test> {
    let name = term.qualifier.as_deref().unwrap_or_default();
    let (value, person, is_negated) = (term.value.to_lowercase(), role(name), term.is_negated);
    let test: Test = match name {
        "" => {
            Box::new(move |id, commit| contains(&commit.message, &value) || id.to_string() == value)
        }
        "author" | "committer" | "author-email" | "committer-email" => {
            let addresses = Addresses::of(cx, &term.value).await?;
            Box::new(move |_, commit| addresses.contains(person(commit)))
        }
        "author-name" | "committer-name" => {
            Box::new(move |_, commit| contains(&person(commit).name, &value))
        }
        "author-date" | "committer-date" => {
            let range = term.times()?;
            let range = range.min.unwrap_or(i64::MIN)..=range.max.unwrap_or(i64::MAX);
            Box::new(move |_, commit| range.contains(&person(commit).time))
        }
        "merge" => {
            let is_merge: bool = value.parse().map_err(|_| term.unsupported())?;
            Box::new(move |_, commit| (commit.parents.len() > 1) == is_merge)
        }
        "hash" => Box::new(move |id, _| id.to_string().starts_with(&value)),
        "tree" => Box::new(move |_, commit| commit.tree.to_string().starts_with(&value)),
        "parent" => Box::new(move |_, commit| {
            commit
                .parents
                .iter()
                .any(|id| id.to_string().starts_with(&value))
        }),
        _ => return Err(term.unsupported()),
    };
    Ok(Box::new(move |id, commit| test(id, commit) != is_negated))
}

/// Returns the commits that pass all tests, each with the time by which it is sorted.
fn find(
    services: &dyn Services,
    tip: &ObjectId,
    tests: &[Test],
    sort: Role,
) -> Result<Vec<(i64, ObjectId)>, ReadError> {
    let options = LogOptions {
        limit: MAX_MATCHES,
        ..LogOptions::default()
    };
    let (ids, _) = filtered_log(services, tip, &options, &|id, commit| {
        tests.iter().all(|test| test(id, commit))
    })?;
    let dated = |id| {
        Ok((
            services
                .objects()
                .commit(&id)?
                .map_or(0, |commit| sort(&commit).time),
            id,
        ))
    };
    ids.into_iter().map(dated).collect()
}

pub(super) async fn search(
    cx: Context,
    Query(query): Query<SearchQuery>,
    paging: Paging,
) -> Result {
    let sort = match query.sort.as_deref().unwrap_or("committer-date") {
        name @ ("author-date" | "committer-date") => role(name),
        _ => return Err(Error::unsupported("sort")),
    };
    let (repositories, terms) = split_scope(&cx, &query.q).await?;
    let mut tests = Vec::new();
    for term in &terms {
        tests.push(to_test(&cx, term).await?);
    }
    let (tests, mut views, mut found, mut is_incomplete) =
        (Arc::new(tests), Vec::new(), Vec::new(), false);
    for repo in &repositories {
        let (view, tests) = (View::open(&cx.state.git, repo).await?, Arc::clone(&tests));
        let Some(tip) = view.refs().head_id() else {
            continue;
        };
        let matches = view
            .run_with_timeout(SEARCH_TIMEOUT, move |services| {
                find(services, &tip, &tests, sort)
            })
            .await?;
        is_incomplete |= matches.len() == MAX_MATCHES;
        found.extend(
            matches
                .into_iter()
                .rev()
                .map(|(time, id)| (time, repo.key, id)),
        );
        views.push((repo, view));
    }
    found.sort_by_key(|(time, ..)| *time);
    if query.is_descending() {
        found.reverse();
    }
    let ((page, total), mut hits) = (paging.cut(found), HashMap::new());
    for (repo, view) in views {
        let ids = Vec::from_iter(page.iter().filter(|it| it.1 == repo.key).map(|it| it.2));
        let commits = Commit::load(&cx, repo, &view, ids.clone()).await?;
        let owner = models::Repository::load(&cx, repo).await?;
        for (id, commit) in ids.into_iter().zip(commits) {
            hits.insert((repo.key, id), Hit::new(commit, Some(&owner)));
        }
    }
    let hits = Vec::from_iter(
        page.into_iter()
            .filter_map(|(_, key, id)| hits.remove(&(key, id))),
    );
    Ok(respond(&paging, &hits, total, is_incomplete))
}
