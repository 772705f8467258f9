//! Keeps translations, which depend only on the text, the types of the parameters and the catalog.

use std::mem::{Discriminant, discriminant};
use std::sync::Arc;

use quick_cache::sync::Cache;
use storage_node_api::metadata::{Statement, Value};

use super::{Mode, Translated, check, translate};
use crate::catalog::Catalog;
use crate::failure::Failure;

const ENTRIES: usize = 1024;
const MAX_TEXT_BYTES: usize = 16 << 10;

type Key = (String, Mode, Vec<Discriminant<Value>>);

/// The translations for one catalog.
#[derive(Debug)]
pub(crate) struct Translations(Cache<Key, Arc<Translated>>);

impl Default for Translations {
    fn default() -> Self {
        Self(Cache::new(ENTRIES))
    }
}

/// Like [`translate`], for a statement that may run again.
pub(crate) fn translate_cached(
    statement: &Statement,
    mode: Mode,
    catalog: &Catalog,
) -> Result<Arc<Translated>, Failure> {
    let key = (
        statement.sql.clone(),
        mode,
        statement.params.iter().map(discriminant).collect(),
    );
    if let Some(known) = catalog.translations.0.get(&key) {
        check::values(&statement.params).map_err(Failure::BadStatement)?;
        return Ok(known);
    }
    let translated = Arc::new(translate(statement, mode, catalog)?);
    if statement.sql.len() <= MAX_TEXT_BYTES {
        catalog.translations.0.insert(key, Arc::clone(&translated));
    }
    Ok(translated)
}
