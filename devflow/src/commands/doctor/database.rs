//! Checks the metadata database and the encryption key, without writing.

use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

use anyhow::bail;
use platform_postgres::{ForgeStorage, Postgres};
use platform_secrets::Keyring;
use storage_node_api::metadata::Statement;
use storage_node_api::{Metadata, ReadPoint};
use storage_node_client::tier::{Client, Links};
use storage_node_metadata::{MemoryMetadata, Reader};

use super::report::{Check, Report};
use super::{Role, Subject, advisories, breaks};
use crate::commands::admin::secrets::current_key;

const KEY_FIX: &str = "restore the key file from your copy or from another frontend; if the key is lost, run `devflow admin secrets new-key` and `devflow admin secrets rotate --accept-loss`";

pub(super) async fn check(subject: &Subject, links: Option<Arc<dyn Links>>, report: &mut Report) {
    let local = check_replica(subject, report);
    let tier = match subject.role {
        Role::Serve => local,
        Role::Node | Role::Frontend => check_quorum(subject, links, report).await,
    };
    if subject.role != Role::Node {
        let database = check_choice(subject, tier, report).await;
        check_key(subject, database.as_deref(), report).await;
        advisories::check(subject, database.as_deref(), report).await;
        breaks::check(subject, database.as_deref(), report).await;
    }
}

/// Opens the directory's own SQLite file, if it has one.
fn check_replica(subject: &Subject, report: &mut Report) -> Option<Arc<dyn Metadata>> {
    let directory = subject.config.data.join("metadata");
    if std::fs::read_dir(&directory).map_or(true, |mut files| files.next().is_none()) {
        if subject.role == Role::Serve && subject.config.data.join("claimed").exists() {
            let message = format!("{} is missing or empty", directory.display());
            report.fail(Check::Database, message, replica_fix(subject));
        } else if subject.role == Role::Serve {
            report.skip(Check::Database, "the first start creates the SQLite file");
        }
        return None;
    }
    let opened = Reader::inspect(&directory).map_err(anyhow::Error::from);
    let checked = opened.and_then(|reader| {
        // A running server's scrub does this, at a limited rate.
        if !subject.is_running
            && let Some(damage) = reader.check_by_lookups()?
        {
            bail!("the SQLite file is damaged: {damage}");
        }
        Ok(reader)
    });
    match checked {
        Ok(reader) => {
            let state = if subject.is_running {
                "opens"
            } else {
                "is intact"
            };
            report.pass(Check::Database, format!("the SQLite file {state}"));
            let runtime = subject.runtime.clone();
            Some(Arc::new(MemoryMetadata::over(reader.machine(), 0, runtime)))
        }
        Err(error) => {
            report.fail(Check::Database, error, replica_fix(subject));
            None
        }
    }
}

fn replica_fix(subject: &Subject) -> &'static str {
    match subject.role {
        Role::Serve => "restore a backup into an empty directory with `devflow admin restore`",
        _ => "start the node once with `devflow storage-node --rebuild`",
    }
}

/// Reads from the cluster's SQL group, which needs a majority of its voters.
async fn check_quorum(
    subject: &Subject,
    links: Option<Arc<dyn Links>>,
    report: &mut Report,
) -> Option<Arc<dyn Metadata>> {
    let (Some(links), Ok(settings)) = (links, subject.config.storage.clone().validate()) else {
        report.skip(Check::Database, "the cluster cannot be reached");
        return None;
    };
    let client = Client::new(links, subject.runtime.clone(), settings);
    let probe = client.query(ReadPoint::Linearizable, Statement::new("SELECT 1", []));
    if let Err(error) = subject.in_time(probe).await {
        let fix = "start the nodes that `devflow cluster status` shows as down";
        report.fail(
            Check::Database,
            error.context("the SQL group has no quorum"),
            fix,
        );
        return None;
    }
    report.pass(Check::Database, "the SQL group has a quorum");
    Some(Arc::new(client))
}

/// Connects to PostgreSQL if it is configured, and returns the database if it is the forge's.
async fn check_choice(
    subject: &Subject,
    tier: Option<Arc<dyn Metadata>>,
    report: &mut Report,
) -> Option<Arc<dyn Metadata>> {
    let verified = async {
        let postgres = match subject.config.database.read_url()? {
            Some(url) => Some(Postgres::inspect(&url, subject.runtime.clone()).await?),
            None => None,
        };
        if let Some(tier) = &tier {
            ForgeStorage::verify(&**tier, postgres.as_ref()).await?;
        }
        anyhow::Ok(postgres)
    };
    match Box::pin(verified).await {
        Ok(None) => tier,
        Ok(Some(postgres)) => {
            let (url, is_pooled) = (postgres.url(), postgres.is_pooled());
            let route = if is_pooled { " through a pooler" } else { "" };
            report.pass(Check::Database, format!("{url} responds{route}"));
            if let Some((problem, fix)) = url.warning().and_then(|it| it.split_once(": ")) {
                report.warn(Check::Database, problem, fix);
            }
            Some(Arc::new(postgres))
        }
        Err(error) => {
            let fix =
                "give this command and the server the same, correct database.url or --database";
            report.fail(Check::Database, error, fix);
            None
        }
    }
}

async fn check_key(subject: &Subject, database: Option<&dyn Metadata>, report: &mut Report) {
    let (secrets, data) = (&subject.config.secrets, &subject.config.data);
    let keyring = match secrets.open(data) {
        Ok(keyring) => keyring,
        Err(error) => return report.fail(Check::Key, error, KEY_FIX),
    };
    let file = secrets.file(data);
    if file.metadata().is_ok_and(|file| file.mode() & 0o007 != 0) {
        let message = format!("every user of this machine can access {}", file.display());
        report.warn(
            Check::Key,
            message,
            &format!("run `chmod o= {}`", file.display()),
        );
    }
    let Some(database) = database else {
        return report.skip(Check::Key, "there is no database to compare the key with");
    };
    match subject.in_time(current_key(database)).await {
        Ok(id) => compare_key(&keyring, id, report),
        Err(error) => report.skip(Check::Key, error),
    }
}

fn compare_key(keyring: &Keyring, current: Option<String>, report: &mut Report) {
    match current {
        Some(id) if keyring.find(&id).is_ok() => {
            report.pass(Check::Key, format!("the current key {id} is present"));
        }
        Some(id) => report.fail(
            Check::Key,
            format!("the current key {id} is missing"),
            KEY_FIX,
        ),
        None => {
            let fix = "start the forge; if this stays, run `devflow admin secrets new-key` and `devflow admin secrets rotate`";
            report.warn(Check::Key, "no key encrypts the secrets yet", fix);
        }
    }
}
