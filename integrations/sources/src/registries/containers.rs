//! The lists of the OCI Distribution API, and those of Harbor, whose catalog is for administrators only.

use std::time::{SystemTime, UNIX_EPOCH};

use headers::{HeaderMapExt, LastModified};
use http::HeaderMap;
use platform_outbound::HttpResponse;
use runtime::Timestamp;
use serde_json::Value;

use super::{Image, Item, List, Product, RegistrySource, Repository, Task, required_list};
use crate::ImageReader;
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::packages::{path, segment};
use crate::paging::next_link;

/// The items of a page. Harbor allows no more.
const PAGE_ITEMS: usize = 100;
/// The start of 2010. Reproducible builds state a fixed time before it.
const EARLIEST_IMAGE: Timestamp = Timestamp(1_262_304_000_000);
const KIND: &str = "container";

impl RegistrySource {
    /// Returns the reader of an image's manifests and blobs.
    pub fn image(&self, image: &Image) -> ImageReader<'_> {
        self.reader(&image.repository, &format!("/{}", path(&image.name)))
    }

    /// Dates an image that no list dates: by its manifest's `Last-Modified`, or else by the time of its build.
    #[boxed::future]
    pub async fn image_date(
        &self,
        image: &Image,
        headers: &HeaderMap,
        manifest: &Value,
    ) -> Result<Option<Timestamp>> {
        let modified = headers
            .typed_get::<LastModified>()
            .and_then(|it| SystemTime::from(it).duration_since(UNIX_EPOCH).ok());
        let annotated = manifest.time("/annotations/org.opencontainers.image.created");
        let mut date = image
            .created
            .or(modified.map(|it| Timestamp(0).plus(it)))
            .or(annotated);
        let (mut reader, mut document) = (self.image(image), manifest.clone());
        for (endpoint, pointer) in [("manifests", "/manifests/0"), ("blobs", "/config")] {
            let descriptor = document.at(pointer);
            if date.is_none() && descriptor.word("/mediaType").ends_with("json") {
                document = reader.json(endpoint, descriptor.word("/digest")).await?;
                date = document.time("/created");
            }
        }
        Ok(date.filter(|it| *it > EARLIEST_IMAGE))
    }

    /// Returns an image's name without the namespace in the source's address.
    pub fn image_name<'a>(&self, image: &'a Image) -> &'a str {
        self.in_namespace(&image.name).unwrap_or(&image.name)
    }

    fn in_namespace<'a>(&self, name: &'a str) -> Option<&'a str> {
        match self.selection.namespace.as_str() {
            "" => Some(name),
            namespace if namespace == name => name.rsplit('/').next(),
            namespace => name.strip_prefix(namespace)?.strip_prefix('/'),
        }
    }

    fn reader(&self, repository: &Repository, path: &str) -> ImageReader<'_> {
        let url = self.url(&format!(
            "{}/v2{path}",
            self.protocol_path("docker", repository)
        ));
        // With anonymous access, these would hide private images instead of sending a challenge.
        let takes_password = matches!(
            self.selection.product,
            Product::Nexus | Product::Artifactory
        );
        ImageReader::new(
            &self.client,
            url,
            self.client.basic.clone().filter(|_| takes_password),
        )
    }
}

pub(super) async fn check(source: &RegistrySource) -> Result<()> {
    let response = source.reader(&Repository::default(), "").document("").await;
    let checked = async { source.client.check(response?, "/v2/").await };
    match Box::pin(checked).await {
        // Some registries give anonymous clients tokens for images only.
        Err(SourceError::Unauthorized(_)) if !source.has_credentials => Ok(()),
        result => result.map(drop),
    }
}

/// Returns a page and the query of the next. The link's path is wrong if the registry has a prefix.
async fn read_page(
    source: &RegistrySource,
    response: HttpResponse,
    query: &str,
) -> Result<(Value, Option<String>)> {
    let path = response.url().path().to_owned();
    let response = Box::pin(source.client.check(response, &path)).await?;
    let next = next_link(response.headers()).and_then(|it| Some(it.split_once('?')?.1.to_owned()));
    if next.as_deref() == Some(query) {
        return Err(SourceError::Malformed("a page links to itself".to_owned()));
    }
    let json = serde_json::from_slice(&response.bytes().await?);
    Ok((
        json.map_err(|_| SourceError::Malformed(format!("{path} is not JSON")))?,
        next,
    ))
}

/// Reads a page of names. A full page may have a successor even without a link.
async fn names(
    source: &RegistrySource,
    mut reader: ImageReader<'_>,
    (endpoint, field): (&str, &str),
    query: &str,
) -> Result<(Vec<String>, Option<String>)> {
    let first = format!("n={PAGE_ITEMS}");
    let query = if query.is_empty() { &first } else { query };
    let response = reader.document(&format!("{endpoint}?{query}")).await?;
    let (json, next) = read_page(source, response, query).await?;
    let names = Vec::from_iter(required_list(&json, field)?.iter().map(|it| it.text("")));
    let last = names.last().filter(|_| names.len() == PAGE_ITEMS);
    let next = next.or(last.map(|it| format!("{first}&last={}", segment(it))));
    Ok((names, next))
}

fn tag_list(image: &Image, query: String) -> Item {
    image
        .repository
        .item(&image.name, Task::List(List::Tags(image.clone(), query)))
}

/// Lists the selected images, or else the catalog.
pub(super) async fn images(source: &RegistrySource) -> Result<Vec<Item>> {
    let (selection, repository) = (&source.selection, Repository::unnamed(KIND));
    if selection.only.is_empty() {
        return catalog(source, &repository, "").await.map_err(|error| match error.is_temporary() {
            true => error,
            false => SourceError::Refused(format!(
                "cannot list the images: {error}; select them by name, or for Harbor use the service harbor"
            )),
        });
    }
    let names = selection
        .only
        .iter()
        .map(|name| format!("{}/{name}", selection.namespace));
    let images = names.map(|name| Image::new(&repository, name.trim_matches('/')));
    Ok(images.map(|it| tag_list(&it, String::new())).collect())
}

pub(super) async fn catalog(
    source: &RegistrySource,
    repository: &Repository,
    query: &str,
) -> Result<Vec<Item>> {
    let reader = source.reader(repository, "");
    let (names, next) = names(source, reader, ("_catalog", "/repositories"), query).await?;
    let names = names.iter().filter(|it| source.in_namespace(it).is_some());
    let images = names.map(|it| tag_list(&Image::new(repository, it), String::new()));
    let next = next.map(|query| Task::List(List::Catalog(repository.clone(), query)));
    Ok(images
        .chain(next.map(|it| repository.item("(further images)", it)))
        .collect())
}

pub(super) async fn tags(source: &RegistrySource, image: &Image, query: &str) -> Result<Vec<Item>> {
    let (tags, next) = names(source, source.image(image), ("tags/list", "/tags"), query).await?;
    if tags.is_empty() && next.is_none() && query.is_empty() {
        return Ok(vec![
            image
                .repository
                .item(&image.name, Task::Skip("it has no tags".to_owned())),
        ]);
    }
    let tags = tags.iter().map(|tag| image.version(tag, None));
    Ok(tags
        .chain(next.map(|query| tag_list(image, query)))
        .collect())
}

pub(super) async fn referrers(
    source: &RegistrySource,
    image: &Image,
    query: &str,
) -> Result<Vec<Item>> {
    let endpoint = format!(
        "referrers/{}?{query}",
        segment(&image.reference).replace("%3A", ":")
    );
    let response = source
        .image(image)
        .document(endpoint.trim_end_matches('?'))
        .await?;
    // A registry without this list keeps attachments under tags.
    if query.is_empty() && matches!(response.status().as_u16(), 400 | 404..=406 | 501) {
        return Ok(Vec::new());
    }
    let (json, next) = read_page(source, response, query).await?;
    let items = json
        .list("/manifests")
        .iter()
        .map(|it| image.version(it.word("/digest"), None));
    Ok(items
        .chain(next.map(|query| image.referrers(&image.reference, query)))
        .collect())
}

/// Reads a page of Harbor's API, and returns whether there may be another.
async fn harbor_page(source: &RegistrySource, path: &str, page: u64) -> Result<(Vec<Value>, bool)> {
    let url = source.url(&format!(
        "/api/v2.0/projects{path}?page={page}&page_size={PAGE_ITEMS}"
    ));
    let (json, headers) = Box::pin(source.client.get(&url)).await?;
    let items = required_list(&json, "")?;
    Ok((
        items.to_vec(),
        items.len() == PAGE_ITEMS || next_link(&headers).is_some(),
    ))
}

fn harbor_list(name: &str, list: List) -> Item {
    Item::new(KIND, name.to_owned(), Task::List(list))
}

/// Lists the selected projects, which a project's robot account could not find itself, or else all.
pub(super) async fn harbor(source: &RegistrySource) -> Result<Vec<Item>> {
    match &source.selection.only[..] {
        [] => projects(source, 1).await,
        names => Ok(names
            .iter()
            .map(|it| harbor_list(it, List::Project(it.clone(), 1)))
            .collect()),
    }
}

pub(super) async fn projects(source: &RegistrySource, page: u64) -> Result<Vec<Item>> {
    let (projects, has_more) = harbor_page(source, "", page).await?;
    let items = projects.iter().map(|it| match it.count("/registry_id") {
        0 => harbor_list(it.word("/name"), List::Project(it.text("/name"), 1)),
        _ => Item::new(
            "repository",
            it.text("/name"),
            Task::Skip("it is a proxy cache".to_owned()),
        ),
    });
    Ok(items
        .chain(has_more.then(|| harbor_list("(further projects)", List::Projects(page + 1))))
        .collect())
}

pub(super) async fn project(source: &RegistrySource, name: &str, page: u64) -> Result<Vec<Item>> {
    let (images, has_more) =
        harbor_page(source, &format!("/{}/repositories", segment(name)), page).await?;
    let images = images
        .iter()
        .map(|it| Image::new(&Repository::unnamed(KIND), it.word("/name")));
    let items = images.map(|it| harbor_list(&it.name, List::Artifacts(it.clone(), 1)));
    Ok(items
        .chain(has_more.then(|| harbor_list(name, List::Project(name.to_owned(), page + 1))))
        .collect())
}

/// Lists an image's manifests with their dates, also those without a tag.
pub(super) async fn artifacts(
    source: &RegistrySource,
    image: &Image,
    page: u64,
) -> Result<Vec<Item>> {
    let (project, name) = image.name.split_once('/').unwrap_or_default();
    // Harbor needs the slashes of a name encoded twice.
    let path = format!(
        "/{}/repositories/{}/artifacts",
        segment(project),
        segment(&segment(name))
    );
    let ((artifacts, has_more), mut items) = (harbor_page(source, &path, page).await?, Vec::new());
    for artifact in &artifacts {
        let (tags, pushed) = (artifact.list("/tags"), artifact.time("/push_time"));
        items.extend(
            tags.iter()
                .map(|it| image.version(it.word("/name"), pushed)),
        );
        items.extend(
            tags.is_empty()
                .then(|| image.version(artifact.word("/digest"), pushed)),
        );
    }
    items.push(match has_more {
        true => harbor_list(&image.name, List::Artifacts(image.clone(), page + 1)),
        // The tags of cosign's signatures are not among the artifacts.
        false => tag_list(image, format!("n={PAGE_ITEMS}")),
    });
    Ok(items)
}
