//! The pages of a repository's directories and files.
//!
//! Everything that follows from the commit is read once and cached, so that a repeated request reads
//! no git objects.

mod about;
mod directory;
mod empty;
mod file;
mod pdf;
mod preview;
mod readme;
mod stored;
mod submodule;
mod tree;

use std::sync::{Arc, LazyLock};

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use directory::Directory;
use file::File;
use frontend_code_ui::{CodePage, CommitSummary, Location, Subjects};
use frontend_content::{
    Accounts, RevisionError, SizedCache, TreeNode, Weight, decode_path, sized_cache,
};
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::encode_path;
use frontend_documents::Documents;
use frontend_ui::components::{Button, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use git_pack::ReadError;
use git_services::{LogOptions, Mode, Services};
use http::StatusCode;
use maud::{Markup, html};

use crate::limits::LARGE_CACHE_BYTES;

pub(super) use pdf::pdf_page;
pub(super) use preview::render_markdown;

/// Sources by their location, and by whether a document is shown as source text.
static SOURCES: LazyLock<SizedCache<(Location, bool), Source>> =
    LazyLock::new(|| sized_cache(LARGE_CACHE_BYTES));

/// The content at a path, with the last commit that changed it.
struct Source {
    last_commit: CommitSummary,
    content: Content,
    /// The tree beside the content. The root directory has none.
    tree: Option<Markup>,
}

enum Content {
    Directory(Directory),
    File(File),
}

impl Weight for Source {
    fn weight(&self) -> usize {
        let content = match &self.content {
            Content::Directory(directory) => directory.weight(),
            Content::File(file) => file.weight(),
        };
        content + self.tree.as_ref().map_or(0, |tree| tree.0.capacity())
    }
}

/// `GET /{owner}/{repo}`: shows the default branch. A clone URL that ends in `.git` redirects here.
pub(super) async fn overview(
    visitor: Visitor,
    documents: Documents,
    Path((owner, name)): Path<(String, String)>,
    repo: Result<Repo<Read>, ApiError>,
) -> Result<Response, PageError> {
    if let Some(name) = name.strip_suffix(".git") {
        if owner.contains('/') || name.contains('/') {
            return Err(PageError::not_found());
        }
        // Redirect whether or not the repository exists; the target page checks access.
        let url = format!("/{}/{}", encode_path(&owner), encode_path(name));
        return Ok(redirect(url).into_response());
    }
    let page = match repo {
        Ok(repo) => CodePage::open(visitor, repo.into_inner()).await?,
        Err(rejection) => return Ok(rejection.into_response()),
    };
    match page.locate("HEAD").await {
        Err(RevisionError::NotFound(_)) => page.render("", empty::render(&page)).await,
        location => respond(&page, &documents, location?).await,
    }
}

/// `GET /{owner}/{repo}/src/{kind}/{ref}/{path}`: shows a directory or a file. A request for a
/// fragment gets a directory's part of the tree.
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
    documents: Documents,
) -> Result<Response, PageError> {
    let (location, is_renamed) = page.follow(&rest).await?;
    if is_renamed {
        return Ok(redirect(location.url_of("src"))
            .success(format!("The branch is now named {}.", location.name))
            .into_response());
    }
    if page.visitor.wants_fragment() {
        return tree::entries(&page, location).await;
    }
    respond(&page, &documents, location).await
}

async fn respond(
    page: &CodePage,
    documents: &Documents,
    location: Location,
) -> Result<Response, PageError> {
    // Gitea's and GitHub's parameters.
    let as_source = page.query("display") == "source" || page.query("plain") == "1";
    let key = (location, as_source);
    let load = async {
        let (location, as_source) = key.clone();
        let source = page
            .view
            .run(move |services| read(services, &location, as_source));
        source.await?.map(Arc::new).ok_or_else(PageError::not_found)
    };
    let location = &key.0;
    let source = match SOURCES.get_or_insert_async(&key, Box::pin(load)).await {
        Err(error) if error.status == StatusCode::NOT_FOUND => {
            return follow_links(page, location).await;
        }
        source => source?,
    };
    let accounts = page
        .accounts(vec![source.last_commit.author.email.as_str()])
        .await?;
    let mut commits = vec![&source.last_commit];
    if let Content::Directory(directory) = &source.content {
        commits.extend(directory.commits());
    }
    let subjects = Subjects::load(page, commits).await;
    let bar = |count: Option<String>| {
        commit_bar(
            page,
            location,
            &source.last_commit,
            &accounts,
            &subjects,
            count,
        )
    };
    let content = match &source.content {
        Content::Directory(directory) => {
            let bar = bar(directory.commit_count());
            Box::pin(directory.render(page, documents, location, &subjects, bar)).await?
        }
        Content::File(file) => {
            Box::pin(file.render(page, documents, location, as_source, bar(None))).await?
        }
    };
    let content = match &source.tree {
        Some(tree) => html! { div.with-file-tree.wide { div { (content) } (tree) } },
        None => content,
    };
    let title = match location.path.as_str() {
        "" => String::new(),
        path => format!("{path} at {}", location.label()),
    };
    page.render(&title, content).await
}

/// Redirects a path that passes through a symbolic link to the real one.
async fn follow_links(page: &CodePage, location: &Location) -> Result<Response, PageError> {
    let (tip, path) = (location.tip, location.path.clone());
    let node = page
        .view
        .read(move |objects| TreeNode::follow(objects, &tip, &path));
    let path = node.await?.map(|node| decode_path(&node.path));
    let path = path
        .filter(|path| *path != location.path)
        .ok_or_else(PageError::not_found)?;
    Ok(redirect(location.url("src", &path)).into_response())
}

fn read(
    services: &dyn Services,
    location: &Location,
    as_source: bool,
) -> Result<Option<Source>, ReadError> {
    let objects = services.objects();
    let Some(node) = TreeNode::find(objects, &location.tip, &location.path)? else {
        return Ok(None);
    };
    let options = LogOptions {
        path: node.path.clone(),
        limit: 1,
        ..LogOptions::default()
    };
    let last = services.log(&location.tip, &options)?.commits.pop();
    Ok(Some(Source {
        last_commit: CommitSummary::read(objects, &last.unwrap_or(location.tip))?,
        tree: tree::render(objects, location)?,
        content: match node.mode {
            Mode::Directory => Content::Directory(Directory::read(services, location, &node)?),
            _ => Content::File(File::read(objects, location, &node, as_source)?),
        },
    }))
}

/// Renders the last commit, and a link to the history that may be labelled with its length.
fn commit_bar(
    page: &CodePage,
    location: &Location,
    commit: &CommitSummary,
    accounts: &Accounts<'_>,
    subjects: &Subjects,
    count: Option<String>,
) -> Markup {
    let history = Button::link(
        count.as_deref().unwrap_or("History"),
        location.url_of("commits"),
    );
    html! {
        header.commit-bar {
            (commit.author.render(accounts))
            span.grow.truncate { (subjects.link(page, commit)) }
            span.faint.small { (commit.id_link(page)) " · " (relative_seconds(&page.visitor, commit.time)) }
            (history.icon(icons::LuHistory).quiet().small())
        }
    }
}
