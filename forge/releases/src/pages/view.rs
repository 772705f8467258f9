//! The list of releases, and the page of one.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::{Action, Repository, Unit};
use frontend_core::permission::Read;
use frontend_core::request::encode_path;
use frontend_markup::markdown::{self, Options, RepositoryLinks, Resolver};
use frontend_ui::components::{
    Alert, Avatar, Button, EmptyState, Heading, Link, Pager, Tone, badge, breadcrumbs, copy_button,
    counter, icon, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::Confirm;
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use git_store::View;
use maud::{Markup, html};

use crate::context::Context;
use crate::details::Details;
use crate::limits::RELEASES_PER_PAGE;
use crate::release::{Release, Selector};
use crate::tag::tagged;

/// `GET /{owner}/{repo}/releases`
pub(super) async fn list(visitor: Visitor, context: Context<Read>) -> Result<Response, PageError> {
    let (repo, pager) = (&context.repo, Pager::new(&visitor).rows(RELEASES_PER_PAGE));
    let releases = context
        .store
        .list(context.scope(), None, None, pager.slice())
        .await?;
    let cards = cards(&visitor, &context, releases.items, false).await?;
    let name = repo.full_name();
    let mut heading = Heading::page("Releases");
    if repo.allows(&visitor.viewer, Action::Read, Unit::Code) {
        heading = heading.action(Button::link("Tags", format!("/{name}/tags")).icon(icons::LuTag));
    }
    heading = heading.action(
        Button::link("Atom feed", format!("/{name}/releases.atom")).icon_only(icons::LuRss),
    );
    let text = "A release publishes a version of the project, with notes and files to download.";
    let mut empty = EmptyState::new(icons::LuTag, "No releases yet", text);
    if repo.allows(&visitor.viewer, Action::Write, Unit::Releases) {
        let button = |label| Button::link(label, format!("/{name}/releases/new")).primary();
        heading = heading.action(button("New release").icon(icons::LuPlus));
        empty = empty.action(button("Create the first release"));
    }
    let content = html! {
        (heading)
        @if releases.total == 0 { (empty) }
        @for card in cards { (card) }
        (pager.links(releases.total))
    };
    let title = &format!("Releases · {name}");
    Page { title, content }.in_repository(&visitor, repo).await
}

/// `GET /{owner}/{repo}/releases/latest`
pub(super) async fn latest(context: Context<Read>) -> Result<Response, PageError> {
    let target = match context
        .store
        .find(context.scope(), Selector::Latest)
        .await?
    {
        Some(release) => release.path(&context.repo, "tag"),
        None => format!("/{}/releases", context.repo.full_name()),
    };
    Ok(redirect(target).into_response())
}

/// `GET /{owner}/{repo}/releases/tag/{tag}`. A tag without a release leads to its files.
pub(super) async fn show(
    visitor: Visitor,
    context: Context<Read>,
    Path((_, _, tag)): Path<(String, String, String)>,
) -> Result<Response, PageError> {
    let (repo, name) = (&context.repo, context.repo.full_name());
    let Some(release) = context
        .store
        .find(context.scope(), Selector::Tag(&tag))
        .await?
    else {
        let view = View::open(&context.state.git, repo).await?;
        let may_read = repo.allows(&visitor.viewer, Action::Read, Unit::Code);
        tagged(view.refs(), &tag)
            .filter(|_| may_read)
            .ok_or_else(PageError::not_found)?;
        return Ok(redirect(format!("/{name}/src/tag/{}", encode_path(&tag))).into_response());
    };
    let title = &format!("{} · {name}", release.display_title());
    let trail = [
        Link::new("Releases", format!("/{name}/releases")),
        Link::new(&tag, ""),
    ];
    let content = html! {
        div.tools { (breadcrumbs(trail)) }
        @for card in cards(&visitor, &context, vec![release], true).await? { (card) }
    };
    Page { title, content }.in_repository(&visitor, repo).await
}

/// Renders notes on a blocking thread. Relative links lead to the files of the tag.
pub(super) async fn render_notes(
    visitor: &Visitor,
    repo: &Repository,
    tag: &str,
    notes: &str,
) -> Markup {
    let links = RepositoryLinks {
        repository: format!("/{}", repo.full_name()),
        revision: format!("tag/{}", encode_path(tag)),
    };
    let notes = notes.to_owned();
    let render = move || {
        let resolver = |link: &markdown::Link| link.upload().unwrap_or_else(|| links.resolve(link));
        let options = Options {
            hard_breaks: true,
            ..Options::new(&resolver)
        };
        markdown::render_or_source(&notes, &options)
    };
    let rendered =
        runtime::run_blocking(&*visitor.state().runtime.tasks, "render notes", render).await;
    rendered.unwrap_or_else(|error| html! { (Alert::warning(error.to_string())) })
}

async fn cards(
    visitor: &Visitor,
    context: &Context<Read>,
    releases: Vec<Release>,
    is_single: bool,
) -> Result<Vec<Markup>, PageError> {
    let (store, repo) = (&context.store, &context.repo);
    let latest = store
        .find(context.scope(), Selector::Latest)
        .await?
        .map(|it| it.id);
    let may_read_code = repo.allows(&visitor.viewer, Action::Read, Unit::Code);
    let refs = View::open(&context.state.git, repo).await?.snapshot();
    let mut cards = Vec::new();
    let details = store.details(&visitor.viewer, releases).await?;
    let mut notes = Vec::new();
    for Details { release, .. } in &details {
        notes.push(render_notes(visitor, repo, &release.tag, &release.notes).await);
    }
    let notes = visitor
        .cross_links()
        .link_references(visitor, repo, notes)
        .await;
    for (details, notes) in details.into_iter().zip(notes) {
        let release = &details.release;
        let card = Card {
            visitor,
            repo,
            commit: tagged(&refs, &release.tag).filter(|_| may_read_code),
            is_latest: latest == Some(release.id),
            is_single,
            details: &details,
        };
        cards.push(html! {
            article.card.release {
                (card.header())
                @if !release.notes.trim().is_empty() { div.inside { (notes) } }
                (card.assets(cards.is_empty() || card.is_latest))
            }
        });
    }
    Ok(cards)
}

struct Card<'a> {
    visitor: &'a Visitor,
    repo: &'a Repository,
    details: &'a Details,
    /// The tagged commit, if the tag exists and the visitor may read the code.
    commit: Option<ObjectId>,
    is_latest: bool,
    is_single: bool,
}

impl Card<'_> {
    fn header(&self) -> Markup {
        let (visitor, repo, release) = (self.visitor, self.repo, &self.details.release);
        let (title, name) = (release.display_title(), repo.full_name());
        html! {
            header {
                div.release-title {
                    @if self.is_single { h1 { (title) } }
                    @else { h2 { a href=(release.path(repo, "tag")) { (title) } } }
                    @if release.is_draft { (badge(Tone::Neutral, "Draft")) }
                    @if release.is_prerelease { (badge(Tone::Warning, "Pre-release")) }
                    @if self.is_latest { (badge(Tone::Success, "Latest")) }
                }
                @if repo.allows(&visitor.viewer, Action::Write, Unit::Releases) {
                    (Button::link("Edit", release.path(repo, "edit")).small().aria_label(format!("Edit {title}")))
                    (Confirm::new(visitor, release.path(repo, "delete"), "Delete release")
                        .message(format!("“{title}” and its files are deleted for good. The tag stays."))
                        .trigger(Button::plain("Delete").danger().small().aria_label(format!("Delete {title}"))))
                }
                div.meta {
                    span {
                        @if let Some(author) = &self.details.author {
                            (Avatar::from(author)) " "
                            @if author.imported_login().is_some() { span.release-author { (author.name) } }
                            @else { a.release-author href={ "/" (author.name) } { (author.name) } }
                            " "
                        }
                        @if release.is_draft { "drafted " } @else { "released " }
                        (relative_time(visitor, release.published))
                    }
                    @if let Some(commit) = self.commit.map(|id| id.to_string()) {
                        a href={ "/" (name) "/src/tag/" (encode_path(&release.tag)) } { (icon(icons::LuTag)) (release.tag) }
                        a.mono href={ "/" (name) "/commit/" (commit) } { (icon(icons::LuGitCommitHorizontal)) (commit[..7]) }
                    } @else if !release.tag_name().is_empty() {
                        span { (icon(icons::LuTag)) (release.tag_name()) }
                    }
                }
            }
        }
    }

    fn assets(&self, is_open: bool) -> Markup {
        let (
            repo,
            Details {
                release, assets, ..
            },
        ) = (self.repo, self.details);
        let archives = self.commit.map_or(&[][..], |_| &["zip", "tar.gz"]);
        let count = (assets.len() + archives.len()) as u64;
        html! {
            @if count > 0 {
                details open[is_open] {
                    summary { "Assets" (counter(count)) }
                    ul.list {
                        @for asset in assets {
                            li.row {
                                a.name.grow href=(asset.path(repo, release)) rel="nofollow" { (icon(icons::LuPackage)) " " (asset.name) }
                                @if !asset.label.is_empty() { span.wrap { (asset.label) } }
                                span.faint.small { (byte_size(asset.size)) " · " (plural(asset.downloads, "download", "downloads")) }
                                (copy_button(&format!("Copy the SHA-256 of {}", asset.name), &asset.sha256))
                            }
                        }
                        @for extension in archives {
                            li {
                                a href=(release.archive_path(repo, extension)) rel="nofollow" {
                                    (icon(icons::LuFileArchive)) " Source code (" (extension) ")"
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}
