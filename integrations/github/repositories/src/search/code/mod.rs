//! Searching the files of default branches, by translating GitHub's syntax for the index.

mod scan;

use axum::Extension;
use domain::Repository;
use git_id::ObjectId;
use github_core::search::{Term, parse};
use github_core::{Context, Error, Paging, Query, Result, Routes, Urls, encode_path, models};
use search_code::{CodeRequest, CodeSearch, Line, Scope, SearchError};
use serde_json::{Value, json};

use super::{Hit, SearchQuery, find_named, is_repository_term, respond};
use crate::limits::{MAX_CODE_WORDS, MAX_SEARCHED_REPOSITORIES};

/// Returns the route `/search/code`.
pub fn code_search_routes(search: &CodeSearch) -> Routes {
    let routes = Routes::new().get("/search/code", self::search);
    routes.with(search.clone())
}

/// The terms of a query, other than the repositories that it names.
#[derive(Clone, Default)]
struct Terms {
    words: Vec<Term>,
    /// The qualifiers `path`, `filename` and `extension`.
    places: Vec<Term>,
    /// The qualifiers that only the index knows.
    others: Vec<Term>,
    in_file: bool,
    in_path: bool,
}

/// A page of results.
struct FilePage {
    files: Vec<(Repository, FoundFile)>,
    total: u64,
    is_incomplete: bool,
    /// Whether counting stopped early, so that `total` is a lower bound.
    is_total_cut: bool,
}

struct FoundFile {
    commit: ObjectId,
    path: String,
    id: ObjectId,
    lines: Vec<Line>,
}

impl Terms {
    fn new(terms: Vec<Term>) -> Result<Self> {
        let mut search = Self::default();
        for term in terms {
            match term.qualifier.as_deref() {
                None => search.words.push(term),
                Some("path" | "filename" | "extension") => search.places.push(term),
                Some("repo" | "org" | "user" | "language" | "symbol" | "content" | "is") => {
                    search.others.push(term);
                }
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

    /// Returns the query in the language of the index.
    fn translate(&self, named: &[Repository], user: &str) -> String {
        let quote = |text: &str| format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""));
        let field = match (self.in_file, self.in_path) {
            (true, true) => "",
            (true, false) => "content:",
            (false, _) => "path:",
        };
        let terms = self.words.iter().chain(&self.places).chain(&self.others);
        let terms = terms.filter(|term| !term.value.is_empty()).map(|term| {
            let text = match (term.qualifier.as_deref(), term.value.as_str()) {
                (None, word) => format!("{field}{}", quote(word)),
                (Some("path"), path) => directory_term(path.trim_matches('/')),
                (Some("user"), "@me") => format!("user:{user}"),
                (Some(name), value) => format!("{name}:{}", quote(value)),
            };
            format!("{}{text}", if term.is_negated { "NOT " } else { "" })
        });
        let named = named.iter().map(|it| format!("repo:{}", it.full_name()));
        Vec::from_iter(named.chain(terms)).join(" ")
    }
}

/// Returns the term for the files below a directory, or for those in the root.
fn directory_term(directory: &str) -> String {
    let escaped = directory
        .chars()
        .map(|it| format!("\\x{{{:x}}}", u32::from(it)));
    match String::from_iter(escaped).as_str() {
        "" => "path:/^[^/]*$/".to_owned(),
        escaped => format!("path:/^{escaped}([/]|$)/"),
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
        let fragments = lines.iter().map(|line| {
            let matches = line.ranges.iter().map(|range| {
                json!({ "text": line.text.get(range.clone()), "indices": [range.start, range.end] })
            });
            json!({
                "object_url": url, "object_type": "FileContent", "property": "content",
                "fragment": line.text, "matches": Vec::from_iter(matches),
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

async fn search_index(
    cx: &Context,
    index: &CodeSearch,
    query: &str,
    paging: &Paging,
) -> Result<FilePage, SearchError> {
    let request = CodeRequest {
        context_lines: 0,
        ..CodeRequest::new(query, Scope::Site, paging.slice())
    };
    let results = index.search_code(&cx.viewer, &request).await?;
    let files = results.items.into_iter().map(|item| {
        let file = FoundFile {
            commit: item.file.commit,
            path: item.file.path,
            id: item.file.blob,
            lines: item.lines,
        };
        (Repository::clone(&item.file.repository), file)
    });
    Ok(FilePage {
        files: files.collect(),
        total: results.total,
        is_incomplete: !results.coverage.is_complete(),
        is_total_cut: !results.is_total_exact,
    })
}

async fn search(
    cx: Context,
    Extension(index): Extension<CodeSearch>,
    Query(query): Query<SearchQuery>,
    paging: Paging,
) -> Result {
    let user = cx.user()?;
    if query.sort.is_some() {
        return Err(Error::unsupported("sort"));
    }
    let (named, terms): (Vec<_>, _) = parse(&query.q)?.into_iter().partition(is_repository_term);
    let (named, terms) = (find_named(&cx, named).await?, Terms::new(terms)?);
    let can_scan = (1..=MAX_SEARCHED_REPOSITORIES).contains(&named.len())
        && terms.others.is_empty()
        && terms.words.len() <= MAX_CODE_WORDS;
    let translated = terms.translate(&named, &user.name);
    let found = match search_index(&cx, &index, &translated, &paging).await {
        Ok(found) if !(found.is_incomplete && can_scan) => found,
        Err(error @ (SearchError::Query(_) | SearchError::UnknownLanguage(_))) if !can_scan => {
            return Err(Error::invalid("Search", "q", error.to_string()));
        }
        Err(error) if !can_scan => return Err(error.into()),
        _ => scan::search(&cx, &named, &terms, &paging).await?,
    };
    let mut repositories = Vec::from_iter(found.files.iter().map(|it| it.0.clone()));
    repositories.dedup_by_key(|it| it.key);
    let models = models::Repository::load_all(&cx, &repositories).await?;
    let hits = found.files.iter().map(|(repo, file)| {
        let model = models.iter().find(|it| it.id == repo.key.0);
        Hit::new(file.model(&cx.urls, repo), model)
    });
    let hits = Vec::from_iter(hits);
    let is_incomplete = found.is_incomplete || found.is_total_cut;
    Ok(respond(&paging, &hits, found.total, is_incomplete))
}
