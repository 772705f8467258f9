//! Describes payloads in Gitea's dialect as messages.

use serde_json::Value;

use super::{Line, Message, Span};
use crate::limits::{CHAT_COMMITS, CHAT_FINDINGS};
use crate::payload::EventType;

/// The sender's action, and further lines.
type Description = (Line, Vec<Line>);

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn short(commit: &Value) -> &str {
    text(commit).get(..7).unwrap_or_default()
}

/// Returns words followed by a link to an object's page.
fn about(words: impl Into<String>, object: &Value, label: impl Into<String>) -> Line {
    vec![Span::plain(words), Span::link(&object["html_url"], label)]
}

fn quote(text: &str) -> Vec<Line> {
    Vec::from_iter((!text.is_empty()).then(|| vec![Span::plain(text)]))
}

pub(super) fn describe(event: EventType, body: &Value) -> Message {
    let (repository, sender) = (&body["repository"], &body["sender"]);
    let (sentence, details) = match event {
        EventType::Push => describe_push(body),
        EventType::SecurityFindings => describe_findings(body),
        EventType::Status => describe_status(body),
        EventType::WorkflowRun | EventType::WorkflowJob => describe_ci(event, body),
        _ => match sentence(event, body) {
            Some(sentence) => (sentence, Vec::new()),
            None => describe_issue(event, body),
        },
    };
    let result = match event {
        EventType::Status => &body["state"],
        _ => &body[event.as_str()]["conclusion"],
    };
    let name = repository["full_name"].as_str();
    Message {
        repository: name.map(|name| Span::link(&repository["html_url"], name)),
        sender: match event {
            EventType::SecurityFindings => Span::plain("A scan"),
            EventType::WorkflowRun => Span::plain("The workflow"),
            EventType::WorkflowJob => Span::plain("The job"),
            _ => Span::link(&sender["html_url"], text(&sender["login"])),
        },
        sentence,
        details,
        is_success: match text(result) {
            "success" => Some(true),
            "failure" | "error" => Some(false),
            _ => None,
        },
    }
}

/// Describes the events that need no further lines.
fn sentence(event: EventType, body: &Value) -> Option<Line> {
    let field = |name: &str| text(&body[name]);
    let action = field("action").replace('_', " ");
    let words = match event {
        EventType::Ping => "tested this webhook".to_owned(),
        EventType::Create => format!("created the {} {}", field("ref_type"), field("ref")),
        EventType::Delete => format!("deleted the {} {}", field("ref_type"), field("ref")),
        EventType::Repository => format!("{action} the repository"),
        EventType::Wiki => format!("{action} the wiki page {}", field("page")),
        EventType::MergeGroup => {
            let branch = text(&body["merge_group"]["head_ref"]);
            format!("has a merge group {branch}: {action}")
        }
        EventType::Fork => {
            let fork = &body["forkee"];
            return Some(about("created the fork ", fork, text(&fork["full_name"])));
        }
        EventType::Release => {
            let (words, release) = (format!("{action} the release "), &body["release"]);
            return Some(about(words, release, text(&release["tag_name"])));
        }
        EventType::Package => {
            let package = &body["package"];
            let name = format!("{} {}", text(&package["name"]), text(&package["version"]));
            let verb = action.replace("created", "published");
            return Some(about(format!("{verb} the package "), package, name));
        }
        _ => return None,
    };
    Some(vec![Span::plain(words)])
}

fn describe_status(body: &Value) -> Description {
    let sentence = vec![
        Span::plain(format!("reported {} for ", text(&body["state"]))),
        Span::link(&body["target_url"], text(&body["context"])),
        Span::plain(" on "),
        Span::link(&body["commit"]["url"], short(&body["sha"])),
    ];
    (sentence, quote(text(&body["description"])))
}

fn describe_ci(event: EventType, body: &Value) -> Description {
    let it = &body[event.as_str()];
    let verb = match text(&it["conclusion"]) {
        "success" => "succeeded",
        "failure" => "failed",
        "cancelled" => "was cancelled",
        _ => "was skipped",
    };
    let name = match it["workflow_name"].as_str() {
        Some(workflow) => format!("{workflow} / {}", text(&it["name"])),
        None => format!("{} #{}", text(&it["name"]), it["run_number"]),
    };
    let place = it["head_branch"].as_str().filter(|it| !it.is_empty());
    let place = place.unwrap_or(short(&it["head_sha"]));
    let sentence = vec![
        Span::link(&it["html_url"], name),
        Span::plain(format!(" {verb} on {place}")),
    ];
    (sentence, quote(text(&it["display_title"])))
}

fn describe_push(body: &Value) -> Description {
    let name = text(&body["ref"]).splitn(3, '/').last().unwrap_or_default();
    let mut sentence = vec![Span::plain("pushed ")];
    if let Some(count @ 1..) = body["total_commits"].as_u64() {
        let label = format!("{count} commit{}", if count == 1 { "" } else { "s" });
        sentence.extend([Span::link(&body["compare_url"], label), Span::plain(" to ")]);
    }
    sentence.push(Span::plain(name));
    let commits = body["commits"].as_array().into_iter().flatten();
    let lines = commits.take(CHAT_COMMITS).map(|it| {
        let subject = text(&it["message"]).lines().next().unwrap_or_default();
        vec![
            Span::link(&it["url"], short(&it["id"])),
            Span::plain(format!(" {subject}")),
            Span::plain(format!(" ({})", text(&it["author"]["name"]))),
        ]
    });
    (sentence, lines.collect())
}

fn describe_findings(body: &Value) -> Description {
    let label = match body["total_count"].as_u64().unwrap_or_default() {
        1 => "1 new security finding".to_owned(),
        count => format!("{count} new security findings"),
    };
    let findings = body["findings"].as_array().into_iter().flatten();
    let lines = findings.take(CHAT_FINDINGS).map(|it| {
        let severity = format!("{}: ", text(&it["severity"]));
        about(severity, it, text(&it["title"]))
    });
    (about("reported ", body, label), lines.collect())
}

fn describe_issue(event: EventType, body: &Value) -> Description {
    let (noun, issue) = match &body["pull_request"] {
        Value::Null => ("issue", &body["issue"]),
        pull => ("pull request", pull),
    };
    let action = text(&body["action"]);
    let verb = match (event, action) {
        (EventType::PullRequestReviewApproved, _) => "approved",
        (EventType::PullRequestReviewRejected, _) => "requested changes in",
        (_, "created") => "commented on",
        (_, "edited") if body["comment"].is_object() => "edited a comment on",
        (_, "deleted") if body["comment"].is_object() => "deleted a comment on",
        (_, "closed") if issue["merged"] == true => "merged",
        (_, "assigned" | "unassigned") => "changed the assignees of",
        (_, "label_updated" | "label_cleared") => "changed the labels of",
        (_, "milestoned" | "demilestoned") => "changed the milestone of",
        (_, "synchronized") => "pushed to",
        (_, "review_requested") => "requested a review of",
        (_, "review_request_removed") => "removed a review request from",
        _ => action,
    };
    let details = match action {
        "opened" => text(&issue["body"]),
        "created" => text(&body["comment"]["body"]),
        _ => text(&body["review"]["content"]),
    };
    let title = format!("#{} {}", issue["number"], text(&issue["title"]));
    (
        about(format!("{verb} {noun} "), issue, title),
        quote(details),
    )
}
