use std::fmt::Display;

use maud::{Markup, Render, html};

use crate::components::{Alert, Button};
use crate::form::{Errors, Field, TOKEN_FIELD};
use crate::visitor::Visitor;

/// A form that is posted with its CSRF token.
#[derive(Clone, Debug)]
#[must_use]
pub struct Form {
    pub(super) id: u32,
    action: String,
    hidden: Vec<(String, String)>,
    items: Vec<Item>,
    buttons: Vec<Markup>,
    errors: Errors,
    is_multipart: bool,
}

#[derive(Clone, Debug)]
enum Item {
    Field(Box<Field>),
    Markup(Markup),
}

impl Form {
    /// Starts a form that posts to a path.
    pub fn post(visitor: &Visitor, action: impl Into<String>) -> Self {
        Self {
            id: visitor.next_id(),
            action: action.into(),
            hidden: vec![(TOKEN_FIELD.to_owned(), visitor.csrf_token())],
            items: Vec::new(),
            buttons: Vec::new(),
            errors: Errors::new(),
            is_multipart: false,
        }
    }

    /// Shows the errors of the last submission.
    pub fn errors(mut self, errors: &Errors) -> Self {
        self.errors = errors.clone();
        self
    }

    /// Adds a hidden field.
    pub fn hidden(mut self, name: &str, value: impl Display) -> Self {
        self.hidden.push((name.to_owned(), value.to_string()));
        self
    }

    /// Adds a field. A file field makes the form multipart: see
    /// [`MultipartForm`](super::MultipartForm).
    pub fn field(mut self, field: Field) -> Self {
        self.is_multipart |= field.is_file();
        self.items.push(Item::Field(Box::new(field)));
        self
    }

    /// Adds a field if the condition holds.
    pub fn field_if(self, condition: bool, field: Field) -> Self {
        if condition { self.field(field) } else { self }
    }

    /// Adds other content after the fields so far.
    pub fn markup(mut self, content: impl Render) -> Self {
        self.items.push(Item::Markup(content.render()));
        self
    }

    /// Adds the primary button.
    pub fn submit(self, label: impl Into<String>) -> Self {
        self.button(Button::submit(label).primary())
    }

    /// Adds a link that leaves the form.
    pub fn cancel(self, href: impl Into<String>) -> Self {
        self.button(Button::link("Cancel", href))
    }

    /// Adds a button to the row at the end.
    pub fn button(mut self, button: impl Render) -> Self {
        self.buttons.push(button.render());
        self
    }

    /// Renders only the hidden fields and `content`, such as one button in a row or a menu.
    pub fn inline(self, content: impl Render) -> Markup {
        html! {
            form.inline method="post" action=(self.action) { (self.hidden_fields()) (content) }
        }
    }

    fn hidden_fields(&self) -> Markup {
        html! { @for (name, value) in &self.hidden { input type="hidden" name=(name) value=(value); } }
    }

    fn has_field(&self, name: &str) -> bool {
        let mut items = self.items.iter();
        items.any(|item| matches!(item, Item::Field(field) if field.name == name))
    }
}

impl Render for Form {
    fn render(&self) -> Markup {
        let encoding = self.is_multipart.then_some("multipart/form-data");
        html! {
            form.fields method="post" action=(self.action) enctype=[encoding] {
                (self.hidden_fields())
                @for (name, message) in &self.errors.messages {
                    @if !self.has_field(name) { (Alert::error(message)) }
                }
                @for item in &self.items {
                    @match item {
                        Item::Field(field) => (field.render_in(self.id, self.errors.get(&field.name))),
                        Item::Markup(markup) => (markup),
                    }
                }
                @if !self.buttons.is_empty() {
                    div.row.actions { @for button in &self.buttons { (button) } }
                }
            }
        }
    }
}
