//! The versions of topics, as one viewer may know them.

use domain::{Action, Unit, Viewer};
use platform_db::sql;
use tracker_core::query::{concat, exists};
use tracker_core::{Topic, TopicChanges, Tracker, TrackerError, readable_condition};

/// The topics of a stream, each with the last version that was sent.
pub(crate) struct Versions(Vec<(Topic, u64)>);

impl Versions {
    pub(crate) fn new(topics: Vec<Topic>) -> Self {
        Self(topics.into_iter().map(|topic| (topic, 0)).collect())
    }

    /// Returns an event for each topic that has a newer version and that the viewer may read.
    pub(crate) async fn advance(
        &mut self,
        tracker: &Tracker,
        viewer: &Viewer,
    ) -> Result<String, TrackerError> {
        let mut events = Vec::new();
        for (topic, sent) in &mut self.0 {
            let version = TopicChanges(&tracker.db).version(viewer, topic).await?;
            if version > *sent && may_read(tracker, viewer, topic).await? {
                *sent = version;
                events.push(format!("data: {topic} {version}\n\n"));
            }
        }
        Ok(events.concat())
    }
}

async fn may_read(tracker: &Tracker, viewer: &Viewer, topic: &Topic) -> Result<bool, TrackerError> {
    Ok(match topic {
        Topic::Issue(id) => {
            let select = sql!("SELECT i.id FROM issues i WHERE i.id = $1 AND", *id);
            exists(&tracker.db, concat([select, readable_condition(viewer)])).await?
        }
        Topic::Statuses(key, _) => {
            let repositories = &tracker.state.forge.repositories;
            let repository = repositories.by_key_as(viewer, *key).await?;
            repository.is_some_and(|it| it.allows(viewer, Action::Read, Unit::Pulls))
        }
        Topic::Board(id) => tracker_boards::may_read_board(tracker, viewer, *id).await?,
        Topic::Inbox(account) => viewer.account() == Some(*account),
    })
}
