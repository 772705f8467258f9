//! The reviewers in the side bar.

use std::collections::HashMap;

use domain::accounts::Owner;
use domain::organizations::{Team, TeamFilter};
use domain::permissions::{Rights, may_see_account};
use domain::{AccountId, TeamId, User};
use frontend_core::request::encode_path;
use frontend_ui::components::{Alert, Avatar, Button, Tone, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, Field};
use frontend_ui::{Icon, icons};
use maud::{Markup, Render, html};
use platform_db::{SqlBuilder, sql};
use review_pulls::Pulls;
use review_reviews::{Permissions, ReviewSummary, StandingVerdict};
use tracker_core::{Reviewer, Verdict};
use tracker_ui::{Context, picker, side_section, user_link};

use crate::frame::{Frame, PullPage};
use crate::limits::{OFFERED_REVIEWERS, SHOWN_OWNER_ERRORS, SUGGESTED_REVIEWERS};

/// Renders those who reviewed or were asked to, and the errors of CODEOWNERS.
pub(crate) async fn section(
    page: &PullPage,
    frame: &Frame,
    summary: &ReviewSummary,
) -> Result<Markup, PageError> {
    let permissions = frame.conversation.permissions;
    let may_edit = (permissions.edit || permissions.triage) && page.pull.is_open();
    let (requested, errors) = tokio::join!(
        page.pulls().requested(&page.pull),
        Box::pin(owner_errors(page))
    );
    let requested = requested?;
    let mut users: Vec<AccountId> = summary.verdicts.iter().map(|it| it.reviewer).collect();
    users.extend(&summary.commenters);
    let mut teams = Vec::new();
    for reviewer in &requested {
        match *reviewer {
            Reviewer::User(id) if users.contains(&id) => {}
            Reviewer::User(id) => users.push(id),
            Reviewer::Team(id) => teams.push(id),
        }
    }
    let mut suggested = match page.analyzer.as_ref().filter(|_| may_edit) {
        Some(analyzer) => analyzer.stored_reviewers(&page.pull).await?,
        None => Vec::new(),
    };
    suggested.retain(|id| !users.contains(id));
    let accounts = [&users[..], &suggested].concat();
    let tracker = &frame.conversation.context.tracker;
    let accounts = tracker.accounts(accounts).await?;
    let suggested = suggested.iter().map(|id| accounts.get(*id));
    let suggested = suggested.filter(|it| it.is_active && may_see_account(page.viewer(), it));
    let team_names = team_names(page, &teams).await?;
    let editor = match may_edit {
        true => Some(request_form(page, &requested).await?),
        false => None,
    };
    let content = html! {
        @if users.is_empty() && teams.is_empty() { span.faint { "No reviews yet" } }
        ul.pull-reviewers {
            @for id in &users {
                @let verdict = summary.verdicts.iter().find(|it| it.reviewer == *id);
                (user_row(page, &accounts.get(*id), verdict, requested.contains(&Reviewer::User(*id)), may_edit))
            }
            @for name in teams.iter().map(|id| team_names.get(id)) {
                li {
                    (icon(icons::LuUsers))
                    strong.grow { (name.map_or("A team", String::as_str)) }
                    @if let Some(name) = name.filter(|_| may_edit) { (remove_button(page, "team", name)) }
                    (mark(Tone::Warning, icons::LuCircleDot, "Review requested"))
                }
            }
            @for user in suggested.take(SUGGESTED_REVIEWERS) {
                li { (Avatar::from(&user)) span.grow { (user_link(&user)) " " span.faint { "(suggested)" } } (request_button(page, &user.name)) }
            }
        }
        (errors?)
    };
    Ok(side_section("Reviewers", editor, content))
}

fn mark(tone: Tone, symbol: Icon, label: &str) -> Markup {
    html! { span class={ "status-mark " (tone.class()) } role="img" aria-label=(label) title=(label) { (icon(symbol)) } }
}

fn small(button: Button, symbol: Icon) -> Button {
    button.icon_only(symbol).quiet().small()
}

pub(crate) fn request_button(page: &PullPage, name: &str) -> Markup {
    let button = Button::submit("Request").aria_label(format!("Request a review from {name}"));
    page.form("request")
        .hidden("user", name)
        .inline(button.small())
}

fn remove_button(page: &PullPage, field: &str, name: &str) -> Markup {
    let button = Button::submit(format!("Remove the request for {name}"));
    page.form("remove_request")
        .hidden(field, name)
        .inline(small(button, icons::LuX))
}

fn user_row(
    page: &PullPage,
    user: &Owner,
    verdict: Option<&StandingVerdict>,
    is_requested: bool,
    may_edit: bool,
) -> Markup {
    let (name, pull) = (&user.name, &page.pull);
    let is_own = pull.is_open() && page.viewer().account() == Some(user.id);
    let may_dismiss =
        pull.is_open() && Permissions::of(page.viewer(), page.repo(), pull).may_set_dismissed(true);
    let again = small(
        Button::submit(format!("Request another review from {name}")),
        icons::LuRefreshCw,
    );
    html! {
        li {
            (Avatar::from(user))
            span.grow { (user_link(user)) @if verdict.is_some_and(|it| it.is_stale) { " " span.faint { "(earlier changes)" } } }
            @if let Some(verdict) = verdict.filter(|_| may_dismiss) {
                (Confirm::new(page.visitor(), page.url("/actions"), "Dismiss review")
                    .message(format!("The review by {name} will no longer count."))
                    .hidden("action", "dismiss")
                    .hidden("review", verdict.review)
                    .field(Field::text("message", "Reason").required())
                    .trigger(small(Button::plain(format!("Dismiss the review by {name}")), icons::LuCircleSlash)))
            }
            @if is_requested && (may_edit || is_own) { (remove_button(page, "user", name)) }
            @else if may_edit && user.is_active { (page.form("request").hidden("user", name).inline(again)) }
            @match verdict.map(|it| it.verdict) {
                Some(Verdict::Approved) => (mark(Tone::Success, icons::LuCheck, "Approved")),
                Some(_) => (mark(Tone::Danger, icons::LuFileDiff, "Requested changes")),
                None => @if !is_requested { (mark(Tone::Neutral, icons::LuMessageSquare, "Commented")) },
            }
            @if is_requested { (mark(Tone::Warning, icons::LuCircleDot, "Review requested")) }
        }
    }
}

/// Returns whether the visitor may know the teams of the repository's owner.
fn sees_teams(context: &Context) -> bool {
    let (repo, user) = (&context.repo, context.visitor.user());
    repo.owner.is_organization
        && user.is_some_and(|user| repo.rights_of(user).contains(Rights::MEMBER))
}

async fn team_names(
    page: &PullPage,
    teams: &[TeamId],
) -> Result<HashMap<TeamId, String>, PageError> {
    if teams.is_empty() || !sees_teams(&page.context) {
        return Ok(HashMap::new());
    }
    let select = sql!(
        "SELECT id, name FROM teams WHERE organization_id = $1",
        page.repo().owner.id
    );
    let select = SqlBuilder::new(select).push_in("AND id", teams).build();
    let rows = page
        .context
        .tracker
        .db
        .fetch_all::<(TeamId, String)>(select)
        .await?;
    Ok(rows.into_iter().collect())
}

async fn offered_users(
    context: &Context,
    pulls: &Pulls,
    author: Option<AccountId>,
) -> Result<Vec<User>, PageError> {
    let viewer = context.viewer();
    let mut users = pulls
        .reviewer_candidates(viewer, &context.repo, OFFERED_REVIEWERS)
        .await?
        .items;
    users.retain(|user| Some(user.id) != author && may_see_account(viewer, &Owner::from(user)));
    Ok(users)
}

async fn offered_teams(context: &Context) -> Result<Vec<Team>, PageError> {
    if !sees_teams(context) {
        return Ok(Vec::new());
    }
    let filter = TeamFilter {
        viewer: Some(context.viewer()),
        organization: Some(context.repo.owner.id),
        repository: Some(context.repo.key),
        ..TeamFilter::default()
    };
    let organizations = &context.visitor.state().forge.organizations;
    Ok(organizations.teams(&filter, OFFERED_REVIEWERS).await?.items)
}

/// Renders the pickers of the form for a new pull request, with these names selected.
pub(crate) async fn fields(
    context: &Context,
    pulls: &Pulls,
    user_names: &[String],
    team_names: &[String],
) -> Result<Markup, PageError> {
    let users = offered_users(context, pulls, context.viewer().account()).await?;
    let teams = offered_teams(context).await?;
    let users = users.iter().map(|user| {
        let label = html! { (Avatar::from(user)) (user.name) };
        (user.name.clone(), user_names.contains(&user.name), label)
    });
    let options = teams.iter().map(|team| &team.settings.name).map(|name| {
        let label = html! { (icon(icons::LuUsers)) (name) };
        (name.clone(), team_names.contains(name), label)
    });
    let pickers = html! {
        (picker("Reviewers", "checkbox", "reviewer", users))
        @if !teams.is_empty() { (picker("Teams", "checkbox", "team_reviewer", options)) }
    };
    Ok(side_section("Reviewers", None, pickers))
}

async fn request_form(page: &PullPage, requested: &[Reviewer]) -> Result<Markup, PageError> {
    let author = Some(page.pull.issue.author_id);
    let users = offered_users(&page.context, page.pulls(), author).await?;
    let users = Vec::from_iter(users.iter().map(|user| {
        (
            user.name.clone(),
            requested.contains(&Reviewer::User(user.id)),
            html! { (Avatar::from(user)) (user.name) },
        )
    }));
    let mut form = page.form("request").id("pull-reviewers-form");
    for (name, ..) in users.iter().filter(|option| option.1) {
        form = form.hidden("old_user", name);
    }
    let users = picker("Users", "checkbox", "user", users);
    let teams = offered_teams(&page.context).await?;
    let mut options = Vec::new();
    for team in &teams {
        let (name, is_requested) = (
            &team.settings.name,
            requested.contains(&Reviewer::Team(team.id)),
        );
        if is_requested {
            form = form.hidden("old_team", name);
        }
        options.push((
            name.clone(),
            is_requested,
            html! { (icon(icons::LuUsers)) (name) },
        ));
    }
    let form = form.markup(
        html! { (users) @if !teams.is_empty() { (picker("Teams", "checkbox", "team", options)) } },
    );
    let other = Field::text("name", "Another user")
        .pick_users()
        .autocomplete("off");
    Ok(form.field(other).submit("Request review").render())
}

/// Renders the errors of the CODEOWNERS file that applies, and of the head's if they differ.
async fn owner_errors(page: &PullPage) -> Result<Markup, PageError> {
    let (repo, analysis) = (page.repo(), &page.pull.analysis);
    if !page.pull.is_open() {
        return Ok(html! {});
    }
    let read = |commit| Box::pin(page.pulls().codeowners_errors(repo, commit));
    let (base, head) = tokio::try_join!(read(analysis.base), read(analysis.head))?;
    let head = head.filter(|head| Some(head) != base.as_ref());
    let files = [
        (base, analysis.base, "the base branch"),
        (head, analysis.head, "this pull request"),
    ];
    Ok(html! {
        @for (file, commit, place) in files {
            @if let Some((path, errors)) = file.filter(|(_, errors)| !errors.is_empty()) {
                (Alert::warning(html! {
                    strong { (path) " in " (place) " has errors" }
                    @for error in errors.iter().take(SHOWN_OWNER_ERRORS) {
                        p {
                            a href={ "/" (repo.full_name()) "/src/commit/" (commit) "/" (encode_path(&path)) "#L" (error.line) } { "Line " (error.line) }
                            ": " (error.kind) ". " (error.suggestion)
                        }
                    }
                    @if errors.len() > SHOWN_OWNER_ERRORS { p { "And " (errors.len() - SHOWN_OWNER_ERRORS) " more." } }
                }))
            }
        }
    })
}
