//! The labels and assignees that an issue template names.

use domain::{AccountId, DbError, Repository};

use crate::limits::ASSIGNEES;
use crate::{LabelId, Tracker};

impl Tracker {
    /// Finds labels and accounts by name, skipping unknown ones.
    #[boxed::future]
    pub async fn resolve_template_names(
        &self,
        repository: &Repository,
        labels: &[String],
        assignees: &[String],
    ) -> Result<(Vec<LabelId>, Vec<AccountId>), DbError> {
        let (mut label_ids, mut account_ids) = (Vec::new(), Vec::new());
        if !labels.is_empty() {
            let usable = self.usable_labels(repository).await?;
            for name in labels.iter().map(|name| name.to_lowercase()) {
                let found = usable.iter().find(|it| it.name.to_lowercase() == name);
                label_ids.extend(found.map(|label| label.id));
            }
        }
        let accounts = &self.state.forge.accounts;
        for name in assignees.iter().take(ASSIGNEES) {
            let account = accounts.by_name(name.trim_start_matches('@')).await?;
            account_ids.extend(account.map(|account| account.id));
        }
        Ok((label_ids, account_ids))
    }
}
