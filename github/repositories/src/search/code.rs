//! Searching the files of default branches. There is no index, so the query must name the repositories.

use std::collections::HashMap;

use domain::Repository;
use frontend_content::{TreeNode, decode_path};
use frontend_markup::text::decode_lossy;
use frontend_repositories::limits::{MAX_TREE_ENTRIES, SEARCH_TIMEOUT};
use git_id::ObjectId;
use git_services::{SearchError, SearchOptions, Services};
use git_store::View;
use github_core::search::Term;
use github_core::{Context, Error, Paging, Query, Result, Urls, encode_path, models};
use serde_json::{Value, json};

use super::{Hit, SearchQuery, respond, split_scope};
use crate::limits::{MAX_CODE_WORDS, MAX_MATCHES};

#[derive(Clone, Default)]
struct CodeSearch {
    words: Vec<Term>,
    /// The qualifiers `path`, `filename` and `extension`.
    places: Vec<Term>,
    in_file: bool,
    in_path: bool,
}

struct FoundFile {
    commit: ObjectId,
    path: String,
    id: ObjectId,
    /// Each word with the first line that has it.
    lines: Vec<(String, String)>,
}

impl CodeSearch {
    fn new(terms: Vec<Term>) -> Result<Self> {
        let mut search = Self::default();
        for term in terms {
            match term.qualifier.as_deref() {
                None if search.words.len() < MAX_CODE_WORDS => search.words.push(term),
                Some("path" | "filename" | "extension") => search.places.push(term),
                Some("in")
                    if !term.is_negated
                        && term.values.iter().all(|it| it == "file" || it == "path") =>
                {
                    search.in_file |= term.value.contains("file");
                    search.in_path |= term.value.contains("path");
                }
                _ => return Err(term.unsupported()),
            }
        }
        search.in_file |= !search.in_path;
        Ok(search)
    }

    fn allows(&self, path: &str) -> bool {
        let path = path.to_lowercase();
        self.places.iter().all(|term| {
            let value = term.value.trim_matches('/').to_lowercase();
            let matches = match term.qualifier.as_deref() {
                Some("path") if value.is_empty() => !path.contains('/'),
                Some("path") => format!("{path}/").starts_with(&format!("{value}/")),
                Some("filename") => path
                    .rsplit('/')
                    .next()
                    .is_some_and(|name| name.contains(&value)),
                _ => path.ends_with(&format!(".{}", value.trim_start_matches('.'))),
            };
            matches != term.is_negated
        })
    }

    /// Returns the matching files of a commit, and whether a limit ended the search early.
    fn run(
        &self,
        services: &dyn Services,
        commit: ObjectId,
    ) -> Result<(Vec<FoundFile>, bool), SearchError> {
        let Some(root) = TreeNode::root(services.objects(), &commit)? else {
            return Ok((Vec::new(), false));
        };
        let listing = services.list_tree(&root.id, true, MAX_TREE_ENTRIES)?;
        let entries = listing.entries.iter().filter(|entry| entry.mode.is_file());
        let files = entries.map(|entry| FoundFile {
            commit,
            path: decode_path(&entry.path),
            id: entry.id,
            lines: Vec::new(),
        });
        let mut files = Vec::from_iter(files.filter(|file| self.allows(&file.path)));
        let mut is_incomplete = listing.more;
        for word in &self.words {
            let mut lines = HashMap::new();
            if self.in_file && !files.is_empty() {
                let options = SearchOptions {
                    pattern: word.value.clone(),
                    is_regex: false,
                    ignore_case: true,
                    path: Vec::new(),
                    limit: MAX_MATCHES,
                };
                let found = services.search(&root.id, &options)?;
                is_incomplete |= found.is_cut;
                lines.extend(
                    found
                        .lines
                        .into_iter()
                        .rev()
                        .map(|line| (decode_path(&line.path), line.text)),
                );
            }
            files.retain_mut(|file| {
                let line = lines.get(&file.path);
                file.lines
                    .extend(line.map(|text| (word.value.clone(), decode_lossy(text).into_owned())));
                let is_in_path = self.in_path
                    && file
                        .path
                        .to_lowercase()
                        .contains(&word.value.to_lowercase());
                (line.is_some() || is_in_path) != word.is_negated
            });
        }
        Ok((files, is_incomplete))
    }
}

impl FoundFile {
    fn model(&self, urls: &Urls, repo: &Repository) -> Value {
        let Self {
            commit,
            path,
            id,
            lines,
        } = self;
        let url = urls.repo_api(
            repo,
            format!("/contents/{}?ref={commit}", encode_path(path)),
        );
        let fragments = lines.iter().map(|(word, line)| {
            let start = line.to_ascii_lowercase().find(&word.to_ascii_lowercase());
            let span = start.map(|start| (start, start + word.len()));
            let found = span.map(
                |(start, end)| json!({ "text": line.get(start..end), "indices": [start, end] }),
            );
            json!({
                "object_url": url, "object_type": "FileContent", "property": "content",
                "fragment": line, "matches": found.as_slice(),
            })
        });
        json!({
            "name": path.rsplit('/').next(),
            "path": path,
            "sha": id.to_string(),
            "url": url,
            "git_url": urls.repo_api(repo, format!("/git/blobs/{id}")),
            "html_url": urls.blob_html(repo, commit, path),
            "text_matches": Vec::from_iter(fragments),
        })
    }
}

pub(super) async fn search(
    cx: Context,
    Query(query): Query<SearchQuery>,
    paging: Paging,
) -> Result {
    cx.user()?;
    if query.sort.is_some() {
        return Err(Error::unsupported("sort"));
    }
    let (repositories, terms) = split_scope(&cx, &query.q).await?;
    let (search, mut found, mut is_incomplete) = (CodeSearch::new(terms)?, Vec::new(), false);
    for repo in &repositories {
        let (view, search) = (View::open(&cx.state.git, repo).await?, search.clone());
        let Some(tip) = view.refs().head_id() else {
            continue;
        };
        let work = view.run_with_timeout(SEARCH_TIMEOUT, move |services| {
            match search.run(services, tip) {
                Err(SearchError::Read(error)) => Err(error),
                result => Ok(result),
            }
        });
        let (files, is_cut) = work
            .await?
            .map_err(|error| Error::invalid("Search", "q", error.to_string()))?;
        found.extend(files.into_iter().map(|file| (repo, file)));
        is_incomplete |= is_cut;
    }
    let owners = models::Repository::load_all(&cx, &repositories).await?;
    let (page, total) = paging.cut(found);
    let hits = page.iter().map(|(repo, file)| {
        Hit::new(
            file.model(&cx.urls, repo),
            owners.iter().find(|it| it.id == repo.key.0),
        )
    });
    Ok(respond(
        &paging,
        &Vec::from_iter(hits),
        total,
        is_incomplete,
    ))
}
