//! The sample's issues, pull request, review and board.

use http::{Method, StatusCode};
use serde_json::{Map, Value, json};

use super::code::BRANCH;
use super::{DEVELOPER, MAINTAINER, REVIEWER, route};
use crate::commands::demo::client::Client;

/// The name, colour and description of each label.
const LABELS: [(&str, &str, &str); 4] = [
    ("bug", "#d73a4a", "Something does not work"),
    ("documentation", "#0075ca", "The README or the help"),
    ("enhancement", "#a2eeef", "A new feature"),
    ("good first issue", "#7057ff", "A good place to start"),
];

/// Stands for the administrator who runs the demo, so that their dashboard has work on it.
const CALLER: &str = "@me";

struct Issue {
    author: &'static str,
    title: &'static str,
    body: &'static str,
    labels: &'static [&'static str],
    assignee: Option<&'static str>,
    /// The column on the board. An issue in `Done` is closed.
    column: &'static str,
    priority: &'static str,
}

/// The issues 1 to 5. The texts and the README refer to them, and to the pull request 6, by number.
const ISSUES: [Issue; 5] = [
    Issue {
        author: MAINTAINER,
        title: "Test every change",
        body: "- [x] Write `test.sh`\n- [x] Run it on each push and pull request",
        labels: &["enhancement"],
        assignee: Some(DEVELOPER),
        column: "Done",
        priority: "High",
    },
    Issue {
        author: MAINTAINER,
        title: "Limit the length of a slug",
        body: "Long titles give unwieldy addresses. An option could shorten them:\n\n\
               ```console\n$ sh slugify.sh --max-length 5 'Hello, World!'\nhello\n```",
        labels: &["enhancement"],
        assignee: Some(DEVELOPER),
        column: "In progress",
        priority: "High",
    },
    Issue {
        author: REVIEWER,
        title: "Letters with accents are dropped",
        body: "| title | slug | expected |\n|---|---|---|\n\
               | Café menu | `caf-menu` | `cafe-menu` |\n\
               | Crème brûlée | `cr-me-br-l-e` | `creme-brulee` |",
        labels: &["bug"],
        assignee: None,
        column: "Todo",
        priority: "Medium",
    },
    Issue {
        author: MAINTAINER,
        title: "Describe --max-length in the README",
        body: "Once #2 is done, the README needs an example. You can edit it in the browser.",
        labels: &["documentation", "good first issue"],
        assignee: Some(CALLER),
        column: "In progress",
        priority: "Medium",
    },
    Issue {
        author: DEVELOPER,
        title: "Read titles from standard input",
        body: "Without arguments, print one slug for each line:\n\n```sh\nls | sh slugify.sh\n```",
        labels: &["enhancement", "good first issue"],
        assignee: None,
        column: "Todo",
        priority: "Low",
    },
];

const COMMENT: &str = "`iconv -t ASCII//TRANSLIT` could do this, but its result depends on the locale. \
    @demo-maintainer, may we require a UTF-8 locale?";

const PULL_BODY: &str = "Cuts the slug after a number of characters:\n\n\
    ```console\n$ sh slugify.sh --max-length 8 'Hello, World!'\nhello-wo\n```\n\nCloses #2.";

/// The line of `files/slugify-max-length.sh` that the suggestion replaces.
const SUGGESTION_LINE: u32 = 12;

const SUGGESTION: &str = "With `--max-length 6`, this prints `hello-`. Remove a hyphen at the end:\n\n\
    ```suggestion\n    slugify \"$@\" | cut -c \"1-$length\" | sed 's/-$//'\n```";

/// A card's issue or pull request, column and priority.
type Card = (Value, &'static str, &'static str);

pub(super) async fn create(client: &Client) -> anyhow::Result<()> {
    let caller = client.get("user").await?["login"].take();
    let maintainer = client.acting_as(MAINTAINER);
    let mut labels = Map::new();
    for (name, color, description) in LABELS {
        let label = json!({"name": name, "color": color, "description": description});
        let mut label = maintainer
            .find_or_create(&route("labels"), "name", label)
            .await?;
        labels.insert(name.to_owned(), label["id"].take());
    }
    let milestone = json!({"title": "1.1", "description": "Shorter slugs, in more languages"});
    let milestone = maintainer
        .find_or_create(&route("milestones"), "title", milestone)
        .await?;
    let mut cards: Vec<Card> = Vec::new();
    for issue in &ISSUES {
        let assignee = issue.assignee.map(|name| match name {
            CALLER => caller.clone(),
            name => json!(name),
        });
        let body = json!({
            "title": issue.title,
            "body": issue.body,
            "labels": issue.labels,
            "milestone": milestone["id"],
            "assignees": Vec::from_iter(assignee),
            "closed": issue.column == "Done",
        });
        let author = client.acting_as(issue.author);
        let mut created = author
            .find_or_create(&route("issues"), "title", body)
            .await?;
        cards.push((created["number"].take(), issue.column, issue.priority));
    }
    let developer = client.acting_as(DEVELOPER);
    let (comments, comment) = (route("issues/3/comments"), json!({"body": COMMENT}));
    developer.find_or_create(&comments, "body", comment).await?;
    let pull = json!({
        "title": "Add --max-length",
        "body": PULL_BODY,
        "head": BRANCH,
        "base": "main",
        "labels": [labels.get("enhancement")],
        "milestone": milestone["id"],
        "assignees": [DEVELOPER],
        "reviewers": [REVIEWER, caller],
    });
    let pull = developer
        .find_or_create(&route("pulls"), "title", pull)
        .await?;
    review(&client.acting_as(REVIEWER), &pull["number"]).await?;
    cards.push((pull["number"].clone(), "In review", "High"));
    super::code::stack(&developer).await?;
    create_board(&maintainer, &cards).await
}

async fn review(reviewer: &Client, number: &Value) -> anyhow::Result<()> {
    let review = json!({
        "event": "APPROVED",
        "body": "Thanks for adding a test. One small suggestion, and this is ready to merge.",
        "comments": [{"path": "slugify.sh", "new_position": SUGGESTION_LINE, "body": SUGGESTION}],
    });
    let path = route(&format!("pulls/{number}/reviews"));
    reviewer
        .find_or_create(&path, "body", review)
        .await
        .map(drop)
}

/// Creates the board after its items, so that its rules do not add and move them meanwhile.
async fn create_board(client: &Client, cards: &[Card]) -> anyhow::Result<()> {
    let board = json!({
        "name": "Roadmap",
        "description": "The work on version 1.1",
        "template": "kanban",
    });
    let board = client
        .find_or_create(&route("projects"), "name", board)
        .await?;
    let path = route(&format!("projects/{}/cards", board["number"]));
    for (number, column, priority) in cards {
        let card = json!({
            "issue": format!("#{number}"),
            "column": column,
            "values": {"Priority": priority},
        });
        let on_board = Some(StatusCode::CONFLICT);
        client.send(Method::POST, &path, card, on_board).await?;
    }
    Ok(())
}
