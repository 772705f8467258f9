//! Telling a missing name from lost access.
//!
//! A virtual registry asks its next remote for a missing name. If expired credentials looked like
//! one, a public package could replace a private one. So every doubt is a failure.

use http::{HeaderValue, Method, StatusCode, header};
use platform_db::sql;
use platform_outbound::HttpResponse;
use platform_outbound::{Transient, TransientKind};

use crate::fetch::Read;
use crate::limits::ACCESS_SAMPLES;
use crate::{Fetch, UpstreamError};

const MANIFEST_TYPES: &str = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, \
     application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json, */*";

pub(crate) fn has_type(response: &HttpResponse, media_type: &str) -> bool {
    let stated = response.headers().get(header::CONTENT_TYPE);
    stated.is_some_and(|it| it.as_bytes().starts_with(media_type.as_bytes()))
}

impl Read {
    /// Returns the error for a firewall's block page.
    pub(crate) fn blocked(&self) -> UpstreamError {
        self.remote.busy(
            StatusCode::FORBIDDEN,
            Transient {
                kind: TransientKind::Busy,
                pause: None,
            },
        )
    }

    /// Fails unless a 401 or 403 response can mean that the upstream lacks the content.
    pub(crate) async fn check_denial(&self, response: &HttpResponse) -> Result<(), UpstreamError> {
        let (settings, status, headers) =
            (&self.remote.settings, response.status(), response.headers());
        let failed = |advice| {
            Err(self
                .remote
                .failed(format!("it responded with {status}{advice}")))
        };
        if headers.contains_key(header::RETRY_AFTER)
            || response.url().origin() != self.remote.url("")?.origin()
        {
            return failed("");
        }
        let is_challenge = status == StatusCode::UNAUTHORIZED;
        if is_challenge && self.fetch.hides_missing && !settings.has_password {
            return self.check_anonymous_access().await.map(drop);
        }
        if !settings.denied_means_missing {
            return failed(
                "; if it does so for names that it lacks, set the remote's denied_means_missing",
            );
        }
        if !settings.access_check_path.is_empty() {
            return Ok(());
        }
        if settings.has_password || !settings.username.is_empty() {
            return failed(
                "; renew the remote's credentials, or set its access_check_path if they are valid",
            );
        }
        let is_confirmed = self.check_anonymous_access().await?;
        if !is_challenge && Box::pin(self.is_block_page(response, is_confirmed)).await? {
            return Err(self.blocked());
        }
        // An upstream that challenges at its root too is private.
        if is_challenge && !self.can_read("", false).await? {
            return failed(
                "; give the remote credentials, or set its access_check_path if it needs none",
            );
        }
        Ok(())
    }

    /// Remembers that the upstream's own host has served this read.
    pub(crate) fn note_served(&self) {
        if self
            .remote
            .url("")
            .is_ok_and(|it| it.origin() == self.url.origin())
        {
            self.upstreams
                .last_served
                .insert((self.remote.id, self.remote.updated), self.url.to_string());
        }
    }

    /// Remembers the address of a cached entry if no other is known. Release 1.0 stored none.
    pub(crate) fn note_cached(&self, entry: &crate::Cached) {
        if entry.removed.is_none()
            && self
                .upstreams
                .last_served
                .get(&(self.remote.id, self.remote.updated))
                .is_none()
        {
            self.note_served();
        }
    }

    async fn has_entries_without_address(&self) -> Result<bool, UpstreamError> {
        let select =
            "SELECT scope FROM registry_cache WHERE scope = $1 AND source_url IS NULL LIMIT 1";
        Ok(self
            .upstreams
            .registry
            .db
            .fetch_optional::<i64>(sql!(select, self.remote.scope.id))
            .await?
            .is_some())
    }

    /// Returns some addresses that the upstream's own host has served.
    async fn served_urls(&self) -> Result<Vec<String>, UpstreamError> {
        let (remote, upstreams) = (&self.remote, &self.upstreams);
        let root = format!("{}/", remote.url("")?.origin().ascii_serialization());
        let select = "SELECT source_url FROM (SELECT source_url, checked FROM registry_cache WHERE scope = $1 AND removed IS NULL \
             AND substr(source_url, 1, length($2)) = $2 ORDER BY id LIMIT 200) AS known ORDER BY checked DESC LIMIT $3";
        let mut stored: Vec<String> = upstreams
            .registry
            .db
            .fetch_all(sql!(select, remote.scope.id, root, ACCESS_SAMPLES))
            .await?;
        let last = upstreams.last_served.get(&(remote.id, remote.updated));
        stored.retain(|it| Some(it) != last.as_ref());
        Ok(last.into_iter().chain(stored).collect())
    }

    /// Fails if a remote without credentials may have lost its access, as when a bucket's policy changes.
    /// Returns whether the upstream has confirmed the access by serving known content.
    #[boxed::future]
    pub(crate) async fn check_anonymous_access(&self) -> Result<bool, UpstreamError> {
        let remote = &self.remote;
        if remote.settings.has_password || !remote.settings.access_check_path.is_empty() {
            return Ok(false);
        }
        let urls = self.served_urls().await?;
        if urls.is_empty()
            && !remote.has_private_address()
            && !self.has_entries_without_address().await?
        {
            return Ok(false);
        }
        let mut error = remote.failed("it denies access and serves no known content; restore the access, or set the remote's access_check_path");
        for url in urls {
            let read = Self::new(&self.upstreams, remote, &Fetch::index(url))?;
            let mut request = read.request(None).await?;
            if remote.is_container {
                // Registries count a GET as a pull, and hide a manifest whose type is not accepted.
                request.method = Method::HEAD;
                request
                    .headers
                    .insert(header::ACCEPT, HeaderValue::from_static(MANIFEST_TYPES));
            }
            match read.exchange(request).await? {
                Some(it) if it.status().is_success() && !read.is_sign_in_page(&it) => {
                    return Ok(true);
                }
                Some(it) if it.status() == StatusCode::FORBIDDEN && has_type(&it, "text/") => {
                    error = self.blocked()
                }
                _ => {}
            }
        }
        self.upstreams.note_refusal(remote);
        Err(error)
    }

    /// Whether a redirect has ended at a web page under another path.
    fn is_sign_in_page(&self, response: &HttpResponse) -> bool {
        has_type(response, "text/html")
            && response.url().path().trim_end_matches('/') != self.url.path().trim_end_matches('/')
    }

    /// Whether a denial in text is a firewall's. Object stores deny a missing name in XML.
    async fn is_block_page(
        &self,
        response: &HttpResponse,
        has_access: bool,
    ) -> Result<bool, UpstreamError> {
        let is_html = has_type(response, "text/html");
        if !is_html && !has_type(response, "text/plain") {
            return Ok(false);
        }
        if is_html
            && !has_access
            && Self::new(&self.upstreams, &self.remote, &Fetch::index(""))?
                .is_forbidden()
                .await?
        {
            return Ok(true);
        }
        // The block may have ended meanwhile, so the denial must also be repeated.
        Ok(!self.is_forbidden().await?)
    }

    async fn is_forbidden(&self) -> Result<bool, UpstreamError> {
        Ok(self.send(self.request(None).await?).await?.status() == StatusCode::FORBIDDEN)
    }

    /// Fails if the remote has an `access_check_path` that does not prove its access.
    pub(crate) async fn check_access(&self) -> Result<(), UpstreamError> {
        let settings = &self.remote.settings;
        let path = settings.access_check_path.as_str();
        if path.is_empty() {
            return Ok(());
        }
        if !self.can_read(path, true).await? {
            return Err(self.remote.failed(
                "it does not serve the remote's access_check_path; check that and the credentials",
            ));
        }
        if settings.has_password && self.can_read(path, false).await? {
            return Err(self.remote.failed("it serves the remote's access_check_path without credentials; choose a private file"));
        }
        Ok(())
    }

    /// Whether the upstream serves a path. A redirect that ends at a web page leads to a sign-in form.
    async fn can_read(&self, path: &str, signs_in: bool) -> Result<bool, UpstreamError> {
        let read = Self::new(&self.upstreams, &self.remote, &Fetch::index(path))?;
        let mut request = read.request(None).await?;
        let response = if signs_in {
            read.exchange(request).await?
        } else {
            request.headers.remove(header::AUTHORIZATION);
            Some(read.send(request).await?)
        };
        let Some(response) = response else {
            return Ok(false);
        };
        let is_page = has_type(&response, "text/html");
        match response.status().as_u16() {
            200 => Ok(!is_page || *response.url() == read.url),
            400..=404 | 410 => Ok(false),
            status => Err(self
                .remote
                .failed(format!("it responded to a check of access with {status}"))),
        }
    }
}
