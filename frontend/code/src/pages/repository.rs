use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Redirect, Response};
use domain::Repository;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::{BaseUrl, encode_path};
use frontend_core::time::day;
use frontend_ui::error::PageError;
use frontend_ui::format::byte_size;
use frontend_ui::layout::Page;
use frontend_ui::markdown::{Links, render};
use frontend_ui::visitor::Visitor;
use git_store::View;
use maud::{Markup, html};

use crate::content::{RefKind, RevisionError};
use crate::limits::MAX_DISPLAYED_FILE_BYTES;
use crate::pages::browse::{
    CommitSummary, Directory, Entry, EntryKind, PathContent, Readme, read_path,
};
use crate::pages::edit::can_edit;
use crate::pages::location::Location;
use crate::pages::{file, refs, search};

/// `GET /{owner}/{repo}`: shows the default branch. A clone URL that ends in `.git` redirects here.
pub(super) async fn overview(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name)): Path<(String, String)>,
    repo: Result<Repo<Read>, ApiError>,
) -> Result<Response, PageError> {
    if let Some(name) = name.strip_suffix(".git") {
        if owner.contains('/') || name.contains('/') {
            // The redirect could point to another site.
            return Err(PageError::not_found());
        }
        // Redirect whether or not the repository exists; the target page checks access.
        let url = format!("/{}/{}", encode_path(&owner), encode_path(name));
        return Ok(Redirect::to(&url).into_response());
    }
    let repo = match repo {
        Ok(repo) => repo,
        Err(rejection) => return Ok(rejection.into_response()),
    };
    let view = View::open(&state.git, &repo).await?;
    let page = RepoPage {
        visitor: &visitor,
        base: &base,
        ssh_base: state.ssh_base_url(&base),
        repo: &repo,
        view: &view,
    };
    match Location::find(&view, "HEAD").await {
        Err(RevisionError::NotFound(_)) => Ok(page.without_default_branch()),
        location => page.render_location(location?).await,
    }
}

/// `GET /{owner}/{repo}/src/{kind}/{ref}/{path}`: shows a directory or a file.
pub(super) async fn source(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, rest)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let location = Location::find(&view, &rest).await?;
    let page = RepoPage {
        visitor: &visitor,
        base: &base,
        ssh_base: state.ssh_base_url(&base),
        repo: &repo,
        view: &view,
    };
    page.render_location(location).await
}

/// The context for rendering a repository's pages.
struct RepoPage<'a> {
    visitor: &'a Visitor,
    base: &'a BaseUrl,
    ssh_base: Option<String>,
    repo: &'a Repository,
    view: &'a View,
}

impl RepoPage<'_> {
    async fn render_location(&self, location: Location) -> Result<Response, PageError> {
        let (tip, path) = (location.tip, location.path.clone());
        let content = self
            .view
            .run(move |services| read_path(services, tip, &path, MAX_DISPLAYED_FILE_BYTES))
            .await?;
        let content = match content.ok_or_else(PageError::not_found)? {
            PathContent::Directory(directory) => self.directory(&location, directory),
            PathContent::File(entry) => html! {
                (heading(self.repo))
                (self.toolbar(Some(&location)))
                (breadcrumbs(self.repo, &location))
                (file::card(self.repo, &location, &entry, can_edit(self.visitor, self.repo)))
            },
        };
        Ok(Page {
            title: &self.repo.full_name(),
            content,
        }
        .render(self.visitor))
    }

    fn directory(&self, location: &Location, directory: Directory) -> Markup {
        let commit = &directory.commit;
        html! {
            (heading(self.repo))
            (self.toolbar(Some(location)))
            @if !location.path.is_empty() { (breadcrumbs(self.repo, location)) }
            section.card {
                header {
                    strong { (commit.author) }
                    (commit_link(self.repo, commit))
                    code.faint title=(commit.id) { (commit.id.to_string()[..10]) }
                    time.faint datetime=(day(commit.time)) { (day(commit.time)) }
                    a.end href={ "/" (self.repo.full_name()) "/" (location.url("commits", &location.path)) } {
                        "History"
                    }
                }
                table.files {
                    @for entry in &directory.entries { (entry_row(self.repo, location, entry)) }
                }
                @if directory.omitted > 0 {
                    div.inside.faint { "and " (directory.omitted) " more, which are not shown" }
                }
            }
            @if let Some(readme) = &directory.readme { (readme_card(self.repo, location, readme)) }
        }
    }

    /// Renders the toolbar: refs, downloads, search and the clone URL.
    fn toolbar(&self, location: Option<&Location>) -> Markup {
        let url = format!("/{}", self.repo.full_name());
        let (branches, tags) = refs::counts(self.view);
        html! {
            div.tools {
                @if let Some(location) = location {
                    span { (location.kind.as_str()) " " strong { (location.name) } }
                }
                a href={ (url) "/branches" } { (branches) " " (plural(branches, "branch", "branches")) }
                a href={ (url) "/tags" } { (tags) " " (plural(tags, "tag", "tags")) }
                @if let Some(location) = location {
                    @let archive = format!("{url}/archive/{}", encode_path(&location.revision));
                    span {
                        "Download "
                        a href={ (archive) ".tar.gz" } { "tar.gz" } " "
                        a href={ (archive) ".zip" } { "zip" }
                    }
                }
                @if let Some(location) = location {
                    @if location.kind == RefKind::Branch && can_edit(self.visitor, self.repo) {
                        a href={ (url) "/" (location.url("edit", "")) } { "New file" }
                    }
                    (search::form(self.repo, location, ""))
                }
                div.clone.end {
                    label.faint for="clone" { "Clone" }
                    input #clone type="text" readonly value={ (self.clone_url()) };
                }
                @if let Some(ssh) = &self.ssh_base {
                    div.clone {
                        label.faint for="clone-ssh" { "SSH" }
                        input #clone-ssh type="text" readonly value={ (ssh) "/" (self.repo.full_name()) ".git" };
                    }
                }
            }
        }
    }

    fn clone_url(&self) -> String {
        format!("{}/{}.git", self.base.as_str(), self.repo.full_name())
    }

    fn without_default_branch(&self) -> Response {
        let head = self
            .view
            .refs()
            .head_target()
            .and_then(|head| head.as_branch());
        let branch = head.unwrap_or("main");
        let is_empty = self.view.refs().refs().is_empty();
        let url = self.clone_url();
        let content = html! {
            (heading(self.repo))
            (self.toolbar(None))
            section.card {
                div.inside.prose {
                    @if is_empty {
                        h2 { "This repository is empty" }
                    } @else {
                        h2 { "The default branch " code { (branch) } " does not exist yet" }
                    }
                    p { "Push an existing repository:" }
                    pre { "git remote add origin " (url) "\ngit push -u origin " (branch) }
                    p { "Or start a new one:" }
                    pre {
                        "git init -b " (branch) "\necho \"# " (self.repo.name) "\" > README.md\n"
                        "git add README.md\ngit commit -m \"first commit\"\n"
                        "git remote add origin " (url) "\ngit push -u origin " (branch)
                    }
                }
            }
        };
        Page {
            title: &self.repo.full_name(),
            content,
        }
        .render(self.visitor)
    }
}

/// Renders a repository's name and description.
pub(super) fn heading(repo: &Repository) -> Markup {
    html! {
        h1 {
            a href={ "/" (repo.owner.name) } { (repo.owner.name) } " / "
            a href={ "/" (repo.full_name()) } { strong { (repo.name) } }
            @if repo.is_private() { " " span.badge.private { "private" } }
            @if repo.fork_of.is_some() { " " span.badge { "fork" } }
            @if repo.archived.is_some() { " " span.badge { "archived" } }
        }
        p.lead {
            (repo.description)
            @if !repo.website.is_empty() { " " a href=(repo.website) rel="nofollow noopener" { (repo.website) } }
        }
        @if repo.archived.is_some() { p.notice { "This repository is archived and read-only." } }
    }
}

pub(super) fn breadcrumbs(repo: &Repository, location: &Location) -> Markup {
    let root = format!("/{}/{}", repo.full_name(), location.url("src", ""));
    let parts: Vec<&str> = location.path.split('/').collect();
    html! {
        nav.crumbs aria-label="Path" {
            a href=(root) { (repo.name) }
            @for (index, part) in parts.iter().enumerate() {
                " / "
                @if index + 1 == parts.len() { strong { (part) } }
                @else { a href={ (root) "/" (encode_path(&parts[..=index].join("/"))) } { (part) } }
            }
        }
    }
}

fn entry_row(repo: &Repository, location: &Location, entry: &Entry) -> Markup {
    let path = match location.path.as_str() {
        "" => entry.name.clone(),
        directory => format!("{directory}/{}", entry.name),
    };
    let url = format!("/{}/{}", repo.full_name(), location.url("src", &path));
    html! {
        tr {
            td {
                @match entry.kind {
                    EntryKind::Directory => a.dir href=(url) { (entry.name) "/" },
                    EntryKind::Submodule => { (entry.name) " " span.badge { "submodule" } },
                    EntryKind::Link => { a href=(url) { (entry.name) } " " span.badge { "link" } },
                    EntryKind::File => a href=(url) { (entry.name) },
                }
            }
            td.last {
                @if let Some(last) = &entry.last_commit { (commit_link(repo, last)) }
            }
            td {
                @if let Some(last) = &entry.last_commit {
                    time datetime=(day(last.time)) { (day(last.time)) }
                }
            }
            td { @if let Some(size) = entry.size { (byte_size(size)) } }
        }
    }
}

/// Renders a commit's subject as a link to its page.
pub(super) fn commit_link(repo: &Repository, commit: &CommitSummary) -> Markup {
    html! {
        a.faint href={ "/" (repo.full_name()) "/commit/" (commit.id) } {
            @if commit.subject.is_empty() { (commit.id.to_string()[..10]) }
            @else { (commit.subject) }
        }
    }
}

fn readme_card(repo: &Repository, location: &Location, readme: &Readme) -> Markup {
    let name = readme.name.to_ascii_lowercase();
    let is_markdown = name.ends_with(".md") || name.ends_with(".markdown");
    let links = Links {
        pages: format!("/{}/{}", repo.full_name(), location.url("src", "")),
        raw: format!("/{}/{}", repo.full_name(), location.url("media", "")),
        directory: location.path.clone(),
    };
    html! {
        section.card aria-label="Description" {
            header { strong { (readme.name) } }
            div.inside.prose {
                @if is_markdown { (render(&readme.text, &links)) } @else { pre { (readme.text) } }
            }
        }
    }
}

fn plural(count: usize, one: &'static str, many: &'static str) -> &'static str {
    if count == 1 { one } else { many }
}
