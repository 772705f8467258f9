//! The badge of a workflow.

use ci_engine::{Conclusion, Result, WorkflowId};
use ci_runs::comparable;
use frontend_core::request::file_response;
use frontend_ui::visitor::Visitor;
use http::HeaderMap;
use maud::{Markup, html};
use platform_db::{SqlBuilder, sql};

use super::{Reply, fingerprint};
use crate::context::Context;

/// The longest name on a badge.
const NAME_CHARS: usize = 60;

/// `GET /{owner}/{repo}/actions/workflows/{file}/badge.svg`
pub(super) async fn show(visitor: Visitor, context: Context, headers: HeaderMap) -> Reply {
    let name: String = context.parameter("file").unwrap_or_default();
    let workflow = context.workflow(&name).await?;
    let [branch, event] =
        ["branch", "event"].map(|name| visitor.query(name).filter(|it| !it.is_empty()));
    let latest = |branch| latest(&context, workflow.id, branch, event.as_deref());
    let conclusion = match branch {
        Some(branch) => latest(Some(branch)).await?,
        None => {
            let record = context
                .engine
                .state
                .forge
                .repositories
                .record(&context.repo)
                .await?;
            match latest(record.head.as_branch().map(str::to_owned)).await? {
                None => latest(None).await?,
                conclusion => conclusion,
            }
        }
    };
    let (status, colour) = match conclusion {
        Some(Conclusion::Success) => ("passing", "#1f883d"),
        Some(_) => ("failing", "#cf222e"),
        None => ("no status", "#6e7781"),
    };
    let name = String::from_iter(workflow.name.chars().take(NAME_CHARS));
    let image = draw(&name, status, colour).into_string();
    Ok(file_response(
        &headers,
        &fingerprint(&image),
        "image/svg+xml",
        image.into_bytes(),
    ))
}

/// Returns the conclusion of the newest run that passed or failed. A pull request's branch can have any
/// name, so its runs count only if their event is requested, and those of forks never.
async fn latest(
    context: &Context,
    workflow: WorkflowId,
    branch: Option<String>,
    event: Option<&str>,
) -> Result<Option<Conclusion>> {
    let select = "SELECT conclusion FROM ci_runs WHERE workflow_id = $1 \
                  AND status = 'completed' AND conclusion IN ('success', 'failure')";
    let mut query = SqlBuilder::new(sql!(select, workflow));
    // All runs of a mirror may be restricted like a fork's.
    query.push(match context.repo.mirror {
        Some(_) => sql!("AND pull_number IS NULL"),
        None => sql!("AND is_fork = 0"),
    });
    query.push(match event {
        Some(event) => sql!("AND event = $1", comparable(event)),
        None => sql!("AND pull_number IS NULL"),
    });
    if let Some(branch) = branch {
        query.push(sql!("AND head_branch = $1", comparable(&branch)));
    }
    let query = query.push(sql!("ORDER BY number DESC LIMIT 1")).build();
    Ok(context.engine.db.fetch_optional(query).await?)
}

/// Estimates the width of text in Verdana at 11 pixels. The image stretches the text to fit.
fn text_width(text: &str) -> u32 {
    let width = |c| match c {
        ' ' | '.' | '/' | '-' | 'f' | 'i' | 'j' | 'l' | 'r' | 't' | 'I' => 4,
        'm' | 'w' | 'M' | 'W' | '\u{2e80}'.. => 11,
        'A'..='Z' => 8,
        _ => 7,
    };
    text.chars().map(width).sum()
}

fn draw(name: &str, status: &str, colour: &str) -> Markup {
    let (left, right) = (text_width(name) + 12, text_width(status) + 12);
    html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(left + right) height="20" role="img" {
            title { (name) ": " (status) }
            rect width=(left + right) height="20" rx="3" fill="#444d56" {}
            path d={ "M" (left) " 0h" (right - 3) "q3 0 3 3v14q0 3-3 3H" (left) "z" } fill=(colour) {}
            g fill="#fff" font-family="Verdana,DejaVu Sans,sans-serif" font-size="11" {
                text x="6" y="14" textLength=(left - 12) { (name) }
                text x=(left + 6) y="14" textLength=(right - 12) { (status) }
            }
        }
    }
}
