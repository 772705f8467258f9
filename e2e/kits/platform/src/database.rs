//! Migrated databases, each built once per test binary and copied for every test.

use std::collections::BTreeMap;
use std::sync::Arc;

use platform_db::Schema;
use platform_postgres::testing::TestDatabase;
use runtime::Runtime;
use storage_node_api::Metadata;
use storage_node_metadata::MemoryMetadata;
use tokio::sync::Mutex;

/// The name and the migrations of each module.
type Key = Vec<(&'static str, &'static [(&'static str, &'static str)])>;

static SQLITE: Mutex<BTreeMap<Key, MemoryMetadata>> = Mutex::const_new(BTreeMap::new());
static POSTGRES: Mutex<BTreeMap<Key, TestDatabase>> = Mutex::const_new(BTreeMap::new());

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
                let template = sqlite_template(key, schemas).await;
                database.machine().copy_from(template.machine()).unwrap();
            }
            Self::Postgres(database) => {
                let mut templates = POSTGRES.lock().await;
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

async fn sqlite_template(key: Key, schemas: &[Schema]) -> MemoryMetadata {
    let mut templates = SQLITE.lock().await;
    if let Some(template) = templates.get(&key) {
        return template.clone();
    }
    let template = MemoryMetadata::new(Runtime::real());
    migrate(&template, schemas).await;
    templates.insert(key, template.clone());
    template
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
