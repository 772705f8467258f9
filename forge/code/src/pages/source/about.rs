//! The side bar of a repository's front page.

use domain::{Action, Unit};
use frontend_code_ui::{CodePage, Location};
use frontend_repositories::licenses;
use frontend_ui::components::{Button, external_link, icon};
use frontend_ui::error::PageError;
use frontend_ui::format::{encode_query, plural};
use frontend_ui::{Icon, icons};
use git_services::LanguageSize;
use maud::{Markup, html};

/// The most languages that are named. The rest count as "Other".
const MAX_LANGUAGES: usize = 6;

/// The colours that readers know the most common languages by.
const COLOURS: &[(&str, &str)] = &[
    ("C", "#6b7280"),
    ("C#", "#1a8a1a"),
    ("C++", "#ec4c7c"),
    ("CSS", "#6d3fa8"),
    ("Go", "#08a8d4"),
    ("HTML", "#e0502c"),
    ("Java", "#b0741c"),
    ("JavaScript", "#ecd84c"),
    ("Python", "#3874a8"),
    ("Ruby", "#a81c24"),
    ("Rust", "#dca080"),
    ("Shell", "#84d850"),
    ("TypeScript", "#307cd0"),
];

/// The colours of other languages, by their position in the bar.
const PALETTE: [&str; MAX_LANGUAGES] = [
    "#0f9580", "#8a5cd6", "#c47f0a", "#4c6a82", "#d65cb4", "#7c9c2c",
];

const OTHER_COLOUR: &str = "#b4bcc8";

pub(super) async fn render(
    page: &CodePage,
    location: &Location,
    has_readme: bool,
    languages: &[LanguageSize],
) -> Result<Markup, PageError> {
    let (repo, viewer) = (&page.repo, &page.visitor.viewer);
    let topics = page
        .visitor
        .state()
        .forge
        .repositories
        .topics(repo.key)
        .await?;
    let licenses = licenses::detect(&page.view, location.tip).await?;
    let social = page.visitor.state().forge.social();
    let (stars, watchers) = social.count_marks(viewer, repo).await?;
    let count = |symbol: Icon, count: u64, one: &str, many: &str| {
        let label = html! { (icon(symbol)) (plural(count, one, many)) };
        html! { li { @if count > 0 { a href={ (page.url) "/" (many) } { (label) } } @else { span { (label) } } } }
    };
    let settings = Button::link("Edit the details", format!("{}/settings", page.url));
    Ok(html! {
        aside.about aria-label="About" {
            div.row {
                h2.grow { "About" }
                @if repo.allows(viewer, Action::Maintain, Unit::Code) { (settings.icon_only(icons::LuSettings).quiet().small()) }
            }
            @if !repo.description.is_empty() {
                p.about-description { (repo.description) }
            } @else if repo.website.is_empty() && topics.is_empty() {
                p.faint { "No description, website or topics." }
            }
            @if !repo.website.is_empty() { div.about-website { (icon(icons::LuLink)) (external_link(&repo.website)) } }
            @if !topics.is_empty() {
                div.topics { @for topic in &topics { a.topic href={ "/explore/repos?q=" (encode_query(topic)) "&topic=1" } { (topic) } } }
            }
            @if repo.is_template {
                p { (Button::link("Use this template", format!("/repo/create?template={}", repo.full_name())).primary()) }
            }
            ul.about-links {
                @if has_readme { li { a href="#readme" { (icon(icons::LuBookOpen)) "Readme" } } }
                @for license in licenses.iter() {
                    li { a href=(location.url("src", &license.path)) title=(license.name) { (icon(icons::LuScale)) (license.id) " licence" } }
                }
                (count(icons::LuStar, stars, "star", "stars"))
                (count(icons::LuEye, watchers, "watcher", "watchers"))
                @if repo.allows(viewer, Action::Read, Unit::Releases) { (count(icons::LuTag, repo.release_count, "release", "releases")) }
            }
            (language_bar(languages))
        }
    })
}

fn language_bar(languages: &[LanguageSize]) -> Markup {
    let total: u64 = languages.iter().map(|language| language.bytes).sum();
    if total == 0 {
        return html! {};
    }
    let (mut parts, mut start) = (Vec::new(), 0.0);
    for (language, fallback) in languages.iter().zip(PALETTE) {
        let (name, share) = (
            language.language.as_str(),
            language.bytes as f64 * 100.0 / total as f64,
        );
        let known = COLOURS.iter().find(|(known, _)| *known == name);
        parts.push((
            name,
            known.map_or(fallback, |(_, colour)| colour),
            start,
            share,
        ));
        start += share;
    }
    if languages.len() > MAX_LANGUAGES {
        parts.push(("Other", OTHER_COLOUR, start, (100.0 - start).max(0.0)));
    }
    html! {
        h2.about-section { "Languages" }
        svg.language-bar aria-hidden="true" {
            @for (_, colour, start, share) in &parts {
                rect x=(format!("{start:.2}%")) width=(format!("{share:.2}%")) height="100%" fill=(colour) {}
            }
        }
        ul.language-list {
            @for (name, colour, _, share) in &parts {
                li {
                    svg viewBox="0 0 2 2" aria-hidden="true" { circle cx="1" cy="1" r="1" fill=(colour) {} }
                    strong { (name) } " " span.faint { @if *share < 0.1 { "<0.1%" } @else { (format!("{share:.1}%")) } }
                }
            }
        }
    }
}
