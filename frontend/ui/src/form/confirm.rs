use std::fmt::Display;

use http::StatusCode;
use maud::{Markup, Render, html};

use crate::components::Button;
use crate::error::PageError;
use crate::form::{Field, Form};
use crate::visitor::Visitor;

/// A button that opens a dialog, in which a destructive action is confirmed. The dialog is a
/// popover, so it works without scripts.
#[derive(Clone, Debug)]
#[must_use]
pub struct Confirm {
    form: Form,
    label: String,
    title: Option<String>,
    message: Option<Markup>,
    trigger: Option<Button>,
}

impl Confirm {
    /// Creates a dialog that posts to `action`. `label` is the text of the confirming button, and
    /// by default also of the opening button and the title.
    pub fn new(visitor: &Visitor, action: impl Into<String>, label: impl Into<String>) -> Self {
        Self {
            form: Form::post(visitor, action),
            label: label.into(),
            title: None,
            message: None,
            trigger: None,
        }
    }

    /// Sets the dialog's question.
    pub fn title(mut self, title: impl Into<String>) -> Self {
        self.title = Some(title.into());
        self
    }

    /// Explains the consequences.
    pub fn message(mut self, message: impl Render) -> Self {
        self.message = Some(message.render());
        self
    }

    /// Replaces the button that opens the dialog.
    pub fn trigger(mut self, button: Button) -> Self {
        self.trigger = Some(button);
        self
    }

    /// Marks a dialog that edits stored values: see [`Form::edit_on`].
    pub fn edit_on(mut self, page: impl Into<String>) -> Self {
        self.form = self.form.edit_on(page);
        self
    }

    /// Adds a hidden field.
    pub fn hidden(mut self, name: &str, value: impl Display) -> Self {
        self.form = self.form.hidden(name, value);
        self
    }

    /// Adds a field, such as a password or a new owner.
    pub fn field(mut self, field: Field) -> Self {
        self.form = self.form.field(field);
        self
    }

    /// Asks for `name` in the field `confirm`. The handler must call [`check_confirmation`].
    pub fn type_name(self, name: &str) -> Self {
        let label = format!("To confirm, type “{name}”");
        self.field(
            Field::text("confirm", &label)
                .autocomplete("off")
                .required(),
        )
    }
}

impl Render for Confirm {
    fn render(&self) -> Markup {
        let id = format!("dialog-{}", self.form.id);
        let default_trigger = || Button::plain(&self.label).danger();
        let trigger = self.trigger.clone().unwrap_or_else(default_trigger);
        let form = self.form.clone();
        let form = form
            .button(Button::plain("Cancel").toggles(&id))
            .button(Button::submit(&self.label).danger().primary());
        html! {
            (trigger.toggles(&id))
            dialog id=(id) popover aria-labelledby={ (id) "-title" } {
                h2 id={ (id) "-title" } { (self.title.as_ref().unwrap_or(&self.label)) }
                @if let Some(message) = &self.message { div.message { (message) } }
                (form)
            }
        }
    }
}

/// Rejects a confirmation unless the expected name was typed, in any letter case.
pub fn check_confirmation(expected: &str, typed: &str) -> Result<(), PageError> {
    if typed.trim().eq_ignore_ascii_case(expected) {
        return Ok(());
    }
    let message = format!("Nothing was changed. To confirm, type “{expected}”.");
    Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message))
}
