//! Migrated databases, each built once per test binary and copied for every test.

use std::collections::BTreeMap;

use bytes::Bytes;
use platform_db::Schema;
use runtime::Runtime;
use storage_node_api::Metadata;
use storage_node_metadata::MemoryMetadata;
use tokio::sync::Mutex;

/// The name and the migrations of each module.
type Key = Vec<(&'static str, &'static [(&'static str, &'static str)])>;

static SNAPSHOTS: Mutex<BTreeMap<Key, Vec<Bytes>>> = Mutex::const_new(BTreeMap::new());

/// Replaces the content of `database` by the empty tables of the base schema and of `schemas`.
pub(crate) async fn fill(database: &MemoryMetadata, schemas: &[Schema]) {
    let mut install = database.machine().begin_install().unwrap();
    for part in snapshot(schemas).await {
        install.part(&part).unwrap();
    }
    install.finish(&[]).unwrap();
}

async fn snapshot(schemas: &[Schema]) -> Vec<Bytes> {
    let key: Key = schemas
        .iter()
        .map(|it| (it.module, it.migrations))
        .collect();
    let mut snapshots = SNAPSHOTS.lock().await;
    if let Some(parts) = snapshots.get(&key) {
        return parts.clone();
    }
    let template = MemoryMetadata::new(Runtime::real());
    template.migrate(&domain::migrations()).await.unwrap();
    for schema in schemas {
        let migrations = schema.numbered();
        template
            .migrate_module(schema.module, &migrations)
            .await
            .unwrap();
    }
    let mut reader = template.machine().snapshot().unwrap();
    let parts: Vec<Bytes> = std::iter::from_fn(|| reader.next(1 << 20).unwrap()).collect();
    snapshots.insert(key, parts.clone());
    parts
}
