//! The page that creates or edits a rule of either kind.

use std::collections::BTreeMap;

use axum::Extension;
use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Response};
use frontend_core::api::json;
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form, SNAPSHOT_FIELD};
use frontend_ui::format::encode_query;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{local_path, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::Value;

use super::{Service, frame, last_error, overview_path, selection_fields, state_badge};
use crate::error::{Error, Result, invalid};
use crate::module::Lifecycle;
use crate::rules::{Access, Rule, RuleId, Settings};

/// The parts of the pages that differ between the kinds of rule.
pub(super) trait RulePage: Settings {
    const TITLE: &'static str;
    /// The description of the kind.
    const PURPOSE: &'static str;
    /// The text of an empty list.
    const FIRST_STEP: &'static str;

    /// Describes the rule's packages.
    fn subject(&self) -> String;

    /// Describes what a rule does and has done.
    fn summary(visitor: &Visitor, access: &Access, rule: &Rule<Self>) -> Markup;

    /// Adds the fields and buttons that follow the choice of packages.
    fn fields(form: Form, values: &Values, is_new: bool) -> Form;

    /// Renders the list below the form, for the settings that it shows.
    fn results(&self, page: &Context<'_>) -> impl Future<Output = Result<Results>> + Send;

    /// Starts a rule with the [`Results::plan`] that its page had.
    fn run(page: &Context<'_>, id: RuleId, plan: &str) -> impl Future<Output = Result<()>> + Send;
}

/// The effect of the settings that a page shows.
pub(super) struct Results {
    pub(super) list: Markup,
    /// The text of the dialog of "Run now".
    pub(super) warning: String,
    /// The name of what a run would do, which that dialog sends.
    pub(super) plan: String,
}

/// The fields of a form. They have the names of the settings in JSON.
#[derive(Default, Deserialize)]
#[serde(transparent)]
pub(super) struct Values(BTreeMap<String, String>);

impl<const N: usize> From<[(&str, String); N]> for Values {
    fn from(fields: [(&str, String); N]) -> Self {
        Self(fields.map(|(name, value)| (name.to_owned(), value)).into())
    }
}

impl Values {
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    fn of(settings: &impl Settings) -> Self {
        let json = serde_json::json!(settings);
        let fields = json.as_object().into_iter().flatten();
        let texts = fields.filter_map(|(name, value)| match value {
            Value::Null => None,
            Value::String(text) => Some((name.clone(), text.clone())),
            value => Some((name.clone(), value.to_string())),
        });
        Self(texts.collect())
    }

    /// Returns the fields that are filled in, without those of the form itself.
    fn settings(&self) -> BTreeMap<&str, &str> {
        let fields = self
            .0
            .iter()
            .map(|(name, value)| (name.as_str(), value.trim()));
        let is_setting =
            |name| !["token", "_submission", SNAPSHOT_FIELD, "action", "page"].contains(&name);
        fields
            .filter(|(name, value)| is_setting(*name) && !value.is_empty())
            .collect()
    }

    fn parse<S: Settings>(&self) -> Result<S> {
        let text = serde_json::json!(self.settings()).to_string();
        json::parse(text.as_bytes()).map_err(|error| invalid("form", error.message()))
    }
}

/// The request for a rule's page.
pub(super) struct Context<'a> {
    pub(super) service: &'a Lifecycle,
    pub(super) visitor: &'a Visitor,
    pub(super) access: Access,
    /// `None` for a new rule.
    pub(super) id: Option<RuleId>,
}

/// Shows a rule. With `action=preview`, the query replaces its settings, so a preview has pages.
pub(super) async fn show<S: RulePage>(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path((owner, id)): Path<(String, String)>,
    Query(query): Query<Values>,
) -> Result<Response, PageError> {
    let page = Context::open(&service, &visitor, &owner, &id).await?;
    page.render::<S>(Some(query).filter(|it| it.get("action") == "preview"), None)
        .await
}

pub(super) async fn submit<S: RulePage>(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path((owner, id)): Path<(String, String)>,
    CsrfForm(values): CsrfForm<Values>,
) -> Result<Response, PageError> {
    let page = Context::open(&service, &visitor, &owner, &id).await?;
    let access = &page.access;
    let message = match (values.get("action"), page.id) {
        ("delete", Some(id)) => {
            service.delete_rule::<S>(access, id).await?;
            "The rule was deleted."
        }
        ("run", Some(id)) => {
            match Box::pin(S::run(&page, id, values.get("plan"))).await {
                Err(error @ (Error::PlanChanged | Error::Running)) => {
                    let message = format!("Nothing was started: {error}.");
                    return Ok(redirect(page.path::<S>()).error(message).into_response());
                }
                started => started?,
            }
            "The rule was started."
        }
        ("preview", _) if !S::STARTS_AT_ONCE => {
            let mut address = format!("{}?action=preview", page.path::<S>());
            for (name, value) in values.settings() {
                address.extend(["&", &encode_query(name), "=", &encode_query(value)]);
            }
            if let Some(snapshot) = visitor.form_snapshot() {
                address.extend(["&", SNAPSHOT_FIELD, "=", &encode_query(&snapshot)]);
            }
            return match local_path(&address) {
                Some(address) => Ok(redirect(format!("{address}#results")).into_response()),
                None => page.render::<S>(Some(values), None).await,
            };
        }
        _ => {
            let saved = async {
                service
                    .save_rule(access, page.id, values.parse::<S>()?)
                    .await
            };
            if let Some(error) = saved.await.err() {
                return page.render::<S>(Some(values), Some(error)).await;
            }
            "The rule was saved."
        }
    };
    Ok(redirect(overview_path(access))
        .success(message)
        .into_response())
}

impl<'a> Context<'a> {
    async fn open(
        service: &'a Lifecycle,
        visitor: &'a Visitor,
        owner: &str,
        id: &str,
    ) -> Result<Self, PageError> {
        Ok(Self {
            access: service.registry.open_owner(&visitor.viewer, owner).await?,
            id: match id {
                "new" => None,
                id => Some(RuleId(id.parse().map_err(|_| PageError::not_found())?)),
            },
            service,
            visitor,
        })
    }

    fn path<S: Settings>(&self) -> String {
        let id = self.id.map_or("new".to_owned(), |id| id.to_string());
        format!("{}/{}/{id}", overview_path(&self.access), S::KIND)
    }

    /// Renders the page with the entered values, or else with the stored ones.
    async fn render<S: RulePage>(
        &self,
        entered: Option<Values>,
        mut error: Option<Error>,
    ) -> Result<Response, PageError> {
        let rule = match self.id {
            Some(id) => Some(self.service.rule::<S>(&self.access, id).await?),
            None => None,
        };
        let is_saved = entered.as_ref().is_none_or(|entered| {
            let saved = rule.as_ref().map(|it| Values::of(&it.settings));
            entered
                .parse::<S>()
                .is_ok_and(|it| saved.is_some_and(|saved| Values::of(&it).0 == saved.0))
        });
        let values = entered.or_else(|| Some(Values::of(&rule.as_ref()?.settings)));
        let mut results = None;
        if let (Some(values), None) = (&values, &error) {
            match async { values.parse::<S>()?.results(self).await }.await {
                Ok(found) => results = Some(found),
                Err(refusal) => error = Some(refusal),
            }
        }
        let errors = match &error {
            None => Errors::new(),
            Some(Error::Invalid {
                field: "form",
                rule,
            }) => {
                let named =
                    (rule.strip_prefix("invalid field `")).and_then(|it| it.split_once("`: "));
                let (field, message) = named.unwrap_or(("", rule.as_str()));
                Errors::of(field, message)
            }
            Some(error @ Error::Invalid { field: "rule", .. }) => Errors::from_failure("", error),
            Some(Error::Invalid { field, rule }) => Errors::of(field, rule),
            Some(error) => Errors::from_failure("", error),
        };
        let values = values.unwrap_or_default();
        let form = Form::post(self.visitor, self.path::<S>())
            .errors(&errors)
            .edit_if(rule.is_some())
            .based_on(self.visitor.query(SNAPSHOT_FIELD));
        let form = selection_fields(self.service, &values)
            .into_iter()
            .fold(form, Form::field);
        let form = S::fields(form, &values, rule.is_none())
            .field(values.checkbox("paused", "Pause this rule"))
            .submit("Save rule")
            .cancel(overview_path(&self.access));
        let title = &format!("{} rule", S::TITLE);
        let content = html! {
            (Heading::section(title).description(S::PURPOSE))
            @if let Some(rule) = &rule { (self.status(rule, results.as_ref().filter(|_| is_saved))) }
            (form)
            div id="results" {}
            @if let Some(results) = &results { (results.list) }
        };
        let page = frame(Page { title, content }, self.visitor, self.access.owner());
        Ok((errors.status(), page.await?).into_response())
    }

    /// Renders the saved rule. It can be run only from a page that shows its own results.
    fn status<S: RulePage>(&self, rule: &Rule<S>, results: Option<&Results>) -> Markup {
        let confirm = |label: &str, action: &str| {
            Confirm::new(self.visitor, self.path::<S>(), label).hidden("action", action)
        };
        let run = results.map(|results| {
            confirm("Run now", "run")
                .hidden("plan", &results.plan)
                .message(results.warning.as_str())
                .trigger(Button::plain("Run now"))
        });
        let delete = confirm("Delete rule", "delete").message("No package is changed.");
        html! {
            div.card {
                div.inside {
                    div.row { strong.wrap { (rule.settings.subject()) } (state_badge(rule)) }
                    (S::summary(self.visitor, &self.access, rule))
                    (last_error(self.visitor, rule))
                }
                footer { div.row {
                    @if let Some(run) = run.filter(|_| !rule.settings.is_paused()) { (run) }
                    (delete)
                    @if results.is_none() { span.small { "Save the changes below before you run the rule." } }
                } }
            }
        }
    }
}
