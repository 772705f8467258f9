//! The two pages. The pane asks for their content as a fragment.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Slice;
use frontend_code_ui::{CodePage, Location};
use frontend_content::TreeNode;
use frontend_ui::components::{Alert, Heading};
use frontend_ui::error::PageError;
use frontend_ui::fragment;
use git_id::ObjectId;
use http::StatusCode;
use maud::{Markup, html};
use search_code::{CodeSearch, NameMatch, Scope, SearchError};
use search_symbols::{Language, MAX_NAME_BYTES, NoOutline, is_same_family};

use crate::candidates::Word;
use crate::limits::{LOOKUP_TIMEOUT, MAX_FOREIGN_CANDIDATES, MAX_FOREIGN_DEFINITIONS};
use crate::lookup::{self, Query};
use crate::parsed;
use crate::view::{self, Foreign};

/// `GET /{owner}/{repo}/symbols/{kind}/{ref}/{path}`: lists the definitions in a file.
pub(crate) async fn outline(
    Path((_, _, rest)): Path<(String, String, String)>,
    page: CodePage,
) -> Result<Response, PageError> {
    let (location, _, blob) = locate(&page, &rest).await?;
    let file = location.clone();
    let content = page.view.read(move |objects| {
        let parsed = parsed::read(objects, blob, &file.path)?;
        Ok(view::outline(&file, &parsed.0))
    });
    let content = content.await?;
    respond(&page, &location, "Outline", content).await
}

/// `GET /{owner}/{repo}/symbols/search/{kind}/{ref}/{path}`: lists the definitions and references of
/// `name`, as seen from a file. `line` and `column` say which occurrence is meant.
pub(crate) async fn lookup(
    Path((_, _, rest)): Path<(String, String, String)>,
    Extension(search): Extension<CodeSearch>,
    page: CodePage,
) -> Result<Response, PageError> {
    let (location, tree, blob) = locate(&page, &rest).await?;
    let query = match read_query(&page, &location.path) {
        Ok(query) => query,
        Err(reason) => {
            let content = html! { (view::form(&location, "")) (Alert::error(reason)) };
            let response = respond(&page, &location, "Symbols", content).await?;
            return Ok((StatusCode::UNPROCESSABLE_ENTITY, response).into_response());
        }
    };
    let (name, file) = (query.name.clone(), location.clone());
    let work = page.view.run_with_timeout(LOOKUP_TIMEOUT, move |services| {
        let found = lookup::find(services, &tree, blob, &query)?;
        let lists = view::lists(&file, &found);
        Ok((found.definitions.is_empty(), lists))
    });
    let (lacks_definition, (definitions, references)) = work.await?;
    let foreign = match lacks_definition {
        true => find_foreign(&search, &page, &location.path, &name).await,
        false => Foreign::default(),
    };
    let content = html! {
        (view::form(&location, &name))
        div.symbols-scroll { (definitions) (foreign) (references) }
    };
    respond(
        &page,
        &location,
        &format!("Definitions and references of {name}"),
        content,
    )
    .await
}

/// Returns the place of a file, the root tree of its commit, and its blob.
async fn locate(page: &CodePage, rest: &str) -> Result<(Location, ObjectId, ObjectId), PageError> {
    let location = page.locate(rest).await?;
    let (tip, path) = (location.tip, location.path.clone());
    let found = page.view.read(move |objects| {
        let file = TreeNode::find(objects, &tip, &path)?.filter(|file| file.mode.is_file());
        Ok(TreeNode::root(objects, &tip)?.zip(file))
    });
    let (root, file) = found.await?.ok_or_else(PageError::not_found)?;
    Ok((location, root.id, file.id))
}

fn read_query(page: &CodePage, path: &str) -> Result<Query, String> {
    let language =
        Language::of_path(path).ok_or_else(|| NoOutline::UnsupportedLanguage.to_string())?;
    let typed = page.query("name");
    let name = match language {
        Language::Php => typed.trim_start_matches('$'),
        _ => typed.trim_start_matches('#'),
    };
    let is_letter = |it: char| {
        it.is_alphanumeric() || matches!(it, '_' | '$') || !(it.is_ascii() || it.is_whitespace())
    };
    let is_name = (1..=MAX_NAME_BYTES).contains(&name.len()) && name.chars().all(is_letter);
    let word = is_name
        .then(|| Word::new(name).ok())
        .flatten()
        .ok_or_else(|| {
            format!(
                "Enter one name of letters, digits, _ and $, at most {MAX_NAME_BYTES} bytes long."
            )
        })?;
    let number = |parameter: &str| match page.query(parameter).as_str() {
        "" => Ok(0),
        text => text
            .parse::<u32>()
            .map_err(|_| format!("The parameter {parameter} must be a number.")),
    };
    Ok(Query {
        name: name.to_owned(),
        word,
        path: path.to_owned(),
        line: number("line")?,
        column: number("column")?,
    })
}

/// Finds definitions on the default branches of the other repositories that the viewer may read.
async fn find_foreign(search: &CodeSearch, page: &CodePage, path: &str, name: &str) -> Foreign {
    let slice = Slice {
        offset: 0,
        limit: MAX_FOREIGN_CANDIDATES,
    };
    let viewer = &page.visitor.viewer;
    match search
        .search_symbols(viewer, Scope::Site, name, NameMatch::Exact, slice)
        .await
    {
        Ok(results) => {
            let mut matches = results.items;
            let has_more = results.total > matches.len() as u64;
            matches.retain(|it| {
                it.file.repository.key != page.repo.key && is_same_family(&it.file.path, path)
            });
            let mut notes = results.coverage.warnings();
            if has_more || matches.len() > MAX_FOREIGN_DEFINITIONS {
                notes.push("Other repositories have more definitions of this name.".to_owned());
            }
            matches.truncate(MAX_FOREIGN_DEFINITIONS);
            Foreign { matches, notes }
        }
        Err(SearchError::Disabled) => Foreign::default(),
        Err(error) => {
            tracing::debug!(%error, "cannot search other repositories for a definition");
            Foreign {
                matches: Vec::new(),
                notes: vec!["Other repositories could not be searched.".to_owned()],
            }
        }
    }
}

async fn respond(
    page: &CodePage,
    location: &Location,
    title: &str,
    content: Markup,
) -> Result<Response, PageError> {
    let content = html! {
        div.symbols {
            p.symbols-file.small {
                a.mono href=(location.url_of("src")) { (location.path) }
                span.faint { " at " (location.label()) }
            }
            (content)
        }
    };
    if page.visitor.wants_fragment() {
        return Ok(fragment(&page.visitor, content));
    }
    let content = html! { div.medium { (Heading::page(title)) (content) } };
    page.render(&format!("{title} · {}", location.path), content)
        .await
}
