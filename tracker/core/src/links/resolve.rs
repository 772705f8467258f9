//! Looks up the issues that words name.

use std::collections::HashMap;
use std::sync::Arc;

use domain::{Action, DbError, Repository, Viewer};
use platform_db::sql;
use runtime::run_blocking;

use super::parse::{Address, Word, markdown_words, may_have_links, plain_words};
use crate::error::Result;
use crate::issues::COLUMNS;
use crate::limits::REFERENCED_REPOSITORIES;
use crate::query::is_in;
use crate::{Issue, IssueId, Tracker, TrackerError, authorize_any};

/// The issues that a viewer may read, without their bodies, by the addresses that name them.
pub(super) type Targets = HashMap<Address, (Arc<Repository>, Issue)>;

/// Returns the first `limit` different addresses among words, each with whether any closes it.
pub(super) fn addresses(words: &[Word], limit: usize) -> Vec<(Address, bool)> {
    let mut found: Vec<(Address, bool)> = Vec::new();
    for word in words {
        let Word::Issue { address, closes } = word else {
            continue;
        };
        match found.iter().position(|known| known.0 == *address) {
            Some(index) => found[index].1 |= closes,
            None if found.len() < limit => found.push((address.clone(), *closes)),
            None => {}
        }
    }
    found
}

impl Tracker {
    /// Returns the URLs of this server's front page that are known.
    pub(super) fn bases(&self) -> Vec<String> {
        let configured = self
            .state
            .config
            .public_url
            .as_deref()
            .map(|it| it.trim_end_matches('/').to_owned());
        let listener = self
            .state
            .endpoints
            .get()
            .map(|it| format!("{}://{}", it.scheme.as_str(), it.http));
        let requested = self.base.as_ref().map(|base| base.as_str().to_owned());
        [configured, requested, listener]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Returns the words of a title and of Markdown texts.
    pub(super) async fn words(&self, title: &str, texts: &[&str]) -> Result<Vec<Word>, DbError> {
        let bases = self.bases();
        let mut words = plain_words(title, &bases);
        let texts: Vec<String> = texts
            .iter()
            .filter(|it| may_have_links(it))
            .map(|it| (*it).to_owned())
            .collect();
        if !texts.is_empty() {
            let parse =
                move || Vec::from_iter(texts.iter().flat_map(|text| markdown_words(text, &bases)));
            let parsed = run_blocking(&*self.state.runtime.tasks, "find references", parse).await;
            words.extend(parsed.map_err(|error| DbError::Encode(error.to_string()))?);
        }
        Ok(words)
    }

    /// Finds the issues at some addresses in a text of `repository`.
    pub(super) async fn targets(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        addresses: &[(Address, bool)],
    ) -> Result<Targets, DbError> {
        let mut names = Vec::new();
        for (address, _) in addresses {
            if !names.contains(&&address.repository) && names.len() <= REFERENCED_REPOSITORIES {
                names.push(&address.repository);
            }
        }
        let mut targets = Targets::new();
        for name in names {
            let found = match name {
                Some((owner, name)) => {
                    self.state
                        .forge
                        .repositories
                        .find_as(viewer, owner, name)
                        .await?
                }
                None => Some(repository.clone()),
            };
            let Some(found) = found.map(Arc::new) else {
                continue;
            };
            let select = format!(
                "SELECT {COLUMNS}, '' AS body, 0 AS content_version FROM issues i WHERE i.repository_id = $1 AND i.number"
            );
            let numbers = addresses
                .iter()
                .filter(|it| it.0.repository == *name)
                .map(|it| it.0.number);
            let query = is_in(sql!(select, found.key), numbers);
            for issue in self.db.fetch_all::<Issue>(query).await? {
                if issue.authorize(viewer, &found, Action::Read).is_ok() {
                    let address = Address {
                        repository: name.clone(),
                        number: issue.number,
                    };
                    targets.insert(address, (Arc::clone(&found), issue));
                }
            }
            let missing = addresses.iter().map(|it| &it.0);
            let missing = Vec::from_iter(
                missing.filter(|it| it.repository == *name && !targets.contains_key(*it)),
            );
            targets.extend(self.transferred_targets(viewer, &found, &missing).await?);
        }
        Ok(targets)
    }

    /// Finds the issues that were transferred from some addresses in one repository.
    async fn transferred_targets(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        addresses: &[&Address],
    ) -> Result<Targets, DbError> {
        if addresses.is_empty() || authorize_any(viewer, repository, Action::Read).is_err() {
            return Ok(Targets::new());
        }
        let select =
            "SELECT number, issue_id FROM issue_redirects WHERE repository_id = $1 AND number";
        let query = is_in(
            sql!(select, repository.key),
            addresses.iter().map(|it| it.number),
        );
        let rows: Vec<(u64, IssueId)> = self.db.fetch_all(query).await?;
        let ids = Vec::from_iter(rows.iter().map(|row| row.1));
        let issues = self.readable_issues(viewer, &ids).await?;
        let target = |address: &&Address| {
            let (_, id) = rows.iter().find(|row| row.0 == address.number)?;
            let found = issues.iter().find(|it| it.issue.id == *id)?;
            Some((
                (*address).clone(),
                (Arc::clone(&found.repository), found.issue.clone()),
            ))
        };
        Ok(addresses.iter().filter_map(target).collect())
    }

    /// Finds the issue that a user named as `12`, `#12`, `owner/name#12` or by its URL.
    #[boxed::future]
    pub async fn find_reference(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        text: &str,
    ) -> Result<(Repository, Issue)> {
        let text = text.trim();
        let text = if text.parse::<u64>().is_ok() {
            format!("#{text}")
        } else {
            text.to_owned()
        };
        let addresses = addresses(&plain_words(&text, &self.bases()), 1);
        let Some((repository, issue)) = self
            .targets(viewer, repository, &addresses)
            .await?
            .into_values()
            .next()
        else {
            return Err(TrackerError::invalid(
                "index",
                "no such issue was found: write it as #12 or owner/name#12",
            ));
        };
        Ok((
            Arc::unwrap_or_clone(repository),
            self.reload(issue.id).await?,
        ))
    }
}
