//! Listing the history of a revision.

use domain::accounts::NO_REPLY_SUFFIX;
use frontend_content::{TreeNode, read_decoded_commit};
use frontend_core::permission::{Read, Repo};
use git_id::ObjectId;
use git_pack::{Commit as GitCommit, ReadError, Signature};
use git_services::{LogOptions, Services, count, walk_log};
use github_core::{Context, Error, Paging, Query, Result, Time};
use github_models::commit::Commit;
use serde::Deserialize;

use crate::request::{find_commit, open_nonempty};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CommitQuery {
    sha: String,
    path: String,
    /// Whether the history of a file continues under its earlier names. GitHub lacks this.
    follow: bool,
    author: String,
    committer: String,
    since: Option<Time>,
    until: Option<Time>,
}

/// The email addresses by which commits name a person.
pub(crate) struct Addresses(Vec<String>);

impl Addresses {
    /// Takes an address as it is, and a login for the addresses that are attributed to its account.
    pub(crate) async fn of(cx: &Context, person: &str) -> Result<Self> {
        if person.rfind('@').is_some_and(|position| position > 0) {
            return Ok(Self(vec![person.to_owned()]));
        }
        let Some(account) = cx.find_account(person).await? else {
            return Ok(Self(Vec::new()));
        };
        let emails = cx
            .state
            .forge
            .accounts
            .emails(account.id)
            .await?
            .into_iter();
        let verified = emails.filter(|it| it.is_verified).map(|it| it.email);
        Ok(Self(
            verified
                .chain([format!("{}{NO_REPLY_SUFFIX}", account.name)])
                .collect(),
        ))
    }

    async fn if_named(cx: &Context, person: &str) -> Result<Option<Self>> {
        match person {
            "" => Ok(None),
            _ => Self::of(cx, person).await.map(Some),
        }
    }

    pub(crate) fn contains(&self, person: &Signature) -> bool {
        self.0
            .iter()
            .any(|email| email.as_bytes().eq_ignore_ascii_case(&person.email))
    }
}

pub(super) async fn list(
    cx: Context,
    repo: Repo<Read>,
    Query(query): Query<CommitQuery>,
    paging: Paging,
) -> Result {
    let view = open_nonempty(&cx, &repo).await?;
    let tip = find_commit(&view, &query.sha)
        .await?
        .ok_or_else(Error::not_found)?
        .tip;
    let author = Addresses::if_named(&cx, &query.author).await?;
    let committer = Addresses::if_named(&cx, &query.committer).await?;
    let slice = paging.slice();
    let read = view.run(move |services| {
        let node = TreeNode::find(services.objects, &tip, &query.path)?;
        let options = LogOptions {
            path: node.map_or_else(|| query.path.trim_matches('/').into(), |node| node.path),
            follow: query.follow,
            not: Vec::new(),
            since: query.since.map(|time| time.0),
            until: query.until.map(|time| time.0),
            skip: usize::try_from(slice.offset).unwrap_or(usize::MAX),
            limit: slice.limit as usize,
        };
        if author.is_some() || committer.is_some() {
            return filtered_log(services, &tip, &options, &|_, commit| {
                author.iter().all(|it| it.contains(&commit.author))
                    && committer.iter().all(|it| it.contains(&commit.committer))
            });
        }
        let total = match options.since.or(options.until) {
            None if !options.follow => services.count(&tip, &options.path)?,
            _ => count(services.objects, &tip, &options, services.cancel)?,
        };
        Ok((services.log(&tip, &options)?.commits, total))
    });
    let (ids, total) = read.await?;
    Ok(paging.respond(&Commit::load(&cx, &repo, &view, ids).await?, total as u64))
}

/// Returns a page of the commits that pass a test, and their total.
pub(crate) fn filtered_log(
    services: &dyn Services,
    tip: &ObjectId,
    options: &LogOptions,
    test: &dyn Fn(&ObjectId, &GitCommit) -> bool,
) -> Result<(Vec<ObjectId>, usize), ReadError> {
    let (mut page, mut total, mut failure) = (Vec::new(), 0, None);
    walk_log(
        services.objects(),
        tip,
        options,
        services.cancel(),
        &mut |id| {
            match read_decoded_commit(services.objects(), &id) {
                Ok(Some(commit)) if test(&id, &commit) => {
                    if total >= options.skip && page.len() < options.limit {
                        page.push(id);
                    }
                    total += 1;
                }
                result => failure = result.err(),
            }
            failure.is_none()
        },
    )?;
    failure.map_or(Ok((page, total)), Err)
}
