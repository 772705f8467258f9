//! The description of a version that pages and search show, whatever its type.

use platform_db::sql;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_DETAIL_BYTES, MAX_DETAIL_ITEMS, MAX_PROPERTIES, MAX_README_BYTES};
use crate::{Registry, RegistryError, Version};

/// A version's own description. All of it is untrusted text, links included, and may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
#[schema(as = PackageDetails)]
pub struct Details {
    /// A summary.
    pub description: String,
    /// The licence, as the package states it.
    pub license: String,
    /// The project's web site.
    pub homepage: String,
    /// The address of its source repository.
    pub repository_url: String,
    /// Words to find it by.
    pub keywords: Vec<String>,
    /// Its authors or maintainers.
    pub authors: Vec<String>,
    /// The README or long description.
    pub readme: String,
    /// Whether `readme` is Markdown and not plain text.
    pub readme_is_markdown: bool,
    /// Further values that the package's page lists, such as the inputs of a model.
    pub properties: Vec<Property>,
}

/// A named value of a version.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = PackageProperty)]
pub struct Property {
    /// The heading under which it is listed.
    pub group: String,
    /// Its name.
    pub name: String,
    /// Its value.
    pub value: String,
}

/// Cuts text to a length and drops control characters other than tabs and line feeds.
fn clean(text: &str, max_bytes: usize) -> String {
    let mut text = text[..text.floor_char_boundary(max_bytes)].to_owned();
    text.retain(|c| !c.is_control() || matches!(c, '\n' | '\t'));
    text
}

impl Details {
    /// Returns the details within their limits.
    pub(crate) fn cleaned(&self) -> Self {
        let line = |text: &String| clean(text.trim(), MAX_DETAIL_BYTES).replace('\n', " ");
        let list = |items: &[String]| items.iter().take(MAX_DETAIL_ITEMS).map(line).collect();
        let properties = self.properties.iter().take(MAX_PROPERTIES);
        let properties = properties.map(|it| Property {
            group: line(&it.group),
            name: line(&it.name),
            value: line(&it.value),
        });
        Self {
            description: line(&self.description),
            license: line(&self.license),
            homepage: line(&self.homepage),
            repository_url: line(&self.repository_url),
            keywords: list(&self.keywords),
            authors: list(&self.authors),
            readme: clean(&self.readme, MAX_README_BYTES),
            readme_is_markdown: self.readme_is_markdown,
            properties: properties.collect(),
        }
    }
}

impl Registry {
    /// Returns a version's details. They are empty if its type has none.
    #[boxed::future]
    pub async fn details(&self, version: &Version) -> Result<Details, RegistryError> {
        let query = "SELECT details FROM registry_details WHERE version_id = $1";
        let text: Option<String> = self
            .db
            .fetch_optional(sql!(query, version.target_id))
            .await?;
        Ok((text.and_then(|text| serde_json::from_str(&text).ok())).unwrap_or_default())
    }
}
