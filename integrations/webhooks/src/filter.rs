//! A hook's choice of events and branches.

use globset::{ErrorKind, Glob, GlobSet, GlobSetBuilder};

use crate::error::HookError;
use crate::hook::Hook;
use crate::payload::{Dialect, EventType};

/// The name that stands for all events, including those of later releases.
pub(crate) const EVERYTHING: &str = "*";

const FINDINGS: &str = "security_findings";

/// Returns the choices that [`EVERYTHING`] leaves out. Findings have fewer readers than other events.
fn opt_in_choices(dialect: Dialect) -> &'static [&'static str] {
    match dialect {
        Dialect::Gitea => &[FINDINGS],
        Dialect::Github => &[
            FINDINGS,
            "code_scanning_alert",
            "dependabot_alert",
            "secret_scanning_alert",
        ],
    }
}

/// The events that a hook can choose, with their labels and descriptions.
#[rustfmt::skip]
const CHOICES: [(&str, &str, &str); 29] = [
    (EVERYTHING, "Everything", "Also future kinds, but no security findings"),
    ("push", "Pushes", "To a branch or tag"),
    ("create", "Branch or tag created", ""),
    ("delete", "Branch or tag deleted", ""),
    ("fork", "Forks", ""),
    ("repository", "Repositories", "Created or deleted"),
    ("release", "Releases", "Published, updated or deleted"),
    ("package", "Packages", "A version published or deleted"),
    ("wiki", "Wiki pages", "Created, edited or deleted"),
    ("status", "Commit statuses", ""),
    ("issues_only", "Issues", "Opened, edited, closed or reopened"),
    ("issue_assign", "Issue assignees", ""),
    ("issue_label", "Issue labels", ""),
    ("issue_milestone", "Issue milestones", ""),
    ("issue_comment", "Issue comments", ""),
    ("pull_request_only", "Pull requests", "Opened, edited, merged or closed"),
    ("pull_request_sync", "Pull request pushes", ""),
    ("pull_request_assign", "Pull request assignees", ""),
    ("pull_request_label", "Pull request labels", ""),
    ("pull_request_milestone", "Pull request milestones", ""),
    ("pull_request_comment", "Pull request comments", ""),
    ("pull_request_review_request", "Review requests", ""),
    ("pull_request_review_approved", "Reviews that approve", ""),
    ("pull_request_review_rejected", "Reviews that request changes", ""),
    ("pull_request_review_comment", "Reviews that comment", ""),
    ("merge_group", "Merge groups", "Built or discarded by the queue"),
    ("workflow_run", "Workflow runs", "Requested, started or completed"),
    ("workflow_job", "Workflow jobs", "Waiting, queued, started or completed"),
    (FINDINGS, "Security findings", "New ones on the default branch"),
];

/// The same for a hook in GitHub's format.
#[rustfmt::skip]
const GITHUB_CHOICES: [(&str, &str, &str); 49] = [
    (EVERYTHING, "Everything", "Also future kinds, but no security findings or alerts"),
    ("push", "Pushes", "To a branch or tag"),
    ("create", "Branch or tag created", ""),
    ("delete", "Branch or tag deleted", ""),
    ("fork", "Forks", ""),
    ("repository", "Repositories", "Created, changed or deleted"),
    ("release", "Releases", "Published, edited or deleted"),
    ("package", "Packages", "A version published"),
    ("gollum", "Wiki pages", "Created or edited"),
    ("status", "Commit statuses", ""),
    ("issues", "Issues", "Also their labels, assignees and milestones"),
    ("issue_comment", "Comments", "On issues and pull requests"),
    ("pull_request", "Pull requests", "Also their pushes, labels and review requests"),
    ("pull_request_review", "Reviews", "Submitted, edited or dismissed"),
    ("pull_request_review_comment", "Inline comments", ""),
    ("merge_group", "Merge groups", "Built or discarded by the queue"),
    ("workflow_run", "Workflow runs", "Requested, started or completed"),
    ("workflow_job", "Workflow jobs", "Waiting, queued, started or completed"),
    (FINDINGS, "Security findings", "New ones on the default branch"),
    ("branch_protection_rule", "Branch rules", ""),
    ("check_run", "Check runs", ""),
    ("check_suite", "Check suites", ""),
    ("code_scanning_alert", "Alerts about code", ""),
    ("dependabot_alert", "Alerts about dependencies", ""),
    ("secret_scanning_alert", "Alerts about secrets", ""),
    ("security_and_analysis", "Security settings", ""),
    ("deploy_key", "Deploy keys", ""),
    ("deployment", "Deployments", ""),
    ("deployment_status", "Statuses of deployments", ""),
    ("deployment_review", "Reviews of deployments", ""),
    ("installation_target", "Renamed owners of installations", ""),
    ("label", "Labels", ""),
    ("member", "Collaborators", ""),
    ("membership", "Members of teams", ""),
    ("milestone", "Milestones", ""),
    ("organization", "Organisation and its members", ""),
    ("public", "Repositories made public", ""),
    ("pull_request_review_thread", "Resolved threads", ""),
    ("registry_package", "Packages, in the older form", ""),
    ("repository_dispatch", "Dispatched events", ""),
    ("repository_ruleset", "Rulesets", ""),
    ("projects_v2", "Boards of the organisation", ""),
    ("projects_v2_item", "Cards on those boards", ""),
    ("star", "Stars", ""),
    ("watch", "New stars, in the older form", ""),
    ("team", "Teams", ""),
    ("team_add", "Repositories given to teams", ""),
    ("user", "Accounts of the site", ""),
    ("workflow_dispatch", "Dispatched workflows", ""),
];

/// GitHub's events that never occur here. A hook may name them, because tools register a fixed list.
const GITHUB_SILENT: &str = "branch_protection_configuration commit_comment custom_property custom_property_values \
    deployment_protection_rule discussion discussion_comment meta org_block page_build project project_card project_column \
    projects_v2 projects_v2_item repository_advisory repository_import repository_vulnerability_alert \
    secret_scanning_alert_location secret_scanning_scan security_advisory";

pub(crate) fn described_choices(
    dialect: Dialect,
) -> &'static [(&'static str, &'static str, &'static str)] {
    match dialect {
        Dialect::Gitea => &CHOICES,
        Dialect::Github => &GITHUB_CHOICES,
    }
}

fn choices(dialect: Dialect) -> impl Iterator<Item = &'static str> {
    described_choices(dialect)
        .iter()
        .map(|(name, ..)| *name)
        .chain(
            GITHUB_SILENT
                .split(' ')
                .filter(move |_| dialect == Dialect::Github),
        )
}

/// Returns GitHub's events that include one of Gitea's choices.
pub(crate) fn github_events(choice: &str) -> Vec<&str> {
    match choice {
        "wiki" => vec!["gollum"],
        "issue_comment" | "pull_request_comment" => vec!["issue_comment"],
        "pull_request_review_comment" => vec!["pull_request_review", choice],
        _ => {
            let mut groups = ["pull_request_review", "pull_request", "issues"].into_iter();
            vec![groups.find(|group| covers(group, choice)).unwrap_or(choice)]
        }
    }
}

/// Returns whether a name in a request stands for a choice. As in Gitea, some name a group.
fn covers(name: &str, choice: &str) -> bool {
    match name {
        "issues" => choice.starts_with("issue"),
        "pull_request" => choice.starts_with(name),
        "pull_request_review" => choice.starts_with(name) && !choice.ends_with("_request"),
        _ => name == choice,
    }
}

/// Converts the names of events to the stored form: the choices, separated by spaces.
pub(crate) fn parse_events(names: &[String], dialect: Dialect) -> Result<String, HookError> {
    let covers = |name: &str, choice: &str| match dialect {
        Dialect::Gitea => covers(name, choice),
        Dialect::Github => name == choice,
    };
    let names = Vec::from_iter(names.iter().map(|name| name.trim().to_ascii_lowercase()));
    let is_unknown = |name: &&String| !choices(dialect).any(|choice| covers(name, choice));
    if let Some(name) = names.iter().find(is_unknown) {
        let problem = format!("has {name:?}, which this server does not send");
        return Err(HookError::invalid("events", problem));
    }
    let chosen = choices(dialect).filter(|choice| names.iter().any(|name| covers(name, choice)));
    match Vec::from_iter(chosen).as_slice() {
        [] => Err(HookError::invalid("events", "needs at least one event")),
        [EVERYTHING, rest @ ..] => {
            let extra = rest
                .iter()
                .filter(|it| opt_in_choices(dialect).contains(it));
            Ok(Vec::from_iter([EVERYTHING].into_iter().chain(extra.copied())).join(" "))
        }
        chosen => Ok(chosen.join(" ")),
    }
}

/// Compiles a branch filter. Unlike a single glob's matcher, a set reports one that nests too deeply.
pub(crate) fn compile_branch_filter(filter: &str) -> Result<GlobSet, HookError> {
    let set = Glob::new(filter).and_then(|glob| GlobSetBuilder::new().add(glob).build());
    set.map_err(|error| {
        let problem = match error.kind() {
            ErrorKind::Regex(_) => "is too complex".to_owned(),
            kind => format!("is not a valid pattern: {kind}"),
        };
        HookError::invalid("branch_filter", problem)
    })
}

impl Hook {
    /// Returns the chosen events.
    pub(crate) fn choices(&self) -> impl Iterator<Item = &str> {
        self.events.split_whitespace()
    }

    /// Returns the events under names that choose the same ones again: `issues` only if the whole
    /// group is chosen.
    pub(crate) fn event_names(&self) -> Vec<&str> {
        let has = |choice| self.choices().any(|chosen| chosen == choice);
        let is_whole = |group: &&str| {
            choices(self.dialect())
                .filter(|it| covers(group, it))
                .all(has)
        };
        let names = self.choices();
        Vec::from_iter(names.map(|it| it.strip_suffix("_only").filter(is_whole).unwrap_or(it)))
    }

    /// Returns whether an event is chosen.
    pub(crate) fn wants(&self, event: EventType) -> bool {
        let mut names = self.choices().map(|it| it.trim_end_matches("_only"));
        let is_opt_in = opt_in_choices(self.dialect()).contains(&event.as_str());
        self.may_receive(event)
            && names.any(|name| name == EVERYTHING && !is_opt_in || name == event.as_str())
    }

    /// Returns whether the branch filter matches a ref's full name, or a branch's short one.
    pub(crate) fn wants_ref(&self, name: &str) -> bool {
        let branch = name.strip_prefix("refs/heads/").unwrap_or(name);
        let matcher = || compile_branch_filter(&self.branch_filter);
        self.branch_filter.is_empty()
            || matcher().is_ok_and(|glob| glob.is_match(branch) || glob.is_match(name))
    }
}
