//! Parsed files. They are cached by blob, so all commits and forks share them.

use std::sync::{Arc, LazyLock};

use frontend_content::{SizedCache, Weight, read_blob, sized_cache};
use frontend_markup::text;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use search_symbols::{NoOutline, Symbols};

use crate::limits::{CACHE_BYTES, MAX_FILE_BYTES};

/// The key has the extension, which selects the grammar.
static PARSED: LazyLock<SizedCache<(ObjectId, String), Parsed>> =
    LazyLock::new(|| sized_cache(CACHE_BYTES));

/// The symbols of a file, or the reason why it has none.
pub(crate) struct Parsed(pub(crate) Result<Symbols, NoOutline>);

impl Weight for Parsed {
    fn weight(&self) -> usize {
        self.0.as_ref().map_or(0, Symbols::size)
    }
}

/// Parses the text of a blob, unless it is cached.
pub(crate) fn parse(blob: ObjectId, path: &str, text: &str) -> Arc<Parsed> {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    let key = (blob, extension.to_owned());
    PARSED.get(&key).unwrap_or_else(|| {
        let parsed = Arc::new(Parsed(Symbols::parse(path, text)));
        PARSED.insert(key, Arc::clone(&parsed));
        parsed
    })
}

/// Reads and parses a blob.
pub(crate) fn read(
    objects: &Objects,
    blob: ObjectId,
    path: &str,
) -> Result<Arc<Parsed>, ReadError> {
    let refuse = |reason| Ok(Arc::new(Parsed(Err(reason))));
    let Some(bytes) = read_blob(objects, &blob, MAX_FILE_BYTES)? else {
        return refuse(NoOutline::TooLarge);
    };
    match text::decode(&bytes) {
        Some(decoded) => Ok(parse(blob, path, &decoded.text)),
        None => refuse(NoOutline::Binary),
    }
}
