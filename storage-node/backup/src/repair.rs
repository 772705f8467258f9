//! Putting lost chunks back from a destination, without reading its other content.

use std::collections::BTreeSet;
use std::sync::Arc;

use runtime::Runtime;
use storage_node_api::Storage;
use storage_node_api::blob::put_renewed;

use crate::packs::{Catalogue, PackReader};
use crate::{Destination, LostBlob, ObjectError, Rate, RestoreError};

/// Stores those of the blobs' lost chunks that any backup of a destination has, and returns their bytes.
///
/// The blobs' manifests still list them, so no command is needed, and collection keeps them.
pub async fn repair(
    (storage, runtime): (&dyn Storage, &Runtime),
    source: &Destination,
    rate: Arc<Rate>,
    lost: &[LostBlob],
) -> Result<u64, RestoreError> {
    let catalogue = Catalogue::of_all(source).await?;
    let mut packs = PackReader::new(source.clone(), rate, catalogue, "packs".to_owned());
    packs.is_selective = true;
    let (mut seen, mut bytes) = (BTreeSet::new(), 0);
    for blob in lost {
        for chunk in &blob.chunks {
            if !seen.insert((blob.domain, chunk.id)) {
                continue;
            }
            let chunks = match packs.chunks(&[*chunk]).await {
                Ok(chunks) => chunks,
                Err(ObjectError::Damaged { .. }) => continue,
                Err(error) => return Err(error.into()),
            };
            let (session, blob) = (storage.begin(blob.domain).await?, blob.blob);
            let put = put_renewed(storage, &*runtime.clock, session, chunks).await;
            put.map_err(|source| RestoreError::Put { blob, source })?;
            bytes += u64::from(chunk.length);
        }
    }
    Ok(bytes)
}
