//! The list of a holder's rulesets, and of those that it inherits.

use std::sync::Arc;

use axum::response::Response;
use domain::DbError;
use frontend_ui::components::{Button, EmptyState, Heading, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::Errors;
use frontend_ui::icons;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use super::control::{Control, Kind};
use super::layout::{Input, Layout};
use super::names::Names;
use super::{TITLE, table};
use crate::edit::Editor;
use crate::pages::{owner_name, render, url};
use crate::scope::Scope;
use crate::{Enforcement, Ruleset, RulesetSource, Target};

/// Returns the rulesets that a repository inherits, or those of the site that can apply in an organisation.
async fn inherited(editor: &Editor) -> Result<Vec<Arc<Ruleset>>, DbError> {
    let Scope::Organization(organization) = &editor.scope else {
        return Ok(editor.inherited().await?.sets);
    };
    let mut all = editor.store.held_by(RulesetSource::Site).await?.sets;
    all.retain(|it| it.conditions.matches_owner(&organization.owner));
    Ok(all)
}

/// Renders a ruleset's name, enforcement and refs. The name is a link if the viewer can edit it here.
fn title(scope: &Scope, ruleset: &Ruleset) -> Markup {
    let enforcement = match ruleset.enforcement {
        Enforcement::Active => badge(Tone::Success, "Active"),
        Enforcement::Evaluate => badge(Tone::Warning, "Evaluate"),
        Enforcement::Disabled => badge(Tone::Neutral, "Disabled"),
    };
    let noun = match ruleset.target {
        Target::Branch => "Branches: ",
        Target::Tag => "Tags: ",
        Target::Push => "Pushes: ",
    };
    html! {
        div.row {
            @if ruleset.source == scope.source() {
                a.name.wrap href=(url(scope, &format!("rulesets/{}", ruleset.id))) { (ruleset.name) }
            } @else {
                span.name.wrap { (ruleset.name) }
                span.faint { "of " (if ruleset.source == RulesetSource::Site { "the site" } else { owner_name(scope) }) }
            }
            (enforcement)
        }
        p.wrap { (noun) (ruleset.conditions.describe_refs(ruleset.target)) }
    }
}

/// Describes a field's value; `None` if it is empty or off.
fn describe(control: &Control, input: &Input) -> Option<String> {
    let values = control.normalize(input.get(&control.name)).join(", ");
    let value = match control.kind {
        _ if values.is_empty() => return None,
        Kind::Flag => return Some(control.label.to_owned()),
        Kind::Select(options) => options.iter().find(|it| it.0 == values).map(|it| it.1),
        _ => None,
    };
    Some(format!("{}: {}", control.label, value.unwrap_or(&values)))
}

/// Renders a ruleset with the parts that `layout` has.
fn row(scope: &Scope, ruleset: &Ruleset, layout: &Layout, names: &mut Names) -> Markup {
    let input = layout.show(&ruleset.document, names);
    let join = |controls: &[Control]| {
        Vec::from_iter(controls.iter().filter_map(|it| describe(it, &input))).join(" · ")
    };
    let selection = layout.0.iter().find(|it| it.title == table::REPOSITORIES);
    let selection = selection.map(|it| join(&it.controls));
    let rules = Vec::from_iter(
        layout
            .rules()
            .filter(|it| it.find(&ruleset.document).is_some()),
    );
    let insights = url(scope, &format!("rule-insights?ruleset={}", ruleset.id));
    html! {
        li.row {
            div.grow {
                (title(scope, ruleset))
                @if let Some(text) = selection { p.wrap { @if text.is_empty() { "All repositories" } @else { (text) } } }
                @if rules.is_empty() { p { "No rules" } }
                @else {
                    ul.ruleset-rules { @for rule in rules {
                        li.wrap { (rule.label) " " span.faint { (join(&rule.parameters)) } }
                    } }
                }
            }
            (Button::link("Insights", insights).small().aria_label(format!("Insights of {}", ruleset.name)))
        }
    }
}

/// `GET /{owner}/{repo}/settings/rulesets`, and the same for an organisation and the site
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
) -> Result<Response, PageError> {
    let (scope, own, inherited) = (&editor.scope, &editor.rules.sets, inherited(&editor).await?);
    // The selection and the bypass list of an inherited ruleset may name what the viewer cannot see.
    let rules = table::rules();
    let lists = |names: &mut Names| {
        html! {
            @if !own.is_empty() {
                div.card { ul.list { @for it in own { (row(scope, it, &table::layout(scope, &it.document), names)) } } }
            }
            @if !inherited.is_empty() {
                (Heading::section("Inherited rulesets").description("They apply in addition, and cannot be changed here."))
                div.card { ul.list { @for it in &inherited { (row(scope, it, &rules, names)) } } }
            }
        }
    };
    let lists = Names::default().resolve(&editor, lists).await?;
    let add = Button::link("New ruleset", url(scope, "rulesets/new")).primary();
    let content = html! {
        (Heading::page(TITLE).description("Every active ruleset that matches applies, in addition to branch and tag rules.").action(add))
        @if own.is_empty() && inherited.is_empty() {
            (EmptyState::new(icons::LuShieldCheck, "No rulesets", "Add one to require reviews and checks, or to restrict files, messages and names. You can try it before you enforce it."))
        }
        (lists)
    };
    render(&visitor, scope, (TITLE, content), &Errors::new()).await
}

/// Renders the rulesets that cover tags, or else branches, for the page of those rules; nothing if there are none.
pub(in crate::pages) async fn overview(editor: &Editor, target: Target) -> Result<Markup, DbError> {
    let (scope, inherited) = (&editor.scope, inherited(editor).await?);
    let all = editor.rules.sets.iter().chain(&inherited);
    let all = Vec::from_iter(all.filter(|it| [target, Target::Push].contains(&it.target)));
    let manage = Button::link("All rulesets", url(scope, "rulesets"));
    Ok(html! {
        @if !all.is_empty() {
            (Heading::section(TITLE).description("Each active one applies in addition to the rules.").action(manage))
            div.card { ul.list { @for it in all { li { (title(scope, it)) } } } }
        }
    })
}
