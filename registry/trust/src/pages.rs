//! The page at `/{owner}/-/trusted-publishers`.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Heading, Pager, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::TrustModule;
use crate::error::{TrustError, invalid};
use crate::rule::Rule;
use crate::store::Access;

const ISSUERS: [&str; 2] = [
    "https://token.actions.githubusercontent.com",
    "https://gitlab.com",
];

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            "/{owner}/-/trusted-publishers",
            get(show).merge(post(create)),
        )
        .route("/{owner}/-/trusted-publishers/{id}/delete", post(delete))
}

fn path_of(access: &Access) -> String {
    format!("/{}/-/trusted-publishers", access.owner().name)
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RuleForm {
    issuer: String,
    claims: String,
    packages: String,
    publish: bool,
}

impl RuleForm {
    fn rule(&self) -> Result<Rule, TrustError> {
        let mut rule = Rule {
            issuer: self.issuer.clone(),
            packages: self
                .packages
                .replace(',', " ")
                .split_whitespace()
                .map(str::to_lowercase)
                .collect(),
            publish: self.publish,
            ..Rule::default()
        };
        for line in self.claims.lines().filter(|it| !it.trim().is_empty()) {
            let (name, value) = line
                .split_once('=')
                .ok_or_else(|| invalid("claims", "write each as NAME=VALUE"))?;
            if rule
                .claims
                .insert(name.trim().to_owned(), value.trim().to_owned())
                .is_some()
            {
                return Err(invalid(
                    "claims",
                    "a name is listed twice; add a trusted publisher for each value",
                ));
            }
        }
        Ok(rule)
    }

    fn render(&self, form: Form) -> Form {
        let claims = Field::textarea("claims", "Claims")
            .placeholder("repository=acme/app\nenvironment=release");
        let packages =
            Field::text("packages", "Packages").placeholder("npm/@acme/* pypi/tool container");
        form.field(
            Field::input("url", "issuer", "Issuer")
                .value(&self.issuer)
                .suggestions(ISSUERS)
                .required(),
        )
        .field(
            claims
                .value(&self.claims)
                .rows(3)
                .monospace()
                .required()
                .hint("The job’s ID token must have each NAME=VALUE. A value may end in *."),
        )
        .field(
            packages
                .value(&self.packages)
                .required()
                .hint("Each is TYPE/NAME, or a whole TYPE with its remote and virtual registries."),
        )
        .field(Field::checkbox(
            "publish",
            "Allow publishing, and not only reading",
            self.publish,
        ))
        .submit("Add")
    }
}

async fn page(
    module: &TrustModule,
    visitor: &Visitor,
    access: &Access,
    form: &RuleForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (title, path, pager) = ("Trusted publishers", path_of(access), Pager::new(visitor));
    let (listed, total) = module.list(access, pager.slice()).await?;
    let about =
        "Jobs of an outside CI service get a token for one hour, so they need no stored secret.";
    let content = html! { div.medium {
        (Heading::page(title).description(about))
        @if !listed.is_empty() { div.card { ul.list { @for (publisher, creator) in &listed { li.entry {
            @let rule = &publisher.rule;
            div.grow {
                div.row {
                    strong.wrap { (rule.packages.join(", ")) }
                    (badge(Tone::Neutral, if rule.publish { "publish" } else { "read" }))
                    @if creator.is_none() { (badge(Tone::Warning, "paused")) }
                }
                div.meta { @for (name, value) in &rule.claims { code.wrap { (name) "=" (value) } } }
                div.meta {
                    span.wrap { (rule.issuer) }
                    @if let Some(user) = creator { span { "It acts as " (user.name) "." } }
                    @else { span { "The user who added it has lost access. Add it again." } }
                }
            }
            (Confirm::new(visitor, format!("{path}/{}/delete", publisher.id), "Delete").message("Its tokens stop working."))
        } } } } }
        (pager.links(total))
        (Heading::section("Add a trusted publisher"))
        (form.render(Form::post(visitor, &path).errors(errors)))
    } };
    let visitor = visitor.under_tab(format!("/{}/-/packages", access.owner().name));
    Ok((
        errors.status(),
        Page { title, content }
            .in_owner(&visitor, access.owner())
            .await?,
    )
        .into_response())
}

async fn show(
    _: CurrentUser,
    Extension(module): Extension<TrustModule>,
    visitor: Visitor,
    Path(owner): Path<String>,
) -> Result<Response, PageError> {
    let access = module.registry.open_owner(&visitor.viewer, &owner).await?;
    let form = RuleForm {
        issuer: ISSUERS[0].to_owned(),
        publish: true,
        ..RuleForm::default()
    };
    page(&module, &visitor, &access, &form, &Errors::new()).await
}

async fn create(
    Extension(module): Extension<TrustModule>,
    visitor: Visitor,
    Path(owner): Path<String>,
    CsrfForm(form): CsrfForm<RuleForm>,
) -> Result<Response, PageError> {
    let access = module.registry.open_owner(&visitor.viewer, &owner).await?;
    let errors = match async { module.create(&access, form.rule()?).await }.await {
        Ok(_) => {
            return Ok(redirect(path_of(&access))
                .success("The trusted publisher was added.")
                .into_response());
        }
        Err(error @ TrustError::Invalid { field, .. }) => Errors::from_failure(field, &error),
        Err(error) => Errors::from_failure("", &error),
    };
    page(&module, &visitor, &access, &form, &errors).await
}

async fn delete(
    Extension(module): Extension<TrustModule>,
    visitor: Visitor,
    Path((owner, id)): Path<(String, i64)>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let access = module.registry.open_owner(&visitor.viewer, &owner).await?;
    module.delete(&access, id).await?;
    Ok(redirect(path_of(&access)).success("The trusted publisher was deleted."))
}
