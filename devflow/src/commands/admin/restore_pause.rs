//! Reports what a restore has paused.

use anyhow::Context;
use domain::automations::Place;
use domain::{Forge, Slice};

/// The number of automations that one query lists.
const PAGE: u32 = 500;

/// Pauses the site's own tasks after a finished restore, and prints everything that is paused.
pub(super) async fn finish(forge: &Forge) -> anyhow::Result<()> {
    // The oldest backups have no job queue, which says which tasks were configured.
    for schema in [&platform_db::SCHEMA, &platform_jobs::SCHEMA] {
        forge.db.migrate(schema).await?;
    }
    let automations = &forge.automations;
    automations
        .record_restore()
        .await
        .context("pause the site's tasks that write to other systems")?;
    println!(
        "whatever writes to other systems is paused; resume it at /-/admin/automations?paused=true"
    );
    let mut slice = Slice {
        limit: PAGE,
        offset: 0,
    };
    loop {
        let page = automations.list_restored(Place::Site, slice).await?;
        for automation in &page.items {
            let place = automation.repository.as_ref().or(automation.owner.as_ref());
            println!(
                "  paused {} of {}: {}",
                automation.kind.noun(),
                place.map_or("the site", String::as_str),
                automation.name.escape_debug()
            );
        }
        if page.items.len() < PAGE as usize {
            return Ok(());
        }
        slice.offset += u64::from(PAGE);
    }
}
