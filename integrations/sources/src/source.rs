//! The interface that all services share.

use async_trait::async_trait;
use platform_outbound::{HttpClient, HttpResponse};
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::{Client, on_origin};
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::model::{Asset, Issue, Item, Project, Reaction};
use crate::paging::{Cursor, Endpoint, Page};
use crate::{Address, Credentials, Service, bitbucket, gitea, github, gitlab, shared};

/// A list that a repository has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Listing {
    /// Its labels.
    Labels,
    /// Its milestones.
    Milestones,
    /// Its issues, without pull requests.
    Issues,
    /// Its pull requests.
    Pulls,
    /// The comments of all its issues and pull requests.
    Comments,
    /// Its releases.
    Releases,
}

/// An issue, a pull request or one of their comments, by the source's numbers.
#[derive(Clone, Copy, Debug)]
pub struct Post {
    /// The number of the issue or pull request.
    pub number: u64,
    /// Whether that is a pull request.
    pub is_pull: bool,
    /// The id of the comment.
    pub comment: Option<u64>,
}

/// The reader of one service. `api` is the root of the API, and `base` a repository below it.
#[async_trait]
pub(crate) trait Reader: Sync {
    /// Returns the `base` of the repository whose address ends with these names.
    fn repository(&self, api: &str, names: &[String]) -> String;

    /// Returns the lists that may have an owner's repositories, or without names the token's.
    fn repositories(&self, api: &str, names: &[String]) -> Vec<Endpoint>;

    /// Converts a repository. Its `address` is only its path below the server's root.
    fn project(&self, json: &Value) -> Project;

    /// Returns the address of a list, if the service has it.
    fn endpoint(&self, base: &str, listing: Listing) -> Option<Endpoint>;

    /// Converts an element of a list, unless it belongs to another.
    fn item(&self, listing: Listing, json: &Value) -> Result<Option<Item>>;

    /// Returns the list of a post's reactions, if the service has any.
    fn reactions(&self, base: &str, post: Post) -> Option<Endpoint>;

    /// Adds to an issue or a pull request what its list lacks. After an error, it has what could be read.
    async fn complete(&self, client: &Client, base: &str, issue: &mut Issue) -> Result<()>;
}

/// A repository, an owner or a server to read from.
#[derive(Debug)]
pub struct Source {
    pub(crate) address: Address,
    pub(crate) client: Client,
}

impl Source {
    /// Creates a reader. It sends no request yet.
    pub fn new(
        http: HttpClient,
        runtime: Runtime,
        address: Address,
        credentials: &Credentials,
    ) -> Result<Self> {
        let (token, basic) = (
            credentials.authorization(address.service),
            credentials.basic(address.service),
        );
        let client = Client::new(http, runtime, token, basic)?;
        Ok(Self { address, client })
    }

    /// Returns its service.
    pub fn service(&self) -> Service {
        self.address.service
    }

    fn reader(&self) -> &'static dyn Reader {
        match self.service() {
            Service::GitHub => &github::GitHub,
            Service::GitLab => &gitlab::GitLab,
            Service::Bitbucket => &bitbucket::Bitbucket,
            Service::Gitea => &gitea::Gitea,
        }
    }

    pub(crate) fn base(&self) -> String {
        (self.reader()).repository(&self.address.api(2), self.address.names(2))
    }

    fn convert_project(&self, json: &Value, root: &str) -> Result<Project> {
        let project = self.reader().project(json);
        if project.name.is_empty() || project.address.is_empty() {
            let message = "a repository was expected".to_owned();
            return Err(SourceError::Malformed(message));
        }
        let address = format!("{root}/{}", project.address);
        Ok(Project { address, ..project })
    }

    /// Reads the repository at the address, which also proves the credentials.
    #[boxed::future]
    pub async fn project(&self) -> Result<Project> {
        if self.address.segments.len() < 2 {
            let message = "the address must name an owner and a repository".to_owned();
            return Err(SourceError::Address(message));
        }
        let (json, _) = self.client.get(&self.base()).await?;
        self.convert_project(&json, &self.address.root(2))
    }

    /// Lists the repository at the address, or those of the owner at the address. For a server's
    /// address, it lists those to which the credentials give access.
    #[boxed::future]
    pub async fn projects(&self) -> Result<Vec<Project>> {
        let mut missing = SourceError::NotFound(self.address.to_string());
        if self.address.segments.len() >= 2 {
            let may_be_owner = matches!(self.service(), Service::GitLab | Service::Gitea);
            match self.project().await {
                Err(error @ SourceError::NotFound(_)) if may_be_owner => missing = error,
                result => return result.map(|project| vec![project]),
            }
        }
        let (api, root) = (self.address.api(1), self.address.root(1));
        for endpoint in self.reader().repositories(&api, self.address.names(1)) {
            let mut all = match endpoint.all(&self.client).await {
                Err(SourceError::NotFound(_)) => continue,
                result => result?,
            };
            if self.service() == Service::GitHub && self.client.basic.is_some() {
                all.extend(github::private_repositories(&self.client, &api, &endpoint).await?);
            }
            all.sort_by_cached_key(|it| it.first_text(&["/full_name", "/path_with_namespace"]));
            return all
                .iter()
                .map(|it| self.convert_project(it, &root))
                .collect();
        }
        Err(missing)
    }

    /// Returns whether the service has such a list.
    pub fn has(&self, listing: Listing) -> bool {
        self.reader().endpoint("", listing).is_some()
    }

    fn endpoint(&self, listing: Listing) -> Result<Endpoint> {
        let base = self.base();
        let endpoint = self.reader().endpoint(&base, listing);
        endpoint.ok_or(SourceError::NotFound(base))
    }

    async fn read_page(
        &self,
        endpoint: &Endpoint,
        listing: Listing,
        cursor: &Cursor,
    ) -> Result<Page<Item>> {
        let Page { items, total, next } = endpoint.page(&self.client, cursor).await?;
        let items = items.iter().filter_map(|json| {
            let item = self.reader().item(listing, json);
            item.unwrap_or_else(|error| Some(Item::Unreadable(error.to_string())))
        });
        let items = items.collect();
        Ok(Page { items, total, next })
    }

    /// Reads one page of a list. Issues and pull requests still need [`Self::complete`]. Pages from one
    /// cursor start with the same item, but may differ in length.
    #[boxed::future]
    pub async fn page(&self, listing: Listing, cursor: &Cursor) -> Result<Page<Item>> {
        self.read_page(&self.endpoint(listing)?, listing, cursor)
            .await
    }

    /// Returns the start of a list's changes since a second, if the service can list them. Open pull requests always
    /// count as changed, because their branches move.
    pub fn changes(&self, listing: Listing, since: u64) -> Option<Cursor> {
        let Endpoint(url, _) = self
            .endpoint(listing)
            .ok()
            .filter(|_| self.service() == Service::GitHub)?;
        let time = jiff::Timestamp::from_second(since.try_into().ok()?).ok()?;
        match listing {
            Listing::Issues | Listing::Comments => Some(Cursor::at(format!("{url}&since={time}"))),
            Listing::Pulls => {
                let closed = url.replace(
                    "=all&sort=created&direction=asc",
                    "=closed&sort=updated&direction=desc",
                );
                Some(
                    Cursor::at(url.replace("&state=all", "&state=open"))
                        .then_changes(closed, since),
                )
            }
            _ => None,
        }
    }

    /// Returns the position after the item at a cursor, without reading it.
    pub fn skip_item(&self, listing: Listing, cursor: &Cursor) -> Option<Cursor> {
        self.endpoint(listing).ok()?.skip(cursor)
    }

    /// Returns the highest number among the newest issues or pull requests, or 0.
    #[boxed::future]
    pub async fn highest_number(&self, listing: Listing) -> Result<u64> {
        let Endpoint(url, paging) = self.endpoint(listing)?;
        let (oldest, newest) = match self.service() {
            Service::GitHub => ("&direction=asc", "&direction=desc"),
            Service::GitLab => ("&sort=asc", "&sort=desc"),
            Service::Gitea => ("&sort=oldest", ""),
            Service::Bitbucket => ("&sort=created_on", "&sort=-created_on"),
        };
        let (endpoint, start) = (
            Endpoint(url.replace(oldest, newest), paging),
            Cursor::default(),
        );
        let page = self.read_page(&endpoint, listing, &start).await?;
        let numbers = page.items.iter().filter_map(|item| match item {
            Item::Issue(issue) => Some(issue.number),
            _ => None,
        });
        Ok(numbers.max().unwrap_or(0))
    }

    /// Reads the reactions to a post.
    #[boxed::future]
    pub async fn reactions(&self, post: Post) -> Result<Vec<Reaction>> {
        let Some(endpoint) = self.reader().reactions(&self.base(), post) else {
            return Ok(Vec::new());
        };
        let convert = |json: &Value| match self.service() {
            Service::GitLab => gitlab::reaction(json),
            _ => Reaction {
                content: json.text("/content"),
                author: shared::person(&json["user"]),
                created: json.time("/created_at").unwrap_or_default(),
            },
        };
        Ok(endpoint
            .all(&self.client)
            .await?
            .iter()
            .map(convert)
            .collect())
    }

    /// Returns the commit of each comment on a commit. Only GitHub lists them for a repository.
    #[boxed::future]
    pub async fn commit_comments(&self) -> Result<Vec<String>> {
        match self.service() {
            Service::GitHub => github::commit_comments(&self.client, &self.base()).await,
            _ => Ok(Vec::new()),
        }
    }

    /// Reads the reviews of a pull request, and the comments if there is no [`Listing::Comments`].
    #[boxed::future]
    pub async fn complete(&self, issue: &mut Issue) -> Result<()> {
        let (reader, base) = (self.reader(), self.base());
        let result = reader.complete(&self.client, &base, issue).await;
        if let Some(pull) = &mut issue.pull {
            pull.reviews.sort_by_key(|review| review.submitted);
            let fork = pull.fork_address.take();
            pull.fork_address = fork.map(|path| format!("{}/{path}.git", self.address.root(2)));
        }
        result
    }

    /// Starts the download of a release's file.
    #[boxed::future]
    pub async fn download(&self, asset: &Asset) -> Result<HttpResponse> {
        let url = on_origin(&self.base(), &asset.url)?;
        self.client.download(&url).await
    }
}
