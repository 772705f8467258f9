//! Topics, which users give to repositories to classify them.

use std::collections::BTreeSet;

use platform_db::{Batch, DbError, Guard, SqlBuilder, Statement, sql};
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::accounts::USER_IS_LISTED;
use crate::audit::Event;
use crate::limits::{TOPIC, TOPICS_PER_REPOSITORY};
use crate::permissions::visible_repositories;
use crate::protection::authorize_loss;
use crate::repositories::{Repositories, Repository};
use crate::search::contains;
use crate::{Failure, Page, RepositoryKey, Slice, Viewer};

/// A topic, as far as it is used by repositories that the viewer may see.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// The number of repositories that have it.
    pub repositories: u64,
    /// When it was first added to one of them.
    pub created: Timestamp,
    /// When it was last added to one of them.
    pub updated: Timestamp,
}

/// An error from changing a repository's topics.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TopicError {
    /// A name breaks the rule.
    #[error(
        "invalid topic {0:?}: a topic has at most {TOPIC} ASCII letters, digits, '-' and '.', \
         and begins with a letter or digit"
    )]
    Invalid(String),
    /// Over [`TOPICS_PER_REPOSITORY`].
    #[error("a repository has at most {TOPICS_PER_REPOSITORY} topics")]
    TooMany,
    /// The repository is gone, or does not have the topic.
    #[error("the repository or the topic does not exist")]
    NotFound,
    /// The change would free the repository from a rule that the viewer does not hold.
    #[error("{0}")]
    Protected(String),
    /// The topics, on which a rule depends, were changed concurrently.
    #[error("the topics were changed meanwhile; load them again")]
    Changed,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl TopicError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Invalid(_) | Self::TooMany => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::Protected(_) => Failure::Forbidden,
            Self::Changed => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

/// A repository's valid topics, in lower case and without duplicates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicSet(BTreeSet<String>);

impl TopicSet {
    /// Validates names. Empty ones are skipped.
    pub fn new<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<Self, TopicError> {
        let mut topics = BTreeSet::new();
        for name in names.into_iter().filter(|name| !name.trim().is_empty()) {
            topics.insert(normalize_topic(name)?);
            if topics.len() > TOPICS_PER_REPOSITORY {
                return Err(TopicError::TooMany);
            }
        }
        Ok(Self(topics))
    }
}

/// Validates a topic by Gitea's rule, and returns it in lower case.
pub(super) fn normalize_topic(name: &str) -> Result<String, TopicError> {
    let name = name.trim();
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.');
    let starts_well = name.starts_with(|c: char| c.is_ascii_alphanumeric());
    match starts_well && name.len() <= TOPIC && name.chars().all(is_allowed) {
        true => Ok(name.to_ascii_lowercase()),
        false => Err(TopicError::Invalid(name.chars().take(2 * TOPIC).collect())),
    }
}

impl Repositories {
    /// Lists a repository's topics in alphabetical order.
    #[boxed::future]
    pub async fn topics(&self, repository: RepositoryKey) -> Result<Vec<String>, DbError> {
        let query = "SELECT topic FROM repository_topics WHERE repository_id = $1 ORDER BY topic";
        self.db.fetch_all(sql!(query, repository)).await
    }

    /// Replaces a repository's topics.
    #[boxed::future]
    pub async fn set_topics(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        topics: &TopicSet,
    ) -> Result<(), TopicError> {
        let delete = "DELETE FROM repository_topics WHERE repository_id = $1";
        let mut delete = SqlBuilder::new(sql!(delete, repository.key));
        if !topics.0.is_empty() {
            delete.push_in("AND topic NOT", &topics.0);
        }
        let mut changes = vec![delete.build()];
        changes.extend(topics.0.iter().map(|it| self.insert_topic(repository, it)));
        let result = Vec::from_iter(topics.0.iter().cloned());
        let names = result.join(" ");
        self.change_topics(viewer, repository, changes, &result, ("topics", &names))
            .await
    }

    /// Adds a topic. Adding it again succeeds.
    #[boxed::future]
    pub async fn add_topic(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        name: &str,
    ) -> Result<(), TopicError> {
        let name = normalize_topic(name)?;
        let changes = vec![self.insert_topic(repository, &name)];
        let mut result = self.topics(repository.key).await?;
        result.retain(|it| *it != name);
        result.push(name.clone());
        self.change_topics(viewer, repository, changes, &result, ("topic_added", &name))
            .await
    }

    /// Removes a topic.
    #[boxed::future]
    pub async fn remove_topic(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        name: &str,
    ) -> Result<(), TopicError> {
        let name = normalize_topic(name)?;
        let delete = "DELETE FROM repository_topics WHERE repository_id = $1 AND topic = $2";
        let changes = vec![sql!(delete, repository.key, name).guarded(Guard::Rows(1))];
        let mut result = self.topics(repository.key).await?;
        result.retain(|it| *it != name);
        self.change_topics(
            viewer,
            repository,
            changes,
            &result,
            ("topic_removed", &name),
        )
        .await
    }

    /// Lists the topics that contain `text`, the most used first.
    #[boxed::future]
    pub async fn search_topics(
        &self,
        viewer: &Viewer,
        text: &str,
        slice: Slice,
    ) -> Result<Page<Topic>, DbError> {
        let query = SqlBuilder::new(sql!(format!(
            "SELECT t.topic AS name, count(*) AS repositories, min(t.created) AS created, \
             max(t.created) AS updated FROM repository_topics t \
             JOIN repositories r ON r.id = t.repository_id JOIN users u ON u.id = r.owner_id \
             WHERE r.state || '' = 'active' AND {USER_IS_LISTED} AND"
        )))
        .push(contains("t.topic", text.trim()))
        .push(sql!("AND"))
        .push(visible_repositories(viewer))
        .push(sql!("GROUP BY t.topic ORDER BY count(*) DESC, t.topic"))
        .build();
        self.db.fetch_page(query, slice).await
    }

    fn insert_topic(&self, repository: &Repository, name: &str) -> Statement {
        sql!(
            "INSERT INTO repository_topics (repository_id, topic, created) VALUES ($1, $2, $3) \
             ON CONFLICT DO NOTHING",
            repository.key,
            name,
            self.db.now()
        )
    }

    /// Checks that the viewer may leave the rules that `topics` do not select. Returns the statements that record that, and
    /// that guard against another result than the checked one.
    async fn check_topics(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        topics: &[String],
    ) -> Result<Vec<Statement>, TopicError> {
        let Some(rules) = self.protection.get() else {
            return Ok(Vec::new());
        };
        let Some(lost) = rules.lost_by_topics(self, repository, topics).await? else {
            return Ok(Vec::new());
        };
        let event =
            authorize_loss(Some(viewer), repository, &lost).map_err(TopicError::Protected)?;
        let all = sql!(
            "SELECT topic FROM repository_topics WHERE repository_id = $1",
            repository.key
        );
        let checked = SqlBuilder::new(all.clone())
            .push_in("AND topic", topics)
            .build();
        let count = Guard::Rows(topics.len() as u64);
        let mut statements = vec![all.guarded(count), checked.guarded(count)];
        statements.extend(event.map(|it| it.statement(&self.db)));
        Ok(statements)
    }

    /// Runs `changes`, which lead to the topics `expected`.
    async fn change_topics(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        changes: Vec<Statement>,
        expected: &[String],
        (detail, value): (&'static str, &str),
    ) -> Result<(), TopicError> {
        let exists = "SELECT id FROM repositories WHERE id = $1 AND state = 'active'";
        let mut batch = Batch::from(sql!(exists, repository.key).guarded(Guard::Rows(1)));
        batch.extend(changes);
        let excess = sql!(
            "SELECT topic FROM repository_topics WHERE repository_id = $1 \
             ORDER BY topic LIMIT 1 OFFSET $2",
            repository.key,
            TOPICS_PER_REPOSITORY
        );
        let limit = batch.push(excess.guarded(Guard::Rows(0)));
        batch.extend(self.check_topics(viewer, repository, expected).await?);
        let event = Event::for_repository("repository.edit", repository);
        batch.push(event.detail(detail, value).statement(&self.db));
        let result = self.db.execute(batch).await;
        result
            .map(drop)
            .map_err(|error| match error.failed_guard() {
                Some(index) if index == limit => TopicError::TooMany,
                Some(index) if index > limit => TopicError::Changed,
                Some(_) => TopicError::NotFound,
                None => error.into(),
            })
    }
}
