//! Renders bodies and comments.

use std::collections::HashMap;
use std::sync::Arc;

use domain::accounts::USER_IS_LISTED;
use domain::permissions::visible_accounts;
use domain::permissions::visible_teams;
use domain::{Action, DbError, Repository, Unit, Viewer};
use frontend_markup::markdown::{self, BareUrl, WordLink};
use git_store::View;
use maud::{Markup, html};
use platform_db::sql;
use runtime::run_blocking;

use super::cache::{Source, Text, WordLinks};
use super::parse::{Word, find_words};
use super::record::mentioned_names;
use super::resolve::{Targets, addresses};
use super::snippet::SNIPPETS_PER_PAGE;
use super::urls::{LocalUrl, Target};
use crate::Tracker;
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
    fn find(texts: &[Arc<Text>], bases: &[String]) -> Self {
        let mut found = Self::default();
        for text in texts {
            found.words.extend_from_slice(&text.words);
            for bare in &text.urls {
                let Some(local) = LocalUrl::parse(&bare.url, bases) else {
                    continue;
                };
                found.words.extend(local.issue().map(|address| Word::Issue {
                    address,
                    closes: false,
                }));
                let url = bare.url.clone();
                match local.target {
                    Target::Lines(_) if bare.is_alone => found.permalinks.push((url, local)),
                    _ => _ = found.urls.insert(url, local),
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

    /// Returns the links of a text's words, unless it also has an address of this server.
    fn word_links(&self, text: &Text) -> Option<WordLinks> {
        let is_local =
            |it: &BareUrl| self.urls.contains_key(&it.url) || self.snippets.contains_key(&it.url);
        let links = text.words.iter().map(|word| self.link(word));
        (!text.urls.iter().any(is_local)).then(|| links.collect())
    }

    /// Returns a text with its links, if that needs no pass over its HTML.
    fn reuse(&self, text: &Text) -> Option<Markup> {
        let links = self.word_links(text)?;
        match links.iter().any(Option::is_some) {
            true => text.linked(&links),
            false => Some(text.html.clone()),
        }
    }

    fn apply(&self, texts: &[Arc<Text>]) -> Vec<Markup> {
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
        let mut replace = |bare: &BareUrl| match self.snippets.get(&bare.url) {
            Some(code) if bare.is_alone && expanded < SNIPPETS_PER_PAGE => {
                expanded += 1;
                Some(code.clone())
            }
            _ => self.shorten(&bare.url),
        };
        let link = |text: &Arc<Text>| {
            self.reuse(text).unwrap_or_else(|| {
                let html = markdown::add_links(&text.html, &linker, &mut replace);
                if let Some(links) = self.word_links(text) {
                    text.keep_linked(links, &html);
                }
                html
            })
        };
        texts.iter().map(link).collect()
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
        let sources = Vec::from_iter(texts.iter().map(|text| Source {
            repository: repository.full_name(),
            markdown: (*text).to_owned(),
        }));
        let mut texts = Vec::from_iter(sources.iter().map_while(|it| self.texts.get(it)));
        if texts.len() < sources.len() {
            let (cache, rest) = (
                Arc::clone(&self.texts),
                sources.into_iter().skip(texts.len()),
            );
            let render = move || Vec::from_iter(rest.map(|it| cache.render(it)));
            let tasks = &*self.state.runtime.tasks;
            texts.extend(run_blocking(tasks, "render comments", render).await?);
        }
        self.link_texts(viewer, repository, texts).await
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
        let is_short = texts.iter().map(|text| text.0.len()).sum::<usize>() <= INLINE_BYTES;
        let find = move || Vec::from_iter(texts.into_iter().map(Text::new).map(Arc::new));
        let texts = match is_short {
            true => find(),
            false => run_blocking(&*self.state.runtime.tasks, "find references", find).await?,
        };
        self.link_texts(viewer, repository, texts).await
    }

    #[boxed::future]
    async fn link_texts(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        texts: Vec<Arc<Text>>,
    ) -> Result<Vec<Markup>> {
        let References {
            words,
            urls,
            permalinks,
        } = References::find(&texts, &self.bases());
        if words.is_empty() && urls.is_empty() && permalinks.is_empty() {
            return Ok(texts.iter().map(|text| text.html.clone()).collect());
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
        if words.len() <= LINKS_PER_PAGE
            && let Some(linked) =
                Option::<Vec<_>>::from_iter(texts.iter().map(|it| links.reuse(it)))
        {
            return Ok(linked);
        }
        let tasks = &*self.state.runtime.tasks;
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
                    "SELECT name FROM teams t WHERE organization_id = $1 AND name_key",
                    owner.id
                ),
                teams,
            );
            let query = concat([query, sql!("AND"), visible_teams(viewer)]);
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
