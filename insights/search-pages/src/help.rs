//! The summary of the query syntax.

use maud::{Markup, html};

/// Examples, with what each finds.
const EXAMPLES: [(&str, &str); 15] = [
    ("send file", "Results with both words, in any case"),
    ("\"send file\"", "The exact phrase"),
    (
        "repo:acme/app",
        "Results in this repository; -repo: leaves it out",
    ),
    ("org:acme", "Results of this organisation or user"),
    ("/send_\\w+\\(/", "Code that matches a regular expression"),
    (
        "(cat OR dog) -bird",
        "Code with either word, and without the third",
    ),
    (
        "path:src/*.py",
        "Code, symbols and files with such a path; -path: leaves them out",
    ),
    ("language:rust", "Code, symbols and files in a language"),
    ("symbol:send_file", "Definitions of this name"),
    ("#12", "The issue or pull request with this number"),
    (
        "is:open label:bug",
        "Issues and pull requests, with the filters of their lists",
    ),
    (
        "author:alice",
        "Commits, issues and pull requests by this person",
    ),
    ("3f2a9c1", "The commit whose id begins so"),
    (
        "topic:cli is:public",
        "Repositories with a topic and a visibility",
    ),
    (
        "\"type:string\"",
        "Text that would otherwise be a qualifier",
    ),
];

pub(crate) fn render(is_open: bool) -> Markup {
    html! {
        div.card.search-help {
            details open[is_open] {
                summary { "Search syntax" }
                table.data {
                    thead { tr { th { "Example" } th { "Finds" } } }
                    tbody {
                        @for (example, meaning) in EXAMPLES { tr { td { code { (example) } } td { (meaning) } } }
                    }
                }
            }
        }
    }
}
