use std::fmt::Display;

use maud::{Markup, Render, html};

use crate::components::{Alert, Button};
use crate::form::{Errors, Field, SUBMISSION_FIELD, TOKEN_FIELD};
use crate::visitor::Visitor;

/// Renders the hidden fields that a form needs if it is not built with [`Form`].
pub fn token_fields(visitor: &Visitor) -> Markup {
    html! {
        input type="hidden" name=(TOKEN_FIELD) value=(visitor.csrf_token());
        @if visitor.user().is_some() {
            input type="hidden" name=(SUBMISSION_FIELD) value=(visitor.submission_id());
        }
    }
}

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
    tokens: Markup,
    element_id: Option<String>,
    draft: Option<String>,
    is_multipart: bool,
    wants_fragment: bool,
    is_full_load: bool,
    stays_open: bool,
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
            hidden: Vec::new(),
            items: Vec::new(),
            buttons: Vec::new(),
            errors: Errors::new(),
            tokens: token_fields(visitor),
            element_id: None,
            draft: None,
            is_multipart: false,
            wants_fragment: false,
            is_full_load: false,
            stays_open: false,
        }
    }

    /// Sets the element's id, by which an update of the page recognises the form.
    pub fn id(mut self, id: impl Into<String>) -> Self {
        self.element_id = Some(id.into());
        self
    }

    /// Keeps drafts under a key that is unique on the site, instead of the action and hidden fields.
    pub fn draft(mut self, key: impl Into<String>) -> Self {
        self.draft = Some(key.into());
        self
    }

    /// Lets the handler respond with a [`fragment`](crate::fragment).
    pub fn fragment(mut self) -> Self {
        self.wants_fragment = true;
        self
    }

    /// Submits the form with a page load.
    pub fn full_load(mut self) -> Self {
        self.is_full_load = true;
        self
    }

    /// Leaves the menu or dialog around the form open after a success.
    pub fn stay_open(mut self) -> Self {
        self.stays_open = true;
        self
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
        self.button(Button::link("Cancel", href).class("discard-draft"))
    }

    /// Adds a button to the row at the end.
    pub fn button(mut self, button: impl Render) -> Self {
        self.buttons.push(button.render());
        self
    }

    /// Renders only the hidden fields and `content`, such as one button in a row or a menu.
    pub fn inline(self, content: impl Render) -> Markup {
        html! {
            form.inline method="post" action=(self.action) id=[&self.element_id]
                data-draft=[&self.draft] data-fragment[self.wants_fragment]
                data-full-load[self.is_full_load] data-stay-open[self.stays_open] {
                (self.hidden_fields()) (content)
            }
        }
    }

    fn hidden_fields(&self) -> Markup {
        html! {
            (self.tokens)
            @for (name, value) in &self.hidden { input type="hidden" name=(name) value=(value); }
        }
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
            form.fields method="post" action=(self.action) enctype=[encoding] id=[&self.element_id]
                data-draft=[&self.draft] data-fragment[self.wants_fragment]
                data-full-load[self.is_full_load] data-stay-open[self.stays_open] {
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
