//! Transferring the LFS objects that a repository's files point to, with the basic transfer.

pub(crate) mod scan;
mod server;

use chunking::BlobId;
use domain::Repository;
use domain::lfs::LfsObject;
use domain::quotas::QuotaKind;
use futures_util::{StreamExt, TryStreamExt, stream};
use git_id::ObjectId;
use git_store::View;
use git_wire::lfs::Operation;
use http::{HeaderValue, Method, header};
use platform_blobs::{BlobError, Expected};
use tokio::sync::mpsc;
use url::Url;

use self::server::{Action, Actions, Server, to_json};
use crate::limits::{
    CONCURRENT_LFS_OBJECTS, FAILED_LFS_BATCHES, LFS_BATCH, QUEUED_PIECES, TRANSFER_TIMEOUT,
};
use crate::transport::http::require_success;
use crate::transport::{Activity, unless_stalled};
use crate::{ClientError, GitClient, Remote};

/// The result of transferring LFS objects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LfsReport {
    /// The number of objects that the examined commits point to.
    pub objects: u64,
    /// The number of them that were transferred. The receiver had the others, or they are missing.
    pub transferred: u64,
    /// The objects that neither side has.
    pub missing: Vec<BlobId>,
    /// The objects that were not downloaded because they exceed this forge's limit.
    pub oversized: Vec<BlobId>,
    /// The objects that the remote would not serve, with the reason. Only
    /// [`GitClient::fetch_available_lfs`] returns any.
    pub refused: Vec<(BlobId, ClientError)>,
}

impl GitClient {
    /// Downloads the LFS objects of all the repository's commits, as far as it lacks them. `endpoint`
    /// replaces the remote's own LFS server. After a failure, what was downloaded stays.
    #[boxed::future]
    pub async fn fetch_lfs(
        &self,
        remote: &Remote,
        repository: &Repository,
        endpoint: Option<&Url>,
    ) -> Result<LfsReport, ClientError> {
        self.fetch_lfs_since(remote, repository, endpoint, Vec::new())
            .await
    }

    /// Like [`Self::fetch_lfs`], but only an error of this forge ends it. The remote's errors are in
    /// [`LfsReport::refused`].
    #[boxed::future]
    pub async fn fetch_available_lfs(
        &self,
        remote: &Remote,
        repository: &Repository,
        endpoint: Option<&Url>,
    ) -> Result<LfsReport, ClientError> {
        let view = View::open(&self.store, repository).await?;
        let objects = find_pointers(&view, view.refs().tips().collect(), Vec::new()).await?;
        let (mut report, mut failed_batches) = (LfsReport::of(&objects), 0);
        for batch in objects.chunks(LFS_BATCH) {
            let lacking = self.lacking(repository, batch).await?;
            let (count, refused) = (lacking.len(), report.refused.len());
            let last = report.refused.last().map(|it| it.1.clone());
            let result = match last.filter(|_| failed_batches >= FAILED_LFS_BATCHES) {
                _ if count == 0 => continue,
                Some(error) => Err(error),
                None => {
                    let fetching =
                        self.download_all(remote, repository, endpoint, &lacking, &mut report);
                    Box::pin(fetching).await
                }
            };
            match result {
                Err(error) if error.is_local() => return Err(error),
                Err(error) => {
                    (report.refused).extend(lacking.iter().map(|it| (it.id, error.clone())))
                }
                Ok(()) => {}
            }
            let has_failed = report.refused.len() - refused == count;
            failed_batches = if has_failed { failed_batches + 1 } else { 0 };
        }
        Ok(report)
    }

    /// Like [`Self::fetch_lfs`], without the commits that `known` reach.
    #[boxed::future]
    pub async fn fetch_lfs_since(
        &self,
        remote: &Remote,
        repository: &Repository,
        endpoint: Option<&Url>,
        known: Vec<ObjectId>,
    ) -> Result<LfsReport, ClientError> {
        let view = View::open(&self.store, repository).await?;
        let objects = find_pointers(&view, view.refs().tips().collect(), known).await?;
        let mut report = LfsReport::of(&objects);
        for batch in objects.chunks(LFS_BATCH) {
            let lacking = self.lacking(repository, batch).await?;
            if !lacking.is_empty() {
                let fetching =
                    self.download_all(remote, repository, endpoint, &lacking, &mut report);
                Box::pin(fetching).await.map_err(in_lfs)?;
            }
            if let Some((_, error)) = report.refused.pop() {
                return Err(in_lfs(error));
            }
        }
        Ok(report)
    }

    /// Uploads the LFS objects of the commits that `tips` reach and `known` do not.
    pub(crate) async fn push_lfs(
        &self,
        remote: &Remote,
        repository: &Repository,
        view: &View,
        tips: Vec<ObjectId>,
        known: Vec<ObjectId>,
    ) -> Result<LfsReport, ClientError> {
        let objects = find_pointers(view, tips, known).await?;
        let mut report = LfsReport::of(&objects);
        for batch in objects.chunks(LFS_BATCH) {
            let uploading = self.upload_all(remote, repository, batch, &mut report);
            Box::pin(uploading).await.map_err(in_lfs)?;
        }
        Ok(report)
    }

    async fn stored(
        &self,
        repository: &Repository,
        objects: &[LfsObject],
    ) -> Result<Vec<LfsObject>, ClientError> {
        let ids = Vec::from_iter(objects.iter().map(|object| object.id));
        Ok(self.forge.lfs.find(repository.key, &ids).await?)
    }

    async fn lacking(
        &self,
        repository: &Repository,
        objects: &[LfsObject],
    ) -> Result<Vec<LfsObject>, ClientError> {
        let ids = Vec::from_iter(objects.iter().map(|object| object.id));
        let stored = self.forge.lfs.find_intact(repository.key, &ids).await?;
        let mut lacking = objects.to_vec();
        lacking.retain(|object| stored.iter().all(|it| it.id != object.id));
        Ok(lacking)
    }

    /// Downloads one batch. The remote's errors about single objects go into the report.
    async fn download_all(
        &self,
        remote: &Remote,
        repository: &Repository,
        endpoint: Option<&Url>,
        objects: &[LfsObject],
        report: &mut LfsReport,
    ) -> Result<(), ClientError> {
        let server = Server::find(&self.http, remote, endpoint, Operation::Download).await?;
        let mut downloads = Vec::new();
        for (actions, &object) in server.batch(objects).await?.into_iter().zip(objects) {
            match actions.map(|actions| actions.download) {
                Ok(Some(_)) if object.size > self.max_lfs_object_bytes => {
                    report.oversized.push(object.id)
                }
                Ok(Some(action)) => {
                    let download = self.download(&server, repository, object, action);
                    downloads.push(async move { (object.id, download.await) });
                }
                Ok(None) | Err(ClientError::NotFound) => report.missing.push(object.id),
                Err(error) => report.refused.push((object.id, error)),
            }
        }
        let mut running = stream::iter(downloads).buffer_unordered(CONCURRENT_LFS_OBJECTS);
        while let Some((id, result)) = running.next().await {
            match result {
                Ok(()) => report.transferred += 1,
                Err(ClientError::NotFound) => report.missing.push(id),
                Err(error) if error.is_local() => return Err(error),
                Err(error) => report.refused.push((id, error)),
            }
        }
        Ok(())
    }

    async fn download(
        &self,
        server: &Server<'_>,
        repository: &Repository,
        object: LfsObject,
        action: Action,
    ) -> Result<(), ClientError> {
        let (forge, LfsObject { id, size }) = (&self.forge, object);
        let owner = &repository.owner;
        forge.quotas.check(owner, QuotaKind::Lfs, size).await?;
        let options = forge.lfs.write_options(repository).await?;
        let mut writer = forge
            .blobs
            .writer(&options, &Expected::from(object))
            .await?;
        let response = self.http.send(server.request(Method::GET, &action)?);
        let mut response = require_success(unless_stalled(response).await?).await?;
        let damaged = |error: BlobError| match error {
            BlobError::DigestMismatch { .. } | BlobError::SizeMismatch { .. } => {
                ClientError::Protocol(format!("the content of {id} does not match its pointer"))
            }
            error => error.into(),
        };
        while let Some(piece) = unless_stalled(response.chunk()).await? {
            writer.write(piece).await.map_err(damaged)?;
        }
        let content = writer.finish().await.map_err(damaged)?;
        forge.quotas.charge(owner, QuotaKind::Lfs, size).await?;
        Ok(Box::pin(forge.lfs.store(repository, &content)).await?)
    }

    async fn upload_all(
        &self,
        remote: &Remote,
        repository: &Repository,
        objects: &[LfsObject],
        report: &mut LfsReport,
    ) -> Result<(), ClientError> {
        let server = Server::find(&self.http, remote, None, Operation::Upload).await?;
        let stored = self.stored(repository, objects).await?;
        let mut uploads = Vec::new();
        for (actions, &object) in server.batch(objects).await?.into_iter().zip(objects) {
            // A server that has the object asks for no upload.
            match actions? {
                Actions { upload: None, .. } => {}
                _ if !stored.contains(&object) => report.missing.push(object.id),
                actions => uploads.push(self.upload(&server, repository, object, actions)),
            }
        }
        report.transferred += run_all(uploads).await?;
        Ok(())
    }

    async fn upload(
        &self,
        server: &Server<'_>,
        repository: &Repository,
        object: LfsObject,
        actions: Actions,
    ) -> Result<(), ClientError> {
        let Some(upload) = &actions.upload else {
            return Ok(());
        };
        let mut request = server.request(Method::PUT, upload)?;
        let (headers, binary) = (&mut request.headers, "application/octet-stream");
        headers.insert(header::CONTENT_LENGTH, object.size.into());
        let content_type = headers.entry(header::CONTENT_TYPE);
        content_type.or_insert(HeaderValue::from_static(binary));
        let blob = self.forge.lfs.blob(repository, object).await?;
        let mut reader = self.forge.blobs.read(&blob, 0..object.size);
        let ((sender, pieces), activity) = (mpsc::channel(QUEUED_PIECES), &Activity::default());
        let reading = async move {
            while let Some(piece) = reader.next().await?
                && sender.send(Ok(piece)).await.is_ok()
            {
                activity.note();
            }
            Ok::<(), BlobError>(())
        };
        let response = tokio::select! {
            biased;
            Err(error) = reading => return Err(error.into()),
            response = activity.watch(self.http.upload(request, pieces)) => response?,
        };
        require_success(response).await?;
        if let Some(verify) = &actions.verify {
            server.post(verify, &to_json(object)).await?;
        }
        Ok(())
    }
}

impl LfsReport {
    fn of(objects: &[LfsObject]) -> Self {
        Self {
            objects: objects.len() as u64,
            ..Self::default()
        }
    }
}

async fn find_pointers(
    view: &View,
    mut tips: Vec<ObjectId>,
    mut known: Vec<ObjectId>,
) -> Result<Vec<LfsObject>, ClientError> {
    known.sort_unstable();
    tips.retain(|tip| known.binary_search(tip).is_err());
    if tips.is_empty() {
        return Ok(Vec::new());
    }
    let scanning = view.run_with_timeout(TRANSFER_TIMEOUT, move |services| {
        scan::find_pointers(services.objects, tips, &known, services.cancel)
    });
    Ok(scanning.await?)
}

/// Runs transfers, a few at a time, until one fails. Returns their number.
async fn run_all<F>(transfers: Vec<F>) -> Result<u64, ClientError>
where
    F: Future<Output = Result<(), ClientError>>,
{
    let running = stream::iter(transfers).buffer_unordered(CONCURRENT_LFS_OBJECTS);
    Ok(running.try_collect::<Vec<()>>().await?.len() as u64)
}

fn in_lfs(error: ClientError) -> ClientError {
    match error {
        ClientError::NoLfsServer(_) | ClientError::Local { .. } => error,
        ClientError::NotFound => in_lfs(ClientError::Status {
            status: 404,
            message: String::new(),
        }),
        error => ClientError::Lfs(Box::new(error)),
    }
}
