//! Renders bodies and comments.

use std::collections::HashMap;

use domain::accounts::USER_IS_LISTED;
use domain::permissions::visible_accounts;
use domain::{Action, DbError, Repository, Unit, Viewer};
use frontend_markup::markdown::{self, Link, Options, RepositoryLinks, Resolver, WordLink};
use git_store::View;
use maud::{Markup, html};
use platform_db::sql;
use runtime::run_blocking;

use super::parse::{Word, find_words, markdown_words};
use super::record::mentioned_names;
use super::resolve::{Targets, addresses};
use crate::Tracker;
use crate::attachments::is_uuid;
use crate::error::Result;
use crate::limits::LINKS_PER_PAGE;
use crate::query::{concat, distinct, is_in};

/// The digits of a commit id that a link shows.
const SHORT_ID: usize = 10;

/// The targets of a page's mentions and references that its reader may see.
struct Links {
    repository: Repository,
    issues: Targets,
    /// The paths of accounts by name, and of teams by `organisation/name`.
    mentions: HashMap<String, String>,
    /// Full commit ids by the digits that were written.
    commits: HashMap<String, String>,
}

impl Links {
    fn link(&self, word: &Word) -> Option<WordLink> {
        let (url, class, label, title) = match word {
            Word::Account(name) => (self.mentions.get(name)?.clone(), "mention", None, None),
            Word::Team { organization, name } => (
                self.mentions
                    .get(&format!("{organization}/{name}"))?
                    .clone(),
                "mention",
                None,
                None,
            ),
            Word::Issue { address, .. } => {
                let (repository, issue) = self.issues.get(address)?;
                (
                    issue.path(repository),
                    "issue-reference",
                    None,
                    Some(issue.title.clone()),
                )
            }
            Word::Commit(digits) => {
                let url = format!(
                    "/{}/commit/{}",
                    self.repository.full_name(),
                    self.commits.get(digits)?
                );
                (
                    url,
                    "commit-reference",
                    Some(digits.chars().take(SHORT_ID).collect()),
                    None,
                )
            }
        };
        Some(WordLink {
            range: 0..0,
            url,
            class,
            label,
            title,
        })
    }

    fn render(&self, text: &str) -> Markup {
        let files = RepositoryLinks {
            repository: format!("/{}", self.repository.full_name()),
            revision: "HEAD".to_owned(),
        };
        let resolver = |link: &Link| match link.path.strip_prefix("attachments/") {
            Some(uuid) if is_uuid(uuid) => format!("/{}", link.path),
            _ => files.resolve(link),
        };
        let linker = |run: &str| -> Vec<WordLink> {
            let words = find_words(run).into_iter();
            words
                .filter_map(|(range, word)| {
                    Some(WordLink {
                        range,
                        ..self.link(&word)?
                    })
                })
                .collect()
        };
        let options = Options {
            hard_breaks: true,
            word_linker: Some(&linker),
            ..Options::new(&resolver)
        };
        markdown::render(text, &options).unwrap_or_else(|_| html! { div.prose { pre { (text) } } })
    }
}

impl Tracker {
    /// Renders Markdown texts of a repository, with links for the mentions, references and commit ids
    /// that the viewer may see. Pass all texts of a page at once.
    #[boxed::future]
    pub async fn render(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        texts: &[&str],
    ) -> Result<Vec<Markup>> {
        let tasks = &*self.state.runtime.tasks;
        let texts: Vec<String> = texts.iter().map(|text| (*text).to_owned()).collect();
        let parse = move || {
            (
                Vec::from_iter(texts.iter().flat_map(|text| markdown_words(text, &[]))),
                texts,
            )
        };
        let (words, texts) = run_blocking(tasks, "find references", parse).await?;
        let links = Links {
            issues: Box::pin(self.targets(viewer, repository, &addresses(&words, LINKS_PER_PAGE)))
                .await?,
            mentions: self.mention_paths(viewer, repository, &words).await?,
            commits: Box::pin(self.commit_ids(viewer, repository, &words))
                .await
                .unwrap_or_default(),
            repository: repository.clone(),
        };
        let render = move || Vec::from_iter(texts.iter().map(|text| links.render(text)));
        Ok(run_blocking(tasks, "render comments", render).await?)
    }

    async fn mention_paths(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        words: &[Word],
    ) -> Result<HashMap<String, String>, DbError> {
        let [accounts, teams] = mentioned_names(viewer, repository, words, LINKS_PER_PAGE);
        let mut paths = HashMap::new();
        if !accounts.is_empty() {
            let select = sql!(format!(
                "SELECT u.name FROM users u WHERE {USER_IS_LISTED} AND u.name_key"
            ));
            let query = concat([
                is_in(select, accounts),
                sql!("AND"),
                visible_accounts(viewer),
            ]);
            for name in self.db.fetch_all::<String>(query).await? {
                paths.insert(name.to_ascii_lowercase(), format!("/{name}"));
            }
        }
        if !teams.is_empty() {
            let owner = &repository.owner;
            let query = is_in(
                sql!(
                    "SELECT name FROM teams WHERE organization_id = $1 AND name_key",
                    owner.id
                ),
                teams,
            );
            for name in self.db.fetch_all::<String>(query).await? {
                paths.insert(
                    format!("{}/{name}", owner.name).to_ascii_lowercase(),
                    format!("/org/{}/teams/{name}", owner.name),
                );
            }
        }
        Ok(paths)
    }

    /// Finds the commits that words abbreviate. If the code cannot be read, they stay text.
    async fn commit_ids(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        words: &[Word],
    ) -> Option<HashMap<String, String>> {
        let mut wanted = distinct(words.iter().filter_map(|word| match word {
            Word::Commit(digits) => Some(digits.clone()),
            _ => None,
        }));
        wanted.truncate(LINKS_PER_PAGE);
        if wanted.is_empty() || !repository.allows(viewer, Action::Read, Unit::Code) {
            return None;
        }
        let view = View::open(&self.state.git, repository).await.ok()?;
        let found = view.read(move |objects| {
            let find = |digits: String| match objects.packed_with_prefix(&digits)[..] {
                [id] if matches!(objects.commit(&id), Ok(Some(_))) => {
                    Some((digits, id.to_string()))
                }
                _ => None,
            };
            Ok(wanted.into_iter().filter_map(find).collect())
        });
        found.await.ok()
    }
}
