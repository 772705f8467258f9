//! The settings pages of webhooks, mounted once for each scope.

mod deliveries;
mod form;

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use frontend_core::routing::{extension, get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, pause_note};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use crate::context::Context;
use crate::delivery::State;
use crate::filter::EVERYTHING;
use crate::hook::{Hook, Scope, ScopeKind};

const SETTINGS_PATH: &str = "/settings/hooks";
const USER_PATH: &str = "/user/settings/hooks";
const INSTANCE_PATH: &str = "/-/admin/hooks";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let mut all = Router::new();
    for (kind, root) in [
        (ScopeKind::Repository, "/{owner}/{repo}/settings/hooks"),
        (ScopeKind::Organization, "/org/{org}/settings/hooks"),
        (ScopeKind::User, USER_PATH),
        (ScopeKind::App, "/org/{org}/settings/apps/{app}/hooks"),
        (ScopeKind::App, "/user/settings/apps/{app}/hooks"),
        (ScopeKind::Instance, INSTANCE_PATH),
    ] {
        let routes = [
            ("", get(list)),
            ("/new", get(form::show_new).merge(post(form::create))),
            ("/{id}", get(form::show).merge(post(form::edit))),
            ("/{id}/delete", post(form::delete)),
            ("/{id}/test", post(deliveries::test)),
            ("/{id}/deliveries", get(deliveries::list)),
            (
                "/{id}/deliveries/{delivery_id}",
                get(deliveries::show).merge(post(deliveries::replay)),
            ),
        ];
        for (path, route) in routes {
            all = all.route(&format!("{root}{path}"), route.layer(extension(kind)));
        }
    }
    all
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entries = [
        (NavigationArea::RepositorySettings, SETTINGS_PATH),
        (NavigationArea::OrganizationSettings, SETTINGS_PATH),
        (NavigationArea::UserSettings, USER_PATH),
        (NavigationArea::Administration, INSTANCE_PATH),
    ];
    let entry = |(area, path)| NavigationEntry::new(area, "Webhooks", path);
    Vec::from(entries.map(|it| entry(it).icon(icons::LuWebhook).order(55)))
}

impl Context {
    /// Returns the path of the list of hooks.
    fn root(&self) -> String {
        match &self.scope {
            Scope::Repository(repository) => format!("/{}{SETTINGS_PATH}", repository.full_name()),
            Scope::Organization(it) => format!("/org/{}{SETTINGS_PATH}", it.owner.name),
            Scope::App(it) => it.path("/hooks"),
            Scope::User(_) => USER_PATH.to_owned(),
            Scope::Instance => INSTANCE_PATH.to_owned(),
        }
    }

    /// Returns the path of the scope's automations, which is beside that of its hooks.
    fn automations_path(&self) -> String {
        if let Scope::App(it) = &self.scope {
            return it.0.settings_path("automations");
        }
        format!("{}automations", self.root().trim_end_matches("hooks"))
    }

    fn path(&self, hook: &Hook, rest: &str) -> String {
        format!("{}/{}{rest}", self.root(), hook.id)
    }

    /// Renders a page in the settings of the scope.
    async fn render(
        &self,
        visitor: &Visitor,
        title: &str,
        content: Markup,
    ) -> Result<Response, PageError> {
        let page = Page { title, content };
        Ok(match &self.scope {
            Scope::Repository(it) => page.in_repository_settings(visitor, it).await?,
            Scope::Organization(it) => page.in_organization_settings(visitor, it),
            Scope::App(it) if it.0.0.owner.is_organization => {
                page.in_organization_settings(visitor, &it.0.0)
            }
            Scope::App(_) | Scope::User(_) => page.in_user_settings(visitor),
            Scope::Instance => page.in_administration(visitor),
        })
    }
}

/// Returns a hook's name, or else its target's host. The rest of a URL may be secret.
fn title(hook: &Hook) -> &str {
    match hook.name.is_empty() {
        true => hook.origin(),
        false => &hook.name,
    }
}

async fn list(visitor: Visitor, _: CurrentUser, context: Context) -> Result<Response, PageError> {
    let pager = Pager::new(&visitor);
    let hooks = context.webhooks.list(&context.scope, pager.slice()).await?;
    let place = match context.scope {
        Scope::Repository(_) => "this repository",
        Scope::Organization(_) => "any repository of this organisation",
        Scope::App(_) => "a repository where this app is installed",
        Scope::User(_) => "any repository that you own",
        Scope::Instance => "any repository on this site",
    };
    let description = format!("A webhook sends a POST request when something happens in {place}.");
    let add = Button::link("Add webhook", format!("{}/new", context.root())).primary();
    let advice = "Add one to start builds, post to a chat or notify another service.";
    let content = html! {
        (Heading::page("Webhooks").description(description).action(add))
        @if hooks.items.is_empty() {
            (EmptyState::new(icons::LuWebhook, "No webhooks", advice))
        } @else {
            div.card { ul.list { @for hook in &hooks.items { (row(&visitor, &context, hook)) } } }
        }
        (pager.links(hooks.total))
    };
    context.render(&visitor, "Webhooks", content).await
}

fn row(visitor: &Visitor, context: &Context, hook: &Hook) -> Markup {
    let (tone, state) = match hook.last_state {
        _ if !hook.is_active => (Tone::Neutral, "inactive"),
        _ if hook.pause.is_some() => (Tone::Warning, "paused"),
        None => (Tone::Neutral, "no deliveries yet"),
        Some(State::Succeeded) => (Tone::Success, "last delivery succeeded"),
        Some(State::Pending | State::Failed) => (Tone::Danger, "last delivery failed"),
    };
    let events = match hook.events.as_str() {
        EVERYTHING => "all events".to_owned(),
        _ => Vec::from_iter(hook.choices().map(|it| it.trim_end_matches("_only"))).join(", "),
    };
    let deliveries = Button::link("Deliveries", context.path(hook, "/deliveries"));
    html! {
        li.row.webhook-row {
            div.grow {
                a.name href=(context.path(hook, "")) { (title(hook)) } " " (badge(tone, state))
                div.meta {
                    @if !hook.name.is_empty() { span { (hook.origin()) } }
                    span { (hook.format.as_str()) }
                    span { (events) }
                }
                (pause_note(hook.pause, &context.automations_path()))
            }
            (deliveries.small().aria_label(format!("Deliveries of {}", title(hook))))
            (form::delete_button(visitor, context, hook))
        }
    }
}
