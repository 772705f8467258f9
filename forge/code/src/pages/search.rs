//! Searches the files of a revision.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_code_ui::{CodePage, Location};
use frontend_content::{TreeNode, decode_path};
use frontend_markup::highlight::{Highlighter, Language};
use frontend_markup::text::decode_lossy;
use frontend_repositories::limits::{MAX_SEARCH_MATCHES, SEARCH_TIMEOUT};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::Field;
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use git_services::{Found, FoundLine, SearchError, SearchOptions, Services as _};
use http::StatusCode;
use maud::{Markup, html};

use crate::pages::toolbar;

/// `GET /{owner}/{repo}/search`: searches the default branch.
pub(super) async fn default_branch(page: CodePage) -> Result<Response, PageError> {
    respond(&page, "HEAD").await
}

/// `GET /{owner}/{repo}/search/{kind}/{ref}/{path}`: shows the lines that contain `q`.
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
) -> Result<Response, PageError> {
    respond(&page, &rest).await
}

async fn respond(page: &CodePage, rest: &str) -> Result<Response, PageError> {
    let location = page.locate(rest).await?;
    let options = SearchOptions {
        pattern: page.query("q"),
        is_regex: page.query("regex") == "true",
        ignore_case: page.query("case") != "true",
        path: location.path.clone().into_bytes(),
        limit: MAX_SEARCH_MATCHES,
    };
    let (status, results) = match options.pattern.is_empty() {
        true => {
            let hint = "Find text in the files of this revision.";
            (
                StatusCode::OK,
                html! { (EmptyState::new(icons::LuSearch, "Search the code", hint)) },
            )
        }
        false => search(page, location.clone(), options.clone()).await?,
    };
    let content = html! {
        (heading(page, &options))
        div.tools { (toolbar::path_bar(page, &location, "search")) }
        form.tools.code-search method="get" action=(location.url_of("search")) role="search" aria-label="Code" {
            div.search-box.grow {
                (icon(icons::LuSearch))
                input type="search" name="q" value=(options.pattern) placeholder="Find in files" aria-label="Find in files" autofocus;
            }
            (Field::checkbox("case", "Match case", !options.ignore_case))
            (Field::checkbox("regex", "Regular expression", options.is_regex))
            (Button::submit("Search").primary())
        }
        (results)
    };
    Ok((status, page.render("Search", content).await?).into_response())
}

/// Returns the title, with a link to the same search in the site's search if that is mounted.
fn heading(page: &CodePage, options: &SearchOptions) -> Heading {
    let heading = Heading::page("Search the code");
    if !page.visitor.has_link("/search") {
        return heading;
    }
    let text = match options.pattern.as_str() {
        "" => String::new(),
        pattern if options.is_regex => {
            format!("/{}/", pattern.replace("\\/", "/").replace('/', "\\/"))
        }
        word if word.chars().all(|c| c.is_alphanumeric() || c == '_') => word.to_owned(),
        phrase => format!("\"{}\"", phrase.replace('\\', "\\\\").replace('"', "\\\"")),
    };
    let (text, scope) = (encode_query(&text), encode_query(&page.repo.full_name()));
    let href = format!("/search?q={text}&scope={scope}");
    heading.action(Button::link("Search symbols, issues and more", href))
}

async fn search(
    page: &CodePage,
    location: Location,
    options: SearchOptions,
) -> Result<(StatusCode, Markup), PageError> {
    let work = page.view.run_with_timeout(SEARCH_TIMEOUT, move |services| {
        let Some(root) = TreeNode::root(services.objects, &location.tip)? else {
            return Ok(None);
        };
        Ok(Some(match services.search(&root.id, &options) {
            Ok(found) => (StatusCode::OK, results(&location, &options, &found)),
            Err(SearchError::Read(error)) => return Err(error),
            Err(SearchError::Pattern(error)) => {
                let message = html! { "the pattern is not valid:" pre.wrap { (error) } };
                (
                    StatusCode::UNPROCESSABLE_ENTITY,
                    html! { (Alert::error(message)) },
                )
            }
        }))
    });
    work.await?.ok_or_else(PageError::not_found)
}

fn results(location: &Location, options: &SearchOptions, found: &Found) -> Markup {
    let files: Vec<_> = found
        .lines
        .chunk_by(|one, next| one.path == next.path)
        .collect();
    let mut highlighter = Highlighter::new();
    html! {
        @if found.is_cut { (Alert::info("There are more matches than are shown. Search for something longer.")) }
        @if files.is_empty() {
            (EmptyState::new(icons::LuSearch, "Nothing was found", "Binary and very large files are not searched."))
        } @else {
            p.faint { (plural(found.lines.len() as u64, "line", "lines")) " in " (plural(files.len() as u64, "file", "files")) }
        }
        @for lines in files { (file(location, options, lines, &mut highlighter)) }
    }
}

fn file(
    location: &Location,
    options: &SearchOptions,
    lines: &[FoundLine],
    highlighter: &mut Highlighter,
) -> Markup {
    let path = decode_path(lines.first().map_or(&[][..], |line| &line.path));
    let (url, language) = (location.url("src", &path), Language::detect(&path, ""));
    let fold = |text: &str| {
        if options.ignore_case {
            text.to_ascii_lowercase()
        } else {
            text.to_owned()
        }
    };
    let pattern = fold(&options.pattern);
    let mut render = |bytes: &[u8]| {
        let text = decode_lossy(bytes.trim_ascii_end());
        let mut lines = highlighter.highlight(language, [&*text]);
        if !options.is_regex
            && let Some(line) = lines.first_mut()
        {
            line.mark(
                fold(&text)
                    .match_indices(&pattern)
                    .map(|(start, _)| start..start + pattern.len())
                    .collect(),
            );
        }
        html! { @for line in &lines { (line) } }
    };
    html! {
        div.card.file-card {
            header { a.mono.wrap href=(url) { (path) } }
            div.code-view {
                table.code-lines {
                    @for line in lines {
                        tr {
                            td.line-number { a href={ (url) "?display=source#L" (line.line) } { (line.line) } }
                            td { (render(&line.text)) }
                        }
                    }
                }
            }
        }
    }
}
