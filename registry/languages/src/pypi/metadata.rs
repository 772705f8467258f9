//! Core metadata, as in `METADATA` and `PKG-INFO`, and the parts of it that are stored.

use std::collections::BTreeMap;

use registry_protocol::{Dependency, Details};
use serde::{Deserialize, Serialize};

use super::names::normalize;

/// The most requirements that pages list. Installers read all of them from the files.
const MAX_LISTED_DEPENDENCIES: usize = 1000;

/// The stored metadata of a version, with the field names of the JSON API's `info`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Info {
    summary: Option<String>,
    author: Option<String>,
    author_email: Option<String>,
    license: Option<String>,
    home_page: Option<String>,
    keywords: Option<String>,
    project_urls: BTreeMap<String, String>,
    classifiers: Vec<String>,
    /// `None` can also mean that only building the package tells.
    requires_dist: Option<Vec<String>>,
    provides_extra: Option<Vec<String>>,
}

/// The stored metadata of a distribution.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct FileInfo {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) requires_python: Option<String>,
    /// The reason, which may be empty, if an upstream has yanked this file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) yanked: Option<String>,
}

/// Fields in the form of mail headers, followed by a description.
pub(super) struct CoreMetadata<'a> {
    fields: Vec<(&'a str, String)>,
    body: &'a str,
}

impl<'a> CoreMetadata<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        let (head, body) = text.split_once("\n\n").unwrap_or((text, ""));
        let mut fields: Vec<(&str, String)> = Vec::new();
        for line in head.lines() {
            if !line.starts_with([' ', '\t']) {
                let field = line.split_once(':');
                fields.extend(field.map(|(name, value)| (name, value.trim().to_owned())));
            } else if let Some((_, value)) = fields.last_mut() {
                let indents = ["       |", "        "];
                let unindented = indents.iter().find_map(|it| line.strip_prefix(it));
                value.extend(["\n", unindented.unwrap_or(line)]);
            }
        }
        Self { fields, body }
    }

    /// Returns the values of a field. Old tools write `UNKNOWN` for none.
    fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        (self.fields.iter())
            .filter(move |(field, _)| field.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim())
            .filter(|value| !matches!(*value, "" | "UNKNOWN"))
    }

    /// Returns the first value of a field, on one line.
    pub(super) fn get(&self, name: &'static str) -> Option<String> {
        let words = self.all(name).next()?.split_whitespace();
        Some(Vec::from_iter(words).join(" "))
    }

    /// Returns the licence expression, or else the names in the classifiers and in `License`.
    pub(super) fn licenses(&self) -> Vec<String> {
        if let Some(expression) = self.get("License-Expression") {
            return vec![expression];
        }
        let classifiers = self
            .all("Classifier")
            .filter(|it| it.starts_with("License ::"));
        let names = classifiers.filter_map(|it| it.rsplit(" :: ").next());
        let stated = self.all("License").flat_map(str::lines).take(1);
        names.chain(stated).map(str::to_owned).collect()
    }

    pub(super) fn info(&self) -> Info {
        let list = |name| {
            Some(Vec::from_iter(self.all(name).map(str::to_owned))).filter(|it| !it.is_empty())
        };
        // `License` often holds the whole text.
        let license = self.all("License-Expression").chain(self.all("License"));
        let links = self.all("Project-URL").filter_map(|it| it.split_once(','));
        Info {
            summary: self.get("Summary"),
            author: self.get("Author"),
            author_email: self.get("Author-email"),
            license: license.flat_map(str::lines).next().map(str::to_owned),
            home_page: self.get("Home-page"),
            keywords: self.get("Keywords"),
            project_urls: links
                .map(|(label, url)| (label.trim().to_owned(), url.trim().to_owned()))
                .collect(),
            classifiers: list("Classifier").unwrap_or_default(),
            requires_dist: list("Requires-Dist"),
            provides_extra: list("Provides-Extra"),
        }
    }

    pub(super) fn details(&self) -> Details {
        let info = self.info();
        let link = |labels: &[&str]| {
            let found = info.project_urls.iter().find(|(label, _)| {
                let label = label.replace([' ', '-', '_'], "").to_ascii_lowercase();
                labels.contains(&label.as_str())
            });
            found.map(|(_, url)| url.clone())
        };
        let homepage = info.home_page.clone().or_else(|| link(&["homepage"]));
        let source = link(&["source", "sourcecode", "repository", "github"]);
        let keywords = info.keywords.unwrap_or_default();
        let separator = if keywords.contains(',') { ',' } else { ' ' };
        let keywords = keywords.split(separator).map(str::trim);
        let readme = self.all("Description").next().unwrap_or(self.body);
        Details {
            description: info.summary.unwrap_or_default(),
            license: info.license.unwrap_or_default(),
            repository_url: source.or_else(|| homepage.clone()).unwrap_or_default(),
            homepage: homepage.unwrap_or_default(),
            keywords: Vec::from_iter(keywords.filter(|it| !it.is_empty()).map(str::to_owned)),
            authors: Vec::from_iter(info.author.or(info.author_email)),
            readme: readme.to_owned(),
            readme_is_markdown: (self.get("Description-Content-Type"))
                .is_some_and(|it| it.to_ascii_lowercase().starts_with("text/markdown")),
            properties: Vec::new(),
        }
    }

    /// Returns the requirements. Those of extras are optional.
    pub(super) fn dependencies(&self) -> Vec<Dependency> {
        let parse = |line: &str| {
            let end = line.find(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
            let (name, requirement) = line.split_at(end.unwrap_or(line.len()));
            let marker = requirement.split_once(';').map_or("", |(_, marker)| marker);
            let is_extra = marker.contains("extra");
            Some(Dependency {
                kind: if is_extra { "optional" } else { "runtime" }.to_owned(),
                name: normalize(name).ok()?,
                requirement: requirement.trim().to_owned(),
            })
        };
        let all = self.all("Requires-Dist").filter_map(parse);
        all.take(MAX_LISTED_DEPENDENCIES).collect()
    }
}
