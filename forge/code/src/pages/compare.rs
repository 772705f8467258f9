//! Compares two revisions of a repository.

use axum::extract::{Path, RawQuery};
use axum::response::{IntoResponse, Response};
use frontend_code_ui::{CodePage, patch_response, render_comparison};
use frontend_content::{CommitPatch, Expected, PatchFormat, Revision, RevisionError};
use frontend_core::request::encode_path;
use frontend_ui::components::{Button, EmptyState, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use git_id::ObjectId;
use git_services::Services;
use http::StatusCode;
use maud::{Markup, Render, html};

use crate::limits::MAX_SUGGESTED_REFS;
use crate::pages::toolbar::{BRANCHES, TAGS, ref_names};

/// Returns the address of the comparison of `head` with `base`.
pub(super) fn compare_url(page: &CodePage, base: &str, head: &str) -> String {
    format!(
        "{}/compare/{}...{}",
        page.url,
        encode_path(base),
        encode_path(head)
    )
}

/// `GET /{owner}/{repo}/compare`: shows the picker, or redirects to what was picked.
pub(super) async fn pick(page: CodePage) -> Result<Response, PageError> {
    let (base, head) = (page.query("base"), page.query("head"));
    if !head.is_empty() {
        return Ok(redirect(compare_url(&page, &base, &head)).into_response());
    }
    let hint = "Choose two branches, tags or commits to see what changed between them.";
    let content = EmptyState::new(icons::LuGitCompareArrows, "Nothing to compare yet", hint);
    respond(
        &page,
        page.default_branch(),
        "",
        &Errors::new(),
        content.render(),
    )
    .await
}

/// `GET /{owner}/{repo}/compare/{base}...{head}`: shows what `head` changed since their common
/// ancestor. With two dots it compares the trees directly; with `.diff` or `.patch` it returns text.
pub(super) async fn show(
    Path((_, _, range)): Path<(String, String, String)>,
    RawQuery(query): RawQuery,
    page: CodePage,
) -> Result<Response, PageError> {
    let range = range.trim_end_matches('/');
    let (format, range) = split_format(&page, range).await;
    let is_direct = !range.contains("...") && range.contains("..");
    let (base, head) = range
        .split_once(if is_direct { ".." } else { "..." })
        .unwrap_or(("", range));
    let [base, head] = [base, head].map(|name| {
        if name.is_empty() {
            page.default_branch()
        } else {
            name
        }
    });
    if let Some(url) = pull_request_url(&page, base, head).filter(|_| format.is_none()) {
        return Ok(redirect(url).into_response());
    }
    let mut errors = Errors::new().with_status(StatusCode::NOT_FOUND);
    let from = resolve(&page, "base", base, &mut errors).await?;
    let to = resolve(&page, "head", head, &mut errors).await?;
    let Some((from, to)) = from.zip(to) else {
        return respond(&page, base, head, &errors, html! {}).await;
    };
    let comparison = page
        .view
        .run(move |services| services.compare(&from, &to))
        .await?;
    let start = comparison.base.filter(|_| !is_direct).unwrap_or(from);
    match format.map(|format| format.with_query(query.as_deref())) {
        Some(PatchFormat::Mail) => return patches(&page, comparison.ahead).await,
        Some(format) => return page.diff_text(start, to, format).await,
        None => {}
    }
    let content = match start == to {
        true => {
            let text = html! { code { (base) } " has all commits of " code { (head) } "." };
            let empty = EmptyState::new(
                icons::LuGitCompareArrows,
                "There is nothing to compare",
                text,
            );
            empty
                .action(Button::link("Swap the two", compare_url(&page, head, base)))
                .render()
        }
        false => {
            let is_mergeable = comparison.base.is_some() && !comparison.ahead.is_empty();
            let button = page
                .pull_request_button(base, head)
                .filter(|_| is_mergeable);
            let changes = render_comparison(&page, comparison, start, to).await?;
            html! { @if let Some(button) = button { p { (button.primary()) } } (changes) }
        }
    };
    respond(&page, base, head, &errors, content).await
}

/// Returns the form for a pull request if the address asks for it as on GitHub, or names a fork.
fn pull_request_url(page: &CodePage, base: &str, head: &str) -> Option<String> {
    let is_requested = ["expand", "quick_pull"]
        .iter()
        .any(|name| page.query(name) == "1");
    if !(head.contains(':') || is_requested && page.pull_request_button(base, head).is_some()) {
        return None;
    }
    // GitHub writes a fork as `owner:repository:branch`.
    let head = match head.rsplit_once(':') {
        Some((fork, branch)) => format!("{}:{branch}", fork.replace(':', "/")),
        None => head.to_owned(),
    };
    let (base, head) = (encode_path(base), encode_path(&head));
    let mut url = format!("{}/pulls/new?base={base}&head={head}", page.url);
    for name in ["title", "body", "template"] {
        if let Some(value) = page.visitor.query(name) {
            url += &format!("&{name}={}", encode_path(&value));
        }
    }
    Some(url)
}

/// Resolves one side. A name that leads nowhere becomes an error of its field.
async fn resolve(
    page: &CodePage,
    field: &str,
    name: &str,
    errors: &mut Errors,
) -> Result<Option<ObjectId>, PageError> {
    match Revision::resolve_branch_first(&page.view, name, Expected::Commit).await {
        Ok(revision) => return Ok(Some(revision.tip)),
        Err(RevisionError::View(error)) => return Err(error.into()),
        Err(error) => errors.add(field, error.to_string()),
    }
    Ok(None)
}

async fn respond(
    page: &CodePage,
    base: &str,
    head: &str,
    errors: &Errors,
    result: Markup,
) -> Result<Response, PageError> {
    let field = |name: &str, label: &str, value: &str| {
        let branches = ref_names(page, BRANCHES, "").take(MAX_SUGGESTED_REFS);
        let tags = ref_names(page, TAGS, "").rev().take(MAX_SUGGESTED_REFS);
        let field = Field::text(name, label)
            .value(value)
            .placeholder("Branch, tag or commit");
        field
            .suggestions(branches.chain(tags))
            .autocomplete("off")
            .required()
            .errors(errors)
    };
    let content = html! {
        (Heading::page("Compare changes"))
        form.compare-picker method="get" action={ (page.url) "/compare" } {
            (field("base", "Base", base))
            (field("head", "Compare", head))
            (Button::submit("Compare").primary())
        }
        (result)
    };
    let title = if head.is_empty() {
        "Compare".to_owned()
    } else {
        format!("Comparing {base}...{head}")
    };
    Ok((errors.status(), page.render(&title, content).await?).into_response())
}

/// Responds with commits as `git format-patch` prints them.
async fn patches(page: &CodePage, commits: Vec<ObjectId>) -> Result<Response, PageError> {
    let read = page
        .view
        .run(move |services| CommitPatch::series(services, &commits));
    patch_response(read.await?.map_or(CommitPatch::TooLarge, CommitPatch::Text))
}

/// Splits `.diff` or `.patch` off a range. The latter may also end the name of its head.
async fn split_format<'a>(page: &CodePage, range: &'a str) -> (Option<PatchFormat>, &'a str) {
    let Some((format, rest)) = PatchFormat::split_suffix(range) else {
        return (None, range);
    };
    let head = range.rsplit("..").next().unwrap_or(range);
    if format == PatchFormat::Mail
        && Revision::resolve(&page.view, head, Expected::Commit)
            .await
            .is_ok()
    {
        return (None, range);
    }
    (Some(format), rest)
}
