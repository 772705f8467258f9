//! `devflow admin migrate-database`: moves the metadata between SQLite and PostgreSQL.

use std::sync::Arc;

use anyhow::{Context, ensure};
use platform_postgres::{Transfer, TransferError};
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_api::Storage;
use storage_node_client::tier::Client;

use super::socket;
use crate::cli::MigrateDatabaseArguments;
use crate::commands::alone::{Alone, open_existing};
use crate::commands::cluster::links;
use crate::commands::database;
use crate::config::Config;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    ToPostgres,
    ToSqlite,
    Cancel,
}

/// Moves the metadata of a running cluster or a stopped `devflow serve`.
pub(super) async fn run(arguments: &MigrateDatabaseArguments) -> anyhow::Result<()> {
    let mut config = Config::load_forge(&arguments.common, None)?;
    let action = match &arguments.to {
        None => Action::Cancel,
        Some(target) => match &*target.reveal().to_ascii_lowercase() {
            "sqlite" => Action::ToSqlite,
            "postgres" | "postgresql" => Action::ToPostgres,
            other => {
                ensure!(
                    other.contains("://"),
                    "--to takes sqlite, postgres or a postgres:// URL"
                );
                config.database.set_url(target);
                Action::ToPostgres
            }
        },
    };
    let runtime = Runtime::real();
    if config.data.join("identity").exists() {
        let (links, settings) = (
            links(&config.data, &runtime)?,
            config.storage.clone().validate()?,
        );
        let tier = Arc::new(Client::new(links, runtime.clone(), settings));
        return transfer(action, arguments.replace, &config, tier, runtime).await;
    }
    ensure!(
        socket::connect(&config.data).await?.is_none(),
        "`devflow serve` is running on {}: stop it first",
        config.data.display()
    );
    let directory = open_existing(&config.data)?;
    let mut registry = Registry::default();
    let alone = Alone::start_tier(&config, &directory, runtime.clone(), &mut registry).await?;
    let done = transfer(action, arguments.replace, &config, alone.storage, runtime).await;
    alone.node.shutdown().await;
    done
}

async fn transfer(
    action: Action,
    replace: bool,
    config: &Config,
    tier: Arc<dyn Storage>,
    runtime: Runtime,
) -> anyhow::Result<()> {
    let postgres = database::connect(config, &runtime).await?;
    let transfer = Transfer {
        tier,
        migrations: &domain::migrations(),
        replace,
        progress: &|line| println!("{line}"),
        runtime,
    };
    if action == Action::Cancel {
        transfer.cancel(postgres.as_ref()).await?;
        println!("the move is cancelled, and its source is in use again");
        return Ok(());
    }
    let postgres =
        postgres.context("name the PostgreSQL database with --database or database.url")?;
    let (moved, target, setting) = if action == Action::ToSqlite {
        let moved = transfer.to_sqlite(&postgres).await;
        (
            moved,
            "SQLite".to_owned(),
            "without --database and database.url",
        )
    } else {
        let moved = transfer.to_postgres(&postgres).await;
        (
            moved,
            postgres.url().to_string(),
            "with --database or database.url",
        )
    };
    match moved {
        Ok(tables) => {
            let rows: u64 = tables.values().sum();
            println!(
                "copied {rows} rows of {} tables, and all are equal",
                tables.len()
            );
        }
        Err(TransferError::AlreadyThere(place)) if place == target => {}
        Err(error) => return Err(error.into()),
    }
    println!("the metadata is in {target}: start the forge {setting}");
    Ok(())
}
