use maud::{Markup, Render, html};

use crate::components::icon;
use crate::form::Errors;
use crate::format::starts_with_name;
use crate::{Icon, icons};

/// A control with its label, hint and error. It also renders on its own, outside a
/// [`Form`](super::Form).
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Field {
    pub(super) name: String,
    label: String,
    kind: Kind,
    values: Vec<String>,
    hint: Option<Markup>,
    error: Option<String>,
    placeholder: Option<String>,
    autocomplete: Option<&'static str>,
    input_mode: Option<&'static str>,
    accept: Option<&'static str>,
    max_length: Option<usize>,
    rows: Option<u32>,
    suggestions: Vec<String>,
    /// The path of the issues that a Markdown editor completes.
    editor: Option<String>,
    /// The query that finds the names that a picker offers.
    picker: Option<String>,
    is_required: bool,
    is_disabled: bool,
    has_focus: bool,
    is_monospace: bool,
    is_multiple: bool,
    is_secret: bool,
}

#[derive(Clone, Debug, Default)]
enum Kind {
    #[default]
    Text,
    Input(&'static str),
    Textarea,
    Checkbox(bool),
    Select(Vec<Choice>),
    /// Cards with inputs of this type.
    Cards(&'static str, Vec<Choice>),
}

/// One option of a select box or a group of cards. `(value, label)` converts into it.
#[derive(Clone, Debug)]
#[must_use]
pub struct Choice {
    value: String,
    label: String,
    description: Option<String>,
    icon: Option<Icon>,
}

impl Choice {
    /// Creates an option.
    pub fn new(value: impl Into<String>, label: impl Into<String>) -> Self {
        Self {
            value: value.into(),
            label: label.into(),
            description: None,
            icon: None,
        }
    }

    /// Adds a line of text to the option's card.
    pub fn description(mut self, text: impl Into<String>) -> Self {
        self.description = Some(text.into());
        self
    }

    /// Adds an icon to the option's card.
    pub fn icon(mut self, icon: Icon) -> Self {
        self.icon = Some(icon);
        self
    }
}

impl<V: Into<String>, L: Into<String>> From<(V, L)> for Choice {
    fn from((value, label): (V, L)) -> Self {
        Self::new(value, label)
    }
}

fn collect(choices: impl IntoIterator<Item: Into<Choice>>) -> Vec<Choice> {
    choices.into_iter().map(Into::into).collect()
}

impl Field {
    fn new(kind: Kind, name: &str, label: &str) -> Self {
        Self {
            name: name.to_owned(),
            label: label.to_owned(),
            kind,
            ..Self::default()
        }
    }

    /// Creates a line of text.
    pub fn text(name: &str, label: &str) -> Self {
        Self::new(Kind::Text, name, label)
    }

    /// Creates an input of another HTML type, such as `url`, `number` or `date`.
    pub fn input(input_type: &'static str, name: &str, label: &str) -> Self {
        Self::new(Kind::Input(input_type), name, label)
    }

    /// Creates a password field. Its value is never sent back.
    pub fn password(name: &str, label: &str) -> Self {
        Self::input("password", name, label)
    }

    /// Creates a field for an e-mail address.
    pub fn email(name: &str, label: &str) -> Self {
        Self::input("email", name, label)
    }

    /// Creates a file chooser.
    pub fn file(name: &str, label: &str) -> Self {
        Self::input("file", name, label)
    }

    /// Creates a field for several lines.
    pub fn textarea(name: &str, label: &str) -> Self {
        Self::new(Kind::Textarea, name, label)
    }

    /// Creates a checkbox that sends `true`.
    pub fn checkbox(name: &str, label: &str, is_checked: bool) -> Self {
        Self::new(Kind::Checkbox(is_checked), name, label)
    }

    /// Creates a select box. [`value`](Self::value) selects an option.
    pub fn select(name: &str, label: &str, choices: impl IntoIterator<Item: Into<Choice>>) -> Self {
        Self::new(Kind::Select(collect(choices)), name, label)
    }

    /// Creates radio cards. [`value`](Self::value) selects one.
    pub fn radios(name: &str, label: &str, choices: impl IntoIterator<Item: Into<Choice>>) -> Self {
        Self::new(Kind::Cards("radio", collect(choices)), name, label)
    }

    /// Creates checkbox cards that share a name. [`values`](Self::values) checks some.
    pub fn checkboxes(
        name: &str,
        label: &str,
        choices: impl IntoIterator<Item: Into<Choice>>,
    ) -> Self {
        Self::new(Kind::Cards("checkbox", collect(choices)), name, label)
    }

    /// Sets the content, or the selected option.
    pub fn value(self, value: impl Into<String>) -> Self {
        self.values([value])
    }

    /// Sets the selected options.
    pub fn values(mut self, values: impl IntoIterator<Item: Into<String>>) -> Self {
        self.values = values.into_iter().map(Into::into).collect();
        self
    }

    /// Adds an explanation below the control.
    pub fn hint(mut self, hint: impl Render) -> Self {
        self.hint = Some(hint.render());
        self
    }

    /// Shows the field's error. Only needed outside a [`Form`](super::Form).
    pub fn errors(mut self, errors: &Errors) -> Self {
        self.error = errors.get(&self.name).map(str::to_owned);
        self
    }

    /// Sets the example shown while the field is empty.
    pub fn placeholder(mut self, text: impl Into<String>) -> Self {
        self.placeholder = Some(text.into());
        self
    }

    /// Sets the `autocomplete` attribute, such as `username` or `new-password`.
    pub fn autocomplete(mut self, token: &'static str) -> Self {
        self.autocomplete = Some(token);
        self
    }

    /// Sets the `inputmode` attribute, such as `numeric`.
    pub fn input_mode(mut self, mode: &'static str) -> Self {
        self.input_mode = Some(mode);
        self
    }

    /// Sets the media types that a file chooser offers.
    pub fn accept(mut self, types: &'static str) -> Self {
        self.accept = Some(types);
        self
    }

    /// Limits the length in the browser.
    pub fn max_length(mut self, length: usize) -> Self {
        self.max_length = Some(length);
        self
    }

    /// Sets the height of a text area.
    pub fn rows(mut self, rows: u32) -> Self {
        self.rows = Some(rows);
        self
    }

    /// Offers completions for a line of text, or for each line of a text area.
    pub fn suggestions(mut self, values: impl IntoIterator<Item: Into<String>>) -> Self {
        self.suggestions = values.into_iter().map(Into::into).collect();
        self
    }

    /// Makes a text area the Markdown editor, without uploads.
    pub fn markdown(mut self, repository: &domain::Repository) -> Self {
        self.editor = Some(format!("/{}/issues", repository.full_name()));
        self
    }

    /// Completes the names of users.
    pub fn pick_users(mut self) -> Self {
        self.picker = Some("kind=users".to_owned());
        self
    }

    /// Completes the names of users and organisations.
    pub fn pick_owners(mut self) -> Self {
        self.picker = Some("kind=owners".to_owned());
        self
    }

    /// Completes the names of an organisation's teams.
    pub fn pick_teams(mut self, organization: &str) -> Self {
        self.picker = Some(format!("kind=teams&owner={organization}"));
        self
    }

    /// Completes the names of an owner's repositories.
    pub fn pick_repositories(mut self, owner: &str) -> Self {
        self.picker = Some(format!("kind=repositories&owner={owner}"));
        self
    }

    /// Makes the browser insist on a value.
    pub fn required(mut self) -> Self {
        self.is_required = true;
        self
    }

    /// Disables the control if the condition holds. Browsers do not send its value then.
    pub fn disabled(mut self, is_disabled: bool) -> Self {
        self.is_disabled = is_disabled;
        self
    }

    /// Focuses the control when the page opens.
    pub fn autofocus(mut self) -> Self {
        self.has_focus = true;
        self
    }

    /// Uses the code font, without spell checking.
    pub fn monospace(mut self) -> Self {
        self.is_monospace = true;
        self
    }

    /// Marks a text area whose value is never sent back, like a password.
    pub fn secret(mut self) -> Self {
        self.is_secret = true;
        self
    }

    /// Lets a file chooser take several files.
    pub fn multiple(mut self) -> Self {
        self.is_multiple = true;
        self
    }

    pub(super) fn is_file(&self) -> bool {
        matches!(self.kind, Kind::Input("file"))
    }

    /// Renders the field as a part of the form with this number.
    pub(super) fn render_in(&self, form: u32, error: Option<&str>) -> Markup {
        let id = format!("{}-{form}", self.name);
        let error = error
            .or(self.error.as_deref())
            .map(|it| self.with_label(it));
        let error = error.as_deref();
        let has_notes = error.is_some() || self.hint.is_some();
        let wiring = Wiring {
            notes: has_notes.then(|| format!("{id}-notes")),
            invalid: error.map(|_| "true"),
            id,
        };
        let notes = html! {
            @if let Some(notes) = &wiring.notes {
                div.notes id=(notes) {
                    @if let Some(error) = error {
                        p.field-error role="alert" { (icon(icons::LuCircleAlert)) span.sentence.verbatim[starts_with_name(error)] { (error) } }
                    }
                    @if let Some(hint) = &self.hint { p { (hint) } }
                }
            }
        };
        match &self.kind {
            Kind::Checkbox(is_checked) => html! {
                div.field.check {
                    input id=(wiring.id) type="checkbox" name=(self.name) value="true" checked[*is_checked]
                        required[self.is_required] disabled[self.is_disabled]
                        aria-invalid=[wiring.invalid] aria-describedby=[&wiring.notes];
                    label for=(wiring.id) { (self.label) }
                    (notes)
                }
            },
            Kind::Cards(input_type, choices) => html! {
                fieldset.field disabled[self.is_disabled] aria-describedby=[&wiring.notes] {
                    legend { (self.label) }
                    div.choices { @for choice in choices { (self.card(input_type, choice)) } }
                    (notes)
                }
            },
            _ => {
                let area = self.control(&wiring);
                let control = match &self.editor {
                    Some(base) => super::EditorFrame {
                        base,
                        is_tall: true,

                        area,
                    }
                    .render(),
                    None => area,
                };
                html! { div.field { label for=(wiring.id) { (self.label) } (control) (notes) } }
            }
        }
    }

    /// Puts the label where a message that the API shares has the field's identifier.
    fn with_label(&self, message: &str) -> String {
        match self.name.contains('_') {
            true => message.replacen(&self.name, &format!("“{}”", self.label), 1),
            false => message.to_owned(),
        }
    }

    fn card(&self, input_type: &str, choice: &Choice) -> Markup {
        html! {
            label.choice {
                input type=(input_type) name=(self.name) value=(choice.value)
                    checked[self.values.contains(&choice.value)];
                @if let Some(symbol) = choice.icon { (icon(symbol)) }
                span {
                    strong { (choice.label) }
                    @if let Some(description) = &choice.description { small { (description) } }
                }
            }
        }
    }

    fn control(&self, wiring: &Wiring) -> Markup {
        let value = self.values.first().map(String::as_str);
        let input_type = match &self.kind {
            Kind::Select(choices) => {
                return html! {
                    select id=(wiring.id) name=(self.name) required[self.is_required] disabled[self.is_disabled]
                        aria-invalid=[wiring.invalid] aria-describedby=[&wiring.notes] {
                        @for choice in choices {
                            option value=(choice.value) selected[self.values.contains(&choice.value)] { (choice.label) }
                        }
                    }
                };
            }
            Kind::Textarea => {
                let text = value.filter(|_| !self.is_secret).unwrap_or_default();
                return html! {
                    textarea.mono[self.is_monospace] id=(wiring.id) name=(self.name) rows=(self.rows.unwrap_or(4))
                        placeholder=[&self.placeholder] maxlength=[self.max_length] data-secret[self.is_secret]
                        data-picker=[&self.picker] data-options=[(!self.suggestions.is_empty()).then(|| self.suggestions.join("\n"))]
                        spellcheck=[self.is_monospace.then_some("false")] required[self.is_required]
                        disabled[self.is_disabled] autofocus[self.has_focus]
                        aria-invalid=[wiring.invalid] aria-describedby=[&wiring.notes] {
                        // Browsers drop a line break that follows the start tag.
                        @if text.starts_with(['\r', '\n']) { "\n" }
                        (text)
                    }
                };
            }
            Kind::Input(input_type) => input_type,
            _ => "text",
        };
        let list = (!self.suggestions.is_empty()).then(|| format!("{}-list", wiring.id));
        html! {
            input.mono[self.is_monospace] id=(wiring.id) type=(input_type) name=(self.name)
                value=[value.filter(|_| input_type != "password")] placeholder=[&self.placeholder]
                autocomplete=[self.autocomplete] inputmode=[self.input_mode] accept=[self.accept]
                maxlength=[self.max_length] list=[&list] data-picker=[&self.picker] autocapitalize="none" spellcheck="false"
                required[self.is_required] disabled[self.is_disabled] autofocus[self.has_focus]
                multiple[self.is_multiple] aria-invalid=[wiring.invalid] aria-describedby=[&wiring.notes];
            @if let Some(list) = &list {
                datalist id=(list) { @for value in &self.suggestions { option value=(value) {} } }
            }
        }
    }
}

/// The attributes that connect a control to its label, hint and error.
struct Wiring {
    id: String,
    notes: Option<String>,
    invalid: Option<&'static str>,
}

impl Render for Field {
    fn render(&self) -> Markup {
        self.render_in(0, None)
    }
}

#[cfg(test)]
mod tests {
    use maud::Render;

    use super::Field;
    use crate::form::Errors;

    #[test]
    fn a_field_keeps_its_input_and_names_its_error() {
        let errors = Errors::of("name", "<taken>");
        let field = Field::text("name", "Name").value("\"a\"").errors(&errors);
        let html = field.render().into_string();
        for expected in [
            r#"<label for="name-0">"#,
            r#"value="&quot;a&quot;""#,
            r#"aria-invalid="true" aria-describedby="name-0-notes""#,
            r#"id="name-0-notes""#,
            "&lt;taken&gt;",
        ] {
            assert!(html.contains(expected), "no {expected} in {html}");
        }
        let password = Field::password("password", "Password").value("secret");
        assert!(!password.render().into_string().contains("secret"));
        let area = Field::textarea("text", "Text").value("\na");
        assert!(area.render().into_string().contains(">\n\na</textarea>"));
    }
}
