//! The pages of rulesets, for repositories, organisations and the site.
//!
//! `table` describes the fields. `layout`, `control` and `entry` convert between them and a document, and `form` renders them.

mod control;
mod entry;
mod form;
mod layout;
mod list;
mod names;
mod table;

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::DbError;
use domain::properties::Definition;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{Button, DangerZone, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form};
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde_json::{Value, json};

use self::form::Filled;
use self::layout::{Input, Layout, check_selection};
pub(super) use self::list::overview;
use self::names::Names;
use super::{RulePath, render, url};
use crate::edit::Editor;
use crate::limits::{RULESET_FORM_BYTES, SUGGESTED_CONTEXTS};
use crate::ruleset::DEFAULT_BRANCH;
use crate::scope::Scope;
use crate::suites::replay_result;
use crate::{ProtectionError, RuleId, Ruleset};

const TITLE: &str = "Rulesets";

pub(super) fn routes() -> Router<Arc<AppState>> {
    let mut router = Router::new();
    for settings in [
        "/{owner}/{repo}/settings",
        "/org/{org}/settings",
        "/-/admin",
    ] {
        let path = |rest: &str| format!("{settings}/rulesets{rest}");
        router = router
            .route(&path(""), get(list::show))
            .route(&path("/new"), get(show).merge(post(submit)))
            .route(&path("/{id}"), get(show).merge(post(submit)))
            .route(&path("/{id}/delete"), post(delete));
    }
    router
}

pub(super) fn navigation() -> [NavigationEntry; 3] {
    let entries = [
        (NavigationArea::RepositorySettings, "/settings/rulesets", 29),
        (
            NavigationArea::OrganizationSettings,
            "/settings/rulesets",
            32,
        ),
        (NavigationArea::Administration, "/-/admin/rulesets", 32),
    ];
    entries.map(|(area, path, order)| {
        NavigationEntry::new(area, TITLE, path)
            .icon(icons::LuShieldCheck)
            .order(order)
    })
}

/// Returns the ruleset that a path names; `None` on the page for a new one.
fn find<'a>(editor: &'a Editor, path: &RulePath) -> Result<Option<&'a Arc<Ruleset>>, PageError> {
    let by_id = |id: i64| {
        editor
            .rules
            .sets
            .iter()
            .find(|it| it.id == RuleId(id))
            .ok_or_else(PageError::not_found)
    };
    path.id.map(by_id).transpose()
}

fn new_document(scope: &Scope) -> Value {
    let mut conditions = json!({ "ref_name": { "include": [DEFAULT_BRANCH], "exclude": [] } });
    if scope.is_organization() {
        conditions["repository_name"] = json!({ "include": ["~ALL"], "exclude": [] });
    }
    json!({
        "name": "", "target": "branch", "enforcement": "active", "bypass_actors": [], "conditions": conditions, "rules": [],
    })
}

/// Returns the lines that select by a custom property, for completion.
fn property_lines(definition: &Definition) -> Vec<String> {
    let line = |value: &str| format!("{} = {value}", definition.name);
    match definition.allowed_values.is_empty() {
        true => vec![line("")],
        false => definition
            .allowed_values
            .iter()
            .map(|it| line(it))
            .collect(),
    }
}

/// The form of a stored or new ruleset.
struct FormPage<'a> {
    visitor: &'a Visitor,
    editor: &'a Editor,
    /// `None` for a new one.
    id: Option<RuleId>,
    /// The stored document, or the defaults.
    document: Value,
    layout: Layout,
    names: Names,
}

impl<'a> FormPage<'a> {
    /// Returns the page, and the input that shows its document.
    async fn load(
        visitor: &'a Visitor,
        editor: &'a Editor,
        path: &RulePath,
    ) -> Result<(Self, Input), PageError> {
        let (scope, stored) = (&editor.scope, find(editor, path)?);
        let document = stored.map_or_else(|| new_document(scope), |it| it.document.clone());
        let (layout, mut names) = (table::layout(scope, &document), Names::default());
        if let Scope::Organization(organization) = scope {
            let properties = &visitor.state().forge.properties;
            names.properties = Some(properties.definitions(organization.owner.id).await?);
        }
        let shown = names
            .resolve(editor, |names| layout.show(&document, names))
            .await?;
        let page = Self {
            visitor,
            editor,
            id: stored.map(|it| it.id),
            document,
            layout,
            names,
        };
        Ok((page, shown))
    }

    /// Returns the document with the input applied, or the errors of its fields.
    async fn edited(&mut self, input: &Input) -> Result<Result<Value, Errors>, DbError> {
        let (layout, stored, scope) = (&self.layout, &self.document, &self.editor.scope);
        let edited = self
            .names
            .resolve(self.editor, |names| layout.apply(stored, input, names))
            .await?;
        Ok(edited.and_then(|it| check_selection(scope, self.id.is_some().then_some(stored), it)))
    }

    /// Saves a document, or only tries it on recent pushes and returns the result of that.
    #[boxed::future]
    async fn run(
        &self,
        document: &Value,
        is_trial: bool,
    ) -> Result<Option<Markup>, ProtectionError> {
        if !is_trial {
            self.editor.save_ruleset(self.id, document).await?;
            return Ok(None);
        }
        let draft = self.editor.draft_ruleset(self.id, document).await?;
        let replay = self.editor.replay(self.visitor.state(), draft).await?;
        Ok(Some(replay_result(&replay)))
    }

    #[boxed::future]
    async fn respond(
        &self,
        input: &Input,
        errors: &Errors,
        trial: Option<Markup>,
    ) -> Result<Response, PageError> {
        let (visitor, scope, mut checks) = (self.visitor, &self.editor.scope, Vec::<String>::new());
        if let Some(repository) = scope.repository() {
            let reported = visitor
                .state()
                .forge
                .statuses
                .recent_contexts(repository.key);
            checks.extend(reported.await?.into_iter().take(SUGGESTED_CONTEXTS));
        }
        let properties = self
            .names
            .properties
            .iter()
            .flatten()
            .flat_map(property_lines)
            .collect();
        let filled = Filled {
            layout: &self.layout,
            scope,
            input,
            errors,
            checks,
            properties,
        };
        // Without scripts, the fragment scrolls to the result.
        let trial_button = html! {
            button.button type="submit" name="intent" value="try" formaction="#trial" { "Try on recent pushes" }
        };
        let title = self.id.map_or("New ruleset", |_| "Edit ruleset");
        let mut heading = Heading::page(title);
        if let Some(id) = self.id {
            heading = heading.action(Button::link(
                "Insights",
                url(scope, &format!("rule-insights?ruleset={id}")),
            ));
        }
        let content = html! {
            (heading)
            (Form::post(visitor, visitor.path())
                .edit_if(self.id.is_some())
                .linked(&["target", "refs", "excluded_refs"])
                .markup(filled)
                .submit("Save ruleset")
                .button(trial_button)
                .cancel(url(scope, "rulesets")))
            div id="trial" aria-live="polite" { @if let Some(result) = trial { (result) } }
            @if let Some(id) = self.id {
                @let delete = Confirm::new(visitor, url(scope, &format!("rulesets/{id}/delete")), "Delete ruleset");
                (DangerZone::new().row("Delete this ruleset", "To keep it without its effect, disable it instead.",
                    delete.message("Its rules stop applying at once.")))
            }
        };
        render(visitor, scope, (title, content), errors).await
    }
}

/// `GET /{owner}/{repo}/settings/rulesets/{id}` and `…/new`
async fn show(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
) -> Result<Response, PageError> {
    let (page, shown) = FormPage::load(&visitor, &editor, &path).await?;
    page.respond(&shown, &Errors::new(), None).await
}

/// `POST /{owner}/{repo}/settings/rulesets/{id}` and `…/new`
async fn submit(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
    CsrfForm(fields): CsrfForm<Vec<(String, String)>, RULESET_FORM_BYTES>,
) -> Result<Response, PageError> {
    let (mut page, shown) = FormPage::load(&visitor, &editor, &path).await?;
    let mut input = Input::of(fields);
    page.layout.complete(&mut input, &shown);
    let document = match page.edited(&input).await? {
        Ok(document) => document,
        Err(errors) => return page.respond(&input, &errors, None).await,
    };
    match page.run(&document, input.has("intent", "try")).await {
        Ok(None) => Ok(back(&editor, "The ruleset was saved.").into_response()),
        Ok(trial) => page.respond(&input, &Errors::new(), trial).await,
        Err(error) => {
            let errors = page
                .layout
                .errors_of(&editor, page.id, document, error)
                .await;
            page.respond(&input, &errors, None).await
        }
    }
}

/// `POST /{owner}/{repo}/settings/rulesets/{id}/delete`
async fn delete(
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let ruleset = find(&editor, &path)?.ok_or_else(PageError::not_found)?;
    editor.remove(ruleset).await?;
    Ok(back(&editor, "The ruleset was deleted."))
}

fn back(editor: &Editor, message: &str) -> Redirect {
    redirect(url(&editor.scope, "rulesets")).success(message)
}
