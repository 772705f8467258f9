//! The HTML of the form.

use frontend_ui::components::Alert;
use frontend_ui::form::{Choice, Errors, Field};
use maud::{Markup, Render, html};

use super::control::{Control, Kind, Options};
use super::entry::Entry;
use super::layout::{Input, Layout, RuleForm};
use super::names::Noun;
use crate::Target;
use crate::scope::Scope;

/// The most lines that a text area shows without scrolling.
const MOST_ROWS: u32 = 12;

/// The fields of the form with their content.
pub(super) struct Filled<'a> {
    pub(super) layout: &'a Layout,
    pub(super) scope: &'a Scope,
    pub(super) input: &'a Input,
    pub(super) errors: &'a Errors,
    /// The names of recently reported checks.
    pub(super) checks: Vec<String>,
    /// Lines that select by the organisation's custom properties.
    pub(super) properties: Vec<String>,
}

/// Returns the classes by which the style sheet hides a part for the other targets.
fn classes(targets: &[Target]) -> String {
    let all = [Target::Branch, Target::Tag, Target::Push];
    let own = all.iter().filter(|it| targets.contains(it));
    own.fold("fields ruleset-part".to_owned(), |all, it| {
        format!("{all} for-{}", it.as_str())
    })
}

/// Creates a select box that also offers a stored value which is not among its options.
fn select(control: &Control, options: Options, value: &str) -> Field {
    let mut choices = Vec::from_iter(options.iter().copied().map(Choice::from));
    if options.iter().all(|it| it.0 != value) {
        choices.push(Choice::new(value, value));
    }
    Field::select(&control.name, control.label, choices)
}

impl Filled<'_> {
    /// Lists the errors with their fields' labels, since a field may be far down the page.
    fn summary(&self) -> Markup {
        let mut labels =
            Vec::from_iter(self.layout.controls().map(|it| (it.name.clone(), it.label)));
        for rule in self.layout.rules() {
            labels.push((rule.switch(), rule.label));
            labels.extend(
                rule.parameters
                    .iter()
                    .map(|it| (it.name.clone(), rule.label)),
            );
        }
        html! {
            @if let Some(message) = self.errors.get("") { (Alert::error(message)) }
            @for (name, label) in &labels {
                @if let Some(message) = self.errors.get(name) { (Alert::error(format!("{label}: {message}"))) }
            }
        }
    }

    fn rule(&self, rule: &RuleForm) -> Markup {
        let name = rule.switch();
        let switch = Field::checkbox(&name, rule.label, self.input.has(&name, "true"));
        html! {
            div class=(classes(rule.targets)) {
                (self.annotate(switch, rule.hint))
                @if !rule.parameters.is_empty() {
                    div.rule-details { @for control in &rule.parameters { (self.control(control)) } }
                }
            }
        }
    }

    fn annotate(&self, field: Field, hint: &str) -> Field {
        let field = field.errors(self.errors);
        if hint.is_empty() {
            field
        } else {
            field.hint(hint)
        }
    }

    fn control(&self, control: &Control) -> Markup {
        let (name, label) = (control.name.as_str(), control.label);
        let values = self.input.get(name);
        let first = values.first().map_or("", String::as_str);
        let rows =
            u32::try_from(first.lines().count() + 1).map_or(MOST_ROWS, |it| it.clamp(2, MOST_ROWS));
        let area = Field::textarea(name, label).monospace().rows(rows);
        let field = match control.kind {
            Kind::Fixed(_) => return html! {},
            Kind::Text => Field::text(name, label),
            Kind::Pattern => area,
            Kind::Number(..) => Field::input("number", name, label),
            Kind::Flag => Field::checkbox(name, label, self.input.has(name, "true")),
            Kind::Select(options) | Kind::Role(_, _, options) => select(control, options, first),
            Kind::Cards(cards) => {
                let choices = cards
                    .iter()
                    .map(|it| Choice::new(it.0, it.1).description(it.2));
                Field::radios(name, label, choices)
            }
            Kind::Set(options) => Field::checkboxes(name, label, options.iter().copied()),
            Kind::List(entry) => self.with_completion(area, control, entry),
        };
        self.annotate(field.values(values), control.hint).render()
    }

    fn with_completion(&self, area: Field, control: &Control, entry: Entry) -> Field {
        match (entry, self.scope.owner()) {
            (Entry::Check, _) => area.suggestions(&self.checks),
            (Entry::Property, _) => area.suggestions(&self.properties),
            (Entry::Actor(Noun::Team, _), Some(owner)) => area.pick_teams(&owner.name),
            (_, Some(owner)) if control.path.contains(&"repository_name") => {
                area.pick_repositories(&owner.name)
            }
            _ if control.path.contains(&"organization_name") => area.pick_owners(),
            _ => area,
        }
    }
}

impl Render for Filled<'_> {
    fn render(&self) -> Markup {
        html! {
            (self.summary())
            @for section in &self.layout.0 {
                @let of_rules = section.rules.iter().flat_map(|it| it.targets);
                @let targets = Vec::from_iter(section.targets.iter().chain(of_rules).copied());
                div class=(classes(&targets)) {
                    @if !section.title.is_empty() { h2.rule-section { (section.title) } }
                    @if !section.hint.is_empty() { p.faint { (section.hint) } }
                    @for control in &section.controls { (self.control(control)) }
                    @for rule in &section.rules { (self.rule(rule)) }
                }
            }
        }
    }
}
