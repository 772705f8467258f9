use domain::{Access, Action, DbError, Forge, Repository, Viewer, authorize};
use runtime::Runtime;
use storage_node_api::ReadPoint;
use storage_node_api::metadata::QueryError;
use tokio::sync::watch;

/// Whether a push that was let in by the nearest replica's word may go on: read as new as can be while
/// its pack arrives, since the answer may come from another region.
#[derive(Clone, Debug)]
pub struct Confirmation(watch::Receiver<Option<Result<bool, DbError>>>);

impl Confirmation {
    /// Begins to read whether the viewer may write to what the path names, and whether that is this
    /// repository.
    pub fn begin(
        runtime: &Runtime,
        forge: &Forge,
        viewer: &Viewer,
        repository: &Repository,
        (owner, name): (&str, &str),
    ) -> Self {
        let (answer, confirmed) = watch::channel(None);
        let (forge, viewer, key) = (forge.clone(), viewer.clone(), repository.key);
        let (owner, name) = (owner.to_owned(), name.to_owned());
        let read = async move {
            let present = forge.present(&viewer, ReadPoint::Linearizable);
            let found = forge.repositories.find(&owner, &name);
            let read = tokio::try_join!(present, found).map(|(viewer, found)| {
                let found = found.filter(|found| found.key == key);
                authorize(&viewer, Action::Write, found.as_ref()) == Access::Granted
            });
            answer.send_replace(Some(read));
        };
        runtime.tasks.spawn("confirm a right", Box::pin(read));
        Self(confirmed)
    }

    /// Whether it does.
    pub(super) async fn wait(mut self) -> Result<bool, DbError> {
        let read = self.0.wait_for(Option::is_some).await;
        let read = read.ok().and_then(|read| read.clone());
        read.unwrap_or(Err(DbError::Query(QueryError::Unavailable)))
    }
}
