//! Empties the caches when a domain becomes confined to other regions, because they may hold its content.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use frontend_core::AppState;

/// The file in the cache directory that lists the domains which the caches are known not to hold.
const MARKER: &str = "refused-domains";

const CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) async fn watch(state: &AppState) {
    let mut handled = None;
    loop {
        let refused = Vec::from_iter(
            state
                .storage
                .residency()
                .refused_domains()
                .iter()
                .map(ToString::to_string),
        );
        if handled.as_ref() != Some(&refused) {
            let (directory, domains, packs) = (
                state.config.cache_directory.clone(),
                refused.clone(),
                state.git.cache.clone(),
            );
            let work = move || update(&directory, &domains, &*packs);
            match runtime::run_blocking(&*state.runtime.tasks, "empty the caches", work).await {
                Ok(Err(error)) => {
                    tracing::warn!(%error, "cannot remove confined content from the caches, retrying")
                }
                _ => handled = Some(refused),
            }
        }
        state.runtime.clock.sleep(CHECK_INTERVAL).await;
    }
}

fn update(
    directory: &Path,
    refused: &[String],
    packs: &dyn platform_resources::LocalStore,
) -> io::Result<()> {
    let absent = fs::read_to_string(directory.join(MARKER)).unwrap_or_default();
    if refused
        .iter()
        .any(|domain| !absent.lines().any(|it| it == domain))
    {
        tracing::info!("emptying the caches, because a domain is now confined to other regions");
        // Eviction also closes the packs, which would otherwise stay on the disk without a name.
        packs.set_limit(0);
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            if path.is_dir() {
                empty(&path)?;
            }
        }
    }
    match refused.join("\n") {
        text if text == absent => Ok(()),
        text => fs::write(directory.join(MARKER), text),
    }
}

/// Keeps the directory itself, which its cache creates only at the start.
fn empty(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        match entry?.path() {
            path if path.is_dir() => fs::remove_dir_all(path)?,
            path => fs::remove_file(path)?,
        }
    }
    Ok(())
}
