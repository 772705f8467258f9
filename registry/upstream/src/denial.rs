//! Telling a missing name from lost access.
//!
//! A virtual registry asks its next remote for a missing name. If expired credentials looked like
//! one, a public package could replace a private one. So every doubt is a failure.

use http::{StatusCode, header};
use platform_outbound::HttpResponse;
use platform_outbound::{Transient, TransientKind};

use crate::fetch::Read;
use crate::{Fetch, UpstreamError};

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
            return Ok(());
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
        if !is_challenge && Box::pin(self.is_block_page(response)).await? {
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

    /// Object stores deny a missing name in XML. Text is a firewall's if existing content is denied too.
    async fn is_block_page(&self, response: &HttpResponse) -> Result<bool, UpstreamError> {
        let is_html = has_type(response, "text/html");
        if !is_html && !has_type(response, "text/plain") {
            return Ok(false);
        }
        let served = self
            .upstreams
            .last_served
            .get(&(self.remote.id, self.remote.updated));
        if let Some(location) = served.or(is_html.then(String::new)) {
            let existing = Self::new(&self.upstreams, &self.remote, &Fetch::index(location))?;
            if existing.is_forbidden().await? {
                return Ok(true);
            }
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
