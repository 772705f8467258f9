//! Signing in with passkeys: discoverable WebAuthn credentials with user verification.
//!
//! A page carries a signed [`challenge`], a script adds the authenticator's response, and the form is
//! posted as any other. So any frontend can finish what another began, and showing a page writes
//! nothing.

mod challenge;
mod error;
mod limits;
mod settings;
mod sign_in;
mod store;

use std::sync::Arc;

use axum::Router;
use domain::accounts::OwnedData;
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::{Db, Schema};
use platform_jobs::{Registry, Schedule};
use serde::Deserialize;

use crate::limits::SWEEP_INTERVAL;

/// The `[passkeys]` settings.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether users may add passkeys and sign in with them.
    pub enabled: bool,
}

impl Default for Config {
    fn default() -> Self {
        Self { enabled: true }
    }
}

/// The passkeys module.
#[derive(Debug)]
pub struct PasskeysModule {
    db: Db,
    config: Config,
}

impl PasskeysModule {
    /// Creates the module.
    pub fn new(state: &AppState, config: Config) -> Self {
        let db = state.forge.db.clone();
        Self { db, config }
    }
}

impl Module for PasskeysModule {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        match self.config.enabled {
            true => settings::routes().merge(sign_in::routes()),
            false => Router::new(),
        }
    }

    fn register_jobs(&self, registry: &mut Registry) {
        let sweeps = Schedule::every(SWEEP_INTERVAL);
        registry.schedule(sweeps, self.db.clone(), challenge::sweep);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![store::OWNED_DATA]
    }

    fn credential_revocations(&self) -> &'static [&'static str] {
        store::OWNED_DATA.delete
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entries = [
            NavigationEntry::new(NavigationArea::UserSettings, "Passkeys", settings::PATH)
                .order(25),
            NavigationEntry::new(NavigationArea::SignIn, sign_in::TITLE, sign_in::PATH).order(90),
        ];
        let entries = entries.into_iter().filter(|_| self.config.enabled);
        entries.map(|it| it.icon(icons::LuFingerprint)).collect()
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::script(
            "passkeys.js",
            include_str!("../assets/passkeys.js"),
        )]
    }
}
