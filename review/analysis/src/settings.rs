//! `.devflow/code-review.yml`.

use frontend_content::{TreeNode, decode_path};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use globset::{GlobBuilder, GlobSet, GlobSetBuilder};
use platform_db::text_enum;
use review_findings::read_file;
use scan_core::{Category, Level, Severity, excerpt};
use serde::de::{Error as _, IntoDeserializer};
use serde::{Deserialize, Deserializer, Serialize};
use serde_saphyr::{MessageFormatter, UserMessageFormatter};
use utoipa::ToSchema;

use crate::limits::{CONFIG_BYTES, CONFIG_NODES, TEXT_CHARS};

/// The reason why a configuration file was not used.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ReviewConfigError)]
pub struct ConfigError {
    /// The file in the base branch.
    pub file: String,
    /// The line, unless the whole file is at fault.
    pub line: Option<u64>,
    /// The cause.
    pub message: String,
    /// Whether the pull request repairs or deletes the file. A blocking review fails all others.
    #[serde(default)]
    pub is_repaired: bool,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    review: Option<Settings>,
}

/// The content of `review:`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Settings {
    pub(crate) enabled: bool,
    pub(crate) auto_comment: bool,
    pub(crate) blocking: bool,
    #[serde(deserialize_with = "distinct_rules")]
    rules: Vec<Rule>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) thresholds: Thresholds,
    #[serde(deserialize_with = "sources")]
    pub(crate) knowledge_sources: Vec<KnowledgeSource>,
    #[serde(deserialize_with = "or_default")]
    pub(crate) llm_config: ModelChoices,
    #[serde(deserialize_with = "or_default")]
    pub(crate) ignore: Globs,
    /// The paths of published libraries, or `None` to detect them. Only the analysis needs them.
    #[serde(skip_serializing)]
    pub(crate) libraries: Option<Globs>,
    // The model's settings are not stored either, since its jobs read the file.
    #[serde(skip_serializing, deserialize_with = "or_default")]
    pub(crate) instructions: String,
    #[serde(skip_serializing, deserialize_with = "language")]
    pub(crate) language: String,
    #[serde(skip_serializing)]
    pub(crate) summary: bool,
    #[serde(skip_serializing)]
    pub(crate) lookups: bool,
    #[serde(skip_serializing)]
    pub(crate) explain_failures: bool,
    #[serde(skip_serializing, deserialize_with = "any_case")]
    pub(crate) commands: Commands,
    #[serde(skip_serializing, deserialize_with = "or_default")]
    pub(crate) skip: Skip,
    /// The types that a request chose, or none for all.
    #[serde(skip)]
    pub(crate) types: Vec<ReviewType>,
}

impl Default for Settings {
    fn default() -> Self {
        use KnowledgeSource::{FrameworkDocs, ProjectDocs, TeamStandards};
        Self {
            enabled: true,
            auto_comment: true,
            blocking: false,
            rules: Vec::new(),
            thresholds: Thresholds::default(),
            knowledge_sources: vec![ProjectDocs, TeamStandards, FrameworkDocs],
            llm_config: ModelChoices::default(),
            ignore: Globs::default(),
            libraries: None,
            instructions: String::new(),
            language: String::new(),
            summary: true,
            lookups: true,
            explain_failures: true,
            commands: Commands::WritersAndAuthor,
            skip: Skip::default(),
            types: Vec::new(),
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Rule {
    name: ReviewType,
    #[serde(default, deserialize_with = "any_case")]
    severity: Option<RuleLevel>,
    auto_fix: Option<bool>,
}

/// Reads a key without a value as empty.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    input: D,
) -> Result<T, D::Error> {
    Option::deserialize(input).map(Option::unwrap_or_default)
}

/// Reads the name of a variant in any letter case.
fn any_case<'de, D: Deserializer<'de>, T: Deserialize<'de>>(input: D) -> Result<T, D::Error> {
    let name = Option::<String>::deserialize(input)?.map(|it| it.to_lowercase());
    T::deserialize(serde_json::json!(name)).map_err(D::Error::custom)
}

fn sources<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<KnowledgeSource>, D::Error> {
    let names: Vec<String> = or_default(input)?;
    names
        .into_iter()
        .map(|it| KnowledgeSource::deserialize(it.to_lowercase().into_deserializer()))
        .collect()
}

fn language<'de, D: Deserializer<'de>>(input: D) -> Result<String, D::Error> {
    let name: String = or_default(input)?;
    match name.chars().count() <= 40 && !name.trim().contains('\n') {
        true => Ok(name.trim().to_owned()),
        false => Err(D::Error::custom(
            "expected the name of a language, such as German",
        )),
    }
}

text_enum! {
    /// The people whose comments can make the model work.
    pub(crate) enum Commands {
        WritersAndAuthor = "writers_and_author",
        Writers = "writers",
        Nobody = "nobody",
    }
}

/// The pull requests that the model reviews only on request. All texts are in lower case.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Skip {
    #[serde(deserialize_with = "lower_case")]
    authors: Vec<String>,
    #[serde(deserialize_with = "lower_case")]
    labels: Vec<String>,
    #[serde(deserialize_with = "lower_case")]
    pub(crate) titles: Vec<String>,
}

fn lower_case<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<String>, D::Error> {
    let texts: Vec<String> = or_default(input)?;
    match texts.iter().any(|it| it.trim().is_empty()) {
        true => Err(D::Error::custom("an entry of `skip` is empty")),
        false => Ok(texts.iter().map(|it| it.to_lowercase()).collect()),
    }
}

impl Skip {
    /// Returns the property for which a pull request is skipped.
    pub(crate) fn cause(&self, author: &str, labels: &[&str], title: &str) -> Option<&'static str> {
        let (author, title) = (author.to_lowercase(), title.to_lowercase());
        if self
            .authors
            .iter()
            .any(|it| it.trim_start_matches('@') == author)
        {
            Some("author")
        } else if labels
            .iter()
            .any(|it| self.labels.contains(&it.to_lowercase()))
        {
            Some("label")
        } else {
            self.titles
                .iter()
                .any(|it| title.contains(it))
                .then_some("title")
        }
    }
}

fn distinct_rules<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<Rule>, D::Error> {
    let rules: Vec<Rule> = or_default(input)?;
    let is_repeated = |rule: &&Rule| rules.iter().filter(|it| it.name == rule.name).count() > 1;
    match rules.iter().find(is_repeated) {
        Some(rule) => Err(D::Error::custom(format!(
            "two rules are named `{}`",
            rule.name.0
        ))),
        None => Ok(rules),
    }
}

text_enum! {
    enum RuleLevel { Error = "error", Warning = "warning", Info = "info", Off = "off" }
}

text_enum! {
    pub(crate) enum KnowledgeSource {
        ProjectDocs = "project_docs",
        TeamStandards = "team_standards",
        FrameworkDocs = "framework_docs",
    }
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Thresholds {
    pub(crate) complexity_max: Option<Ranged<u32, 1, 10_000>>,
    pub(crate) function_length_max: Option<Ranged<u32, 1, 100_000>>,
    pub(crate) test_coverage_min: Option<Ranged<f64, 0, 100>>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ModelChoices {
    pub(crate) model: Option<String>,
    pub(crate) temperature: Option<Ranged<f64, 0, 2>>,
    pub(crate) max_tokens: Option<Ranged<u32, 1, 1_000_000>>,
}

/// A number from `MIN` to `MAX`.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Ranged<T, const MIN: u32, const MAX: u32>(pub(crate) T);

impl<'de, T, const MIN: u32, const MAX: u32> Deserialize<'de> for Ranged<T, MIN, MAX>
where
    T: Deserialize<'de> + Copy + Into<f64>,
{
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        let value = T::deserialize(input)?;
        match (f64::from(MIN)..=f64::from(MAX)).contains(&value.into()) {
            true => Ok(Self(value)),
            false => Err(D::Error::custom(format!(
                "the value must be from {MIN} to {MAX}"
            ))),
        }
    }
}

/// A [`Category::review_type`], which may be written in any case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct ReviewType(pub(crate) String);

impl TryFrom<String> for ReviewType {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let mut known = Vec::from_iter(Category::ALL.iter().map(|it| it.review_type()));
        known.dedup();
        let (name, list) = (name.trim().to_lowercase(), known.join(", "));
        match known.contains(&name.as_str()) {
            true => Ok(Self(name)),
            false => Err(format!("`{name}` is not a review type; use one of {list}")),
        }
    }
}

/// Path patterns. As in `.gitignore`, one without an inner slash matches at any depth, and one that matches a
/// directory covers its content.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub(crate) struct Globs(Vec<String>, pub(crate) GlobSet);

impl TryFrom<Vec<String>> for Globs {
    type Error = String;

    fn try_from(patterns: Vec<String>) -> Result<Self, String> {
        let mut set = GlobSetBuilder::new();
        for pattern in &patterns {
            if pattern.starts_with('!') || pattern.trim_matches('/').is_empty() {
                return Err(format!("the pattern `{pattern}` is empty or negated"));
            }
            let is_rooted = pattern.trim_end_matches('/').contains('/');
            let start = if is_rooted { "" } else { "**/" };
            let path = pattern.trim_start_matches("./").trim_matches('/');
            for end in ["", "/**"] {
                let glob = GlobBuilder::new(&[start, path, end].concat())
                    .literal_separator(true)
                    .build();
                set.add(
                    glob.map_err(|error| format!("the pattern `{pattern}`: {}", error.kind()))?,
                );
            }
        }
        Ok(Self(patterns, set.build().map_err(|it| it.to_string())?))
    }
}

impl From<Globs> for Vec<String> {
    fn from(globs: Globs) -> Self {
        globs.0
    }
}

fn parse(text: &str) -> Result<Settings, (Option<u64>, String)> {
    let mut options = serde_saphyr::options! {
        with_snippet: false,
        budget: serde_saphyr::budget! { max_nodes: CONFIG_NODES, max_depth: 16 },
    };
    options.alias_limits.max_total_replayed_events = CONFIG_NODES;
    match serde_saphyr::from_str_with_options::<Option<Document>>(text, options) {
        Ok(document) => Ok(document.and_then(|it| it.review).unwrap_or_default()),
        Err(error) => {
            let message = excerpt(&UserMessageFormatter.format_message(&error), TEXT_CHARS);
            let message = match message.as_str() {
                "invalid boolean" => "expected true or false, without quotes",
                "invalid u32" => "expected a positive whole number, without quotes",
                "invalid floating point" => "expected a number",
                "expected sequence start" => "expected a list",
                "expected mapping start" => "expected keys with values",
                other => other,
            };
            Err((error.location().map(|it| it.line()), message.to_owned()))
        }
    }
}

impl Settings {
    /// Reads the settings of a commit. A bad file gives the defaults and an error.
    pub(crate) fn read(
        objects: &Objects,
        commit: &ObjectId,
    ) -> Result<(Self, Option<ConfigError>), ReadError> {
        let paths = [".devflow/code-review.yml", ".devflow/code-review.yaml"];
        let Some(node) = TreeNode::find_config(objects, commit, &paths)? else {
            return Ok((Self::default(), None));
        };
        let file = decode_path(&node.path);
        let unusable = |reason: &str| {
            let limit = CONFIG_BYTES >> 10;
            let message = format!("the file is {reason}; it must be text of at most {limit} KiB");
            Err((None, message))
        };
        let parsed = match read_file(objects, commit, &file, CONFIG_BYTES)? {
            None => unusable("a symbolic link"),
            Some(Ok(file)) => parse(file.text()),
            Some(Err(skipped)) => unusable(&skipped.reason.to_string()),
        };
        Ok(match parsed {
            Ok(settings) => (settings, None),
            Err((line, message)) => (
                Self::default(),
                Some(ConfigError {
                    file,
                    line,
                    message,
                    is_repaired: false,
                }),
            ),
        })
    }

    fn rule(&self, category: Category) -> Option<&Rule> {
        let mut rules = self.rules.iter();
        rules.find(|rule| rule.name.0 == category.review_type())
    }

    /// Returns the level of a finding in the review, or `None` if the review leaves it out.
    pub(crate) fn level(&self, category: Category, severity: Severity) -> Option<Level> {
        let level = match self.rule(category).and_then(|rule| rule.severity) {
            Some(level) => Level::parse(level.as_str())?,
            None => severity.level(),
        };
        let is_chosen = self.types.is_empty()
            || self.types.iter().any(|it| it.0 == category.review_type())
            || self.blocking && level == Level::Error;
        (is_chosen && (self.enabled || category.is_security())).then_some(level)
    }

    /// Returns whether a finding of a category that is a warning by itself fails the review's status.
    pub(crate) fn blocks_on_warning(&self, category: Category) -> bool {
        self.blocking && self.level(category, Severity::Medium) == Some(Level::Error)
    }

    /// Returns whether fixes of a category are offered as suggestions.
    pub(crate) fn offers_fix(&self, category: Category) -> bool {
        category != Category::Secret
            && self.rule(category).and_then(|it| it.auto_fix) != Some(false)
    }
}
