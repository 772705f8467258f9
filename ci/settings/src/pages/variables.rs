//! The pages of secrets and variables.

use axum::Extension;
use ci_engine::{VariableKind, Visibility};
use ci_management::{Input, Variable};
use frontend_core::routing::{extension, get, post};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, relative_time};
use frontend_ui::form::{CsrfForm, Errors, Field};
use frontend_ui::icons;
use maud::html;
use serde::Deserialize;

use super::{LongForm, PageContext, PageResult, Routes};
use crate::context::ScopeKind;

/// The characters of a value that the list shows.
const SHOWN_CHARS: usize = 120;

type Kind = Extension<VariableKind>;

pub(super) fn routes() -> Routes {
    // Stored names are in upper case, so none is `new`.
    let routes = Routes::new()
        .route("/", get(list))
        .route("/new", get(show).merge(post(save)))
        .route("/{variablename}", get(show).merge(post(save)))
        .route("/{variablename}/delete", post(delete));
    Routes::new()
        .nest(
            "/secrets",
            routes.clone().layer(extension(VariableKind::Secret)),
        )
        .nest(
            "/variables",
            routes.layer(extension(VariableKind::Variable)),
        )
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct VariableForm {
    name: String,
    value: String,
    description: String,
}

async fn list(page: PageContext, Extension(kind): Kind) -> PageResult {
    let (pager, noun) = (Pager::new(&page.visitor), kind.as_str());
    let variables = page.variables(kind, pager.slice()).await?;
    let (title, icon, usage) = match kind {
        VariableKind::Secret => (
            "Secrets",
            icons::LuKeyRound,
            "Workflows read it as ${{ secrets.NAME }}. Runs from forks get no secrets.",
        ),
        VariableKind::Variable => (
            "Variables",
            icons::LuBraces,
            "Workflows read it as ${{ vars.NAME }}. Logs may show its value.",
        ),
    };
    let reach = match page.kind {
        ScopeKind::Environment => {
            "For the jobs that deploy here. They override those of the repository and its owner."
        }
        ScopeKind::Repository => {
            "For all workflows of this repository. They override those of its owner."
        }
        _ => {
            "For the repositories of this account. Everyone who can push to one of them can read the values."
        }
    };
    let add = Button::link(format!("Add {noun}"), page.path(&format!("/{noun}s/new"))).primary();
    let content = html! {
        (Heading::section(title).description(reach).action(add))
        @if variables.items.is_empty() {
            (EmptyState::new(icon, format!("No {noun}s"), format!("Add one. {usage}")))
        } @else {
            div.card { ul.list { @for variable in &variables.items {
                @let (name, rest) = (&variable.name, format!("/{noun}s/{}", variable.name));
                li.entry {
                    div.grow {
                        a.name.mono href=(page.path(&rest)) { (name) }
                        @if !variable.content.is_empty() {
                            p.mono {
                                (format!("{:.SHOWN_CHARS$}", variable.content))
                                @if variable.content.chars().count() > SHOWN_CHARS { "…" }
                            }
                        }
                        div.meta {
                            @if !variable.description.is_empty() { span { (variable.description) } }
                            @match &*variable.visibility {
                                Visibility::All => {}
                                Visibility::Private => { span { "Not for public repositories" } }
                                Visibility::Selected(_) => { span { "Only for selected repositories" } }
                            }
                            span { "Updated " (relative_time(&page.visitor, variable.updated)) }
                        }
                    }
                    (page.delete_button(&rest, name, "Jobs that start later no longer get it."))
                }
            } } }
        }
        (pager.links(variables.total))
    };
    page.render(title, content, &Errors::new()).await
}

/// Returns the secret or variable that the path names, or `None` on the page that adds one.
async fn existing(page: &PageContext, kind: VariableKind) -> ci_engine::Result<Option<Variable>> {
    match page.parameters.variablename.is_empty() {
        true => Ok(None),
        false => page.variable(kind).await.map(Some),
    }
}

async fn show(page: PageContext, Extension(kind): Kind) -> PageResult {
    let old = existing(&page, kind).await?;
    let input = old.as_ref().map(|it| VariableForm {
        name: it.name.clone(),
        value: it.content.clone(),
        description: it.description.clone(),
    });
    render(
        &page,
        kind,
        old.as_ref(),
        input.unwrap_or_default(),
        &Errors::new(),
    )
    .await
}

async fn save(
    page: PageContext,
    Extension(kind): Kind,
    CsrfForm(mut form): LongForm<VariableForm>,
) -> PageResult {
    let (old, noun) = (existing(&page, kind).await?, kind.as_str());
    if let (VariableKind::Secret, Some(old)) = (kind, &old) {
        form.name.clone_from(&old.name);
    }
    // Browsers send every line break as CRLF.
    let value = form.value.replace("\r\n", "\n");
    let input = Input {
        name: &form.name,
        value: &value,
        description: Some(&form.description),
        visibility: None,
    };
    let Err(error) = page.save_variable(kind, old.as_ref(), input).await else {
        return page.done(&format!("/{noun}s"), &format!("The {noun} was saved."));
    };
    let mut errors = Errors::from_failure("", &error);
    if kind == VariableKind::Secret && !std::mem::take(&mut form.value).is_empty() {
        errors.add("value", "Enter it again: secrets are never sent back.");
    }
    render(&page, kind, old.as_ref(), form, &errors).await
}

async fn delete(page: PageContext, Extension(kind): Kind, _: CsrfForm) -> PageResult {
    page.delete_variable(kind).await?;
    page.done(
        &format!("/{}s", kind.as_str()),
        &format!("The {} was deleted.", kind.as_str()),
    )
}

async fn render(
    page: &PageContext,
    kind: VariableKind,
    old: Option<&Variable>,
    input: VariableForm,
    errors: &Errors,
) -> PageResult {
    let (noun, is_secret) = (kind.as_str(), kind == VariableKind::Secret);
    let title = format!("{} {noun}", old.map_or("Add", |_| "Change"));
    let name = Field::text("name", "Name")
        .value(input.name)
        .monospace()
        .autocomplete("off")
        .required();
    let name = name.hint("Letters, digits and underscores. It is stored in upper case.");
    let hint = if is_secret {
        "It is encrypted, and never shown again."
    } else {
        "Use a secret for a password or a key."
    };
    let value = Field::textarea("value", "Value");
    let value = if is_secret { value.secret() } else { value };
    let form = page
        .form(
            &format!("/{noun}s/{}", old.map_or("new", |old| &old.name)),
            errors,
        )
        .edit_if(old.is_some())
        .field(name.disabled(is_secret && old.is_some()))
        .field(
            value
                .value(input.value)
                .rows(6)
                .monospace()
                .required()
                .hint(hint),
        )
        .field(
            Field::text("description", "Description")
                .value(input.description)
                .hint("Optional."),
        )
        .submit(format!("Save {noun}"))
        .cancel(page.path(&format!("/{noun}s")));
    page.render(&title, html! { (Heading::section(&title)) (form) }, errors)
        .await
}
