//! The pages and `/api/v1` routes for what GitHub manages outside its API: apps and their installations. Also the
//! administrators' list of the calls that this server does not serve.

mod api;
mod app_pages;
mod installation_pages;
mod keys;
mod unserved;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{ApiRouter, get, post};
use frontend_core::{AppState, Module};
use frontend_core::{NavigationArea, NavigationEntry};
use frontend_ui::icons;

/// The module.
#[derive(Debug)]
pub struct GithubSettingsModule;

impl Module for GithubSettingsModule {
    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let mut all = Router::new().route(unserved::PATH, get(unserved::show));
        for root in ["/org/{org}/settings", "/user/settings"] {
            for (path, route) in [
                ("apps", get(app_pages::list).merge(post(app_pages::create))),
                (
                    "apps/{app}",
                    get(app_pages::show).merge(post(app_pages::save)),
                ),
                ("apps/{app}/delete", post(app_pages::delete)),
                ("apps/{app}/keys", post(app_pages::add_key)),
                ("apps/{app}/keys/delete", post(app_pages::delete_key)),
                ("installations", post(installation_pages::find)),
                (
                    "installations/{app}",
                    get(installation_pages::show).merge(post(installation_pages::save)),
                ),
                (
                    "installations/{app}/delete",
                    post(installation_pages::delete),
                ),
            ] {
                all = all.route(&format!("{root}/{path}"), route);
            }
        }
        all
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entries = [
            (
                NavigationArea::OrganizationSettings,
                "Apps",
                "/settings/apps",
            ),
            (NavigationArea::UserSettings, "Apps", "/user/settings/apps"),
            (
                NavigationArea::Administration,
                "Unserved API calls",
                unserved::PATH,
            ),
        ];
        entries
            .map(|(area, label, path)| {
                NavigationEntry::new(area, label, path)
                    .icon(icons::LuPlug)
                    .order(56)
            })
            .into()
    }
}
