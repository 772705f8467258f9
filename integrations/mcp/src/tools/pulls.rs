//! Pull requests and reviews.

use super::Kind::{Choice, Flag, Number, Objects, Text};
use super::{NUMBER, Output, Parameter, STATE, Tool, optional, required};

const LINE_COMMENT: &[Parameter] = &[
    required("path", Text, "A changed file"),
    required("body", Text, "The comment, in Markdown"),
    optional(
        "new_position",
        Number(u32::MAX as u64),
        "The line's number in the new file",
    ),
    optional(
        "old_position",
        Number(u32::MAX as u64),
        "For a removed line, its number in the old file",
    ),
];

const COMMENT_ID: Parameter = required(
    "comment_id",
    super::ANY_NUMBER,
    "The id from list_review_comments",
);

pub(super) const TOOLS: &[Tool] = &[
    Tool {
        name: "list_pull_requests",
        description: "Lists the pull requests of a repository.",
        route: "GET /repos/{owner}/{repo}/pulls",
        parameters: &[
            STATE,
            optional("base_branch", Text, "Only those into this branch"),
        ],
        output: Output::Page(
            "number title state draft merged user.login head.ref base.ref updated_at",
        ),
    },
    Tool {
        name: "get_pull_request",
        description: "Reads a pull request with its description, branches and size.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}",
        parameters: &[NUMBER],
        output: Output::Object(
            "number title state draft merged mergeable conflicted_files body user.login head.label+ref+sha \
             base.ref+sha labels.name requested_reviewers.login commits additions deletions changed_files html_url",
        ),
    },
    Tool {
        name: "list_pull_request_files",
        description: "Lists the files that a pull request changes.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}/files",
        parameters: &[NUMBER],
        output: Output::Page("filename previous_filename status additions deletions"),
    },
    Tool {
        name: "get_pull_request_diff",
        description: "Reads lines of a pull request's unified diff.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}.diff",
        parameters: &[NUMBER],
        output: Output::Diff,
    },
    Tool {
        name: "create_pull_request",
        description: "Opens a pull request from a branch that has been pushed.",
        route: "POST /repos/{owner}/{repo}/pulls",
        parameters: &[
            required("title", Text, "The title"),
            required(
                "head",
                Text,
                "The branch with the changes, or `owner:branch` in a fork",
            ),
            required("base", Text, "The branch to merge into"),
            optional("body", Text, "The description, in Markdown"),
            optional("draft", Flag, "Whether it is a draft"),
        ],
        output: Output::Object("number title state draft html_url"),
    },
    Tool {
        name: "list_reviews",
        description: "Lists the reviews of a pull request.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}/reviews",
        parameters: &[NUMBER],
        output: Output::Page(
            "id user.login state body stale dismissed comments_count submitted_at",
        ),
    },
    Tool {
        name: "list_review_comments",
        description: "Lists the comments on the lines of a pull request.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}/comments",
        parameters: &[NUMBER],
        output: Output::Page(
            "id user.login path line side body outdated resolver.login in_reply_to_id",
        ),
    },
    Tool {
        name: "create_review",
        description: "Submits a review of a pull request, with optional comments on lines.",
        route: "POST /repos/{owner}/{repo}/pulls/{number}/reviews",
        parameters: &[
            NUMBER,
            required(
                "event",
                Choice(&["COMMENT", "APPROVED", "REQUEST_CHANGES"]),
                "The verdict",
            ),
            optional("body", Text, "The summary, in Markdown"),
            optional(
                "commit_id",
                Text,
                "The head commit that you reviewed. Default: the current one",
            ),
            optional("comments", Objects(LINE_COMMENT), "Comments on lines"),
        ],
        output: Output::Object("id state comments_count html_url"),
    },
    Tool {
        name: "reply_to_review_comment",
        description: "Replies in the thread of a comment on a line.",
        route: "POST /repos/{owner}/{repo}/pulls/{number}/comments/{comment_id}/replies",
        parameters: &[
            NUMBER,
            COMMENT_ID,
            required("body", Text, "The reply, in Markdown"),
        ],
        output: Output::Object("id html_url"),
    },
    Tool {
        name: "resolve_review_thread",
        description: "Resolves the thread of a comment on a line.",
        route: "POST /repos/{owner}/{repo}/pulls/comments/{comment_id}/resolve",
        parameters: &[COMMENT_ID],
        output: Output::Done,
    },
    Tool {
        name: "get_review_findings",
        description: "Gets the automated review of a pull request, with the open findings of all scanners and of the model.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}/ai-review",
        parameters: &[NUMBER, super::PAGE, super::LIMIT],
        output: Output::Object(
            "status summary total_count findings.severity+file+line+message+description+suggestion+advice not_checked.path+reason",
        ),
    },
    Tool {
        name: "get_merge_requirements",
        description: "Gets the next step of a pull request: whether it is ready, and whose turn it is.",
        route: "GET /repos/{owner}/{repo}/pulls/{number}/merge/requirements",
        parameters: &[NUMBER],
        output: Output::Object("next_step"),
    },
];
