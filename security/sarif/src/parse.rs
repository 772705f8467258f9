//! Reducing a SARIF log to entries.

use std::collections::HashMap;
use std::sync::LazyLock;

use frontend_core::api::{ApiError, json};
use http::StatusCode;
use percent_encoding::percent_decode_str;
use regex::{Captures, Regex};
use review_findings::limits::{PATH_CHARS, TEXT_CHARS, TITLE_CHARS};
use scan_core::{Category, Severity, TextFile, excerpt};
use serde::{Deserialize, Serialize};

use crate::limits::{
    EXTENSIONS, LOCATIONS, LOG_BYTES, LOG_VALUES, RESULTS, RUNS, SOURCE_CHARS, TAGS,
};
use crate::model::{
    ArtifactLocation, Component, Item, Location, Log, Properties, Rule, Run, Score,
};

/// The results of one source. Uploads are stored in this form, so later releases must still read it.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Analysis {
    pub(crate) source: String,
    /// Whether the tool failed, so that a missing result proves nothing.
    pub(crate) is_incomplete: bool,
    pub(crate) entries: Vec<Entry>,
    /// The number of rules that its runs declare.
    #[serde(default)]
    pub(crate) rule_count: usize,
}

/// A result with the texts of its rule.
#[derive(Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) rule: String,
    pub(crate) category: Category,
    pub(crate) severity: Severity,
    pub(crate) title: String,
    pub(crate) description: String,
    pub(crate) remediation: String,
    pub(crate) url: Option<String>,
    pub(crate) cwe: Option<u32>,
    pub(crate) advisory: Option<String>,
    /// The name and version of a dependency.
    pub(crate) package: Option<(String, String)>,
    /// The file. It starts with a slash if the repository's root within it is unknown.
    pub(crate) path: String,
    pub(crate) lines: (u32, u32),
    pub(crate) column: u32,
    /// The commit in which a scan of the history found it, or nothing.
    pub(crate) commit: String,
    /// Whether the tool was told to ignore it, by a comment or by a file of the repository.
    #[serde(default)]
    pub(crate) is_suppressed: bool,
}

/// The settings of [`parse`].
#[derive(Default)]
pub(crate) struct Options {
    pub(crate) tool_name: Option<String>,
    pub(crate) checkout_uri: Option<String>,
    /// Whether every result must have a rule, a message and a file.
    pub(crate) is_strict: bool,
}

macro_rules! patterns {
    ($($name:ident = $text:literal;)*) => {
        $(static $name: LazyLock<Regex> = LazyLock::new(|| Regex::new($text).expect("a valid pattern"));)*
    };
}

patterns! {
    PLACEHOLDER = r"\{\{|\}\}|\{([0-9]+)\}";
    LOCATION_LINK = r"\[([^\[\]]*)\]\([0-9]+\)";
    CWE = r"(?i-u)(?:^|/)cwe-([0-9]+)";
    ADVISORY = r"(CVE-[0-9]{4}-[0-9]+)|GHSA(?:-[0-9a-z]{4}){3}";
    FIXED_VERSION = r"Fix(?:ed)? Version: ([^\n]+)";
    TRIVY_PACKAGE = r"^Package: ([^\n]+)\nInstalled Version: ([^\n]+)";
    OSV_PACKAGE = r"^Package '([^']+)@([^'@]+)' is vulnerable to";
    GRYPE_PACKAGE = r" package: ([^ ]+), version ([^ ]+) was found";
}

/// The weaknesses whose results quote a password, a key or another credential.
const SECRET_CWES: [u32; 3] = [259, 321, 798];
/// The tools that report nothing but secrets.
const SECRET_TOOLS: [&str; 4] = ["gitleaks", "trufflehog", "ggshield", "detect-secrets"];
/// The longest chain of `uriBaseId` that is followed.
const BASE_DEPTH: usize = 8;

pub(crate) fn invalid(cause: impl std::fmt::Display) -> ApiError {
    ApiError::new(StatusCode::BAD_REQUEST, format!("invalid SARIF: {cause}"))
}

/// Refuses a count above its limit.
pub(crate) fn at_most(count: usize, limit: usize, what: &str) -> Result<(), ApiError> {
    let message = || format!("the SARIF log has more than {limit} {what}");
    let refusal = || ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message());
    (count <= limit).then_some(()).ok_or_else(refusal)
}

/// Parses a log. Runs of the same tool and category become one analysis. This blocks.
pub(crate) fn parse(bytes: &[u8], options: &Options) -> Result<Vec<Analysis>, ApiError> {
    at_most(bytes.len(), LOG_BYTES, "bytes")?;
    let values = bytes.iter().filter(|byte| matches!(byte, b'{' | b','));
    at_most(values.count(), LOG_VALUES, "values")?;
    let decoded = frontend_markup::text::decode(bytes).ok_or_else(|| invalid("it is not text"))?;
    let mut log: Log = json::parse(decoded.text.as_bytes())
        .map_err(|error| invalid(error.message().trim_start_matches("the body is ")))?;
    if log.version != "2.1.0" {
        return Err(invalid("`version` must be \"2.1.0\""));
    }
    at_most(log.runs.len(), RUNS, "runs")?;
    if log.runs.is_empty() {
        options
            .tool_name
            .as_ref()
            .ok_or_else(|| invalid("it has no runs, so its tool is unknown"))?;
        log.runs.push(Run {
            results: Some(Vec::new()),
            ..Run::default()
        });
    }
    let (mut analyses, mut size) = (Vec::<Analysis>::new(), 0);
    for (number, run) in log.runs.iter().enumerate() {
        let reader = Reader::new(run, options)?;
        let source = reader.source()?;
        let known = analyses.iter().position(|it| it.source == source);
        let mut analysis = known.map_or_else(
            || Analysis {
                source,
                ..Analysis::default()
            },
            |at| analyses.remove(at),
        );
        let has_failed = run
            .invocations
            .iter()
            .any(|it| it.execution_successful == Some(false));
        let components = run.tool.extensions.iter().chain([&run.tool.driver]);
        analysis.rule_count += components.map(|it| it.rules.len()).sum::<usize>();
        analysis.is_incomplete |= has_failed || run.results.is_none();
        for (index, item) in run
            .results
            .iter()
            .flatten()
            .enumerate()
            .filter(|(_, it)| is_problem(it))
        {
            at_most(item.locations.len(), LOCATIONS, "locations in a result")?;
            let entry = reader.entry(item).map_err(|cause| {
                invalid(format!("runs[{number}].results[{index}] has no {cause}"))
            })?;
            size += [
                &entry.rule,
                &entry.title,
                &entry.description,
                &entry.remediation,
                &entry.path,
            ]
            .into_iter()
            .chain(&entry.url)
            .map(String::len)
            .sum::<usize>();
            at_most(size, LOG_BYTES, "bytes of text in its results")?;
            analysis.entries.push(entry);
        }
        analyses.push(analysis);
    }
    Ok(analyses)
}

fn is_suppressed(item: &Item) -> bool {
    let mut statuses = item.suppressions.iter().map(|it| it.status.as_deref());
    !item.suppressions.is_empty() && statuses.all(|it| matches!(it, None | Some("accepted")))
}

fn is_problem(item: &Item) -> bool {
    // A suppression without a place marks no code.
    !(is_suppressed(item) && item.locations.is_empty())
        && item.baseline_state != "absent"
        && matches!(item.kind.as_deref(), None | Some("fail"))
}

/// Returns the item at an index. SARIF writes -1 for none.
fn nth<T>(items: &[T], index: Option<i64>) -> Option<&T> {
    items.get(usize::try_from(index?).ok()?)
}

fn level(item: &Item, rule: &Rule) -> Severity {
    let default = rule.default_configuration.level.as_deref();
    match item.level.as_deref().or(default) {
        Some("error") => Severity::High,
        Some("note") => Severity::Low,
        Some("none") => Severity::Info,
        _ => Severity::Medium,
    }
}

fn score(properties: &Properties) -> Option<Severity> {
    match properties.score.as_ref()? {
        Score::Number(score) => Some(Severity::of_score(*score)),
        Score::Text(text) => text
            .trim()
            .parse()
            .ok()
            .map(Severity::of_score)
            .or(Severity::parse(text)),
    }
}

/// Returns a text without the secrets that the built-in rules know.
pub(crate) fn redact(text: &str) -> String {
    scan_secrets::redact(&TextFile::new("message", text))
        .text()
        .to_owned()
}

/// Returns the path of a file URI or a relative reference, without `.` and `..`.
fn path_of(uri: &str) -> String {
    let decoded = percent_decode_str(uri)
        .decode_utf8_lossy()
        .replace('\\', "/");
    let (is_file, path) = decoded
        .strip_prefix("file:")
        .map_or((false, &*decoded), |path| (true, path));
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." if names.last().is_some_and(|last| *last != "..") => drop(names.pop()),
            name => names.push(name),
        }
    }
    let has_drive = names.first().is_some_and(|first| first.ends_with(':'));
    let root = if is_file || has_drive || path.starts_with('/') {
        "/"
    } else {
        ""
    };
    format!("{root}{}", names.join("/"))
}

/// A run with its rules by id.
struct Reader<'a> {
    run: &'a Run,
    options: &'a Options,
    rules: HashMap<&'a str, (&'a Component, &'a Rule)>,
    checkout: Option<String>,
    finds_secrets: bool,
}

impl<'a> Reader<'a> {
    fn new(run: &'a Run, options: &'a Options) -> Result<Self, ApiError> {
        at_most(
            run.results.as_ref().map_or(0, Vec::len),
            RESULTS,
            "results in a run",
        )?;
        at_most(run.tool.extensions.len(), EXTENSIONS, "extensions in a run")?;
        let (mut rules, mut count) = (HashMap::new(), 0);
        for component in run.tool.extensions.iter().chain([&run.tool.driver]) {
            count += component.rules.len();
            at_most(count, RESULTS, "rules in a run")?;
            for rule in &component.rules {
                at_most(rule.properties.tags.len(), TAGS, "tags in a rule")?;
                rules.insert(rule.id.as_str(), (component, rule));
            }
        }
        let driver = run.tool.driver.name.to_lowercase();
        let checkout = options.checkout_uri.as_deref().map(path_of);
        let checkout = checkout.map(|path| format!("{}/", path.trim_end_matches('/')));
        let finds_secrets = SECRET_TOOLS.iter().any(|tool| driver.contains(tool));
        Ok(Self {
            run,
            options,
            rules,
            checkout,
            finds_secrets,
        })
    }

    /// Returns `sarif:TOOL` or `sarif:TOOL/CATEGORY`. The category ends at the last slash of the run's id.
    fn source(&self) -> Result<String, ApiError> {
        let tool = self
            .options
            .tool_name
            .as_ref()
            .unwrap_or(&self.run.tool.driver.name)
            .trim();
        let id = self
            .run
            .automation_details
            .id
            .as_deref()
            .unwrap_or_default();
        let category = id.rsplit_once('/').map_or("", |(category, _)| category);
        let source = format!("sarif:{tool}/{category}");
        if tool.is_empty()
            || source.chars().count() > SOURCE_CHARS
            || source.contains(char::is_control)
        {
            return Err(invalid(format!(
                "a run needs a tool name, and with its category at most {SOURCE_CHARS} printable characters"
            )));
        }
        Ok(source.trim_end_matches('/').to_owned())
    }

    fn rule(&self, item: &Item) -> Option<(&'a Component, &'a Rule)> {
        let (tool, wanted) = (&self.run.tool, &item.rule.tool_component);
        let named = || {
            tool.extensions
                .iter()
                .find(|it| Some(&it.name) == wanted.name.as_ref())
        };
        let component = nth(&tool.extensions, wanted.index)
            .or_else(named)
            .unwrap_or(&tool.driver);
        let id = item.rule_id.as_deref().or(item.rule.id.as_deref());
        // A result's id may be that of its rule with one more component. Some tools always write index 0.
        let indexed = nth(&component.rules, item.rule.index.or(item.rule_index))
            .map(|rule| (component, rule));
        let by_id = |id: &str| self.rules.get(id).copied();
        let exact = indexed.filter(|(_, rule)| id.is_none_or(|id| id == rule.id));
        exact
            .or_else(|| by_id(id?))
            .or_else(|| by_id(id?.rsplit_once('/')?.0))
    }

    fn path(&self, location: &ArtifactLocation) -> String {
        let listed = nth(&self.run.artifacts, location.index).filter(|_| location.uri.is_empty());
        let mut location = listed.map_or(location, |artifact| &artifact.location);
        let mut uri = excerpt(&location.uri, 3 * PATH_CHARS);
        for _ in 0..BASE_DEPTH {
            let base = self.run.original_uri_base_ids.get(&location.uri_base_id);
            let is_relative = !uri.is_empty() && !path_of(&uri).starts_with('/');
            let Some(base) = base.filter(|base| is_relative && !base.uri.is_empty()) else {
                break;
            };
            (uri, location) = (format!("{}/{uri}", excerpt(&base.uri, PATH_CHARS)), base);
        }
        let path = path_of(&uri);
        let relative = self
            .checkout
            .as_ref()
            .and_then(|checkout| path.strip_prefix(checkout));
        excerpt(relative.unwrap_or(&path), PATH_CHARS)
    }

    fn message(item: &Item, component: &Component, rule: &Rule) -> String {
        let (id, arguments) = (&item.message.id, &item.message.arguments);
        let template = rule
            .message_strings
            .get(id)
            .or(component.global_message_strings.get(id));
        let text = item.message.text.as_ref().or(template.map(|it| &it.text));
        let mut text = excerpt(text.map_or("", |text| text.trim()), 2 * TEXT_CHARS);
        if !arguments.is_empty() || item.message.text.is_none() {
            let fill = |found: &Captures<'_>| match found.get(1) {
                None => found[0][..1].to_owned(),
                Some(index) => nth(arguments, index.as_str().parse().ok())
                    .map_or(found[0].to_owned(), |text| excerpt(text, TITLE_CHARS)),
            };
            text = excerpt(&PLACEHOLDER.replace_all(&text, fill), 2 * TEXT_CHARS);
        }
        excerpt(&redact(&LOCATION_LINK.replace_all(&text, "$1")), TEXT_CHARS)
    }

    /// Returns the entry of a result, or the name of a required part that it lacks.
    fn entry(&self, item: &Item) -> Result<Entry, &'static str> {
        let (no_rule, nowhere) = (Rule::default(), Location::default());
        let (component, rule) = self.rule(item).unwrap_or((&self.run.tool.driver, &no_rule));
        let location = item.locations.first().unwrap_or(&nowhere);
        let region = &location.physical_location.region;
        let path = self.path(&location.physical_location.artifact_location);
        let id = item.rule_id.as_ref().or(item.rule.id.as_ref());
        let id = excerpt(id.unwrap_or(&rule.id), TITLE_CHARS);
        let message = Self::message(item, component, rule);
        for (text, name) in [(&id, "rule"), (&message, "message"), (&path, "file")] {
            if self.options.is_strict && text.is_empty() {
                return Err(name);
            }
        }
        let own_tags = item.properties.tags.iter().take(TAGS);
        let tags = rule.properties.tags.iter().chain(own_tags);
        let tags = Vec::from_iter(tags.map(|tag| excerpt(tag, TITLE_CHARS).to_lowercase()));
        let cwe = |tag: &String| CWE.captures(tag)?[1].parse::<u32>().ok();
        let cwes = Vec::from_iter(tags.iter().filter_map(cwe));
        let has_tag = |name: &str| tags.iter().any(|tag| tag == name);
        let score = score(&item.properties).or(score(&rule.properties));
        // Semgrep's short descriptions only repeat the rule's id, and its help repeats the message.
        let short = excerpt(&rule.short_description.text, TITLE_CHARS);
        let texts = [&*short, &message, &id, "Result"].map(|text| text.lines().next());
        let title = texts
            .into_iter()
            .flatten()
            .find(|it| !it.starts_with("Semgrep Finding"));
        let help = Some(excerpt(rule.help.text.trim(), TEXT_CHARS)).filter(|it| *it != message);
        let url = rule.help_uri.as_ref().filter(|url| url.len() <= PATH_CHARS);
        let mut entry = Entry {
            title: excerpt(title.unwrap_or(&id), TITLE_CHARS),
            rule: if id.is_empty() { "unknown".into() } else { id },
            category: Category::Code,
            severity: score.unwrap_or(level(item, rule)),
            remediation: help.unwrap_or_default(),
            description: message,
            url: url.cloned(),
            cwe: cwes.first().copied(),
            advisory: None,
            package: None,
            path,
            lines: (region.start_line, region.end_line.max(region.start_line)),
            column: region.start_column,
            commit: excerpt(&item.partial_fingerprints.commit_sha, 64),
            is_suppressed: is_suppressed(item),
        };
        let is_secret = self.finds_secrets || has_tag("secret") || has_tag("secrets");
        if entry.describe_dependency(rule) {
            entry.category = Category::Dependency;
        } else if is_secret || cwes.iter().any(|it| SECRET_CWES.contains(it)) {
            entry.describe_secret(score);
        } else if has_tag("license") {
            entry.category = Category::License;
        }
        Ok(entry)
    }
}

impl Entry {
    /// Replaces all texts, because tools quote the secret in messages and in their rules.
    fn describe_secret(&mut self, score: Option<Severity>) {
        (self.category, self.severity) = (Category::Secret, score.unwrap_or(Severity::High));
        self.title = format!("Secret detected by the rule {}", self.rule);
        self.description.clear();
        self.remediation =
            "Revoke the secret and remove it from the code. It stays in the history.".to_owned();
    }

    /// Recognises a vulnerable package by the message of Trivy, osv-scanner or Grype.
    fn describe_dependency(&mut self, rule: &Rule) -> bool {
        let patterns = [&TRIVY_PACKAGE, &OSV_PACKAGE, &GRYPE_PACKAGE];
        let Some(found) = patterns
            .iter()
            .find_map(|it| it.captures(&self.description))
        else {
            return false;
        };
        let (name, version) = (
            excerpt(&found[1], TITLE_CHARS),
            excerpt(&found[2], TITLE_CHARS),
        );
        let texts = format!("{} {}\n{}", self.rule, self.description, self.remediation);
        // Help texts may mention other advisories.
        let own = &texts[..self.rule.len() + 1 + self.description.len()];
        let advisory = ADVISORY
            .captures_iter(own)
            .min_by_key(|it| it.get(1).is_none());
        self.advisory = Some(advisory.map_or(self.rule.clone(), |it| it[0].to_owned()));
        self.remediation = match FIXED_VERSION.captures(&texts) {
            Some(fixed) => format!("Upgrade {name} to {}.", &fixed[1]),
            None => format!("Upgrade {name} if the advisory names a fixed version."),
        };
        self.title = format!("{name} {version}: {}", self.title);
        self.description = excerpt(&rule.full_description.text, TEXT_CHARS);
        self.package = Some((name, version));
        true
    }
}
