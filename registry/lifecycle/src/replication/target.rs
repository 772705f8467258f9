//! Requests to the import routes of another instance.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, StatusCode, header};
use platform_blobs::Blob;
use platform_outbound::{HttpError, HttpRequest, Url};
use serde::de::DeserializeOwned;

use super::Replication;
use crate::bundle::{PackageRecord, Received, Report, Writer};
use crate::error::{Error, Result, invalid};
use crate::limits::{JOIN_TIMEOUT, PIECE_BYTES, REQUEST_TIMEOUT};
use crate::module::Lifecycle;
use crate::rules::{Rule, SECRET_KIND};

/// The instance that receives a rule's packages.
pub(super) struct Target<'a> {
    service: &'a Lifecycle,
    settings: &'a Replication,
    authorization: HeaderValue,
}

impl<'a> Target<'a> {
    pub(super) async fn new(service: &'a Lifecycle, rule: &'a Rule<Replication>) -> Result<Self> {
        let secrets = &service.registry.state.forge.secrets;
        let token = secrets.load(SECRET_KIND, rule.id.0).await?;
        let authorization =
            token.and_then(|token| HeaderValue::try_from(format!("token {token}")).ok());
        let mut authorization =
            authorization.ok_or_else(|| invalid("target_token", "enter it again"))?;
        authorization.set_sensitive(true);
        Ok(Self {
            service,
            settings: &rule.settings,
            authorization,
        })
    }

    /// Sends a bundle of the entries that `write` returns.
    pub(super) async fn import(
        &self,
        write: impl FnOnce(&mut Writer) -> Vec<Bytes>,
    ) -> Result<Report> {
        let mut writer = Writer::default();
        let bundle = [
            writer.start(),
            write(&mut writer).concat().into(),
            writer.end(),
        ]
        .concat();
        let query = [
            ("deletions", self.settings.deletions.to_string()),
            ("keep_visibility", self.settings.keep_visibility.to_string()),
        ];
        self.call("", &query, bundle.into(), REQUEST_TIMEOUT).await
    }

    /// Sends the piece of a file at `offset`. Without an offset, asks where to continue.
    pub(super) async fn upload(
        &self,
        package: &PackageRecord,
        blob: &Blob,
        offset: Option<u64>,
    ) -> Result<Received> {
        let mut query = vec![
            ("type", package.package_type.clone()),
            ("name", package.name.clone()),
            ("sha256", blob.digest.to_string()),
            ("size", blob.size.to_string()),
        ];
        let mut piece = Vec::new();
        if let Some(offset) = offset {
            query.push(("offset", offset.to_string()));
            let mut reader = self
                .service
                .blobs
                .read(blob, offset..offset.saturating_add(PIECE_BYTES));
            while let Some(bytes) = Box::pin(reader.next()).await? {
                piece.extend_from_slice(&bytes);
            }
        }
        let may_join =
            offset.is_none_or(|at| at > 0 && blob.size.saturating_sub(at) <= PIECE_BYTES);
        let timeout = if may_join {
            JOIN_TIMEOUT
        } else {
            REQUEST_TIMEOUT
        };
        self.call("/content", &query, piece.into(), timeout).await
    }

    async fn call<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(&str, String)],
        body: Bytes,
        timeout: Duration,
    ) -> Result<T> {
        let (base, owner) = (&self.settings.target_url, &self.settings.target_owner);
        let url = Url::parse_with_params(
            &format!("{base}/api/v1/registry/import/{owner}{path}"),
            query,
        );
        let mut request =
            HttpRequest::new(Method::POST, url.map_err(|it| invalid("target_url", it))?);
        let content_type = HeaderValue::from_static("application/octet-stream");
        request.headers.insert(header::CONTENT_TYPE, content_type);
        request
            .headers
            .insert(header::AUTHORIZATION, self.authorization.clone());
        (request.body, request.timeout, request.max_redirects) = (body, Some(timeout), 0);
        let unreachable = |error: HttpError| {
            Error::Target(None, format!("the target could not be reached: {error}"))
        };
        let response = Box::pin(self.service.http.send(request))
            .await
            .map_err(unreachable)?;
        let status = response.status();
        let body = response.bytes().await.map_err(unreachable)?;
        if status == StatusCode::OK
            && let Ok(value) = serde_json::from_slice(&body)
        {
            return Ok(value);
        }
        let error: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
        let cause = match (status, error["message"].as_str()) {
            (StatusCode::NOT_FOUND, _) => {
                "check its address, and that the token's account administers the owner"
            }
            (_, Some(message)) => message,
            (_, None) => "check that its address is that of a DevFlow Code instance",
        };
        Err(Error::Target(
            Some(status),
            format!("the target responded with {status}: {cause}"),
        ))
    }
}
