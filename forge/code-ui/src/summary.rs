//! Commits as lists and bars show them.

use std::collections::HashMap;
use std::sync::Arc;

use frontend_content::{Accounts, Verification, decode_path, read_decoded_commit, short_id};
use frontend_core::time::day;
use frontend_ui::components::{Avatar, Tone, badge, copy_button, icon, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use git_id::ObjectId;
use git_pack::{Objects, ReadError, Signature};
use git_services::PathCommit;
use maud::{Markup, html};

use crate::context::CodePage;
use crate::location::commit_url;
use crate::status::status_link;
use crate::subjects::Subjects;

/// The most characters of a subject, name or address in a list.
const MAX_CHARS: usize = 254;

/// An author or committer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The name, cut to one short line.
    pub name: String,
    /// The email address, cut to one short line.
    pub email: String,
}

impl Person {
    /// Converts the signature line of a commit.
    pub fn new(signature: &Signature) -> Self {
        Self {
            name: first_line(&signature.name),
            email: first_line(&signature.email),
        }
    }

    /// Renders the avatar and name, linked to the account with the address if there is one.
    pub fn render(&self, accounts: &Accounts<'_>) -> Markup {
        html! {
            @match accounts.get(&self.email) {
                Some(user) => { a.commit-author href={ "/" (user.name) } title=(self.name) { (Avatar::from(user)) (user.name) } }
                None => { span.commit-author { (Avatar::named(&self.name)) (self.name) } }
            }
        }
    }
}

/// The fields of a commit that lists show.
#[derive(Clone, Debug)]
pub struct CommitSummary {
    /// The commit's id.
    pub id: ObjectId,
    /// The author.
    pub author: Person,
    pub(crate) committer_email: String,
    /// The first line of the message, or the abbreviated id if that is empty.
    pub subject: String,
    /// The time of the commit, in seconds since the Unix epoch.
    pub time: i64,
    /// The first parent; `None` for a root commit.
    pub first_parent: Option<ObjectId>,
}

impl CommitSummary {
    /// Reads a commit that a ref or another commit refers to.
    pub fn read(objects: &Objects, id: &ObjectId) -> Result<Self, ReadError> {
        let missing = ReadError::Missing {
            id: *id,
            referrer: None,
        };
        let commit = read_decoded_commit(objects, id)?.ok_or(missing)?;
        let subject = first_line(commit.message.trim_ascii_start());
        Ok(Self {
            id: *id,
            author: Person::new(&commit.author),
            committer_email: first_line(&commit.committer.email),
            subject: if subject.is_empty() {
                short_id(id)
            } else {
                subject
            },
            time: commit.committer.time,
            first_parent: commit.parents.first().copied(),
        })
    }

    /// Renders the abbreviated id as a link to the commit's page.
    pub fn id_link(&self, page: &CodePage) -> Markup {
        html! { a.commit-id href={ (page.url) "/commit/" (self.id) } { (short_id(&self.id)) } }
    }
}

fn first_line(text: &[u8]) -> String {
    let line = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    String::from_utf8_lossy(line.trim_ascii_end())
        .chars()
        .take(MAX_CHARS)
        .collect()
}

/// Reads each commit once.
#[derive(Debug, Default)]
pub struct Summaries(HashMap<ObjectId, Arc<CommitSummary>>);

impl Summaries {
    /// Returns a commit's summary, and reads it on first use.
    pub fn get(
        &mut self,
        objects: &Objects,
        id: &ObjectId,
    ) -> Result<Arc<CommitSummary>, ReadError> {
        if !self.0.contains_key(id) {
            self.0
                .insert(*id, Arc::new(CommitSummary::read(objects, id)?));
        }
        Ok(Arc::clone(&self.0[id]))
    }
}

/// Renders whether a commit's signature is verified; nothing for an unsigned commit.
pub fn signature_badge(verification: &Verification) -> Markup {
    html! {
        @if let Some(signer) = verification.verified_by() {
            span title={ "Signed by " (signer) } { (badge(Tone::Success, html! { (icon(icons::LuBadgeCheck)) "Verified" })) }
        } @else if let Some(problem) = verification.problem() {
            span title=(problem) { (badge(Tone::Warning, "Unverified")) }
        }
    }
}

/// Renders commits in groups by day.
#[boxed::future]
pub async fn commit_list(page: &CodePage, ids: Vec<ObjectId>) -> Result<Markup, PageError> {
    commit_list_at(page, ids, &format!("{}/commit", page.url)).await
}

/// Like [`commit_list`], with the page of each commit below `url`.
#[boxed::future]
pub async fn commit_list_at(
    page: &CodePage,
    ids: Vec<ObjectId>,
    url: &str,
) -> Result<Markup, PageError> {
    render_list(page, ids, &HashMap::new(), url).await
}

/// Like [`commit_list`], for the history of a path. Each commit links to the path as it was then,
/// and a rename is marked.
#[boxed::future]
pub async fn path_commit_list(
    page: &CodePage,
    commits: Vec<PathCommit>,
) -> Result<Markup, PageError> {
    let ids = commits.iter().map(|it| it.commit).collect();
    let paths = commits.into_iter().map(|it| (it.commit, it)).collect();
    render_list(page, ids, &paths, &format!("{}/commit", page.url)).await
}

#[boxed::future]
async fn render_list(
    page: &CodePage,
    ids: Vec<ObjectId>,
    paths: &HashMap<ObjectId, PathCommit>,
    url: &str,
) -> Result<Markup, PageError> {
    let statuses = &page.visitor.state().forge.statuses;
    let states = statuses.combined(page.repo.key, &ids).await?;
    let read = page.view.read(move |objects| {
        let read = |id: &ObjectId| {
            Ok((
                CommitSummary::read(objects, id)?,
                Verification::read(objects, id)?,
            ))
        };
        ids.iter().map(read).collect::<Result<Vec<_>, ReadError>>()
    });
    let mut commits = read.await?;
    let mut emails = Vec::new();
    for (commit, _) in &commits {
        emails.extend([commit.author.email.as_str(), &commit.committer_email]);
    }
    let mut accounts = page.accounts(emails).await?;
    for (commit, verification) in &mut commits {
        accounts
            .verify(verification, &commit.committer_email)
            .await?;
    }
    let subjects = Subjects::load(page, commits.iter().map(|it| &it.0).collect()).await;
    Ok(html! {
        @for group in commits.chunk_by(|one, next| day(one.0.time) == day(next.0.time)) {
            h2.commit-day { (icon(icons::LuGitCommitHorizontal)) "Commits on " (day(group[0].0.time)) }
            div.card {
                ul.list {
                    @for (commit, verification) in group {
                        @let changed = paths.get(&commit.id);
                        @let path = changed.and_then(|it| it.path.as_deref()).map(decode_path).unwrap_or_default();
                        li.row.ref-row {
                            div.grow {
                                strong { (subjects.link_to(commit, &format!("{url}/{}", commit.id))) }
                                div.meta {
                                    span { (commit.author.render(&accounts)) " committed " (relative_seconds(&page.visitor, commit.time)) }
                                    @if let Some(old) = changed.and_then(|it| it.renamed_from.as_deref()) {
                                        span { "Renamed from " code { (decode_path(old)) } " to " code { (path) } }
                                    }
                                }
                            }
                            (status_link(&page.url, &commit.id, states.get(&commit.id)))
                            (signature_badge(verification))
                            (commit.id_link(page))
                            (copy_button("Copy the commit id", &commit.id.to_string()))
                            a.button.small.square href=(commit_url(&page.url, "src", &commit.id, &path))
                                title="Browse at this commit" aria-label="Browse at this commit" { (icon(icons::LuCode)) }
                        }
                    }
                }
            }
        }
    })
}
