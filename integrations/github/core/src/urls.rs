//! The addresses of API resources and of web pages.

use std::fmt::Display;

use domain::Repository;
use frontend_core::request::{BaseUrl, encode_path};

use crate::{GRAPHQL_PATH, REST_PREFIX};

/// Builds absolute URLs. A parameter `rest` is already encoded, and is empty or starts with a slash.
#[derive(Clone, Debug)]
pub struct Urls(BaseUrl);

/// Percent-encodes one segment of a path, including its slashes.
pub fn encode_segment(text: &str) -> String {
    encode_path(text).replace('/', "%2F")
}

impl Urls {
    /// Creates the builder for a server's front page.
    pub fn new(base: BaseUrl) -> Self {
        Self(base)
    }

    /// Returns the URL of the front page.
    pub fn base(&self) -> &BaseUrl {
        &self.0
    }

    /// Returns the URL of a REST resource.
    pub fn api(&self, rest: impl Display) -> String {
        format!("{}{REST_PREFIX}{rest}", self.0.as_str())
    }

    /// Returns the URL of a page.
    pub fn html(&self, rest: impl Display) -> String {
        format!("{}{rest}", self.0.as_str())
    }

    /// Returns the URL of the GraphQL API.
    pub fn graphql(&self) -> String {
        self.html(GRAPHQL_PATH)
    }

    /// Returns the URL of a REST resource of a repository.
    pub fn repo_api(&self, repository: &Repository, rest: impl Display) -> String {
        self.api(format_args!(
            "/repos/{}/{}{rest}",
            repository.owner.name, repository.name
        ))
    }

    /// Returns the URL of a page of a repository.
    pub fn repo_html(&self, repository: &Repository, rest: impl Display) -> String {
        self.html(format_args!(
            "/{}/{}{rest}",
            repository.owner.name, repository.name
        ))
    }

    /// Returns the URL of an issue's page.
    pub fn issue_html(&self, repository: &Repository, number: impl Display) -> String {
        self.repo_html(repository, format_args!("/issues/{number}"))
    }

    /// Returns the URL of a pull request in GitHub's form, which clients parse. It redirects.
    pub fn pull_html(&self, repository: &Repository, number: impl Display) -> String {
        self.repo_html(repository, format_args!("/pull/{number}"))
    }

    /// Returns the URL of a commit's page.
    pub fn commit_html(&self, repository: &Repository, commit: impl Display) -> String {
        self.repo_html(repository, format_args!("/commit/{commit}"))
    }

    /// Returns the URL of a file's page. It encodes the revision and the path.
    pub fn blob_html(&self, repository: &Repository, revision: impl Display, path: &str) -> String {
        self.file(repository, &format!("/blob/{revision}/{path}"))
    }

    /// Returns the URL of a directory's page. It encodes the revision and the path.
    pub fn tree_html(&self, repository: &Repository, revision: impl Display, path: &str) -> String {
        self.file(repository, &format!("/tree/{revision}/{path}"))
    }

    /// Returns the URL of a file's bytes. It encodes the revision and the path.
    pub fn raw(&self, repository: &Repository, revision: impl Display, path: &str) -> String {
        self.file(repository, &format!("/raw/{revision}/{path}"))
    }

    /// Like [`Self::raw`], for the LFS object that the file points to.
    pub fn media(&self, repository: &Repository, revision: impl Display, path: &str) -> String {
        self.file(repository, &format!("/media/{revision}/{path}"))
    }

    fn file(&self, repository: &Repository, location: &str) -> String {
        self.repo_html(repository, encode_path(location.trim_end_matches('/')))
    }
}
