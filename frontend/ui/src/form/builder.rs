use std::fmt::Display;
use std::sync::Arc;

use maud::{Markup, Render, html};

use crate::components::{Alert, Button};
use crate::form::edit::{Editing, Options};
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
    editing: Arc<Editing>,
    edit: Options,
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
            editing: Arc::clone(&visitor.context.editing),
            edit: Options::default(),
            element_id: None,
            draft: None,
            is_multipart: false,
            wants_fragment: false,
            is_full_load: false,
            stays_open: false,
        }
    }

    /// Marks a form that edits stored values, and is shown at the address that it posts to.
    ///
    /// Its handler gets the values that are stored at the time of the submission, with the user's
    /// edits applied. If somebody else has changed an edited field, the user sees both values instead.
    pub fn edit(self) -> Self {
        self.edit_if(true)
    }

    /// Like [`edit`](Self::edit), for a form that also creates things.
    pub fn edit_if(mut self, exists: bool) -> Self {
        self.edit.page = exists.then(|| self.action.clone());
        self
    }

    /// Like [`edit`](Self::edit), for a form that is shown on another page.
    pub fn edit_on(mut self, page: impl Into<String>) -> Self {
        self.edit.page = Some(page.into());
        self
    }

    /// Names what an edit form is about, if other forms post to the same address.
    pub fn subject(mut self, subject: impl Display) -> Self {
        self.edit.subject = subject.to_string();
        self
    }

    /// Names fields of an edit form that depend on each other, such as an address and its password.
    /// An edit of one conflicts with somebody else's change of another.
    pub fn linked(mut self, names: &'static [&'static str]) -> Self {
        self.edit.linked = names;
        self
    }

    /// Continues an edit whose unsaved input was passed through a redirect, with its
    /// [snapshot](Visitor::form_snapshot).
    pub fn based_on(mut self, snapshot: Option<String>) -> Self {
        self.edit.snapshot = snapshot;
        self
    }

    /// States whether an edit form shows stored values in the response to its own submission.
    pub fn saved(mut self, is_saved: bool) -> Self {
        self.edit.is_saved = is_saved;
        self
    }

    /// Adds a hidden field with a stored value, which an edit form brings up to date like its other fields.
    pub fn stored(self, name: &str, value: impl Display) -> Self {
        self.markup(html! { input type="hidden" name=(name) value=(value.to_string()); })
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
        let frame = |content: Markup| {
            html! {
                form.inline method="post" action=(self.action) id=[&self.element_id]
                    data-draft=[&self.draft] data-fragment[self.wants_fragment]
                    data-full-load[self.is_full_load] data-stay-open[self.stays_open] {
                    (self.hidden_fields()) (content)
                }
            }
        };
        self.editing
            .render(&self.action, &self.edit, content.render(), &frame)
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
        let content = html! {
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
        };
        let frame = |content: Markup| {
            html! {
                form.fields method="post" action=(self.action) enctype=[encoding] id=[&self.element_id]
                    data-draft=[&self.draft] data-fragment[self.wants_fragment]
                    data-full-load[self.is_full_load] data-stay-open[self.stays_open] {
                    (self.hidden_fields()) (content)
                }
            }
        };
        self.editing
            .render(&self.action, &self.edit, content, &frame)
    }
}
