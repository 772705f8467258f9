//! `devflow admin verify SOURCE`.

use runtime::Runtime;

use super::store::{Printed, bytes, incomplete, open, rate, totals};
use crate::cli::VerifyBackupArguments;

/// Reads all of a backup. Fails with the name of the first damaged object.
pub(super) async fn verify(arguments: &VerifyBackupArguments) -> anyhow::Result<()> {
    let source = open(&arguments.store).await?;
    let rate = rate(&arguments.store, &Runtime::real());
    let verified = backup::verify(&source, rate, arguments.backup, &Printed).await?;
    // Reading the encryption keys verifies them.
    source.secrets().await?;
    println!(
        "backup {} is {}: {}; {} chunks in {} packs, {} read{}",
        verified.id,
        if verified.lost_chunks == 0 {
            "whole"
        } else {
            "undamaged"
        },
        totals(&verified.totals),
        verified.chunks,
        verified.packs,
        bytes(verified.bytes),
        incomplete(verified.lost_chunks)
    );
    Ok(())
}
