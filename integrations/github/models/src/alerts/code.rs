//! The models of code-scanning alerts.

use domain::Repository;
use github_core::Time;
use github_core::Urls;
use github_core::models::SimpleUser;
use review_findings::{DismissReason, Scope, State, StoredFinding, tool_of};
use scan_core::Severity;
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(super) struct Alert<'a> {
    number: i64,
    state: State,
    created_at: Time,
    updated_at: Time,
    fixed_at: Option<Time>,
    dismissed_by: Option<SimpleUser>,
    dismissed_at: Option<Time>,
    dismissed_reason: Option<&'static str>,
    dismissed_comment: Option<&'a str>,
    rule: Rule<'a>,
    tool: Tool<'a>,
    most_recent_instance: Instance<'a>,
    url: String,
    html_url: String,
    instances_url: String,
}

#[derive(Debug, Serialize)]
struct Rule<'a> {
    id: &'a str,
    name: &'a str,
    severity: &'static str,
    security_severity_level: Option<&'static str>,
    description: &'a str,
    tags: Vec<String>,
    help: &'a str,
    help_uri: Option<&'a str>,
}

/// The program that reported an alert.
#[derive(Debug, Serialize)]
pub struct Tool<'a> {
    name: &'a str,
    version: Option<&'a str>,
    guid: Option<&'a str>,
}

/// An alert on one ref.
#[derive(Debug, Serialize)]
pub struct Instance<'a> {
    r#ref: String,
    analysis_key: &'a str,
    category: &'a str,
    state: State,
    commit_sha: &'a str,
    message: Message,
    location: Location<'a>,
}

#[derive(Debug, Serialize)]
struct Message {
    text: String,
}

#[derive(Debug, Serialize)]
struct Location<'a> {
    path: &'a str,
    start_line: u32,
    end_line: u32,
}

/// Returns a severity as SARIF's level, and as GitHub's level of security.
pub fn levels(severity: Severity) -> (&'static str, Option<&'static str>) {
    match severity {
        Severity::Critical | Severity::High => ("error", Some(severity.as_str())),
        Severity::Medium => ("warning", Some("medium")),
        Severity::Low => ("note", Some("low")),
        Severity::Info => ("note", None),
    }
}

fn source(finding: &StoredFinding) -> &str {
    finding.sources.first().map_or("", String::as_str)
}

impl<'a> Tool<'a> {
    /// Describes a source of findings.
    pub fn of(source: &'a str) -> Self {
        Self {
            name: tool_of(source).0,
            version: None,
            guid: None,
        }
    }
}

impl<'a> Instance<'a> {
    /// Builds the model.
    pub fn new(finding: &'a StoredFinding, default_branch: &str) -> Self {
        let text = format!("{}\n{}", finding.title, finding.description);
        Self {
            r#ref: match finding.scope {
                Scope::DefaultBranch => format!("refs/heads/{default_branch}"),
                Scope::Pull(number) => format!("refs/pull/{number}/head"),
            },
            analysis_key: source(finding),
            category: tool_of(source(finding)).1,
            state: finding.resolved_at.map_or(State::Open, |_| State::Fixed),
            commit_sha: &finding.commit_sha,
            message: Message {
                text: text.trim_end().to_owned(),
            },
            location: Location {
                path: &finding.path,
                start_line: finding.line,
                end_line: finding.end_line.max(finding.line),
            },
        }
    }
}

impl<'a> Alert<'a> {
    pub(super) fn new(
        urls: &Urls,
        repository: &Repository,
        finding: &'a StoredFinding,
        dismissed_by: Option<SimpleUser>,
        default_branch: &str,
    ) -> Self {
        let (severity, security_severity_level) = levels(finding.severity);
        let url = urls.repo_api(repository, format!("/code-scanning/alerts/{}", finding.id));
        let changed = finding.resolved_at.or(finding.dismissed_at);
        let cwe = finding.cwe.map(|cwe| format!("external/cwe/cwe-{cwe:03}"));
        Self {
            number: finding.id.0,
            state: finding.state,
            created_at: finding.created_at.into(),
            updated_at: changed.unwrap_or(finding.created_at).into(),
            fixed_at: finding.resolved_at.map(Time::from),
            dismissed_by,
            dismissed_at: finding.dismissed_at.map(Time::from),
            dismissed_reason: finding.dismissed_reason.map(|reason| match reason {
                DismissReason::Revoked => "mitigated",
                reason => reason.as_str(),
            }),
            dismissed_comment: finding
                .dismissed_comment
                .as_deref()
                .filter(|it| !it.is_empty()),
            rule: Rule {
                id: &finding.rule,
                name: &finding.rule,
                severity,
                security_severity_level,
                description: &finding.title,
                tags: Vec::from_iter(cwe),
                help: &finding.remediation,
                help_uri: finding.url.as_deref(),
            },
            tool: Tool::of(source(finding)),
            most_recent_instance: Instance::new(finding, default_branch),
            html_url: urls.html(finding.page(repository)),
            instances_url: format!("{url}/instances"),
            url,
        }
    }
}
