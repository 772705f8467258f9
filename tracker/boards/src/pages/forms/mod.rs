//! The pages that create, edit and delete a column, a field, a saved filter or a rule.

mod field;
mod kinds;

use std::sync::Arc;

use axum::Router;
use axum::response::IntoResponse;
use domain::Action;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use tracker_core::TrackerError;

use super::{Fields, Result, Submitted, form_page, page_error, refusal};
use crate::extract::Target;
use crate::layout::{Color, Input, Layout, Part, by_id};
use crate::limits::NAME_CHARS;

/// The form of one kind of part. Every form also has the fields `name` and `position`.
pub(super) trait PartForm: Input + Sized + 'static {
    /// The segment after the board in its paths.
    const PATH: &'static str;
    /// The consequences of deleting one.
    const ON_DELETE: &'static str;

    fn parts(layout: &Layout) -> &[Self::Part];

    /// Renders its row in the settings.
    fn summary(part: &Self::Part, layout: &Layout) -> Markup;

    /// Returns what the form shows at first for an existing part.
    fn fields(part: &Self::Part, layout: &Layout) -> Fields;

    /// Returns what the form shows at first for a new part.
    fn defaults(_visitor: &Visitor) -> Fields {
        Fields::default()
    }

    fn controls(form: Form, fields: &Fields, context: &FormContext<'_, Self::Part>) -> Form;

    fn parse(fields: &Fields, old: Option<&Self::Part>) -> crate::Result<Self>;

    /// Returns the page after the creation of a part, below the board's.
    fn after_creation(_part: &Self::Part) -> String {
        "/settings".to_owned()
    }
}

/// The circumstances in which a form is shown.
pub(super) struct FormContext<'a, P> {
    visitor: &'a Visitor,
    layout: &'a Layout,
    old: Option<&'a P>,
}

pub(super) fn routes<F: PartForm>(board: &str) -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("{board}/{}/{rest}", F::PATH);
    Router::new()
        .route(&path("new"), get(show::<F>).merge(post(save::<F>)))
        .route(&path("{id}"), get(show::<F>).merge(post(save::<F>)))
        .route(&path("{id}/delete"), post(delete::<F>))
}

fn color_choices() -> [(&'static str, String); 8] {
    Color::ALL.map(|color| {
        let (first, rest) = color.as_str().split_at(1);
        (color.as_str(), first.to_uppercase() + rest)
    })
}

fn position(fields: &Fields) -> crate::Result<Option<usize>> {
    let text = fields.get("position").filter(|text| !text.is_empty());
    let position = text.map(|text| text.trim().parse()).transpose();
    position.map_err(|_| TrackerError::invalid("position", "the position must be a number from 1"))
}

/// Returns the part that the path names; none on the page for a new one.
fn existing<F: PartForm>(target: &Target) -> Result<Option<&F::Part>> {
    let find = |id| by_id(F::parts(&target.board.layout), id).ok_or_else(PageError::not_found);
    target.part().map(find).transpose()
}

async fn form<F: PartForm>(
    (visitor, target): (&Visitor, &Target),
    fields: &Fields,
    errors: &Errors,
) -> Result {
    let (title, content) = {
        let (old, noun, layout) = (existing::<F>(target)?, F::Part::NOUN, &target.board.layout);
        let (title, id) = match old {
            Some(part) => (format!("Edit {noun}"), part.id().to_string()),
            None => (format!("New {noun}"), "new".to_owned()),
        };
        let name = Field::text("name", "Name").value(fields.text("name"));
        let form = Form::post(visitor, target.path(&format!("/{}/{id}", F::PATH)))
            .errors(errors)
            .edit_if(old.is_some())
            .field(name.max_length(NAME_CHARS).required());
        let place = Field::input("number", "position", "Position").value(fields.text("position"));
        let form = F::controls(
            form,
            fields,
            &FormContext {
                visitor,
                layout,
                old,
            },
        )
        .field_if(
            old.is_some(),
            place.hint(format!("Its place among the {noun}s, from 1.")),
        )
        .submit("Save")
        .cancel(target.path("/settings"));
        let content = html! { (Heading::page(&title)) (form) };
        (title, content)
    };
    form_page((visitor, target), &title, content, errors).await
}

async fn show<F: PartForm>(_: CurrentUser, visitor: Visitor, target: Target) -> Result {
    target.scope.require(Action::Write)?;
    let layout = &target.board.layout;
    let fields = match existing::<F>(&target)? {
        Some(part) => {
            let before = F::parts(layout)
                .iter()
                .take_while(|it| it.id() != part.id());
            let fields = F::fields(part, layout).with("name", part.name());
            fields.with("position", before.count() + 1)
        }
        None => F::defaults(&visitor),
    };
    form::<F>((&visitor, &target), &fields, &Errors::new()).await
}

async fn save<F: PartForm>(
    _: CurrentUser,
    visitor: Visitor,
    target: Target,
    CsrfForm(fields): Submitted,
) -> Result {
    let input = F::parse(&fields, existing::<F>(&target)?);
    let saved = match input {
        Ok(input) => {
            target
                .scope
                .put_part(&target.board, target.part(), &input)
                .await
        }
        Err(error) => Err(error),
    };
    let next = saved.map(|(_, part)| match target.part() {
        Some(_) => "/settings".to_owned(),
        None => F::after_creation(&part),
    });
    match next {
        Ok(next) => {
            let message = format!("The {} was saved.", F::Part::NOUN);
            Ok(redirect(target.path(&next))
                .success(message)
                .into_response())
        }
        Err(error) => form::<F>((&visitor, &target), &fields, &refusal(&error)).await,
    }
}

async fn delete<F: PartForm>(_: CurrentUser, target: Target, _: CsrfForm) -> Result {
    let id = target.part().ok_or_else(PageError::not_found)?;
    let (back, noun) = (redirect(target.path("/settings")), F::Part::NOUN);
    let back = match target.scope.delete_part::<F>(&target.board, id).await {
        Ok(()) => back.success(format!("The {noun} was deleted.")),
        Err(TrackerError::Invalid { message, .. }) => {
            back.error(format!("The {noun} was not deleted: {message}."))
        }
        Err(error) => return Err(page_error(error)),
    };
    Ok(back.into_response())
}
