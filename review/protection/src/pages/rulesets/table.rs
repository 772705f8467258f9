//! The description of every field and every type of rule. A new rule needs only a row here.

use serde_json::{Value, json};

use super::control::Kind::{Cards, Fixed, Flag, List, Number, Pattern, Role, Select, Set, Text};
use super::control::{Control, Kind, Options};
use super::entry::{ALWAYS, Entry, PULL_REQUEST};
use super::layout::{Layout, RuleForm, Section};
use super::names::Noun;
use crate::Target;
use crate::limits::{
    APPROVALS, DEFAULT_QUEUE_BUILDS, DEFAULT_QUEUE_MINUTES, FILE_MEBIBYTES, PATH_CHARS,
    QUEUE_BUILDS, QUEUE_MINUTES,
};
use crate::scope::Scope;

const BRANCHES: &[Target] = &[Target::Branch];
const REFS: &[Target] = &[Target::Branch, Target::Tag];
const ALL: &[Target] = &[Target::Branch, Target::Tag, Target::Push];

/// The title of the section that selects repositories.
pub(super) const REPOSITORIES: &str = "Repositories";

const MODES: Options = &[
    ("", "No"),
    (ALWAYS, "Always"),
    (PULL_REQUEST, "Only when merging a pull request"),
];

/// A field's name or key, its label, its hint and its kind.
type Row = (&'static str, &'static str, &'static str, Kind);

/// Creates a control for the part of a document at a path such as `conditions/ref_name/include`.
fn control(path: &'static str, (name, label, hint, kind): Row) -> Control {
    Control {
        name: name.to_owned(),
        path: path.split('/').collect(),
        label,
        hint,
        kind,
    }
}

fn rule(
    name: &'static str,
    targets: &'static [Target],
    (label, hint): (&'static str, &'static str),
    parameters: Vec<Row>,
) -> RuleForm {
    let parameter = |(key, label, hint, kind): Row| Control {
        name: format!("{name}-{key}"),
        path: vec!["parameters", key],
        label,
        hint,
        kind,
    };
    RuleForm {
        name,
        label,
        hint,
        targets,
        parameters: parameters.into_iter().map(parameter).collect(),
    }
}

fn of_controls(
    title: &'static str,
    hint: &'static str,
    targets: &'static [Target],
    controls: Vec<Control>,
) -> Section {
    Section {
        title,
        hint,
        targets,
        controls,
        rules: Vec::new(),
    }
}

fn of_rules(title: &'static str, rules: Vec<RuleForm>) -> Section {
    Section {
        title,
        hint: "",
        targets: &[],
        controls: Vec::new(),
        rules,
    }
}

/// Returns the form for a stored or new document.
pub(super) fn layout(scope: &Scope, document: &Value) -> Layout {
    let mut sections = vec![general()];
    if scope.repository().is_none() {
        sections.push(repositories(scope, &document["conditions"]));
    }
    sections.extend([refs(), bypass(scope)]);
    sections.extend(rules().0);
    // A required team belongs to the holder's organisation, and only that or the site requires workflows.
    let has_teams = scope.owner().is_some_and(|it| it.is_organization);
    for section in &mut sections {
        section
            .rules
            .retain(|it| it.name != "workflows" || scope.repository().is_none());
        for rule in &mut section.rules {
            rule.parameters
                .retain(|it| has_teams || !matches!(it.kind, List(Entry::Reviewer)));
        }
    }
    Layout(sections)
}

/// Returns the sections with the rules.
pub(super) fn rules() -> Layout {
    Layout(vec![ref_rules(), merge_rules(), file_rules(), text_rules()])
}

#[rustfmt::skip]
fn general() -> Section {
    of_controls("", "", ALL, vec![
        control("name", ("name", "Name", "A refused push names it.", Text)),
        control("enforcement", ("enforcement", "Enforcement", "", Cards(&[
            ("active", "Active", "Refuses what violates it."),
            ("evaluate", "Evaluate", "Only records what it would refuse."),
            ("disabled", "Disabled", "Has no effect."),
        ]))),
        control("target", ("target", "Target", "", Cards(&[
            ("branch", "Branches", "The branches that you name."),
            ("tag", "Tags", "The tags that you name."),
            ("push", "Pushes", "New commits on every ref."),
        ]))),
    ])
}

#[rustfmt::skip]
fn repositories(scope: &Scope, conditions: &Value) -> Section {
    let mut controls = Vec::new();
    if scope.owner().is_none() {
        controls.extend([
            control("conditions/organization_name/include", ("organizations", "Organisations", "One name or pattern per line. ~ALL is every organisation, and ~EMUS every user. Leave it empty for both.", List(Entry::Text))),
            control("conditions/organization_name/exclude", ("excluded_organizations", "Except these organisations", "", List(Entry::Text))),
        ]);
    }
    controls.extend([
        control("conditions/repository_name/include", ("repositories", "Repository names", "One name or pattern per line, such as service-*. ~ALL includes future repositories.", List(Entry::Text))),
        control("conditions/repository_name/exclude", ("excluded_repositories", "Except these names", "", List(Entry::Text))),
        control("conditions/repository_topic/include", ("topics", "Topics", "One per line. A repository needs one of them.", List(Entry::Text))),
        control("conditions/repository_topic/exclude", ("excluded_topics", "Except these topics", "", List(Entry::Text))),
        control("conditions/repository_property/include", ("properties", "Custom properties", "One per line, such as tier = gold | silver. A repository must match every line.", List(Entry::Property))),
        control("conditions/repository_property/exclude", ("excluded_properties", "Except these properties", "A repository that matches any line is left out.", List(Entry::Property))),
    ]);
    // Only the APIs add these conditions.
    let by_id = [
        control("conditions/organization_id/organization_ids", ("organization_ids", "Only these organisations", "One per line. The ruleset follows them if they are renamed.", List(Entry::Id(Noun::Organization)))),
        control("conditions/repository_id/repository_ids", ("repository_ids", "Only these repositories", "One OWNER/NAME per line. The ruleset follows them if they are renamed.", List(Entry::Id(Noun::Repository)))),
    ];
    controls.extend(by_id.into_iter().filter(|it| conditions[it.path[1]].is_object()));
    of_controls(REPOSITORIES, "The ruleset applies to the repositories that match every field that you fill in.", ALL, controls)
}

#[rustfmt::skip]
fn refs() -> Section {
    of_controls("Branches or tags", "", REFS, vec![
        control("conditions/ref_name/include", ("refs", "Include", "One name or pattern per line, such as release/*. Only ** matches across slashes. ~DEFAULT_BRANCH is the default branch, and ~ALL every branch or tag.", List(Entry::Ref))),
        control("conditions/ref_name/exclude", ("excluded_refs", "Exclude", "", List(Entry::Ref))),
    ])
}

#[rustfmt::skip]
fn bypass(scope: &Scope) -> Section {
    let is_site = scope.owner().is_none();
    let has_teams = scope.owner().is_none_or(|it| it.is_organization);
    let team_hint = if is_site { "One ORGANISATION/TEAM per line." } else { "One name per line. Child teams are included." };
    let rows = [
        (is_site, ("bypass_site_administrators", "Site administrators", "", Role("EnterpriseOwner", None, MODES))),
        (true, ("bypass_owners", "Owners", "Those of the organisation, or the user who owns the repository.", Role("OrganizationAdmin", None, MODES))),
        (true, ("bypass_administrators", "Repository administrators", "", Role("RepositoryRole", Some(5), MODES))),
        (true, ("bypass_writers", "Everyone with write access", "", Role("RepositoryRole", Some(4), MODES))),
        (true, ("bypass_deploy_keys", "Deploy keys", "", Role("DeployKey", None, &MODES[..2]))),
        (has_teams, ("bypass_teams", "Teams", team_hint, List(Entry::Actor(Noun::Team, ALWAYS)))),
        (has_teams, ("merging_teams", "Teams, only when merging a pull request", "", List(Entry::Actor(Noun::Team, PULL_REQUEST)))),
        (!is_site, ("bypass_apps", "Apps", "The name of one installed app per line.", List(Entry::Actor(Noun::App, ALWAYS)))),
        (!is_site, ("merging_apps", "Apps, only when merging a pull request", "", List(Entry::Actor(Noun::App, PULL_REQUEST)))),
    ];
    let controls = rows.into_iter().filter(|it| it.0).map(|it| control("bypass_actors", it.1));
    of_controls("Bypass list", "These may push or merge despite the rules. The audit log records each bypass.", ALL, controls.collect())
}

#[rustfmt::skip]
fn ref_rules() -> Section {
    of_rules("Changes of refs", vec![
        rule("creation", REFS, ("Restrict creations", "Only the bypass list may create matching refs."), vec![]),
        rule("update", REFS, ("Restrict updates", "Only the bypass list may push or merge to them."), vec![]),
        rule("deletion", REFS, ("Restrict deletions", "Only the bypass list may delete them."), vec![]),
        rule("non_fast_forward", REFS, ("Block force-pushes", "A tag cannot be moved at all."), vec![]),
    ])
}

#[rustfmt::skip]
fn merge_rules() -> Section {
    let on_create = || ("do_not_enforce_on_create", "Do not require this to create a ref", "", Flag);
    of_rules("Reviews and checks", vec![
        rule("pull_request", BRANCHES, ("Require a pull request", "The branch changes only by merging one."), vec![
            ("required_approving_review_count", "Required approvals", "", Number(0, 0..=APPROVALS.into())),
            ("dismiss_stale_reviews_on_push", "Dismiss approvals when a push alters the diff", "", Flag),
            ("require_code_owner_review", "Require approval by code owners", "", Flag),
            ("require_last_push_approval", "The last pusher cannot approve", "", Flag),
            ("required_review_thread_resolution", "Require all review threads to be resolved", "", Flag),
            ("required_reviewers", "Required teams", "Per line a team, the number of its approvals, and any patterns for the files that need them, such as: security 2 /auth/; *.sql", List(Entry::Reviewer)),
            ("allowed_merge_methods", "Allowed merge methods", "If none is checked, all are allowed.", Set(&[("merge", "Merge commit"), ("squash", "Squash"), ("rebase", "Rebase")])),
        ]),
        rule("required_status_checks", REFS, ("Require status checks to pass", ""), vec![
            ("required_status_checks", "Required checks", "One name or pattern per line, such as ci/*.", List(Entry::Check)),
            ("strict_required_status_checks_policy", "Require the branch to be up to date", "", Flag),
            on_create(),
        ]),
        rule("workflows", BRANCHES, ("Require workflows to pass", "They run for each pull request, from files in a central repository."), vec![
            ("workflows", "Workflows", "One per line, such as acme/policies/.github/workflows/scan.yml@main. To pin one, add a space and a full commit id.", List(Entry::Workflow)),
            on_create(),
        ]),
        rule("merge_queue", BRANCHES, ("Require the merge queue", "Each pull request is tested on top of those before it."), vec![
            ("merge_method", "Merge method", "", Select(&[("MERGE", "Create a merge commit"), ("SQUASH", "Squash and merge"), ("REBASE", "Rebase and merge")])),
            ("max_entries_to_build", "Entries tested at once", "", Number(DEFAULT_QUEUE_BUILDS.into(), 1..=QUEUE_BUILDS.into())),
            ("check_response_timeout_minutes", "Minutes to wait for checks", "After this time an entry leaves the queue.", Number(DEFAULT_QUEUE_MINUTES.into(), 1..=QUEUE_MINUTES.into())),
            ("grouping_strategy", "", "", Fixed(json!("ALLGREEN"))),
            ("max_entries_to_merge", "", "", Fixed(json!(1))),
            ("min_entries_to_merge", "", "", Fixed(json!(1))),
            ("min_entries_to_merge_wait_minutes", "", "", Fixed(json!(0))),
        ]),
    ])
}

#[rustfmt::skip]
fn file_rules() -> Section {
    of_rules("Commits and files", vec![
        rule("required_signatures", ALL, ("Require signed commits", "Each new commit needs a verified signature."), vec![]),
        rule("required_linear_history", REFS, ("Require a linear history", "Merge commits are refused."), vec![]),
        rule("max_file_size", ALL, ("Restrict the size of files", "Files in Git LFS do not count."), vec![
            ("max_file_size", "Largest file, in MiB", "", Number(10, 1..=FILE_MEBIBYTES)),
        ]),
        rule("file_path_restriction", ALL, ("Restrict paths", "New commits may not change these files."), vec![
            ("restricted_file_paths", "Paths", "One pattern per line, such as secrets/** or **/.env.", List(Entry::Text)),
            ("allow_deletions", "Allow deleting them", "", Flag),
        ]),
        rule("file_extension_restriction", ALL, ("Restrict file extensions", ""), vec![
            ("restricted_file_extensions", "Extensions", "One per line, such as *.exe.", List(Entry::Text)),
        ]),
        rule("max_file_path_length", ALL, ("Restrict the length of paths", ""), vec![
            ("max_file_path_length", "Longest path, in characters", "", Number(255, 1..=PATH_CHARS as u64)),
        ]),
    ])
}

#[rustfmt::skip]
fn text_rules() -> Section {
    let pattern = |name: &'static str, targets: &'static [Target], label: &'static str| rule(name, targets, (label, ""), vec![
        ("operator", "Requirement", "", Select(&[
            ("starts_with", "Starts with"), ("ends_with", "Ends with"), ("contains", "Contains"), ("regex", "Matches the regular expression"),
        ])),
        ("pattern", "Pattern", "", Pattern),
        ("negate", "Refuse what matches instead", "", Flag),
        ("name", "Description", "A refusal shows it, so say what is expected.", Text),
    ]);
    of_rules("Messages, addresses and names", vec![
        pattern("commit_message_pattern", ALL, "Restrict commit messages"),
        pattern("commit_author_email_pattern", ALL, "Restrict authors' addresses"),
        pattern("committer_email_pattern", ALL, "Restrict committers' addresses"),
        pattern("branch_name_pattern", &[Target::Branch, Target::Push], "Restrict branch names"),
        pattern("tag_name_pattern", &[Target::Tag, Target::Push], "Restrict tag names"),
    ])
}

#[cfg(test)]
mod tests {
    use runtime::Timestamp;
    use serde_json::json;

    use super::super::layout::Input;
    use super::super::names::Names;
    use super::{ALL, Entry, List, Pattern, rules};
    use crate::ruleset::Bypass;
    use crate::{RuleId, Ruleset, RulesetKind, RulesetSource};

    #[test]
    fn each_rule_is_valid_with_its_defaults_for_exactly_its_targets() {
        let (layout, mut names) = (rules(), Names::default());
        for form in layout.rules() {
            let blank = json!({ "target": form.targets[0], "enforcement": "active", "conditions": {}, "rules": [] });
            let mut fields = vec![(form.switch(), "true".to_owned())];
            for control in &form.parameters {
                let example = match control.kind {
                    Pattern | List(Entry::Text | Entry::Check) => "a",
                    List(Entry::Workflow) => "#1/.github/workflows/a.yml",
                    _ => continue,
                };
                fields.push((control.name.clone(), example.to_owned()));
            }
            let mut input = Input::of(fields);
            layout.complete(&mut input, &layout.show(&blank, &mut names));
            let mut document = layout.apply(&blank, &input, &mut names).unwrap();
            for target in ALL {
                document["target"] = json!(target);
                let ruleset = Ruleset::blank(
                    RuleId(1),
                    RulesetSource::Site,
                    RulesetKind::Ruleset,
                    Timestamp(0),
                );
                let error = ruleset.define(document.clone(), Bypass::default()).err();
                assert_eq!(
                    error.is_none(),
                    form.targets.contains(target),
                    "{document}: {error:?}"
                );
            }
        }
    }
}
