//! The changes between two commits, for the pages of a commit and of a comparison.

use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};

use frontend_content::{SizedCache, Weight, decode_path, read_text, sized_cache};
use frontend_markup::diff::{
    self, Annotations, Body, FileDiff, Hunk, Layout, LineKind, Links, RenderedFile, TextDiff,
};
use frontend_markup::highlight::Highlighter;
use frontend_markup::media_type;
use frontend_ui::Preference;
use frontend_ui::components::{Alert, Button, Pager};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{
    DiffOptions, FileChange, LineOptions, Services, Side, Whitespace, diff_text,
    diff_trees_with_cut, is_generated,
};
use maud::{Markup, html};

use crate::context::CodePage;
use crate::limits::{MAX_DIFF_FILES, MAX_DISPLAYED_DIFF_BYTES, SMALL_CACHE_BYTES};
use crate::location::commit_url;
use crate::rendered::rendered_switch;
use crate::symbols::has_symbols;

/// The warning above a diff that was cut off.
pub const CUT_DIFF: &str = "There are too many files to compare, so some changes are missing here. Use git to see them all.";

static DIFFS: LazyLock<SizedCache<Request, Changes>> =
    LazyLock::new(|| sized_cache(SMALL_CACHE_BYTES));

/// Everything that one page of a diff depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Request {
    /// The repository's address.
    url: String,
    old: Option<ObjectId>,
    new: ObjectId,
    layout: Layout,
    ignores_whitespace: bool,
    /// The number of files on earlier pages.
    offset: usize,
}

/// One rendered page of a diff.
struct Changes {
    /// The number of changed files on all pages.
    total: usize,
    added: u64,
    removed: u64,
    is_cut: bool,
    list: Markup,
    files: Markup,
}

impl Weight for Changes {
    fn weight(&self) -> usize {
        self.list.0.capacity() + self.files.0.capacity()
    }
}

/// Returns the layout that the parameter `style` selects.
pub fn diff_layout(page: &CodePage) -> Layout {
    match page.query("style").as_str() {
        "split" => Layout::Split,
        _ => Layout::Unified,
    }
}

/// Renders the changes from `old` to `new`, as the parameters `style`, `whitespace` and `page` ask.
#[boxed::future]
pub async fn render_diff(
    page: &CodePage,
    old: Option<ObjectId>,
    new: ObjectId,
) -> Result<Markup, PageError> {
    let pager = Pager::new(&page.visitor).rows(MAX_DIFF_FILES);
    let request = Request {
        url: page.url.clone(),
        old,
        new,
        layout: if page.visitor.prefers(Preference::SplitDiff) {
            Layout::Split
        } else {
            Layout::Unified
        },
        ignores_whitespace: page.visitor.prefers(Preference::IgnoreWhitespace),
        offset: usize::try_from(pager.slice().offset).unwrap_or(usize::MAX),
    };
    let load = async {
        let request = request.clone();
        page.view
            .run(move |services| request.read(services).map(Arc::new))
            .await
    };
    let changes = DIFFS.get_or_insert_async(&request, Box::pin(load)).await?;
    let option = |label: &str, name: &str, value: &str| {
        Button::link(label, page.visitor.query_with(name, value)).small()
    };
    let is_split = request.layout == Layout::Split;
    Ok(html! {
        @if changes.is_cut { (Alert::warning(CUT_DIFF)) }
        div.diff-tools.wide[is_split] {
            details {
                summary {
                    strong { (plural(changes.total as u64, "changed file", "changed files")) }
                    " " span.diff-plus { "+" (changes.added) } " " span.diff-minus { "−" (changes.removed) }
                    @if changes.total > MAX_DIFF_FILES as usize { " on this page" }
                }
                (changes.list)
            }
            div.row {
                @match request.ignores_whitespace {
                    true => { (option("Show whitespace", "whitespace", "show-all")) }
                    false => { (option("Hide whitespace", "whitespace", "ignore-all")) }
                }
                div.button-group {
                    (option("Unified", "style", "unified").pressed(!is_split))
                    (option("Split", "style", "split").pressed(is_split))
                }
            }
        }
        (changes.files)
        (pager.links(changes.total as u64))
    })
}

/// Loads one file of the diff between two commits of the repository at `url`, and takes the size of
/// its lines from the budget in `options`. `index` is the file's position in the diff.
pub fn load_file_diff(
    objects: &Objects,
    url: &str,
    (old, new): (Option<ObjectId>, ObjectId),
    (index, change): (usize, &FileChange),
    layout: Layout,
    options: &mut LineOptions,
) -> Result<FileDiff, ReadError> {
    let request = Request {
        url: url.to_owned(),
        old,
        new,
        layout,
        ignores_whitespace: false,
        offset: 0,
    };
    request.load(objects, index, change, options)
}

/// Notes in a file's header that its lines are generated, and returns whether they are.
pub fn mark_generated(
    objects: &Objects,
    tree: &ObjectId,
    change: &FileChange,
    file: &mut FileDiff,
) -> Result<bool, ReadError> {
    let is_marked = file.added + file.removed > 0 && is_generated(objects, tree, change.path())?;
    if is_marked {
        file.note = Some(match &file.note {
            Some(note) => format!("{note}, generated"),
            None => "generated".to_owned(),
        });
    }
    Ok(is_marked)
}

impl Request {
    fn load(
        &self,
        objects: &Objects,
        index: usize,
        change: &FileChange,
        options: &mut LineOptions,
    ) -> Result<FileDiff, ReadError> {
        let mut file = self.describe(change, index);
        if !change.is_same_content() {
            self.compare(objects, change, options, &mut file)?;
        }
        Ok(file)
    }

    fn read(&self, services: &dyn Services) -> Result<Changes, ReadError> {
        let objects = services.objects();
        let tree = |commit: &ObjectId| {
            Ok::<_, ReadError>(objects.commit(commit)?.map(|commit| commit.tree))
        };
        let old_tree = self.old.as_ref().map(tree).transpose()?.flatten();
        let new_tree = tree(&self.new)?;
        let (changes, is_cut) = diff_trees_with_cut(
            objects,
            old_tree.as_ref(),
            new_tree.as_ref(),
            &DiffOptions::default(),
            services.cancel(),
        )?;
        let mut options = LineOptions {
            most_bytes: MAX_DISPLAYED_DIFF_BYTES,
            whitespace: if self.ignores_whitespace {
                Whitespace::IgnoreAll
            } else {
                Whitespace::Exact
            },
            ..LineOptions::default()
        };
        let (mut highlighter, mut html, mut files) = (Highlighter::new(), html! {}, Vec::new());
        for (index, change) in changes
            .iter()
            .enumerate()
            .skip(self.offset)
            .take(MAX_DIFF_FILES as usize)
        {
            if services.cancel().load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let mut file = self.load(objects, index, change, &mut options)?;
            let is_collapsed = match &new_tree {
                Some(tree) => mark_generated(objects, tree, change, &mut file)?,
                None => false,
            };
            let rendered = RenderedFile::new(&file, self.layout, false, &mut highlighter);
            html.0 += &rendered
                .render(&Annotations {
                    controls: rendered_switch(&self.url, (self.old, self.new), change),
                    is_collapsed,
                    ..Annotations::default()
                })
                .0;
            // The list needs no texts, and all of them together may be large.
            file.body = Body::Notice(String::new());
            files.push(file);
        }
        html.0.shrink_to_fit();
        Ok(Changes {
            total: changes.len(),
            is_cut,
            added: files.iter().map(|file| u64::from(file.added)).sum(),
            removed: files.iter().map(|file| u64::from(file.removed)).sum(),
            list: diff::render_file_list(&files),
            files: html,
        })
    }

    /// Returns the header of a file's diff, without its lines.
    fn describe(&self, change: &FileChange, index: usize) -> FileDiff {
        let path = |side: &Option<Side>| side.as_ref().map(|side| decode_path(&side.path));
        let commit = self
            .old
            .filter(|_| change.after.is_none())
            .unwrap_or(self.new);
        let anchor = format!("diff-{index}");
        let modes = change.before.as_ref().zip(change.after.as_ref());
        let modes = modes.map(|(before, after)| (before.mode.bits(), after.mode.bits()));
        let symbols = |commit: Option<ObjectId>, side: &Option<Side>| {
            let path = path(side).filter(|path| has_symbols(path))?;
            Some(commit_url(&self.url, "symbols", &commit?, &path))
        };
        FileDiff {
            old_path: path(&change.before),
            new_path: path(&change.after),
            note: modes
                .filter(|(old, new)| old != new)
                .map(|(old, new)| format!("mode {old:06o} → {new:06o}")),
            added: 0,
            removed: 0,
            body: Body::Notice("The content is unchanged.".to_owned()),
            links: Links {
                symbols: [
                    symbols(self.old, &change.before),
                    symbols(Some(self.new), &change.after),
                ],
                ..diff_links(
                    &self.url,
                    &commit,
                    &decode_path(change.path()),
                    anchor,
                    self.layout,
                )
            },
        }
    }

    /// Adds the changed lines to `file`, and takes their size from the budget in `options`.
    fn compare(
        &self,
        objects: &Objects,
        change: &FileChange,
        options: &mut LineOptions,
        file: &mut FileDiff,
    ) -> Result<(), ReadError> {
        let texts = read_text(objects, change.before.as_ref())?
            .zip(read_text(objects, change.after.as_ref())?);
        let compared = texts
            .as_ref()
            .map(|(old, new)| diff_text(old.as_bytes(), new.as_bytes(), options));
        let is_image = media_type(file.path())
            .is_some_and(|media| media.starts_with("image/") && !media.ends_with("+xml"));
        let notice = |text: &str| Body::Notice(text.to_owned());
        if let Some(lines) = &compared {
            (file.added, file.removed) = (lines.added, lines.removed);
            options.most_bytes = options.most_bytes.saturating_sub(lines.shown_bytes());
        }
        file.body = match texts.zip(compared.filter(|lines| !lines.is_binary)) {
            _ if is_image => {
                let url = |(commit, path): (ObjectId, &String)| {
                    commit_url(&self.url, "media", &commit, path)
                };
                let new = Some(self.new).zip(file.new_path.as_ref());
                Body::Images(self.old.zip(file.old_path.as_ref()).map(url), new.map(url))
            }
            None => notice("This file is not text, or is too large to compare."),
            Some((_, lines)) if lines.is_long => notice("These changes are too long to be shown."),
            Some(((old, new), lines)) if lines.hunks.is_empty() => notice(match old == new {
                true if new.is_empty() => "This file is empty.",
                true => "Only the encoding changed.",
                false => "Only whitespace changed.",
            }),
            Some(((old, new), lines)) => {
                let hunks = lines.hunks.iter().map(convert_hunk).collect();
                Body::Text(TextDiff { old, new, hunks })
            }
        };
        Ok(())
    }
}

/// Converts a computed hunk to the form that is rendered.
fn convert_hunk(hunk: &git_services::Hunk) -> Hunk {
    let kind = |line: &git_services::HunkLine| match line.kind {
        git_services::LineKind::Context => LineKind::Context,
        git_services::LineKind::Removed => LineKind::Removed,
        git_services::LineKind::Added => LineKind::Added,
    };
    Hunk {
        old: hunk.before.start as usize..hunk.before.end as usize,
        new: hunk.after.start as usize..hunk.after.end as usize,
        // The section may be cut within a character.
        section: hunk
            .section
            .utf8_chunks()
            .map(|chunk| chunk.valid())
            .collect(),
        lines: hunk.lines.iter().map(kind).collect(),
    }
}

/// Returns the links from a file's diff to the whole file and to its hidden lines.
pub fn diff_links(
    repository: &str,
    commit: &ObjectId,
    path: &str,
    anchor: String,
    layout: Layout,
) -> Links {
    let style = if layout == Layout::Split {
        "split"
    } else {
        "unified"
    };
    let context = commit_url(repository, "blob_excerpt", commit, path);
    Links {
        file: commit_url(repository, "src", commit, path) + "?display=source",
        context: Some(format!("{context}?anchor={anchor}&style={style}")),
        anchor,
        symbols: [None, None],
    }
}

/// Renders the changes of a text that is not committed yet. `url` leads to the file.
pub fn render_text_diff(path: &str, url: String, old: String, new: String) -> Markup {
    let lines = diff_text(old.as_bytes(), new.as_bytes(), &LineOptions::default());
    let body = match lines.hunks.iter().map(convert_hunk).collect::<Vec<_>>() {
        _ if old == new => Body::Notice("The content is unchanged.".to_owned()),
        hunks if hunks.is_empty() => Body::Notice("These changes cannot be shown.".to_owned()),
        hunks => Body::Text(TextDiff { old, new, hunks }),
    };
    let links = Links {
        anchor: "diff-0".to_owned(),
        file: url,
        ..Links::default()
    };
    let file = FileDiff {
        old_path: Some(path.to_owned()),
        new_path: Some(path.to_owned()),
        note: None,
        added: lines.added,
        removed: lines.removed,
        body,
        links,
    };
    diff::render_file(&file, Layout::Unified, &mut Highlighter::new())
}
