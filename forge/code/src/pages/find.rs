//! "Go to file": finds files by the letters of their path.

use std::ops::Range;
use std::sync::{Arc, LazyLock};

use axum::extract::Path;
use axum::response::Response;
use frontend_code_ui::CodePage;
use frontend_code_ui::limits::SMALL_CACHE_BYTES;
use frontend_content::{SizedCache, TreeNode, Weight, decode_path, sized_cache};
use frontend_markup::highlight::Line;
use frontend_repositories::limits::MAX_TREE_ENTRIES;
use frontend_ui::components::{EmptyState, Heading, icon};
use frontend_ui::error::PageError;
use frontend_ui::format::{number, plural};
use frontend_ui::icons;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{Mode, Services};
use maud::html;

use crate::limits::MAX_FOUND_FILES;
use crate::pages::toolbar;

static FILES: LazyLock<SizedCache<ObjectId, Files>> =
    LazyLock::new(|| sized_cache(SMALL_CACHE_BYTES));

/// The paths of a commit's files.
struct Files {
    paths: Vec<String>,
    /// The number of entries that were listed, if there are more.
    cut_after: Option<usize>,
}

impl Weight for Files {
    fn weight(&self) -> usize {
        self.paths
            .iter()
            .map(|path| size_of::<String>() + path.len())
            .sum()
    }
}

/// `GET /{owner}/{repo}/find/{kind}/{ref}`: lists the files whose path best matches `q`.
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
) -> Result<Response, PageError> {
    let location = page.locate(&rest).await?;
    let (tip, text) = (location.tip, page.query("q"));
    let pattern = text.to_ascii_lowercase().replace(' ', "");
    let read = page.view.run(move |services| {
        let files = FILES.get_or_insert_with(&tip, || list_files(services, &tip))?;
        let mut found: Vec<_> = files
            .paths
            .iter()
            .filter_map(|path| Some((rate(path, &pattern)?.0, path)))
            .collect();
        found.sort_unstable();
        let best = found.iter().take(MAX_FOUND_FILES).map(|(_, path)| {
            let mut line = Line::plain(path);
            line.mark(
                rate(path, &pattern)
                    .map(|(_, marks)| marks)
                    .unwrap_or_default(),
            );
            (String::clone(path), html! { (line) })
        });
        Ok((best.collect::<Vec<_>>(), found.len(), files.cut_after))
    });
    let (best, total, cut_after) = read.await?;
    let content = html! {
        (Heading::page("Go to file"))
        div.tools {
            (toolbar::ref_switcher(&page, &location, "find"))
            form.search-box.grow method="get" role="search" aria-label="Files" {
                (icon(icons::LuSearch))
                input #file-finder type="search" name="q" value=(text) placeholder="Type a part of a file's path"
                    aria-label="Path" autocomplete="off" autofocus;
            }
        }
        div #found-files {
            @if best.is_empty() {
                (EmptyState::new(icons::LuFileSearch, "No matching files", "Try fewer letters."))
            } @else {
                div.card {
                    ul.list.found-files {
                        @for (path, marked) in &best { li { a href=(location.url("src", path)) { (icon(icons::LuFile)) span { (marked) } } } }
                    }
                }
                p.faint role="status" {
                    (plural(total as u64, "file", "files"))
                    @if total > best.len() { "; the best " (best.len()) " are shown" }
                    @if let Some(count) = cut_after { "; only the first " (number(count as u64)) " entries were searched" }
                }
            }
        }
    };
    page.render("Go to file", content).await
}

fn list_files(services: &dyn Services, tip: &ObjectId) -> Result<Arc<Files>, ReadError> {
    let root = TreeNode::root(services.objects(), tip)?;
    let listing = root.map(|root| services.list_tree(&root.id, true, MAX_TREE_ENTRIES));
    let listing = listing.transpose()?.unwrap_or_default();
    let files = listing
        .entries
        .iter()
        .filter(|entry| entry.mode != Mode::Directory);
    Ok(Arc::new(Files {
        paths: files.map(|entry| decode_path(&entry.path)).collect(),
        cut_after: listing.more.then_some(listing.entries.len()),
    }))
}

/// A path's rank, lowest first, and its matching byte ranges.
type Rating = ((usize, usize), Vec<Range<usize>>);

/// Rates a path that contains the pattern's characters in order. The file name beats the directory,
/// adjacent characters beat scattered ones, and short paths beat long ones.
fn rate(path: &str, pattern: &str) -> Option<Rating> {
    if pattern.is_empty() {
        return Some(Rating::default());
    }
    if pattern.len() > path.len() {
        return None;
    }
    let path = path.to_ascii_lowercase();
    let name_start = path.rfind('/').map_or(0, |slash| slash + 1);
    if let Some(start) = path.rfind(pattern) {
        let rank = usize::from(start != name_start) + usize::from(start < name_start);
        return Some((
            (rank, path.len()),
            Vec::from_iter(Some(start..start + pattern.len())),
        ));
    }
    let (mut marks, mut end) = (Vec::<Range<usize>>::new(), path.len());
    for character in pattern.chars().rev() {
        let start = path[..end].rfind(character)?;
        match marks.last_mut() {
            Some(next) if start + character.len_utf8() == next.start => next.start = start,
            _ => marks.push(start..start + character.len_utf8()),
        }
        end = start;
    }
    marks.reverse();
    Some(((2 + marks.len(), path.len()), marks))
}
