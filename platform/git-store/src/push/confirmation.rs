use domain::{Access, Action, DbError, Forge, Repository, Viewer, authorize};
use runtime::Runtime;
use storage_node_api::ReadPoint;
use storage_node_api::metadata::QueryError;
use tokio::sync::watch;
use tracing::Instrument;

/// A linearizable permission check for a push that was admitted on a stale read. It runs while the
/// pack is received, because it may need a round trip to another region.
#[derive(Clone, Debug)]
pub struct Confirmation(watch::Receiver<Option<Result<bool, DbError>>>);

impl Confirmation {
    /// Starts checking that the path still names this repository and that the viewer may write to
    /// it.
    pub fn begin(
        runtime: &Runtime,
        forge: &Forge,
        viewer: &Viewer,
        repository: &Repository,
        (owner, name): (&str, &str),
    ) -> Self {
        let (sender, receiver) = watch::channel(None);
        let (forge, viewer, key) = (forge.clone(), viewer.clone(), repository.key);
        let (owner, name) = (owner.to_owned(), name.to_owned());
        let read = async move {
            let current = forge.present(&viewer, ReadPoint::Linearizable);
            let found = forge.repositories.find_as(&viewer, &owner, &name);
            let read = tokio::try_join!(current, found).map(|(viewer, found)| {
                let found = found.filter(|found| found.key == key);
                authorize(&viewer, Action::Write, found.as_ref()) == Access::Granted
            });
            sender.send_replace(Some(read));
        };
        runtime
            .tasks
            .spawn("confirm push permission", Box::pin(read.in_current_span()));
        Self(receiver)
    }

    /// Waits for the check and returns whether it granted the permission.
    pub(super) async fn wait(mut self) -> Result<bool, DbError> {
        let read = self.0.wait_for(Option::is_some).await;
        let read = read.ok().and_then(|read| read.clone());
        read.unwrap_or(Err(DbError::Query(QueryError::Unavailable)))
    }
}
