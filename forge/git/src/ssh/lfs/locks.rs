//! Lock commands of the SSH transfer.

use domain::lfs::{Lock, LockError, LockFilter, NewLock};
use domain::{Access, AccountId, Action, LockId, authorize};
use http::StatusCode;

use super::request::Request;
use super::session::{Response, Session, SessionError, refused};
use crate::lfs::{LfsError, LockPage};
use frontend_core::time::rfc3339;

impl Session<'_> {
    pub(super) async fn lock(&mut self, request: &Request) -> Result<(), SessionError> {
        self.require_upload()?;
        let new = NewLock {
            repository: self.repository.key,
            path: request.argument("path").unwrap_or_default(),
            owner: self.account()?,
        };
        let (status, lock, message) = match self.state.forge.lfs.lock(new).await {
            Ok(lock) => (StatusCode::CREATED, lock, None),
            Err(LockError::Taken(lock)) => {
                let message = LockError::Taken(lock.clone()).to_string();
                (StatusCode::CONFLICT, *lock, Some(message))
            }
            Err(error) => return Err(error.into()),
        };
        let mut response = Response::status(status);
        describe(&mut response, &lock);
        if let Some(message) = message {
            response.delimiter();
            response.line(format_args!("{message}"));
        }
        response.flush();
        self.send(&mut response).await.map_err(SessionError::Fatal)
    }

    pub(super) async fn list_locks(&mut self, request: &Request) -> Result<(), SessionError> {
        let filter = LockFilter {
            path: request.argument("path").map(str::to_owned),
            id: request.argument("id").map(parse).transpose()?,
            after: request.argument("cursor").map(parse).transpose()?,
        };
        let limit = request
            .argument("limit")
            .and_then(|limit| limit.parse().ok());
        let page = LockPage::read(self.state, &self.repository, &filter, limit).await?;
        let mut response = Response::status(StatusCode::OK);
        if let Some(cursor) = page.cursor() {
            response.line(format_args!("next-cursor={cursor}"));
        }
        response.delimiter();
        let me = self.viewer.account();
        for lock in &page.locks {
            let who = match me == Some(lock.owner) {
                true => "ours",
                false => "theirs",
            };
            let id = lock.id;
            response.line(format_args!("lock {id}"));
            response.line(format_args!("path {id} {}", lock.path));
            response.line(format_args!("locked-at {id} {}", rfc3339(lock.since)));
            response.line(format_args!("ownername {id} {}", lock.owner_name));
            response.line(format_args!("owner {id} {who}"));
        }
        response.flush();
        self.send(&mut response).await.map_err(SessionError::Fatal)
    }

    pub(super) async fn unlock(&mut self, request: &Request) -> Result<(), SessionError> {
        self.require_upload()?;
        let id = parse(request.operands.first().map_or("", String::as_str))?;
        // git-lfs does not pass `--force` on over SSH, so it is implied for administrators.
        let force = request.argument("force") != Some("false") && self.is_administrator();
        let by = self.account()?;
        let lfs = &self.state.forge.lfs;
        let lock = lfs.unlock(&self.repository, id, by, force).await?;
        let mut response = Response::status(StatusCode::OK);
        describe(&mut response, &lock);
        response.flush();
        self.send(&mut response).await.map_err(SessionError::Fatal)
    }

    fn account(&self) -> Result<AccountId, SessionError> {
        let nobody = || refused(StatusCode::FORBIDDEN, "locks need a user account");
        self.viewer.account().ok_or_else(nobody)
    }

    fn is_administrator(&self) -> bool {
        authorize(&self.viewer, Action::Administer, Some(&self.repository)) == Access::Granted
    }
}

fn describe(response: &mut Response, lock: &Lock) {
    response.line(format_args!("id={}", lock.id));
    response.line(format_args!("path={}", lock.path));
    response.line(format_args!("locked-at={}", rfc3339(lock.since)));
    response.line(format_args!("ownername={}", lock.owner_name));
}

fn parse(text: &str) -> Result<LockId, SessionError> {
    let none = |_| LfsError::new(StatusCode::NOT_FOUND, "there is no such lock");
    Ok(text.parse().map(LockId).map_err(none)?)
}
