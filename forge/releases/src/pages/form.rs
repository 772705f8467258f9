//! The form for creating and editing a release.

use axum::response::{IntoResponse, Response};
use frontend_core::permission::Write;
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Errors, Field, Form};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;
use maud::html;
use serde::Deserialize;

use crate::context::Context;
use crate::limits::{ASSET_BYTES, SUGGESTED_REFS, TITLE_CHARS};
use crate::pages::view::render_notes;
use crate::release::Release;

/// The button that submitted the form.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Intent {
    #[default]
    Publish,
    Draft,
    Preview,
    Generate,
}

/// The form's text fields, which have the names of the REST API.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ReleaseForm {
    pub(super) tag_name: String,
    pub(super) target_commitish: String,
    pub(super) name: String,
    pub(super) body: String,
    pub(super) prerelease: bool,
    /// The ids of the assets to delete.
    pub(super) remove: Vec<i64>,
    pub(super) intent: Intent,
    /// The state that the form showed. The button that keeps it does not undo a later change of it.
    pub(super) was_draft: Option<bool>,
}

fn start(visitor: &Visitor, action: String, old: Option<&Release>) -> Form {
    let form = Form::post(visitor, action);
    match old {
        Some(old) => form.edit().hidden("was_draft", old.is_draft),
        None => form,
    }
}

impl From<&Release> for ReleaseForm {
    fn from(release: &Release) -> Self {
        Self {
            tag_name: release.tag_name().to_owned(),
            target_commitish: release.target.clone(),
            name: release.title.clone(),
            body: release.notes.clone(),
            prerelease: release.is_prerelease,
            ..Self::default()
        }
    }
}

/// Renders the form for a new release, or for `old`.
pub(super) async fn page(
    visitor: &Visitor,
    context: &Context<Write>,
    old: Option<&Release>,
    input: &ReleaseForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let repo = &context.repo;
    let list = format!("/{}/releases", repo.full_name());
    let action = old.map_or_else(|| format!("{list}/new"), |old| old.path(repo, "edit"));
    let view = View::open(&context.state.git, repo).await?;
    let mut form = text_fields(
        start(visitor, action, old).errors(errors),
        repo,
        &view,
        input,
    );
    if input.intent == Intent::Preview {
        let notes = render_notes(visitor, repo, input.tag_name.trim(), &input.body).await;
        let links = visitor.cross_links();
        let notes = links
            .link_references(visitor, repo, vec![notes])
            .await
            .remove(0);
        form = form
            .markup(html! { section.card { header { h2 { "Preview" } } div.inside.form-preview { (notes) } } });
    }
    let assets = context
        .store
        .assets(old.map(std::slice::from_ref).unwrap_or_default())
        .await?;
    let choices = assets
        .iter()
        .map(|it| Choice::new(it.id.to_string(), &it.name).description(byte_size(it.size)));
    let remove = Field::checkboxes("remove", "Delete files", choices)
        .values(input.remove.iter().map(i64::to_string));
    let hint = format!(
        "Up to {} each. Choose them last: they are kept only when you save.",
        byte_size(ASSET_BYTES)
    );

    let form = form
        .field(
            Field::checkbox("prerelease", "This is a pre-release", input.prerelease)
                .hint("It is never the latest release."),
        )
        .field_if(!assets.is_empty(), remove)
        .field(Field::file("files", "Attach files").multiple().hint(hint));
    let form = add_buttons(form, old).cancel(old.map_or(list, |old| old.path(repo, "tag")));
    let heading = if old.is_some() {
        "Edit release"
    } else {
        "New release"
    };
    let content = html! { div.medium { (Heading::page(heading)) (form) } };
    let title = &format!("{heading} · {}", repo.full_name());
    let page = Page { title, content }.in_repository(visitor, repo).await?;
    Ok((errors.status(), page).into_response())
}

fn text_fields(form: Form, repo: &domain::Repository, view: &View, input: &ReleaseForm) -> Form {
    let refs = view.refs();
    let tags = refs
        .beginning_with("refs/tags/")
        .iter()
        .rev()
        .take(SUGGESTED_REFS);
    let branches = refs
        .beginning_with("refs/heads/")
        .iter()
        .take(SUGGESTED_REFS);
    let head = refs.head_target().and_then(|name| name.as_branch());
    let tag = Field::text("tag_name", "Tag")
        .value(&input.tag_name)
        .suggestions(tags.filter_map(|tag| tag.name.as_tag()))
        .placeholder("v1.0.0")
        .hint("An existing tag, or a new one that is created when you publish.");
    let target = Field::text("target_commitish", "Target")
        .value(&input.target_commitish)
        .suggestions(branches.filter_map(|branch| branch.name.as_branch()))
        .placeholder(head.unwrap_or_default())
        .hint("The branch or commit that a new tag points to.");
    let notes = Field::textarea("body", "Notes")
        .value(&input.body)
        .rows(12)
        .markdown(repo);
    form.field(tag.required())
        .field(target)
        .field(
            Field::text("name", "Title")
                .value(&input.name)
                .max_length(TITLE_CHARS),
        )
        .field(notes.hint(
            "“Generate notes” adds the pull requests and commits since the previous release.",
        ))
}

fn add_buttons(form: Form, old: Option<&Release>) -> Form {
    let is_published = old.is_some_and(|old| !old.is_draft);
    let button = |label, intent| Button::submit(label).value("intent", intent);
    form.button(
        button(
            if is_published {
                "Save release"
            } else {
                "Publish release"
            },
            "publish",
        )
        .primary(),
    )
    .button(button(
        if is_published {
            "Unpublish"
        } else {
            "Save draft"
        },
        "draft",
    ))
    .button(
        button("Preview", "preview")
            .class("editor-preview")
            .icon(icons::LuEye),
    )
    .button(button("Generate notes", "generate").icon(icons::LuSparkles))
}
