//! The pages at `/{owner}/-/package-imports`: the list with the form, and each import's report.

use std::sync::Arc;

use axum::extract::{Path, Query};
use axum::response::IntoResponse;
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use integrations_sources::Credentials;
use integrations_sources::registries::Product;
use maud::{Markup, html};
use serde::Deserialize;

use super::items::{Entry, Outcome};
use super::model::{Access, RegistryImport, State};
use super::start::RegistryImportOptions;
use crate::ImportModule;
use crate::pages::{Result, message, page_error, refreshing, sentence};
use crate::report::Status;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/-/package-imports", get(list).merge(post(start)))
        .route("/{owner}/-/package-imports/{id}", get(show))
        .route("/{owner}/-/package-imports/{id}/delete", post(delete))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SourceForm {
    service: String,
    address: String,
    username: String,
    secret: String,
    only: String,
    visibility: String,
}

#[derive(Deserialize)]
struct ListQuery {
    /// The import whose options fill the form.
    again: Option<i64>,
}

async fn open(module: &ImportModule, visitor: &Visitor, owner: &str) -> Result<Access> {
    Ok(module
        .publisher
        .registry()
        .open_owner(&visitor.viewer, owner)
        .await?)
}

fn list_path(access: &Access) -> String {
    format!("/{}/-/package-imports", access.owner().name)
}

async fn frame(page: Page<'_>, visitor: &Visitor, access: &Access) -> Result {
    let visitor = visitor.under_tab(format!("/{}/-/packages", access.owner().name));
    page.in_owner(&visitor, access.owner()).await
}

fn status_badge(import: &RegistryImport) -> Markup {
    match import.status() {
        Status::Queued => badge(Tone::Neutral, "Queued"),
        Status::Running => badge(Tone::Info, format!("{}%", import.percent())),
        Status::Waiting => badge(Tone::Warning, "Waiting"),
        Status::Failed => badge(Tone::Danger, "Failed"),
        Status::Finished if import.is_complete() => badge(Tone::Success, "Finished"),
        Status::Finished => badge(Tone::Warning, "Finished with omissions"),
    }
}

async fn list(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
    Path(owner): Path<String>,
    Query(query): Query<ListQuery>,
) -> Result {
    let (access, mut form) = (
        open(&module, &visitor, &owner).await?,
        SourceForm::default(),
    );
    if let Some(id) = query.again {
        let plan = module
            .registry_import(&access, id)
            .await
            .map_err(page_error)?
            .plan;
        form.service = plan.selection.product.name().to_lowercase();
        (form.address, form.only) = (plan.selection.address(), plan.selection.only.join(" "));
        form.visibility = plan.visibility.as_str().to_owned();
    }
    list_page(&module, &visitor, &access, &form, &Errors::new()).await
}

async fn list_page(
    module: &ImportModule,
    visitor: &Visitor,
    access: &Access,
    input: &SourceForm,
    errors: &Errors,
) -> Result {
    let pager = Pager::new(visitor);
    let imports = module.registry_imports(access, pager.slice()).await?;
    let products = Product::ALL.map(|it| (it.name().to_lowercase(), it.name().to_owned()));
    let visibilities = [
        ("private", "Private"),
        ("internal", "Internal"),
        ("public", "Public"),
    ];
    let address = Field::input("url", "address", "Address")
        .value(&input.address)
        .required();
    let secret = Field::password("secret", "Password or token").autocomplete("off");
    let only = Field::text("only", "Only these").value(&input.only);
    let form = Form::post(visitor, list_path(access))
        .errors(errors)
        .field(Field::select("service", "Source", products).value(&input.service))
        .field(address.placeholder("https://nexus.example.org"))
        .field(
            Field::text("username", "User name")
                .value(&input.username)
                .autocomplete("off"),
        )
        .field(secret.hint("It only needs to read. It is stored encrypted until the run ends."))
        .field(only.hint("Repositories, projects, images or npm packages, separated by spaces."))
        .field(
            Field::select("visibility", "Visibility of new packages", visibilities)
                .value(&input.visibility),
        )
        .submit("Start import");
    let title = "Import a registry";
    let content = html! { div.stack {
        (Heading::page(title).description("Copies hosted packages and images. A later run copies what is new."))
        @if !imports.items.is_empty() {
            div.card.scroll { table.data {
                thead { tr { th { "Source" } th { "State" } th.optional { "Started" } } }
                tbody { @for import in &imports.items { tr {
                    td { a href=(import.path()) { (import.plan.selection.address()) } }
                    td { (status_badge(import)) }
                    td.optional { (relative_time(visitor, import.started)) }
                } } }
            } }
            (pager.links(imports.total))
        }
        (form)
    } };
    Ok((
        errors.status(),
        frame(Page { title, content }, visitor, access).await?,
    )
        .into_response())
}

async fn start(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
    Path(owner): Path<String>,
    CsrfForm(mut input): CsrfForm<SourceForm>,
) -> Result {
    let access = open(&module, &visitor, &owner).await?;
    let options = RegistryImportOptions {
        source: input.address.clone(),
        service: input.service.clone(),
        auth_username: input.username.clone(),
        auth_token: input.secret.clone(),
        only: input
            .only
            .replace(',', " ")
            .split_whitespace()
            .map(str::to_owned)
            .collect(),
        visibility: input.visibility.clone(),
    };
    match Box::pin(module.start_registry_import(&access, &options)).await {
        Ok(import) => Ok(redirect(import.path()).into_response()),
        Err(error) => {
            input.address = Credentials::split(&input.address).0;
            list_page(
                &module,
                &visitor,
                &access,
                &input,
                &Errors::of("address", message(&error)),
            )
            .await
        }
    }
}

async fn show(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
    Path((owner, id)): Path<(String, i64)>,
) -> Result {
    let (access, pager) = (open(&module, &visitor, &owner).await?, Pager::new(&visitor));
    let import = module
        .registry_import(&access, id)
        .await
        .map_err(page_error)?;
    let entries = module
        .db
        .fetch_page::<Entry>(import.entries(None), pager.slice())
        .await?;
    let (title, is_running) = ("Registry import", import.state == State::Running);
    let delete = Form::post(&visitor, format!("{}/delete", import.path()));
    let mut heading = Heading::page(html! { (title) " " (status_badge(&import)) })
        .description(html! { "Run " (import.run_id) " from " (import.plan.selection.address()) })
        .action(
            delete.inline(
                Button::submit(if is_running {
                    "Cancel import"
                } else {
                    "Delete report"
                })
                .danger(),
            ),
        );
    if !is_running {
        let label = if import.state == State::Failed {
            "Continue"
        } else {
            "Run again"
        };
        heading = heading
            .action(Button::link(label, format!("{}?again={id}", list_path(&access))).primary());
    }
    let content = html! { div.stack data-full-load="page" {
        (heading)
        @if is_running { progress.import-bar max="100" value=(import.percent()) aria-label="Progress" {} }
        @match (import.status(), import.due) {
            (Status::Waiting, Some(due)) => (Alert::warning(html! {
                (sentence(&import.message)) " The import continues " (relative_time(&visitor, due)) "."
            })),
            (Status::Failed, _) => (Alert::error(sentence(&import.message))),
            _ => {},
        }
        (counts(&import))
        @if !entries.items.is_empty() {
            (Heading::section("Not copied or not verified"))
            div.card { ul.list { @for entry in &entries.items { li { div.wrap {
                @match entry.outcome {
                    Outcome::LeftOut => (badge(Tone::Danger, "Left out")),
                    Outcome::Unverified => (badge(Tone::Warning, "Unverified")),
                    _ => (badge(Tone::Neutral, "Skipped")),
                }
                " " (entry.name)
                p.faint.small { (entry.kind) " · " (sentence(&entry.reason)) }
            } } } } }
            (pager.links(entries.total))
        }
        p.faint { (import.notes().join(" ")) }
    } };
    Ok(refreshing(
        frame(Page { title, content }, &visitor, &access).await?,
        is_running,
    ))
}

fn counts(import: &RegistryImport) -> Markup {
    html! { @if !import.checkpoint.counts.is_empty() { div.card.scroll { table.data {
        thead { tr {
            th { "Type" }
            @for name in ["Copied", "Unverified", "Unchanged", "Skipped", "Left out"] { th.number { (name) } }
        } }
        tbody { @for (kind, it) in &import.checkpoint.counts { tr {
            td { (kind) }
            @for number in [it.copied, it.unverified, it.unchanged, it.skipped, it.left_out] { td.number { (number) } }
        } } }
    } } } }
}

async fn delete(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
    Path((owner, id)): Path<(String, i64)>,
    _: CsrfForm,
) -> Result {
    let access = open(&module, &visitor, &owner).await?;
    module
        .delete_registry_import(&access, id)
        .await
        .map_err(page_error)?;
    Ok(redirect(list_path(&access))
        .success("The import was deleted. Its packages stay.")
        .into_response())
}
