//! The pages of runner groups.

use std::collections::BTreeSet;

use ci_dispatch::runners::{GroupSettings, RunnerGroup};
use ci_engine::{Error, Result};
use ci_management::check_repository_count;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Button, EmptyState, Heading, Pager};
use frontend_ui::form::{CsrfForm, Errors, Field};
use frontend_ui::format::plural;
use frontend_ui::icons;
use maud::html;
use serde::Deserialize;

use super::{LongForm, PageContext, PageResult, Routes, lines};
use crate::context::Scope;

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/runner-groups", get(list))
        .route("/runner-groups/new", get(show).merge(post(save)))
        .route(
            "/runner-groups/{runner_group_id}",
            get(show).merge(post(save)),
        )
        .route("/runner-groups/{runner_group_id}/delete", post(delete))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct GroupForm {
    name: String,
    is_limited: bool,
    repositories: String,
}

async fn list(page: PageContext) -> PageResult {
    let pager = Pager::new(&page.visitor);
    let groups = page
        .runners
        .groups(page.runner_scope(), pager.slice())
        .await?;
    let add = Button::link("Add group", page.path("/runner-groups/new")).primary();
    let description =
        "A job selects a group with “runs-on.group”. Runners without a group are in “default”.";
    let content = html! {
        (Heading::section("Runner groups").description(description).action(add))
        @if groups.items.is_empty() {
            (EmptyState::new(icons::LuBoxes, "No runner groups", "Add one to reserve runners for some repositories."))
        } @else {
            div.card { ul.list { @for group in &groups.items {
                @let rest = format!("/runner-groups/{}", group.id);
                @let add = Button::link("Add runner", page.path(&format!("/runners/new?group={}", group.id)));
                li.entry {
                    div.grow {
                        a.name href=(page.path(&rest)) { (group.name) }
                        div.meta {
                            span { (plural(group.runner_count, "runner", "runners")) }
                            span { @match &group.repositories.0 {
                                Some(keys) => (plural(keys.len() as u64, "repository", "repositories")),
                                None => "All repositories",
                            } }
                        }
                    }
                    (add.small().aria_label(format!("Add runner to {}", group.name)))
                    @if group.runner_count == 0 {
                        (page.delete_button(&rest, &group.name, "Its registration token stops working."))
                    }
                }
            } } }
        }
        (pager.links(groups.total))
    };
    page.render("Runner groups", content, &Errors::new()).await
}

/// Returns the group that the path names, or `None` on the page that adds one.
async fn existing(page: &PageContext) -> Result<Option<RunnerGroup>> {
    match page.parameters.runner_group_id.is_empty() {
        true => Ok(None),
        false => page.group().await.map(Some),
    }
}

async fn show(page: PageContext) -> PageResult {
    let (old, mut input) = (existing(&page).await?, GroupForm::default());
    if let Some(RunnerGroup {
        name, repositories, ..
    }) = &old
    {
        let names = page
            .repository_names(repositories.as_deref().unwrap_or_default())
            .await?;
        let names = Vec::from_iter(names.into_iter().map(|(_, name)| name));
        input = GroupForm {
            name: name.clone(),
            is_limited: repositories.is_some(),
            repositories: names.join("\n"),
        };
    }
    render(&page, old.as_ref(), input, &Errors::new()).await
}

async fn store(page: &PageContext, old: Option<&RunnerGroup>, form: &GroupForm) -> Result<()> {
    let names = BTreeSet::from_iter(lines(&form.repositories));
    check_repository_count(names.len())?;
    if !form.is_limited && !names.is_empty() {
        return Err(Error::Invalid(
            "check “Only for some repositories”, or remove the list".to_owned(),
        ));
    }
    let owner = match &page.scope {
        Scope::Owner(it) => Some(&it.owner),
        _ => None,
    };
    let mut keys = BTreeSet::new();
    for line in names {
        let (owner_name, name) = line
            .split_once('/')
            .unwrap_or((owner.map_or("", |it| &it.name), line));
        let repository = page.forge().repositories.find(owner_name, name).await?;
        let repository = repository.filter(|it| owner.is_none_or(|owner| owner.id == it.owner.id));
        keys.insert(
            repository
                .ok_or_else(|| {
                    Error::Invalid(format!("there is no repository “{line:.200}” here"))
                })?
                .key,
        );
    }
    let repositories = form.is_limited.then(|| Vec::from_iter(keys));
    page.save_group(
        old,
        &GroupSettings {
            name: form.name.clone(),
            repositories,
        },
    )
    .await
    .map(drop)
}

async fn save(page: PageContext, CsrfForm(form): LongForm<GroupForm>) -> PageResult {
    let old = existing(&page).await?;
    match store(&page, old.as_ref(), &form).await {
        Ok(()) => page.done("/runner-groups", "The runner group was saved."),
        Err(error) => render(&page, old.as_ref(), form, &Errors::from_failure("", &error)).await,
    }
}

async fn delete(page: PageContext, _: CsrfForm) -> PageResult {
    page.delete_group().await?;
    page.done("/runner-groups", "The runner group was deleted.")
}

async fn render(
    page: &PageContext,
    old: Option<&RunnerGroup>,
    input: GroupForm,
    errors: &Errors,
) -> PageResult {
    let title = old.map_or("Add runner group", |_| "Change runner group");
    let repositories = Field::textarea("repositories", "Repositories")
        .value(input.repositories)
        .monospace();
    let form = page
        .form(
            &format!(
                "/runner-groups/{}",
                old.map_or("new".to_owned(), |old| old.id.to_string())
            ),
            errors,
        )
        .edit_if(old.is_some())
        .field(Field::text("name", "Name").value(input.name).required())
        .field(Field::checkbox(
            "is_limited",
            "Only for some repositories",
            input.is_limited,
        ))
        .field(repositories.hint("One per line, as owner/name."))
        .submit("Save group")
        .cancel(page.path("/runner-groups"));
    page.render(title, html! { (Heading::section(title)) (form) }, errors)
        .await
}
