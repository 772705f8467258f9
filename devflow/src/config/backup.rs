//! The `[backup]` settings.

use super::Config;
use super::text::read_password;

impl Config {
    /// Returns the settings with the passphrase from its file.
    pub(crate) fn read_backup(&self) -> anyhow::Result<integrations_backups::Config> {
        let mut backup = self.backup.clone();
        backup.passphrase = read_password(
            "backup.passphrase",
            backup.passphrase,
            backup.passphrase_file.as_deref(),
        )?;
        Ok(backup)
    }
}
