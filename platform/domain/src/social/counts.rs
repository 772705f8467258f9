//! Counts that agree with the lists behind them.

use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::accounts::USER_IS_LISTED;
use crate::permissions::{visible_accounts, visible_repositories};
use crate::social::{Social, SocialCounts};
use crate::{AccountId, Repository, RepositoryKey, Viewer};

/// Returns a result column that counts the visible accounts among `ids`.
fn count_accounts(viewer: &Viewer, name: &str, ids: &str) -> Statement {
    let select =
        format!(", (SELECT count(*) FROM users u WHERE u.id IN ({ids}) AND {USER_IS_LISTED} AND");
    SqlBuilder::new(sql!(select))
        .push(visible_accounts(viewer))
        .push(sql!(format!(") AS {name}")))
        .build()
}

impl Social {
    /// Returns the repositories with only those stars and watchers counted that the viewer may see.
    #[boxed::future]
    pub async fn with_visible_counts(
        &self,
        viewer: &Viewer,
        repositories: &[Repository],
    ) -> Result<Vec<Repository>, DbError> {
        let mut repositories = repositories.to_vec();
        if repositories
            .iter()
            .all(|it| it.star_count + it.watcher_count == 0)
        {
            return Ok(repositories);
        }
        let stars = "SELECT account_id FROM stars WHERE repository_id = s.id";
        let watches = "SELECT account_id FROM watches WHERE repository_id = s.id";
        let query = SqlBuilder::new(sql!("SELECT s.id"))
            .push(count_accounts(viewer, "star_count", stars))
            .push(count_accounts(viewer, "watcher_count", watches))
            .push_in(
                "FROM repositories s WHERE s.id",
                repositories.iter().map(|it| it.key),
            )
            .build();
        let rows: Vec<(RepositoryKey, u64, u64)> = self.db.fetch_all(query).await?;
        for repository in &mut repositories {
            let row = rows.iter().find(|row| row.0 == repository.key);
            (repository.star_count, repository.watcher_count) =
                row.map_or((0, 0), |row| (row.1, row.2));
        }
        Ok(repositories)
    }

    /// Returns the numbers of a repository's stars and watchers that the viewer may see.
    #[boxed::future]
    pub async fn count_marks(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<(u64, u64), DbError> {
        let counted = self
            .with_visible_counts(viewer, std::slice::from_ref(repository))
            .await?;
        Ok(counted
            .first()
            .map_or((0, 0), |it| (it.star_count, it.watcher_count)))
    }

    /// Lowers the counts of accounts to what the viewer may see.
    #[boxed::future]
    pub async fn restrict_counts(
        &self,
        viewer: &Viewer,
        accounts: Vec<(AccountId, &mut SocialCounts)>,
    ) -> Result<(), DbError> {
        if accounts.iter().all(|it| *it.1 == SocialCounts::default()) {
            return Ok(());
        }
        let followers = "SELECT account_id FROM follows WHERE target_id = s.id";
        let followed = "SELECT target_id FROM follows WHERE account_id = s.id";
        let starred = format!(
            ", (SELECT count(*) FROM stars m JOIN repositories r ON r.id = m.repository_id \
             JOIN users u ON u.id = r.owner_id \
             WHERE m.account_id = s.id AND r.state || '' = 'active' AND {USER_IS_LISTED} AND"
        );
        let query = SqlBuilder::new(sql!("SELECT s.id"))
            .push(count_accounts(viewer, "follower_count", followers))
            .push(count_accounts(viewer, "following_count", followed))
            .push(sql!(starred))
            .push(visible_repositories(viewer))
            .push_in(
                ") AS starred_count FROM users s WHERE s.id",
                accounts.iter().map(|it| it.0),
            )
            .build();
        let rows: Vec<(AccountId, u64, u64, u64)> = self.db.fetch_all(query).await?;
        for (id, counts) in accounts {
            if let Some(&(_, followers, following, starred)) = rows.iter().find(|row| row.0 == id) {
                *counts = SocialCounts {
                    followers,
                    following,
                    starred,
                };
            }
        }
        Ok(())
    }
}
