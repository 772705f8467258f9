use std::collections::BTreeSet;

use git_id::ObjectId;
use git_pack::{PackOptions, Selection, answering, offloadable_packs};
use git_wire::v2::Fetch;

use super::view::View;
use crate::{BlobPack, ServeError};

/// The most commits that a bundle names: of those that it has all of, the newest.
const MAX_ENDS: usize = 16;

/// The most packs that are tried as a bundle, which must have all that its commits reach.
const MAX_BUNDLE_CANDIDATES: usize = 4;

/// The packs that a client is to get by themselves, by checksum and address, if it can do that: what
/// is in them is taken out of the selection. Blocks.
pub(super) fn packs_apart(
    view: &View,
    fetch: &Fetch,
    selection: &mut Selection,
) -> Result<Vec<(ObjectId, String)>, ServeError> {
    let can_get = |uri: &str| {
        let protocol = uri.split(':').next().unwrap_or_default();
        fetch.uri_protocols.iter().any(|known| known == protocol)
    };
    let (options, cancel) = (options(view), view.pulse.cancelled());
    let single = view.policy.blob_packs.iter();
    let single: Vec<&BlobPack> = single.filter(|pack| can_get(&pack.uri)).collect();
    if !single.is_empty() {
        let blobs: Vec<ObjectId> = single.iter().map(|pack| pack.blob).collect();
        let sent = answering(&view.objects, selection, &blobs, &options, cancel)?;
        let single = single.iter().filter(|pack| sent.contains(&pack.blob));
        let apart = single.map(|pack| (pack.pack, pack.uri.clone())).collect();
        selection.without = sent;
        return Ok(apart);
    }
    let Some(links) = &view.policy.links else {
        return Ok(Vec::new());
    };
    // Stored packs give the distances of bases.
    if fetch.uri_protocols.is_empty() || !fetch.features.ofs_delta {
        return Ok(Vec::new());
    }
    let min_bytes = links.least_bytes();
    let packs = offloadable_packs(&view.objects, selection, min_bytes, &options, cancel)?;
    let Some(pack) = packs.into_iter().next() else {
        return Ok(Vec::new());
    };
    let uri = links.pack(&pack);
    if !can_get(&uri) {
        return Ok(Vec::new());
    }
    selection.apart = Some(pack.checksum());
    Ok(vec![(pack.checksum(), uri)])
}

/// The list of bundles that a clone may begin with (git-config(1), "bundle.*"): one, if most of what the
/// visible refs reach is a stored pack. Blocks.
pub(super) fn bundles(view: &View) -> Result<Vec<String>, ServeError> {
    let Some(links) = &view.policy.links else {
        return Ok(Vec::new());
    };
    let tips: BTreeSet<ObjectId> = view.visible().map(|reference| reference.id).collect();
    let tips: Vec<ObjectId> = tips.into_iter().collect();
    let selection = Selection {
        wants: tips.clone(),
        ..Selection::default()
    };
    let (options, cancel) = (options(view), view.pulse.cancelled());
    let min_bytes = links.least_bytes();
    let packs = offloadable_packs(&view.objects, &selection, min_bytes, &options, cancel)?;
    for pack in packs.iter().take(MAX_BUNDLE_CANDIDATES) {
        let ends = pack.ends(&tips, MAX_ENDS, options.threads, cancel)?;
        if ends.is_empty() {
            continue;
        }
        view.report_transfer(&[]);
        let uri = links.bundle(pack, &ends);
        let list = ["version=1", "mode=all", &format!("stored.uri={uri}")];
        return Ok(list.map(|line| format!("bundle.{line}")).to_vec());
    }
    Ok(Vec::new())
}

fn options(view: &View) -> PackOptions {
    PackOptions {
        thin: false,
        ofs_delta: true,
        threads: view.policy.threads,
    }
}
