//! Renders bodies and comments.

use std::collections::HashMap;

use domain::accounts::USER_IS_LISTED;
use domain::permissions::visible_accounts;
use domain::{Action, DbError, Repository, Unit, Viewer};
use frontend_markup::markdown::{
    self, Link, Linkable, Options, RepositoryLinks, Resolver, WordLink,
};
use git_store::View;
use maud::{Markup, html};
use platform_db::sql;
use runtime::run_blocking;

use super::parse::{Word, find_words};
use super::record::mentioned_names;
use super::resolve::{Targets, addresses};
use super::snippet::SNIPPETS_PER_PAGE;
use super::urls::{LocalUrl, Target};
use crate::Tracker;
use crate::attachments::is_uuid;
use crate::error::Result;
use crate::limits::LINKS_PER_PAGE;
use crate::query::{concat, distinct, is_in};

/// The digits of a commit id that a link shows.
const SHORT_ID: usize = 10;

/// The most HTML that is searched without moving to another thread, in bytes.
const INLINE_BYTES: usize = 8 << 10;

/// The targets that the texts of a page refer to.
#[derive(Default)]
struct References {
    words: Vec<Word>,
    urls: HashMap<String, LocalUrl>,
    /// The links to lines of code that stand alone, in order.
    permalinks: Vec<(String, LocalUrl)>,
}

impl References {
    fn find(texts: &[Markup], bases: &[String]) -> Self {
        let mut found = Self::default();
        for text in texts {
            let Linkable { runs, urls } = Linkable::find(&text.0);
            let words = runs.iter().flat_map(|run| find_words(run));
            found.words.extend(words.map(|(_, word)| word));
            for bare in urls {
                let Some(local) = LocalUrl::parse(&bare.url, bases) else {
                    continue;
                };
                found.words.extend(local.issue().map(|address| Word::Issue {
                    address,
                    closes: false,
                }));
                match local.target {
                    Target::Lines(_) if bare.is_alone => found.permalinks.push((bare.url, local)),
                    _ => _ = found.urls.insert(bare.url, local),
                }
            }
        }
        found
    }
}

/// The targets of a page's mentions and references that its reader may see.
struct Links {
    repository: Repository,
    issues: Targets,
    /// The paths of accounts by name, and of teams by `organisation/name`.
    mentions: HashMap<String, String>,
    /// Full commit ids by the digits that were written.
    commits: HashMap<String, String>,
    urls: HashMap<String, LocalUrl>,
    snippets: HashMap<String, Markup>,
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

    /// Renders the address of an issue as `#1`, and that of a commit as its abbreviated id.
    fn shorten(&self, url: &str) -> Option<Markup> {
        let local = self.urls.get(url)?;
        match local.target {
            Target::Issue(number, note) => {
                let (repository, issue) = self.issues.get(&local.issue()?)?;
                Some(html! {
                    a.issue-reference href=(url) title=(issue.title) {
                        @if repository.key != self.repository.key { (repository.full_name()) } "#" (number) (note)
                    }
                })
            }
            Target::Commit(id) => {
                let name = format!("{}/{}", local.repository.0, local.repository.1);
                let is_own = name.eq_ignore_ascii_case(&self.repository.full_name());
                Some(
                    html! { a.commit-reference href=(url) { @if !is_own { (name) "@" } (&id.to_string()[..SHORT_ID]) } },
                )
            }
            Target::Lines(_) => None,
        }
    }

    fn apply(&self, texts: &[Markup]) -> Vec<Markup> {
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
        let mut expanded = 0;
        let mut replace = |bare: &markdown::BareUrl| match self.snippets.get(&bare.url) {
            Some(code) if bare.is_alone && expanded < SNIPPETS_PER_PAGE => {
                expanded += 1;
                Some(code.clone())
            }
            _ => self.shorten(&bare.url),
        };
        texts
            .iter()
            .map(|text| markdown::add_links(text, &linker, &mut replace))
            .collect()
    }
}

fn render_markdown(files: &RepositoryLinks, text: &str) -> Markup {
    let resolver = |link: &Link| match link.path.strip_prefix("attachments/") {
        Some(uuid) if is_uuid(uuid) => format!("/{}", link.path),
        _ => files.resolve(link),
    };
    let options = Options {
        hard_breaks: true,
        ..Options::new(&resolver)
    };
    markdown::render(text, &options).unwrap_or_else(|_| html! { div.prose { pre { (text) } } })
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
        let files = RepositoryLinks {
            repository: format!("/{}", repository.full_name()),
            revision: "HEAD".to_owned(),
        };
        let render = move || Vec::from_iter(texts.iter().map(|text| render_markdown(&files, text)));
        let texts = run_blocking(tasks, "render comments", render).await?;
        self.link_references(viewer, repository, texts).await
    }

    /// Renders a title, with links for the references that the viewer may see.
    #[boxed::future]
    pub async fn render_title(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        title: &str,
    ) -> Result<Markup> {
        let titles = vec![markdown::render_title(title)];
        Ok(self
            .link_references(viewer, repository, titles)
            .await?
            .remove(0))
    }

    /// Links the references in texts that `frontend_markup` rendered, shortens this server's addresses
    /// and shows the code of permalinks, as far as the viewer may see them.
    #[boxed::future]
    pub async fn link_references(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        texts: Vec<Markup>,
    ) -> Result<Vec<Markup>> {
        let (tasks, bases) = (&*self.state.runtime.tasks, self.bases());
        let is_short = texts.iter().map(|text| text.0.len()).sum::<usize>() <= INLINE_BYTES;
        let find = move || (References::find(&texts, &bases), texts);
        let (found, texts) = match is_short {
            true => find(),
            false => run_blocking(tasks, "find references", find).await?,
        };
        let References {
            words,
            urls,
            permalinks,
        } = found;
        if words.is_empty() && urls.is_empty() && permalinks.is_empty() {
            return Ok(texts);
        }
        let links = Links {
            issues: Box::pin(self.targets(viewer, repository, &addresses(&words, LINKS_PER_PAGE)))
                .await?,
            mentions: self.mention_paths(viewer, repository, &words).await?,
            commits: Box::pin(self.commit_ids(viewer, repository, &words))
                .await
                .unwrap_or_default(),
            snippets: Box::pin(self.snippets(viewer, repository, permalinks)).await,
            urls,
            repository: repository.clone(),
        };
        Ok(run_blocking(tasks, "link references", move || links.apply(&texts)).await?)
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
