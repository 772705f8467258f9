//! The front page of a repository whose default branch does not exist.

use frontend_code_ui::CodePage;
use frontend_core::request::encode_path;
use frontend_ui::components::{Button, Heading, code_block};
use frontend_ui::icons;
use maud::{Markup, html};

use crate::pages::toolbar::{clone_urls, http_url};

pub(super) fn render(page: &CodePage) -> Markup {
    let is_empty = page.view.refs().refs().is_empty();
    let heading = match is_empty {
        true if page.can_write() => {
            let editor = format!(
                "{}/edit/branch/{}/README.md",
                page.url,
                encode_path(page.default_branch())
            );
            Heading::page("This repository is empty")
                .description("Push code from your computer, or write the first file here.")
                .action(
                    Button::link("Create a README", editor)
                        .icon(icons::LuPlus)
                        .primary(),
                )
        }
        true => {
            Heading::page("This repository is empty").description("Nothing has been pushed yet.")
        }
        false => Heading::page(
            html! { "The default branch " code { (page.default_branch()) } " does not exist yet" },
        )
        .action(Button::link("Branches", format!("{}/branches", page.url)).icon(icons::LuGitBranch))
        .action(Button::link("Tags", format!("{}/tags", page.url)).icon(icons::LuTag)),
    };
    let branch = quote(page.default_branch());
    let push = format!(
        "git remote add origin {}\ngit push -u origin {branch}",
        http_url(page)
    );
    let create = format!(
        "git init -b {branch}\necho \"# {}\" > README.md\ngit add README.md\n\
         git commit -m \"Initial commit\"\n{push}",
        page.repo.name
    );
    html! {
        div.medium {
            (heading)
            @if !page.repo.description.is_empty() { p.lead { (page.repo.description) } }
            div.card { div.inside { (clone_urls(page)) } }
            @if page.can_write() {
                (Heading::section("Push an existing repository"))
                (code_block(&push))
                (Heading::section("Or start a new one"))
                (code_block(&create))
                p.faint {
                    "Git asks for your password or an " a href="/user/settings/applications" { "access token" }
                    ". For SSH, " a href="/user/settings/keys" { "add a key" } " first."
                }
            }
        }
    }
}

/// Quotes a word for a shell if it needs that: a branch name may contain `;` or `$`.
fn quote(word: &str) -> String {
    match word
        .chars()
        .all(|found| found.is_alphanumeric() || "-._/".contains(found))
    {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}
