//! Migrated databases, each built once per test binary and copied for every test.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use platform_db::Schema;
use platform_postgres::testing::TestDatabase;
use runtime::Runtime;
use storage_node_api::Metadata;
use storage_node_metadata::MemoryMetadata;
use tokio::sync::Mutex;

/// The name and the migrations of each module.
type Key = Vec<(&'static str, &'static [(&'static str, &'static str)])>;

static SNAPSHOTS: Mutex<BTreeMap<Key, Vec<Bytes>>> = Mutex::const_new(BTreeMap::new());
static TEMPLATES: Mutex<BTreeMap<Key, TestDatabase>> = Mutex::const_new(BTreeMap::new());

/// A database that nothing has used yet.
pub(crate) enum NewDatabase {
    Sqlite(MemoryMetadata),
    Postgres(Arc<TestDatabase>),
}

impl NewDatabase {
    /// Returns a database of the kind that the environment selects.
    pub(crate) fn new() -> Self {
        match platform_postgres::testing::is_selected() {
            true => Self::Postgres(Arc::new(TestDatabase::new(Runtime::real()))),
            false => Self::Sqlite(MemoryMetadata::new(Runtime::real())),
        }
    }

    pub(crate) fn metadata(&self) -> Arc<dyn Metadata> {
        match self {
            Self::Sqlite(database) => Arc::new(database.clone()),
            Self::Postgres(database) => database.clone(),
        }
    }

    /// Gives the database the empty tables of the base schema and of `schemas`.
    pub(crate) async fn fill(&self, schemas: &[Schema]) {
        let key = schemas
            .iter()
            .map(|it| (it.module, it.migrations))
            .collect();
        match self {
            Self::Sqlite(database) => {
                let mut install = database.machine().begin_install().unwrap();
                for part in snapshot(key, schemas).await {
                    install.part(&part).unwrap();
                }
                install.finish(&[]).unwrap();
            }
            Self::Postgres(database) => {
                let mut templates = TEMPLATES.lock().await;
                if !templates.contains_key(&key) {
                    let mut template = TestDatabase::new(Runtime::real());
                    migrate(&template, schemas).await;
                    template.close();
                    templates.insert(key.clone(), template);
                }
                database.create_from(&templates[&key]);
            }
        }
    }
}

async fn snapshot(key: Key, schemas: &[Schema]) -> Vec<Bytes> {
    let mut snapshots = SNAPSHOTS.lock().await;
    if let Some(parts) = snapshots.get(&key) {
        return parts.clone();
    }
    let template = MemoryMetadata::new(Runtime::real());
    migrate(&template, schemas).await;
    let mut reader = template.machine().snapshot().unwrap();
    let parts: Vec<Bytes> = std::iter::from_fn(|| reader.next(1 << 20).unwrap()).collect();
    snapshots.insert(key, parts.clone());
    parts
}

async fn migrate(database: &dyn Metadata, schemas: &[Schema]) {
    database.migrate(&domain::migrations()).await.unwrap();
    for schema in schemas {
        let migrations = schema.numbered();
        database
            .migrate_module(schema.module, &migrations)
            .await
            .unwrap();
    }
}
