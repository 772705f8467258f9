//! A pull request's stack, in the header and in the merge box.

use domain::repositories::MergeOption;
use frontend_ui::components::{Button, code_block};
use frontend_ui::error::PageError;
use frontend_ui::form::Field;
use maud::{Markup, html};
use review_merge::{Overview, Stack};

use crate::frame::PullPage;
use crate::merge_box::quote;

/// Renders the links to all pull requests of a stack, the lowest first.
pub(crate) fn links(page: &PullPage, stack: &Stack) -> Markup {
    let all = stack.around(&page.pull);
    html! { @if all.len() > 1 {
        nav.pull-stack aria-label="Stack" {
            span.faint { "Stack" }
            @for it in all {
                a href=(it.path(page.repo())) title=(it.issue.title) aria-current=[(it.number() == page.pull.number()).then_some("page")] { "#" (it.number()) }
            }
        }
    } }
}

/// Renders each pull request of a stack with its state.
pub(crate) async fn rows(page: &PullPage, stack: &Stack) -> Result<Markup, PageError> {
    let all = stack.around(&page.pull);
    if all.len() == 1 {
        return Ok(html! {});
    }
    let overview = Overview::load(&page.merger, page.viewer(), page.repo(), &all).await?;
    Ok(
        html! { ol.list.merge-stack aria-label="Stack" { @for it in &all {
            li.row aria-current=[(it.number() == page.pull.number()).then_some("true")] {
                a.grow.wrap href=(it.path(page.repo())) { "#" (it.number()) " " (it.issue.title) }
                (crate::state::badge(&overview.next_step(it).await?))
            }
        } } },
    )
}

/// Renders "Merge up to here", if there is something below and the viewer may merge that.
pub(crate) async fn merge_form(page: &PullPage, stack: &Stack) -> Result<Markup, PageError> {
    let Some(lowest) = stack
        .below
        .first()
        .filter(|_| page.repo().merge_settings.has(MergeOption::AutoMerge))
    else {
        return Ok(html! {});
    };
    let found = page
        .merger
        .requirements(page.viewer(), page.repo(), lowest)
        .await?;
    let form = stack
        .below
        .iter()
        .chain([&page.pull])
        .fold(page.form("merge_stack"), |form, it| {
            form.hidden("head", it.head())
        });
    let form = form.field(Field::select(
        "name",
        "Merge method",
        found.methods.iter().map(|it| (it.as_str(), it.label())),
    ));
    Ok(html! { @if found.may_merge() {
        div.inside.merge-action { details {
            summary.button { "Merge up to here" }
            (form.markup(html! { p.faint { "Each is merged into " code { (lowest.base_branch) } " as soon as it meets the rules, the lowest first." } })
                .submit(format!("Merge {} pull requests", stack.below.len() + 1)))
        } }
    } })
}

/// Renders the ways to finish a move that has stopped.
pub(crate) fn remedy(page: &PullPage, may_merge: bool) -> Markup {
    let Some((restack, first)) = page
        .pull
        .restack
        .as_ref()
        .filter(|it| it.problem.is_some())
        .and_then(|it| Some((it, it.replaced.first()?)))
    else {
        return html! {};
    };
    let url = format!(
        "{}/{}.git",
        page.visitor().base().as_str(),
        page.repo().full_name()
    );
    let (base, head) = (
        quote(&format!("refs/heads/{}", restack.base)),
        quote(&page.pull.head_branch),
    );
    let commands = format!(
        "git fetch {url} {base} {old}\ngit rebase --onto FETCH_HEAD {old} {head}\ngit push --force-with-lease",
        old = first.old
    );
    html! { div.inside {
        p { "Rebase it with git, or merge the new base into it. It moves when you push." }
        (code_block(&commands))
        @if may_merge && !page.pull.is_from_fork() { (page.form("restack").inline(Button::submit("Rebase it here"))) }
    } }
}
