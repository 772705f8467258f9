//! Checks the input `access`. A job's token cannot change a package's visibility, so it is predicted
//! before the package is published, and read again afterwards.

use reqwest::StatusCode;
use serde_json::Value;

use super::{Publication, RIGHTS, encode};
use crate::Error;
use crate::archives::{Failure, Service};
use crate::programs::variable;

impl Publication<'_> {
    /// Returns a REST resource; null if the job cannot see it.
    pub(super) async fn get(&self, path: &str) -> Result<Value, Error> {
        let url = format!("{}/api/v1/{path}", self.call.server_url);
        let request = || {
            let request = self.call.http.get(&url).bearer_auth(&self.call.token);
            request.timeout(std::time::Duration::from_secs(120))
        };
        match Service(self.call).json(request).await {
            Err(Failure {
                status: Some(StatusCode::NOT_FOUND | StatusCode::FORBIDDEN),
                ..
            }) => Ok(Value::Null),
            result => {
                result.map_err(|it| Error(format!("cannot check the package: {}", it.message)))
            }
        }
    }

    async fn visibility(&self, package: &str) -> Result<Option<String>, Error> {
        let path = format!(
            "packages/{}/{}/{}/-/settings",
            encode(self.owner),
            self.package_type,
            encode(package)
        );
        Ok(self.get(&path).await?["effective_visibility"]
            .as_str()
            .map(str::to_owned))
    }

    /// Returns the visibility that a package gets if this job creates it.
    async fn new_visibility(&self) -> Result<Option<String>, Error> {
        let settings = self
            .get(&format!("packages/{}/-/settings", encode(self.owner)))
            .await?;
        let repository = self
            .get(&format!(
                "repos/{}",
                variable(self.call, "GITHUB_REPOSITORY")
            ))
            .await?;
        let visibility = match (
            settings["default_visibility"].as_str(),
            repository["owner"]["visibility"].as_str(),
        ) {
            (Some("inherit") | None, _) => repository["visibility"].as_str(),
            (_, Some("private")) => Some("private"),
            (Some("public"), Some("limited")) => Some("internal"),
            (default, _) => default,
        };
        Ok(visibility.map(str::to_owned))
    }

    /// Refuses to publish a package that would not have the required visibility.
    pub(super) async fn check_ahead(&self, package: &str) -> Result<(), Error> {
        let Some(access) = self.access else {
            return Ok(());
        };
        let visibility = match self.visibility(package).await? {
            None => self.new_visibility().await?,
            existing => existing,
        };
        match visibility {
            Some(visibility) if visibility == access => Ok(()),
            Some(visibility) => Err(mismatch(
                &format!("Nothing was published: {package} would be {visibility}"),
                access,
            )),
            None => Err(Error(format!(
                "Nothing was published, because 'access' cannot be checked. {RIGHTS}"
            ))),
        }
    }

    /// Checks the visibility of a package that was published.
    pub(super) async fn check_result(&self, package: &str) -> Result<(), Error> {
        let Some(access) = self.access else {
            return Ok(());
        };
        match self.visibility(package).await? {
            Some(visibility) if visibility == access => Ok(()),
            // As with `npm publish --access public`, the owner's policy decides.
            Some(visibility) if (self.package_type, access) == ("npm", "public") => {
                self.call.step.warn(&format!(
                    "{package} was published, but it is {visibility}: its owner does not let a publish \
                     make it public. Change the visibility in the package's settings."
));
                Ok(())
            }
            Some(visibility) => Err(mismatch(
                &format!("{package} was published, but it is {visibility}"),
                access,
            )),
            None => Err(Error(format!(
                "The files were published, but 'access' cannot be checked: no package is named {package}. \
                 Keep the file names that the build gives."
            ))),
        }
    }
}

fn mismatch(state: &str, access: &str) -> Error {
    Error(format!(
        "{state}, not {access}. A job cannot change that. Set the visibility in the package's settings, or \
         the owner's default for new packages, or leave out 'access'. A package is never more visible than its owner."
    ))
}
