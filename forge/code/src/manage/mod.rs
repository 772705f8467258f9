//! Pages for creating and managing repositories.

mod deleted;
mod deploy_keys;
mod exposed_forks;
mod fields;
mod fork;
mod new;
mod settings;
mod settings_view;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let setting = |name: &str| format!("/{{owner}}/{{repo}}/settings{name}");
    Router::new()
        .route(new::PATH, get(new::show).merge(post(new::submit)))
        .route("/new", get(async || redirect(new::PATH)))
        .route(
            "/{owner}/{repo}/fork",
            get(fork::show).merge(post(fork::submit)),
        )
        .route("/{owner}/{repo}/forks", get(fork::list))
        .route(
            &setting(""),
            get(settings::show).merge(post(settings::save_general)),
        )
        .route(&setting("/features"), post(settings::save_features))
        .route(
            &setting("/default-branch"),
            post(settings::save_default_branch),
        )
        .route(&setting("/rename"), post(settings::rename))
        .route(&setting("/visibility"), post(settings::save_visibility))
        .route(&setting("/archive"), post(settings::archive))
        .route(&setting("/delete"), post(settings::delete))
        .route(
            &setting("/keys"),
            get(deploy_keys::show).merge(post(deploy_keys::add)),
        )
        .route(&setting("/keys/delete"), post(deploy_keys::remove))
        .route(deleted::PATH, get(deleted::list))
        .route("/user/settings/deleted/restore", post(deleted::restore))
        .route("/user/settings/deleted/purge", post(deleted::purge))
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    use NavigationArea::{Create, RepositorySettings, UserSettings};
    let entries = [
        (Create, "New repository", new::PATH, icons::LuBookMarked, 10),
        (
            RepositorySettings,
            "General",
            "/settings",
            icons::LuSettings,
            10,
        ),
        (
            RepositorySettings,
            "Deploy keys",
            "/settings/keys",
            icons::LuKeyRound,
            40,
        ),
        (
            UserSettings,
            "Deleted repositories",
            deleted::PATH,
            icons::LuArchiveRestore,
            70,
        ),
    ];
    let entry = |(area, label, path, icon, order)| {
        NavigationEntry::new(area, label, path)
            .icon(icon)
            .order(order)
    };
    entries.map(entry).into()
}
