use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, LazyLock};

use axum::extract::Path;
use axum::response::Response;
use frontend_code_ui::limits::SMALL_CACHE_BYTES;
use frontend_code_ui::{CodePage, CommitSummary, Subjects, Summaries, commit_url};
use frontend_content::{SizedCache, TreeNode, Weight, decode_path, read_blob, sized_cache};
use frontend_markup::highlight::{Highlighter, Language, line_number};
use frontend_markup::text::decode_lossy;
use frontend_ui::components::{Avatar, Button, icon, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{BlameError, Mode, Services};
use http::StatusCode;
use maud::{Markup, Render, html};

use crate::limits::{MAX_DISPLAYED_FILE_BYTES, MAX_DISPLAYED_LINES};
use crate::pages::toolbar;

static BLAMES: LazyLock<SizedCache<(ObjectId, String), Blame>> =
    LazyLock::new(|| sized_cache(SMALL_CACHE_BYTES));

/// A file's highlighted lines, in runs that come from one commit.
struct Blame {
    runs: Vec<Run>,
    /// The number of further lines.
    omitted: usize,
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
    let key = (location.tip, location.path.clone());
    let load = async {
        let (tip, path) = key.clone();
        let read = page
            .view
            .run(move |services| match Blame::read(services, &tip, &path) {
                Err(BlameError::Read(error)) => Err(error),
                blame => Ok(blame),
            });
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
                table.code-lines.blame-lines { @for run in &blame.runs { (run.render(&page, &subjects)) } }
            }
            @if blame.omitted > 0 { footer.faint { (blame.omitted) " more lines are not shown." } }
        }
    };
    page.render(&title, content).await
}

impl Blame {
    fn read(services: &dyn Services, tip: &ObjectId, path: &str) -> Result<Self, BlameError> {
        let objects = services.objects();
        let file = TreeNode::find(objects, tip, path)?;
        let file = file.filter(|file| file.mode.is_file() || file.mode == Mode::Link);
        let file = file.ok_or(BlameError::NoSuchFile)?;
        let limit = MAX_DISPLAYED_FILE_BYTES;
        let content = read_blob(objects, &file.id, limit)?.ok_or(BlameError::NotText { limit })?;
        let text = decode_lossy(&content);
        let total = text.lines().count();
        let shown = total.min(MAX_DISPLAYED_LINES);
        let parts = services.blame(
            tip,
            &file.path,
            Some(0..u32::try_from(shown).unwrap_or(u32::MAX)),
        )?;
        let lines =
            Highlighter::new().highlight(Language::detect(path, &text), text.lines().take(shown));
        let (mut summaries, mut earlier, mut runs) =
            (Summaries::default(), HashMap::new(), Vec::new());
        for part in parts {
            let commit = summaries.get(objects, &part.commit)?;
            if let Entry::Vacant(entry) = earlier.entry(part.commit) {
                entry.insert(previous_version(
                    services,
                    &commit,
                    decode_path(&part.path),
                )?);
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
        let omitted = total - shown;
        Ok(Self { runs, omitted })
    }
}

fn previous_version(
    services: &dyn Services,
    commit: &CommitSummary,
    path: String,
) -> Result<Option<(ObjectId, String)>, ReadError> {
    let Some(parent) = commit.first_parent else {
        return Ok(None);
    };
    let file = TreeNode::find(services.objects(), &parent, &path)?;
    Ok(file
        .filter(|file| file.mode.is_file())
        .map(|_| (parent, path)))
}

impl Run {
    fn render(&self, page: &CodePage, subjects: &Subjects) -> Markup {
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
                                        a.end href=(commit_url(&page.url, "blame", parent, path)) title=(LABEL) aria-label=(LABEL) {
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
