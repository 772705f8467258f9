//! The rules for workflows and actions.

use std::collections::HashSet;
use std::sync::LazyLock;

use ci_workflow::action::{Action, Runs};
use ci_workflow::expression::{Segment, segments};
use ci_workflow::{DIRECTORIES, JobBody, Node, NodeKind, Step, StepBody, Uses, Workflow};
use regex::Regex;
use scan_core::{Severity, SkipReason, Skipped, TextFile};

use crate::rules::{Hit, Rule, regex};

/// The most matches of one file whose lines are searched.
const MAX_HITS: usize = 1000;
/// The most untrusted variables that are followed.
const MAX_VARIABLES: usize = 100;

/// The events that give a run secrets although anyone can cause them, and calls, which may.
const PRIVILEGED_EVENTS: &str = "pull_request_target workflow_run issues issue_comment discussion discussion_comment workflow_call";

static INJECTION: Rule = Rule {
    name: "script-injection",
    cwe: 94,
    title: "Untrusted text is inserted into a script",
    remedy: "Put the expression into a variable under `env`, and read that variable in the script: \
             \"$NAME\" in a shell, process.env.NAME in JavaScript.",
};
static CHECKOUT: Rule = Rule {
    name: "untrusted-checkout",
    cwe: 829,
    title: "A privileged workflow checks out untrusted code",
    remedy: "Build pull requests on `pull_request`, and pass only their results to this workflow.",
};
static ENVIRONMENT: Rule = Rule {
    name: "environment-injection",
    cwe: 77,
    title: "Untrusted text is written to the environment of later steps",
    remedy: "Set the variable under `env` in the steps that need it.",
};
static WRITE_ALL: Rule = Rule {
    name: "write-all",
    cwe: 250,
    title: "The token may write everything",
    remedy: "List only the permissions that each job needs, such as `contents: read`.",
};
static UNPINNED: Rule = Rule {
    name: "unpinned-action",
    cwe: 829,
    title: "A third-party action is not pinned to a commit",
    remedy: "Write the full commit id after `@`, and the version in a comment.",
};
static PIPE: Rule = Rule {
    name: "download-to-shell",
    cwe: 494,
    title: "A downloaded script runs unverified",
    remedy: "Download a fixed version to a file, and check its digest before running it.",
};
static ALL_SECRETS: Rule = Rule {
    name: "all-secrets",
    cwe: 312,
    title: "All secrets are passed at once",
    remedy: "Name each secret that is needed, as in `secrets.NAME`.",
};
pub(crate) static RULES: [&Rule; 7] = [
    &INJECTION,
    &CHECKOUT,
    &ENVIRONMENT,
    &WRITE_ALL,
    &UNPINNED,
    &PIPE,
    &ALL_SECRETS,
];

struct Patterns {
    /// Text that the author of an issue, a comment, a commit or a branch chooses.
    untrusted: Regex,
    /// Parts of an expression that yield only true or false.
    tests: Regex,
    variable: Regex,
    environment_file: Regex,
    head: Regex,
    /// Conditions that restrict a job to trusted or approved changes.
    gate: Regex,
    checkout: Regex,
    pipe: Regex,
    write_all: Regex,
    all_secrets: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| Patterns {
    untrusted: regex(
        r"(?xi)\b(github|gitea)\.(head_ref|event\.(
            (issue|pull_request|discussion|comment|review)\.(title|body)
            |pull_request\.head\.(ref|label|repo\.(default_branch|description|homepage))
            |workflow_run\.(head_branch|display_title)|pages\S*\.page_name
            |(commits\S*|(workflow_run\.)?head_commit)\.(message|(author|committer)\.(name|email))
        ))\b|\btoJSON\((github|gitea)(\.event(\.(issue|pull_request|comment|commits))?)?\)",
    ),
    tests: regex(
        r"(?xi)\b(contains|startsWith|endsWith)\(([^()]|\([^()]*\))*\)
        |[\w.]+\s*([=!]=\s*[\w.]*|&&)|([=!]=|!)\s*[\w.]+",
    ),
    variable: regex(r"(?:\$env:|\$\{?|\benv\.)(\w+)"),
    environment_file: regex(r#">>\s*"?\$(\{|env:)?(GITHUB|GITEA)_(ENV|PATH)\b"#),
    head: regex(
        r"(?x)\.head_ref\b|pull_request\.(head\.(sha|ref)|merge_commit_sha)|refs/pull/
        |workflow_run\.head_(sha|branch|commit\.id)|\bgh\ pr\ checkout\b",
    ),
    gate: regex(
        r"label|head\.repo|head_repository|\.actor|\.login|association|\.merged|\.event\s*=",
    ),
    checkout: regex(r"\b(git (checkout|switch|reset)|gh pr checkout)\b"),
    pipe: regex(
        r#"\b(curl|wget)\s[^|;&]*\|\s*(sudo\s+(-\w+\s+)*)?(ba|z)?sh\b|sh\s+(-c\s+"\$|<)\((curl|wget)\s"#,
    ),
    write_all: regex(r#"^\s*permissions:\s*["']?write-all\b"#),
    all_secrets: regex(r"(?i)^[^#]*\$\{\{.*\btoJSON\(\s*secrets\s*\)"),
});

pub(crate) fn is_workflow(path: &str) -> bool {
    let (directory, name) = path.rsplit_once('/').unwrap_or_default();
    (DIRECTORIES.contains(&directory) || directory == ".forgejo/workflows")
        && (name.ends_with(".yml") || name.ends_with(".yaml"))
}

pub(crate) fn is_action(path: &str) -> bool {
    matches!(path.rsplit('/').next(), Some("action.yml" | "action.yaml"))
}

struct Scan<'a> {
    file: &'a TextFile,
    /// The severity of an injection.
    injection: Severity,
    /// The severity of a checkout of the head in the current job, if that is a risk.
    checkout: Option<Severity>,
    /// The unpinned actions that have been reported.
    unpinned: HashSet<String>,
    hits: Vec<Hit>,
}

pub(crate) fn scan(file: &TextFile) -> Result<Vec<Hit>, Skipped> {
    let skip = |errors| Skipped::new(&file.path, SkipReason::Unparsable).because(errors);
    let mut scan = Scan {
        file,
        injection: Severity::High,
        checkout: None,
        unpinned: HashSet::new(),
        hits: Vec::new(),
    };
    if is_workflow(&file.path) {
        scan.workflow(&Workflow::parse(file.text().as_bytes()).map_err(skip)?);
    } else if let Runs::Composite(steps) = Action::parse(file.text().as_bytes()).map_err(skip)?.runs
    {
        scan.steps(&steps, &HashSet::new());
    }
    for (line, text) in (1..).zip(file.text().lines()) {
        if PATTERNS.write_all.is_match(text) {
            scan.add(
                &WRITE_ALL,
                Severity::Medium,
                (line, ""),
                "Every step gets these permissions.",
            );
        } else if PATTERNS.all_secrets.is_match(text) {
            scan.add(
                &ALL_SECRETS,
                Severity::Medium,
                (line, ""),
                "One step can leak every secret.",
            );
        }
    }
    Ok(scan.hits)
}

fn text(node: &Node) -> &str {
    match &node.kind {
        NodeKind::Text(text) => text,
        _ => "",
    }
}

/// Returns the first expression of a text whose result may be untrusted.
fn untrusted<'t>(text: &'t str, variables: &HashSet<&str>) -> Option<&'t str> {
    segments(text).ok()?.into_iter().find_map(|segment| {
        let Segment::Expression(expression) = segment else {
            return None;
        };
        let result = PATTERNS.tests.replace_all(expression, "");
        (PATTERNS.untrusted.is_match(&result) || reads(&result, variables)).then_some(expression)
    })
}

/// Returns whether a script or an expression reads one of the variables.
fn reads(text: &str, variables: &HashSet<&str>) -> bool {
    let mut read = PATTERNS.variable.captures_iter(text);
    read.any(|name| variables.contains(&name[1]))
}

/// Returns the variables that are untrusted after applying an `env` to the outer ones.
fn untrusted_variables<'n>(env: &'n Node, outer: &HashSet<&'n str>) -> HashSet<&'n str> {
    let mut variables = outer.clone();
    if let NodeKind::Mapping(entries) = &env.kind {
        for (name, value) in entries {
            match untrusted(text(value), outer).filter(|_| variables.len() < MAX_VARIABLES) {
                Some(_) => variables.insert(text(name)),
                None => variables.remove(text(name)),
            };
        }
    }
    variables
}

impl Scan<'_> {
    /// Adds a hit on the first line that has a text, searching from a given line.
    fn add(&mut self, rule: &'static Rule, severity: Severity, place: (u32, &str), why: &str) {
        if self.hits.len() < MAX_HITS {
            let mut lines = place.0..=self.file.line_count();
            let line = lines.find(|line| self.file.line(*line).contains(place.1));
            self.hits.push(Hit {
                rule,
                severity,
                line: line.unwrap_or(place.0),
                description: why.to_owned(),
                fix: None,
                calls: Vec::new(),
                sources: Vec::new(),
            });
        }
    }

    fn workflow(&mut self, workflow: &Workflow) {
        let has = |event| workflow.trigger(event).is_some();
        if !PRIVILEGED_EVENTS.split(' ').any(has) {
            self.injection = Severity::Medium;
        }
        let is_exposed = has("pull_request_target")
            || workflow
                .trigger("workflow_run")
                .is_some_and(|it| it.branches.is_none());
        let global = untrusted_variables(&workflow.env, &HashSet::new());
        for job in &workflow.jobs {
            match &job.body {
                JobBody::Call(call) => self.pinning(&call.uses, call.position.line),
                JobBody::Steps(body) => {
                    let is_gated = !body.environment.is_null()
                        || PATTERNS.gate.is_match(text(job.source.get("if")));
                    let severity = if is_gated {
                        Severity::Medium
                    } else {
                        Severity::High
                    };
                    self.checkout = is_exposed.then_some(severity);
                    self.steps(&body.steps, &untrusted_variables(&body.env, &global));
                }
            }
        }
    }

    fn steps(&mut self, steps: &[Step], outer: &HashSet<&str>) {
        for step in steps {
            let variables = untrusted_variables(&step.env, outer);
            match &step.body {
                StepBody::Run { script, .. } => self.script(script, &variables),
                StepBody::Parallel(steps) => self.steps(steps, outer),
                StepBody::Action { uses, with } => {
                    self.pinning(uses, step.position.line);
                    match uses {
                        Uses::Repository { name, .. } if name == "github-script" => {
                            self.script(with.get("script"), &variables);
                        }
                        Uses::Repository { name, .. } if name == "checkout" => {
                            self.head(with.get("ref").position.line, text(with.get("ref")));
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
        }
    }

    fn script(&mut self, script: &Node, variables: &HashSet<&str>) {
        for (line, code) in (script.position.line..).zip(text(script).lines()) {
            // A comment is no protection: the inserted text may have line breaks.
            if let Some(expression) = untrusted(code, variables) {
                let why =
                    format!("`{expression}` is chosen by others and becomes part of the code.");
                self.add(&INJECTION, self.injection, (line, expression), &why);
            } else if PATTERNS.environment_file.is_match(code) && reads(code, variables) {
                let why = "A line break in the text can set any variable, such as `BASH_ENV`.";
                self.add(&ENVIRONMENT, self.injection, (line, code.trim()), why);
            }
            if code.trim_start().starts_with('#') {
                continue;
            }
            if let Some(pipe) = PATTERNS.pipe.find(code) {
                let why = "The server of the script decides what runs in this job.";
                self.add(&PIPE, Severity::Low, (line, pipe.as_str()), why);
            }
            if PATTERNS.checkout.is_match(code) {
                self.head(line, code);
            }
        }
    }

    fn head(&mut self, line: u32, reference: &str) {
        if let (Some(severity), Some(head)) = (self.checkout, PATTERNS.head.find(reference)) {
            let why = "Steps that run this code give its author the job's token and secrets.";
            self.add(&CHECKOUT, severity, (line, head.as_str()), why);
        }
    }

    fn pinning(&mut self, uses: &Uses, line: u32) {
        if let Uses::Repository {
            owner,
            name,
            reference,
            ..
        } = uses
            && !matches!(&*owner.to_ascii_lowercase(), "actions" | "github")
            && !(reference.len() >= 40 && reference.bytes().all(|it| it.is_ascii_hexdigit()))
            && self.unpinned.insert(format!("{owner}/{name}"))
        {
            let why =
                format!("{owner}/{name}@{reference} can be moved to other code by its owner.");
            self.add(&UNPINNED, Severity::Low, (line, &uses.to_string()), &why);
        }
    }
}
