//! Records the mentions and references of a text that is saved.

use domain::permissions::visible_teams;
use domain::{AccountId, DbError, Repository, Viewer};
use platform_db::{Batch, sql};

use super::foreign::may_close_from;
use super::parse::{Word, linked_uploads};
use super::resolve::addresses;
use crate::access::{is_reader, sees_teams};
use crate::attachments::attach_uploads;
use crate::limits::{ATTACHMENTS, MENTIONED_ACCOUNTS, MENTIONS, REFERENCES};
use crate::query::{concat, distinct, exists, is_in};
use crate::record::reference_key;
use crate::subscriptions::subscribe_participants;
use crate::{Change, Issue, Post, Source, Tracker, TrackerError};

/// Returns the names of the accounts that words mention, and those of the repository's teams if the
/// viewer is a member of its organisation.
pub(super) fn mentioned_names<'a>(
    viewer: &Viewer,
    repository: &Repository,
    words: &'a [Word],
    limit: usize,
) -> [Vec<&'a str>; 2] {
    let is_member = sees_teams(viewer, repository);
    let mut names = [Vec::new(), Vec::new()];
    for word in words {
        let (index, name) = match word {
            Word::Account(name) => (0, name.as_str()),
            Word::Team { organization, name }
                if is_member && repository.owner.name.eq_ignore_ascii_case(organization) =>
            {
                (1, name.as_str())
            }
            _ => continue,
        };
        if names[0].len() + names[1].len() < limit && !names[index].contains(&name) {
            names[index].push(name);
        }
    }
    names
}

impl Tracker {
    /// Adds to a batch the mentions, references and linked uploads of Markdown texts that belong to an
    /// issue but are stored elsewhere, such as a review's comments. Returns the mentioned accounts.
    #[boxed::future]
    pub async fn link_text(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        texts: &[&str],
    ) -> Result<Vec<AccountId>, DbError> {
        attach_linked(batch, viewer, issue, 0, texts);
        let mut words = self.words("", texts).await?;
        for word in &mut words {
            if let Word::Issue { closes, .. } = word {
                *closes = false;
            }
        }
        Box::pin(self.link_words(batch, viewer, repository, Post::body(issue), &words, &[])).await
    }

    /// Like [`Self::link_text`], for the title and text of a post. Mentions that `old` has are not new.
    pub(crate) async fn link_post(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        [title, text]: [&str; 2],
        old: &str,
    ) -> Result<Vec<AccountId>, DbError> {
        attach_linked(batch, viewer, post.issue, post.id(), &[text]);
        let (words, old) = (
            self.words(title, &[text]).await?,
            self.words("", &[old]).await?,
        );
        Box::pin(self.link_words(batch, viewer, repository, post, &words, &old)).await
    }

    async fn link_words(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        words: &[Word],
        old: &[Word],
    ) -> Result<Vec<AccountId>, DbError> {
        let issue = post.issue;
        let addresses = addresses(words, REFERENCES);
        let targets = self.targets(viewer, repository, &addresses).await?;
        let mut linked = vec![issue.id];
        for (address, closes) in addresses {
            if let Some((owner, target)) = targets
                .get(&address)
                .filter(|it| !linked.contains(&it.1.id))
            {
                let source = Source::Issue {
                    issue: issue.id,
                    comment: post.comment_id(),
                };
                let closes = closes
                    && issue.is_pull
                    && post.comment.is_none()
                    && (target.is_issue_of(repository)
                        || may_close_from(viewer, repository, owner, target));
                self.add_reference(
                    batch,
                    viewer,
                    owner,
                    target,
                    Change::Referenced { source, closes },
                )
                .await?;
                linked.push(target.id);
            }
        }
        let known = self.mentioned(viewer, repository, issue, old).await?;
        let mut mentioned = self.mentioned(viewer, repository, issue, words).await?;
        mentioned.retain(|account| !known.contains(account));
        if !mentioned.is_empty() {
            let insert = sql!(
                "INSERT INTO issue_mentions (issue_id, account_id) SELECT $1, u.id FROM users u WHERE u.id",
                issue.id
            );
            batch.push(concat([
                is_in(insert, &mentioned),
                sql!("ON CONFLICT DO NOTHING"),
            ]));
            batch.push(subscribe_participants(issue, &mentioned, self.db.now()));
        }
        Ok(mentioned)
    }

    /// Returns the accounts that words mention, that may read the issue and have not blocked the viewer.
    async fn mentioned(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        words: &[Word],
    ) -> Result<Vec<AccountId>, DbError> {
        const MEMBERS: &str = "UNION SELECT m.account_id FROM teams t JOIN team_ancestors c ON c.ancestor_id = t.id \
             JOIN team_members m ON m.team_id = c.team_id WHERE t.organization_id = $1 AND t.name_key";
        const UNBLOCKED: &str = ") AND NOT EXISTS (SELECT 1 FROM blocks b WHERE b.account_id = u.id AND b.target_id = $1) AND";
        let [accounts, teams] = mentioned_names(viewer, repository, words, MENTIONS);
        if accounts.is_empty() && teams.is_empty() {
            return Ok(Vec::new());
        }
        let query = concat([
            is_in(
                sql!(
                    "SELECT u.id FROM users u WHERE u.id IN (SELECT n.id FROM users n WHERE n.name_key"
                ),
                accounts,
            ),
            is_in(sql!(MEMBERS, repository.owner.id), teams),
            sql!("AND"),
            visible_teams(viewer),
            sql!(UNBLOCKED, viewer.account()),
            is_reader(repository, issue.kind()),
            sql!("ORDER BY u.id LIMIT $1", MENTIONED_ACCOUNTS),
        ]);
        self.db.fetch_all(query).await
    }

    /// Adds a reference to a batch, unless the target has it or the viewer could not comment there.
    pub(super) async fn add_reference(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        target: &Issue,
        change: Change,
    ) -> Result<(), DbError> {
        // The credentials were checked for the text. Its effect elsewhere goes by the account.
        let Some(account) = viewer.user().cloned().map(Viewer::with_password) else {
            return Ok(());
        };
        match self.authorize_comment(&account, repository, target).await {
            Ok(actor) if !self.has_reference(target, &change).await? => {
                self.append(batch, &self.event(target, actor, change))
            }
            Err(TrackerError::Db(error)) => Err(error),
            _ => Ok(()),
        }
    }

    pub(super) async fn has_reference(
        &self,
        target: &Issue,
        change: &Change,
    ) -> Result<bool, DbError> {
        let select = "SELECT id FROM issue_timeline WHERE issue_id = $1 AND reference_key = $2";
        exists(&self.db, sql!(select, target.id, reference_key(change))).await
    }
}

/// Attaches the viewer's unattached uploads that texts link to.
fn attach_linked(batch: &mut Batch, viewer: &Viewer, issue: &Issue, post: i64, texts: &[&str]) {
    let mut uuids = distinct(texts.iter().flat_map(|text| linked_uploads(text)));
    uuids.truncate(ATTACHMENTS);
    if let Some(user) = viewer.user().filter(|_| !uuids.is_empty()) {
        batch.push(attach_uploads(issue, post, user.id, &uuids));
    }
}
