//! The page of a repository's general settings.

use axum::response::{IntoResponse, Response};
use domain::{Action, Repository, Unit};
use frontend_ui::components::{Avatar, Button, DangerZone, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Confirm, Errors, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;
use maud::{Markup, html};

use crate::manage::exposed_forks::ExposedForks;
use crate::manage::fields::{description_field, name_field, visibility_field};
use crate::manage::settings::{FEATURES, SettingsForm};

/// The most branches that the field for the default branch suggests.
const SUGGESTED_BRANCHES: usize = 500;

/// The form that shows an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Section {
    General,
    DefaultBranch,
    Name,
    /// A form without text to keep. Its error appears at the top.
    Other,
}

/// A submission that was refused.
pub(super) struct Rejected<'a> {
    pub(super) section: Section,
    pub(super) form: &'a SettingsForm,
    pub(super) errors: Errors,
}

pub(super) async fn page(
    visitor: &Visitor,
    repo: &Repository,
    rejected: Option<Rejected<'_>>,
) -> Result<Response, PageError> {
    let (state, base) = (visitor.state(), format!("/{}/settings", repo.full_name()));
    let (blank, no_errors) = (SettingsForm::default(), Errors::new());
    let of = |section| {
        let rejected = rejected.as_ref().filter(|it| {
            it.section == section || (it.section, section) == (Section::Other, Section::General)
        });
        rejected.map_or((&blank, &no_errors), |it| (it.form, &it.errors))
    };
    let topics = state.forge.repositories.topics(repo.key).await?.join(" ");
    let general = general_form(
        Form::post(visitor, &base).edit(),
        repo,
        &topics,
        of(Section::General),
    );

    let (view, (input, errors)) = (
        View::open(&state.git, repo).await?,
        of(Section::DefaultBranch),
    );
    let head = view.refs().head_target().and_then(|name| name.as_branch());
    let branches = view
        .refs()
        .beginning_with("refs/heads/")
        .iter()
        .take(SUGGESTED_BRANCHES);
    let branch = Field::text("default_branch", "Branch")
        .value(input.default_branch.as_deref().or(head).unwrap_or_default())
        .suggestions(branches.filter_map(|branch| branch.name.as_branch()));
    let branch = Form::post(visitor, format!("{base}/default-branch"))
        .edit_on(&base)
        .errors(errors)
        .field(branch.required())
        .button(Button::submit("Change default branch"));

    let (input, errors) = of(Section::Name);
    let rename = Form::post(visitor, format!("{base}/rename"))
        .edit_on(&base)
        .errors(errors)
        .field(name_field(input.name.as_deref().unwrap_or(&repo.name)))
        .button(Button::submit("Rename"));

    let forks = ExposedForks::load(visitor, repo).await?;
    let content = html! {
        (Heading::page("General")) (forks.warning(repo)) (general)
        @if repo.allows(&visitor.viewer, Action::Administer, Unit::Code) {
            (Heading::section("Features").description("Turning a feature off hides it and keeps its content.")) (features_form(visitor, repo, &base))
            (Heading::section("Default branch").description("The branch that clones check out and pages show.")) (branch)
            (Heading::section("Name").description("The old name keeps working until another repository takes it.")) (rename)
            (Heading::section("Picture")) (avatar_forms(visitor, repo, &base))
            (danger_zone(visitor, repo, &base, &forks))
        }
    };
    let title = &format!("Settings · {}", repo.full_name());
    let page = Page { title, content }
        .in_repository_settings(visitor, repo)
        .await?;
    Ok((
        rejected
            .as_ref()
            .map_or(&no_errors, |it| &it.errors)
            .status(),
        page,
    )
        .into_response())
}

fn general_form(
    form: Form,
    repo: &Repository,
    topics: &str,
    (input, errors): (&SettingsForm, &Errors),
) -> Form {
    let is_template = input
        .description
        .as_ref()
        .map_or(repo.is_template, |_| input.template);
    let website = Field::input("url", "website", "Website").placeholder("https://");
    let topics = Field::text("topics", "Topics").value(input.topics.as_deref().unwrap_or(topics));
    form.errors(errors)
        .field(description_field(
            input.description.as_deref().unwrap_or(&repo.description),
        ))
        .field(website.value(input.website.as_deref().unwrap_or(&repo.website)))
        .field(topics.hint("Words that help others find the repository, separated by spaces."))
        .field(
            Field::checkbox("template", "Template repository", is_template)
                .hint("Lets readers start new repositories with its files."),
        )
        .submit("Save")
}

fn features_form(visitor: &Visitor, repo: &Repository, base: &str) -> Form {
    let choices =
        FEATURES.map(|(unit, label, text)| Choice::new(unit.as_str(), label).description(text));
    let enabled = FEATURES
        .into_iter()
        .filter(|(unit, ..)| repo.has_unit(*unit));
    let units = Field::checkboxes("units", "Enabled features", choices)
        .values(enabled.map(|(unit, ..)| unit.as_str()));
    Form::post(visitor, format!("{base}/features"))
        .edit_on(base)
        .field(units)
        .button(Button::submit("Save features"))
}

fn avatar_forms(visitor: &Visitor, repo: &Repository, base: &str) -> Markup {
    let file =
        Field::file("avatar", "Image file").accept("image/png,image/jpeg,image/gif,image/webp");
    html! {
        @if repo.avatar.is_some() {
            div.tools {
                (Avatar::from(repo).large())
                (Form::post(visitor, format!("{base}/avatar/delete")).inline(Button::submit("Remove picture").small()))
            }
        }
        (Form::post(visitor, format!("{base}/avatar")).field(file.required()).button(Button::submit("Upload picture")))
    }
}

fn danger_zone(
    visitor: &Visitor,
    repo: &Repository,
    base: &str,
    forks: &ExposedForks,
) -> DangerZone {
    let (name, visibility) = (repo.full_name(), repo.visibility.as_str());
    let change = Confirm::new(visitor, format!("{base}/visibility"), "Change visibility")
        .message(html! { "This applies to the code with its whole history, the releases and the wiki. Existing forks stay as they are. " (forks.sentence()) })
        .edit_on(base)
        .field(visibility_field(visibility));
    let zone = DangerZone::new().row(
        "Visibility",
        format!("This repository is {visibility}."),
        change,
    );
    let archive = |label| Confirm::new(visitor, format!("{base}/archive"), label);
    let zone = match repo.archived {
        Some(_) => zone.row(
            "Unarchive",
            "Allow changes again.",
            archive("Unarchive").message(format!("{name} will accept changes again.")),
        ),
        None => zone.row(
            "Archive",
            "Make the code, the releases and the wiki read-only.",
            archive("Archive")
                .message(format!(
                    "{name} will refuse all changes until it is unarchived."
                ))
                .hidden("archived", true),
        ),
    };
    if !repo.allows(&visitor.viewer, Action::Own, Unit::Code) {
        return zone;
    }
    let consequence = match visitor.state().config.undelete_window().as_secs() / 3600 {
        0 => "This cannot be undone.".to_owned(),
        hours @ ..48 => format!("It can be restored for {}.", plural(hours, "hour", "hours")),
        hours => format!("It can be restored for {} days.", hours / 24),
    };
    let delete = Confirm::new(visitor, format!("{base}/delete"), "Delete repository")
        .title(format!("Delete {name}?"))
        .message(format!(
            "Its code, releases and wiki are deleted. {consequence}"
        ))
        .type_name(&name);
    zone.row("Delete", consequence, delete)
}
