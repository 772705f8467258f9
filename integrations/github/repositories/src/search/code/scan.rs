//! Searching a few repositories by reading their files, while the index lacks them.

use std::collections::HashMap;

use domain::Repository;
use frontend_content::{TreeNode, decode_path};
use frontend_markup::text::decode_lossy;
use frontend_repositories::limits::{MAX_TREE_ENTRIES, SEARCH_TIMEOUT};
use git_id::ObjectId;
use git_services::{FoundLine, SearchError, SearchOptions, Services};
use git_store::View;
use github_core::{Context, Error, Paging, Result};
use search_code::Line;

use super::{FilePage, FoundFile, Terms};
use crate::limits::MAX_MATCHES;

impl Terms {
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
                        .map(|line| (decode_path(&line.path), line)),
                );
            }
            files.retain_mut(|file| {
                let line = lines.get(&file.path);
                file.lines
                    .extend(line.map(|line| to_line(line, &word.value)));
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

fn to_line(line: &FoundLine, word: &str) -> Line {
    let text = decode_lossy(&line.text).into_owned();
    let start = text.to_ascii_lowercase().find(&word.to_ascii_lowercase());
    Line {
        number: u32::try_from(line.line).unwrap_or(u32::MAX),
        text,
        is_match: true,
        ranges: Vec::from_iter(start.map(|start| start..start + word.len())),
        is_definition: false,
        is_truncated: false,
    }
}

pub(super) async fn search(
    cx: &Context,
    repositories: &[Repository],
    terms: &Terms,
    paging: &Paging,
) -> Result<FilePage> {
    let (mut found, mut is_incomplete) = (Vec::new(), false);
    for repo in repositories {
        let (view, search) = (View::open(&cx.state.git, repo).await?, terms.clone());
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
    let (page, total) = paging.cut(found);
    let files = page.into_iter().map(|(repo, file)| (repo.clone(), file));
    Ok(FilePage {
        files: files.collect(),
        total,
        is_incomplete,
        is_total_cut: false,
    })
}
