//! The V2 protocol: an OData feed in Atom, with one entry for each version.

use std::cell::OnceCell;
use std::cmp::Ordering;

use axum::response::Response;
use registry_common::parse::escape_xml;
use registry_protocol::{
    Context, Document, Error, OrInvalid, Package, Release, Result, Site, encode_segment,
};

use super::chocolatey;
use super::filter::{self, Condition};
use super::manifest::{Manifest, download_url};
use super::search::{Accepted, package_or_none};
use super::v3::{self, published, size_and_hash};
use super::{challenge_if_empty, find_release, names, parameter};

/// The most entries of one response.
const PAGE_ENTRIES: usize = 100;

const XML: &str = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n";
const ATOM_TYPE: &str = "application/atom+xml; charset=utf-8";
const ATOM: &str = "http://www.w3.org/2005/Atom";
const DATA: &str = "http://schemas.microsoft.com/ado/2007/08/dataservices";

/// The time of publishing by which clients recognise an unlisted version.
const UNLISTED: &str = "1900-01-01T00:00:00Z";

/// The parameters that the link to the next page repeats.
const KEPT_PARAMETERS: [&str; 6] = [
    "id",
    "searchTerm",
    "includePrerelease",
    "semVerLevel",
    "$filter",
    "$orderby",
];

/// A property of an entry: its name, its type, and its value, which is null if it is empty.
type Property = (&'static str, &'static str, fn(&Entry<'_>) -> String);

const PROPERTIES: [Property; 27] = [
    ("Id", "String", |it| it.package.name.clone()),
    ("Version", "String", |it| it.manifest().version.clone()),
    ("NormalizedVersion", "String", |it| {
        it.release.version.clone()
    }),
    ("Authors", "String", |it| it.manifest().authors.clone()),
    ("Copyright", "String", |it| it.manifest().copyright.clone()),
    ("Created", "DateTime", |it| published(it.release)),
    ("Dependencies", "String", |it| it.dependencies()),
    ("Description", "String", |it| {
        it.manifest().description.clone()
    }),
    ("DownloadCount", "Int32", |it| it.downloads().to_string()),
    ("IconUrl", "String", |it| it.manifest().icon_url.clone()),
    ("IsAbsoluteLatestVersion", "Boolean", |it| {
        it.is_absolute_latest.to_string()
    }),
    ("IsLatestVersion", "Boolean", |it| it.is_latest.to_string()),
    ("IsPrerelease", "Boolean", |it| {
        it.is_prerelease().to_string()
    }),
    ("LicenseUrl", "String", |it| {
        it.manifest().license_url.clone()
    }),
    ("Listed", "Boolean", |it| {
        (!it.release.is_yanked()).to_string()
    }),
    ("MinClientVersion", "String", |it| {
        it.manifest().min_client_version.clone()
    }),
    ("PackageHash", "String", |it| {
        it.content().map(|(_, hash)| hash).unwrap_or_default()
    }),
    ("PackageHashAlgorithm", "String", |it| {
        it.content().map_or("", |_| "SHA512").to_owned()
    }),
    ("PackageSize", "Int64", |it| {
        it.content().map_or(0, |(size, _)| size).to_string()
    }),
    ("ProjectUrl", "String", |it| {
        it.manifest().project_url.clone()
    }),
    ("Published", "DateTime", |it| {
        if it.release.is_yanked() {
            UNLISTED.to_owned()
        } else {
            published(it.release)
        }
    }),
    ("LastUpdated", "DateTime", |it| published(it.release)),
    ("ReleaseNotes", "String", |it| {
        it.manifest().release_notes.clone()
    }),
    ("RequireLicenseAcceptance", "Boolean", |it| {
        it.manifest().require_license_acceptance.to_string()
    }),
    ("Summary", "String", |it| it.manifest().summary.clone()),
    ("Tags", "String", |it| it.tags()),
    ("Title", "String", |it| it.manifest().title.clone()),
];

/// A version in a feed.
pub(super) struct Entry<'a> {
    pub(super) package: &'a Package,
    pub(super) release: &'a Release,
    /// Whether it is the highest listed version that is stable.
    pub(super) is_latest: bool,
    /// Whether it is the highest listed version.
    pub(super) is_absolute_latest: bool,
    manifest: OnceCell<Box<Manifest>>,
}

fn entries<'a>(package: &'a Package, releases: Vec<&'a Release>) -> Vec<Entry<'a>> {
    let absolute_latest = releases.iter().rposition(|it| !it.is_yanked());
    let latest = releases
        .iter()
        .rposition(|it| !it.is_yanked() && !names::is_prerelease(&it.version));
    let entry = |(at, release)| Entry {
        package,
        release,
        is_latest: latest == Some(at),
        is_absolute_latest: absolute_latest == Some(at),
        manifest: OnceCell::new(),
    };
    releases.into_iter().enumerate().map(entry).collect()
}

impl Entry<'_> {
    pub(super) fn manifest(&self) -> &Manifest {
        self.manifest
            .get_or_init(|| Box::new(Manifest::of(self.release)))
    }

    pub(super) fn is_prerelease(&self) -> bool {
        names::is_prerelease(&self.release.version)
    }

    /// Returns the tags with a space on both sides of each, as clients search for them.
    pub(super) fn tags(&self) -> String {
        match &self.manifest().tag_list()[..] {
            [] => String::new(),
            tags => format!(" {} ", tags.join(" ")),
        }
    }

    fn downloads(&self) -> u64 {
        self.package
            .head()
            .map_or(0, |head| head.downloads)
            .min(i32::MAX as u64)
    }

    fn content(&self) -> Option<(u64, String)> {
        size_and_hash(self.package, self.release)
    }

    /// Returns `id:range:framework` for each dependency, and `::framework` for a group without any.
    fn dependencies(&self) -> String {
        let mut items = Vec::new();
        for group in &self.manifest().dependency_groups {
            let framework = &group.target_framework;
            items.extend(
                group
                    .dependencies
                    .iter()
                    .map(|it| format!("{}:{}:{framework}", it.id, it.range)),
            );
            items.extend(
                group
                    .dependencies
                    .is_empty()
                    .then(|| format!("::{framework}")),
            );
        }
        items.join("|")
    }

    fn render(&self, site: &Site, attributes: &str) -> String {
        let [id, version] =
            [&self.package.name, &self.release.version].map(|it| encode_segment(it));
        let address = format!("{}/Packages(Id='{id}',Version='{version}')", site.url);
        let (content, manifest) = (
            download_url(site, self.package, self.release),
            self.manifest(),
        );
        let [address, content, summary, authors] =
            [&address, &content, &manifest.summary, &manifest.authors].map(|it| escape_xml(it));
        let updated = Some(published(self.release))
            .filter(|it| !it.is_empty())
            .unwrap_or_else(|| UNLISTED.to_owned());
        let own = PROPERTIES
            .iter()
            .map(|(name, kind, value)| (*name, *kind, value(self)));
        let added = chocolatey::properties()
            .map(|(name, kind)| (name, kind, manifest.property(name).to_owned()))
            .filter(|(_, _, value)| !value.is_empty());
        let properties =
            String::from_iter(
                own.chain(added)
                    .map(|(name, kind, value)| match (kind, value) {
                        ("String", value) if value.is_empty() => {
                            format!("<d:{name} m:null=\"true\"/>")
                        }
                        (_, value) if value.is_empty() => String::new(),
                        ("String", value) => format!("<d:{name}>{}</d:{name}>", escape_xml(&value)),
                        (_, value) => format!(
                            "<d:{name} m:type=\"Edm.{kind}\">{}</d:{name}>",
                            escape_xml(&value)
                        ),
                    }),
            );
        format!(
            "<entry{attributes}><id>{address}</id><category term=\"NuGetGallery.V2FeedPackage\" scheme=\"{DATA}/scheme\"/>\
             <link rel=\"edit\" href=\"{address}\"/><title type=\"text\">{id}</title><summary type=\"text\">{summary}</summary>\
             <updated>{updated}</updated><author><name>{authors}</name></author>\
             <content type=\"application/zip\" src=\"{content}\"/><m:properties>{properties}</m:properties></entry>\n"
        )
    }
}

fn namespaces(site: &Site) -> String {
    format!(
        " xml:base=\"{}/\" xmlns=\"{ATOM}\" xmlns:d=\"{DATA}\" xmlns:m=\"{DATA}/metadata\"",
        escape_xml(&site.url)
    )
}

fn service_document(site: &Site) -> Document {
    let body = format!(
        "{XML}<service xml:base=\"{}/\" xmlns=\"http://www.w3.org/2007/app\" xmlns:atom=\"{ATOM}\"><workspace>\
         <atom:title type=\"text\">Default</atom:title><collection href=\"Packages\">\
         <atom:title type=\"text\">Packages</atom:title></collection></workspace></service>\n",
        escape_xml(&site.url)
    );
    Document::new("application/xml; charset=utf-8", body)
}

fn schema() -> Document {
    let own = PROPERTIES.iter().map(|(name, kind, _)| (*name, *kind));
    let properties = String::from_iter(own.chain(chocolatey::properties()).map(|(name, kind)| {
        format!(
            "<Property Name=\"{name}\" Type=\"Edm.{kind}\" Nullable=\"{}\"/>",
            !matches!(name, "Id" | "Version")
        )
    }));
    let function = |name: &str, parameters: &[(&str, &str)]| {
        let parameters = parameters
            .iter()
            .map(|(name, kind)| format!("<Parameter Name=\"{name}\" Type=\"Edm.{kind}\"/>"));
        format!(
            "<FunctionImport Name=\"{name}\" EntitySet=\"Packages\" ReturnType=\"Collection(NuGetGallery.V2FeedPackage)\" \
             m:HttpMethod=\"GET\">{}</FunctionImport>",
            String::from_iter(parameters)
        )
    };
    let search = function(
        "Search",
        &[
            ("searchTerm", "String"),
            ("targetFramework", "String"),
            ("includePrerelease", "Boolean"),
        ],
    );
    let find = function("FindPackagesById", &[("id", "String")]);
    let body = format!(
        "{XML}<edmx:Edmx Version=\"1.0\" xmlns:edmx=\"http://schemas.microsoft.com/ado/2007/06/edmx\">\
         <edmx:DataServices xmlns:m=\"{DATA}/metadata\" m:DataServiceVersion=\"2.0\">\
         <Schema Namespace=\"NuGetGallery\" xmlns=\"http://schemas.microsoft.com/ado/2006/04/edm\">\
         <EntityType Name=\"V2FeedPackage\" m:HasStream=\"true\"><Key><PropertyRef Name=\"Id\"/><PropertyRef Name=\"Version\"/></Key>\
         {properties}</EntityType><EntityContainer Name=\"V2FeedContext\" m:IsDefaultEntityContainer=\"true\">\
         <EntitySet Name=\"Packages\" EntityType=\"NuGetGallery.V2FeedPackage\"/>{search}{find}</EntityContainer>\
         </Schema></edmx:DataServices></edmx:Edmx>\n"
    );
    Document::new("application/xml; charset=utf-8", body)
}

type Order = fn(&Entry<'_>, &Entry<'_>) -> Ordering;

/// Parses one key of `$orderby`, and whether it is descending.
fn parse_order(key: &str) -> Result<(Order, bool)> {
    let (name, direction) = key.trim().split_once(' ').unwrap_or((key.trim(), "asc"));
    let order: Order = match (name, direction) {
        ("Id", "asc" | "desc") => |a, b| {
            a.package
                .name
                .to_lowercase()
                .cmp(&b.package.name.to_lowercase())
        },
        ("Version" | "NormalizedVersion", "asc" | "desc") => {
            |a, b| names::compare(&a.release.version, &b.release.version)
        }
        ("DownloadCount", "asc" | "desc") => |a, b| a.downloads().cmp(&b.downloads()),
        ("Published" | "Created" | "LastUpdated", "asc" | "desc") => {
            |a, b| a.release.published.cmp(&b.release.published)
        }
        _ => return Err(Error::invalid(format!("$orderby does not support {key:?}"))),
    };
    Ok((order, direction == "desc"))
}

/// The options of a request for a feed.
struct Query {
    accepted: Accepted,
    has_unlisted: bool,
    filter: Option<Condition>,
    order: Vec<(Order, bool)>,
    skip: usize,
    top: Option<usize>,
    /// The request's address, ready for more parameters.
    address: String,
}

impl Query {
    fn of(context: &Context, function: &str) -> Result<Self> {
        if let Some(name) = ["$skiptoken", "$expand"]
            .iter()
            .find(|name| context.query(name).is_some())
        {
            return Err(Error::invalid(format!("{name} is not supported")));
        }
        let (is_search, option) = (function == "Search", |name| {
            context.query(name).filter(|it| !it.is_empty())
        });
        let kept = KEPT_PARAMETERS
            .iter()
            .filter_map(|name| Some(format!("{name}={}&", encode_segment(&context.query(name)?))));
        Ok(Self {
            accepted: Accepted::of(
                context,
                parameter(context, "includePrerelease")?.unwrap_or(!is_search),
            ),
            has_unlisted: !is_search,
            filter: option("$filter")
                .as_deref()
                .map(filter::parse)
                .transpose()?,
            order: option("$orderby")
                .iter()
                .flat_map(|keys| keys.split(','))
                .map(parse_order)
                .collect::<Result<_>>()?,
            skip: parameter(context, "$skip")?.unwrap_or(0),
            top: parameter(context, "$top")?,
            address: format!(
                "{}/{function}()?{}",
                context.site().url,
                String::from_iter(kept)
            ),
        })
    }

    fn select<'a>(&self, packages: &'a [Package]) -> Vec<Entry<'a>> {
        let all = packages
            .iter()
            .flat_map(|package| entries(package, self.accepted.releases(package)));
        let mut entries = Vec::from_iter(all.filter(|entry| {
            (self.has_unlisted || !entry.release.is_yanked())
                && self.filter.as_ref().is_none_or(|filter| filter(entry))
        }));
        entries.sort_by(|a, b| {
            let mut orderings = self.order.iter().map(|(order, is_descending)| {
                if *is_descending {
                    order(b, a)
                } else {
                    order(a, b)
                }
            });
            orderings.find(|it| it.is_ne()).unwrap_or(Ordering::Equal)
        });
        entries
    }

    fn render(&self, site: &Site, entries: &[Entry<'_>], is_count: bool) -> Document {
        let rest = entries.get(self.skip..).unwrap_or_default();
        let wanted = self.top.map_or(rest.len(), |top| top.min(rest.len()));
        if is_count {
            return Document::text(wanted.to_string());
        }
        let page = &rest[..wanted.min(PAGE_ENTRIES)];
        let mut body = String::from_iter(page.iter().map(|entry| entry.render(site, "")));
        if wanted > page.len() {
            let next = format!(
                "{}$skip={}&$top={}",
                self.address,
                self.skip + page.len(),
                wanted - page.len()
            );
            body += &format!("<link rel=\"next\" href=\"{}\"/>", escape_xml(&next));
        }
        let (attributes, count) = (namespaces(site), entries.len());
        let id = escape_xml(&site.url);
        let feed = format!(
            "{XML}<feed{attributes}><id>{id}/Packages</id><title type=\"text\">Packages</title><m:count>{count}</m:count>\n{body}</feed>\n"
        );
        Document::new(ATOM_TYPE, feed)
    }
}

fn unquote(text: &str) -> String {
    let inner = text
        .trim()
        .strip_prefix('\'')
        .and_then(|rest| rest.strip_suffix('\''));
    inner.unwrap_or(text).replace("''", "'")
}

/// Serves `Packages(Id='…',Version='…')`, given the text in the parentheses.
async fn entry(context: &Context, keys: &str) -> Result<Response> {
    let key = |name: &str| {
        let value = keys
            .split(',')
            .find_map(|key| key.trim().strip_prefix(name));
        value
            .map(unquote)
            .or_invalid("the keys must be Id='…',Version='…'")
    };
    let (package, version) = (context.package(&key("Id=")?).await?, key("Version=")?);
    context.note_use(find_release(&package, &version)?);
    let site = context.site().clone();
    let work = move || {
        let release = find_release(&package, &version)?;
        let entry = entries(&package, v3::releases(&package))
            .into_iter()
            .find(|it| it.release.version == release.version);
        let body = entry
            .map(|entry| entry.render(&site, &namespaces(&site)))
            .unwrap_or_default();
        Ok(Document::new(ATOM_TYPE, format!("{XML}{body}")))
    };
    context.respond(context.blocking(work).await?).await
}

/// Serves a `GET` of the V2 protocol.
pub(super) async fn handle(context: &Context, path: &[&str]) -> Result<Response> {
    let (call, is_count) = match path {
        [] => return context.respond(service_document(context.site())).await,
        ["$metadata"] => return context.respond(schema()).await,
        [call] => (*call, false),
        [call, "$count"] => (*call, true),
        _ => return Err(context.unknown_route()),
    };
    let argument = |name| context.query(name).as_deref().map(unquote);
    let (function, keys) = call
        .strip_suffix(')')
        .and_then(|it| it.split_once('('))
        .unwrap_or((call, ""));
    let query = match (function, keys, is_count) {
        ("FindPackagesById" | "Search" | "Packages", "", _) => Query::of(context, function)?,
        ("Packages", keys, false) => return entry(context, keys).await,
        _ => return Err(context.unknown_route()),
    };
    let filter = context.query("$filter").unwrap_or_default();
    let id = match function {
        "FindPackagesById" => Some(argument("id").or_invalid("the parameter id is missing")?),
        "Packages" => filter::only_id(&filter),
        _ => None,
    };
    let packages = match id {
        Some(id) => Vec::from_iter(package_or_none(context, &id).await?),
        None => {
            // Chocolatey repeats the term in a filter to search tags, which a search does not cover.
            let is_tag = |term: &String| filter.contains(&format!("substringof('{term}',Tags)"));
            let term = argument("searchTerm").filter(|term| !is_tag(term));
            let packages = context.search_all(&term.unwrap_or_default()).await?;
            challenge_if_empty(context, packages.is_empty()).await?;
            packages
        }
    };
    let site = context.site().clone();
    let work = move || Ok(query.render(&site, &query.select(&packages), is_count));
    context.respond(context.blocking(work).await?).await
}
