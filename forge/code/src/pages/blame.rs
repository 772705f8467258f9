use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, LazyLock};

use axum::extract::Path;
use axum::response::Response;
use frontend_code_ui::limits::SMALL_CACHE_BYTES;
use frontend_code_ui::{CodePage, CommitSummary, Location, Subjects, Summaries, commit_url};
use frontend_content::{SizedCache, TreeNode, Weight, decode_path, read_blob, sized_cache};
use frontend_markup::highlight::{Highlighter, Language, line_number};
use frontend_markup::text::decode_lossy;
use frontend_ui::components::{Alert, Avatar, Button, icon, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::icons;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::limits::IGNORE_REVS_BYTES;
use git_services::{
    BlameError, IGNORE_REVS_FILE, IgnoreRevsProblem, IgnoredRevisions, Mode, Services,
    rename_source,
};
use http::StatusCode;
use maud::{Markup, Render, html};

use crate::limits::{MAX_DISPLAYED_FILE_BYTES, MAX_DISPLAYED_LINES};
use crate::pages::toolbar;

/// The query parameter that turns [`IGNORE_REVS_FILE`] off, as in Gitea.
const BYPASS: &str = "bypass-blame-ignore";

/// Blames by commit, path, and whether [`IGNORE_REVS_FILE`] is bypassed.
static BLAMES: LazyLock<SizedCache<(ObjectId, String, bool), Blame>> =
    LazyLock::new(|| sized_cache(SMALL_CACHE_BYTES));

/// A file's highlighted lines, in runs that come from one commit.
struct Blame {
    runs: Vec<Run>,
    /// The number of further lines.
    omitted: usize,
    /// Whether [`IGNORE_REVS_FILE`] lists any commit.
    has_ignored: bool,
    problem: Option<IgnoreRevsProblem>,
}

struct Run {
    commit: Arc<CommitSummary>,
    /// The commit's parent and the file's path in it, if the file existed then.
    previous: Option<(ObjectId, String)>,
    /// The index of the first line.
    start: usize,
    lines: Vec<Markup>,
}

impl Weight for Blame {
    fn weight(&self) -> usize {
        let lines = self.runs.iter().flat_map(|run| &run.lines);
        self.runs.len() * 500 + lines.map(|line| 32 + line.0.capacity()).sum::<usize>()
    }
}

/// `GET /{owner}/{repo}/blame/{kind}/{ref}/{path}`: shows the commit that last changed each line.
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
) -> Result<Response, PageError> {
    let (location, _) = page.follow(&rest).await?;
    let is_bypassed = page.query(BYPASS) == "true";
    let key = (location.tip, location.path.clone(), is_bypassed);
    let load = async {
        let (tip, path, _) = key.clone();
        let read =
            page.view.run(
                move |services| match Blame::read(services, &tip, &path, is_bypassed) {
                    Err(BlameError::Read(error)) => Err(error),
                    blame => Ok(blame),
                },
            );
        read.await?.map(Arc::new).map_err(|error| match error {
            BlameError::NoSuchFile => PageError::not_found(),
            error => PageError::new(
                StatusCode::UNPROCESSABLE_ENTITY,
                format!("The blame cannot be shown: {error}."),
            ),
        })
    };
    let blame = BLAMES.get_or_insert_async(&key, Box::pin(load)).await?;
    let subjects = Subjects::load(&page, blame.runs.iter().map(|run| &*run.commit).collect()).await;
    let title = format!("Blame of {}", location.path);
    let content = html! {
        h1.visually-hidden { (title) }
        div.tools.wide { (toolbar::path_bar(&page, &location, "blame")) div.row.end { (toolbar::go_to_file(&location, "blame")) } }
        (blame.notices(&location, is_bypassed))
        section.card.file-card aria-label="Blame" {
            header {
                div.button-group {
                    (Button::link("Code", location.url_of("src") + "?display=source").small().class("keeps-lines"))
                    (Button::link("Blame", location.url_of("blame")).small().pressed(true))
                }
                div.row.end {
                    (frontend_code_ui::outline_button(&location))
                    (Button::link("Raw", location.url_of("raw")).small())
                    (Button::link("History", location.url_of("commits")).icon(icons::LuHistory).small())
                }
            }
            div.code-view tabindex="0" role="group" aria-label="Source" {
                table.code-lines.blame-lines { @for run in &blame.runs { (run.render(&page, &subjects, is_bypassed)) } }
            }
            @if blame.omitted > 0 { footer.faint { (blame.omitted) " more lines are not shown." } }
        }
    };
    page.render(&title, content).await
}

impl Blame {
    fn read(
        services: &dyn Services,
        tip: &ObjectId,
        path: &str,
        is_bypassed: bool,
    ) -> Result<Self, BlameError> {
        let objects = services.objects();
        let file = TreeNode::find(objects, tip, path)?;
        let file = file.filter(|file| file.mode.is_file() || file.mode == Mode::Link);
        let file = file.ok_or(BlameError::NoSuchFile)?;
        let limit = MAX_DISPLAYED_FILE_BYTES;
        let content = read_blob(objects, &file.id, limit)?.ok_or(BlameError::NotText { limit })?;
        let text = decode_lossy(&content);
        let total = text.lines().count();
        let shown = total.min(MAX_DISPLAYED_LINES);
        let mut ignored = IgnoredRevisions::read(objects, tip)?;
        let has_ignored = !ignored.commits.is_empty();
        if is_bypassed {
            ignored.commits.clear();
        }
        let parts = services.blame(
            tip,
            &file.path,
            Some(0..u32::try_from(shown).unwrap_or(u32::MAX)),
            &ignored.commits,
        )?;
        let lines =
            Highlighter::new().highlight(Language::detect(path, &text), text.lines().take(shown));
        let (mut summaries, mut earlier, mut runs) =
            (Summaries::default(), HashMap::new(), Vec::new());
        for part in parts {
            let commit = summaries.get(objects, &part.commit)?;
            if let Entry::Vacant(entry) = earlier.entry(part.commit) {
                entry.insert(previous_version(services, &commit, &part.path)?);
            }
            let range = part.lines.start as usize..part.lines.end as usize;
            runs.push(Run {
                previous: earlier[&part.commit].clone(),
                commit,
                start: range.start,
                lines: lines
                    .get(range)
                    .unwrap_or_default()
                    .iter()
                    .map(Render::render)
                    .collect(),
            });
        }
        Ok(Self {
            runs,
            omitted: total - shown,
            has_ignored,
            problem: ignored.problem,
        })
    }

    /// Renders whether commits are ignored, and any fault of the file that lists them.
    fn notices(&self, location: &Location, is_bypassed: bool) -> Markup {
        let (list, blame) = (
            location.url("src", IGNORE_REVS_FILE),
            location.url_of("blame"),
        );
        let file = html! { a href=(list) { (IGNORE_REVS_FILE) } };
        html! {
            @if self.has_ignored && is_bypassed {
                (Alert::info(html! { "Showing the commits listed in " (file) " too. " a href=(blame) { "Ignore them" } }))
            } @else if self.has_ignored {
                (Alert::info(html! { "Ignoring the commits listed in " (file) ". " a href={ (blame) "?" (BYPASS) "=true" } { "Show them" } }))
            }
            @match self.problem {
                Some(IgnoreRevsProblem::TooLarge) => {
                    (Alert::warning(html! { (file) " has no effect, because it is larger than " (IGNORE_REVS_BYTES >> 20) " MiB." }))
                }
                Some(IgnoreRevsProblem::InvalidLines { first, count }) => {
                    (Alert::warning(html! {
                        "Skipped " (plural(count as u64, "invalid line", "invalid lines")) " of " (file) ", starting at "
                        a href={ (list) "#L" (first) } { "line " (first) }
                        ". Each line takes one full commit id, and " code { "#" } " starts a comment."
                    }))
                }
                None => {}
            }
        }
    }
}

/// Returns a commit's first parent and the file's path there, which differs after a rename.
fn previous_version(
    services: &dyn Services,
    commit: &CommitSummary,
    path: &[u8],
) -> Result<Option<(ObjectId, String)>, ReadError> {
    let Some(parent) = commit.first_parent else {
        return Ok(None);
    };
    let objects = services.objects();
    let Some((old, new)) = objects.commit(&parent)?.zip(objects.commit(&commit.id)?) else {
        return Ok(None);
    };
    let old_path = match objects.entry_at_path(&old.tree, path)? {
        Some(entry) => Mode::of(entry.mode).is_file().then(|| path.to_vec()),
        None => rename_source(objects, &old.tree, &new.tree, path, services.cancel())?
            .map(|source| source.path),
    };
    Ok(old_path.map(|path| (parent, decode_path(&path))))
}

impl Run {
    fn render(&self, page: &CodePage, subjects: &Subjects, is_bypassed: bool) -> Markup {
        const LABEL: &str = "Blame before this change";
        let commit = &self.commit;
        html! {
            tbody {
                @for (index, line) in self.lines.iter().enumerate() {
                    @let number = self.start + index + 1;
                    tr id={ "L" (number) } {
                        td.blame-commit {
                            @if index == 0 {
                                div {
                                    (relative_seconds(&page.visitor, commit.time))
                                    span title=(commit.author.name) { (Avatar::named(&commit.author.name)) }
                                    span.truncate { (subjects.link(page, commit)) }
                                    @if let Some((parent, path)) = &self.previous {
                                        a.end href={ (commit_url(&page.url, "blame", parent, path)) @if is_bypassed { "?" (BYPASS) "=true" } } title=(LABEL) aria-label=(LABEL) {
                                            (icon(icons::LuLayers))
                                        }
                                    }
                                }
                            }
                        }
                        (line_number(number))
                        td { (line) }
                    }
                }
            }
        }
    }
}
