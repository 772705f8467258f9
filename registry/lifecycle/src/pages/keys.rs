//! The list of an owner's signing keys, and the forms that rotate them.

use axum::Extension;
use axum::extract::Path;
use frontend_ui::components::{Button, Heading, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use registry_protocol::{KeyKind, RotationStep};
use serde::Deserialize;

use super::{Service, overview_path};
use crate::module::Lifecycle;
use crate::rules::Access;

#[derive(Deserialize)]
pub(super) struct RotationForm {
    kind: KeyKind,
    step: RotationStep,
}

pub(super) async fn section(service: &Lifecycle, visitor: &Visitor, access: &Access) -> Markup {
    let mut rows = Vec::new();
    for kind in KeyKind::ALL {
        let keys = service.server.public_keys(access, kind).await;
        let button = |step| button(visitor, access, kind, step);
        let (title, types) = match kind {
            KeyKind::OpenPgp => ("OpenPGP", "Debian, RPM, Arch and Terraform providers"),
            KeyKind::Rsa => ("RSA", "Alpine and Hex"),
        };
        rows.push(html! {
            div.row {
                strong { (title) } span.faint { (types) }
                @if let Ok((_, Some(_))) = &keys { (badge(Tone::Info, "Rotating")) }
            }
            @match &keys {
                Err(error) => { div.small.wrap { "The key could not be read: " (error.message) "." } }
                Ok((None, _)) => { div.small { "Created when it is first needed." } }
                Ok((Some(current), next)) => {
                    dl.properties {
                        dt { "Current key" } dd.wrap { code { (current.fingerprint) } }
                        @if let Some(next) = next { dt { "Next key" } dd.wrap { code { (next.fingerprint) } } }
                    }
                    div.row {
                        @if next.is_some() { (button(RotationStep::Finish)) (button(RotationStep::Cancel)) }
                        @else { (button(RotationStep::Start)) }
                    }
                }
            }
        });
    }
    let purpose =
        "To replace a key, start a rotation, let clients install the next key, and then finish it.";
    html! {
        (Heading::section("Signing keys").description(purpose))
        div.card { ul.list { @for row in rows { li { (row) } } } }
    }
}

fn button(visitor: &Visitor, access: &Access, kind: KeyKind, step: RotationStep) -> Confirm {
    let (label, consequence) = match step {
        RotationStep::Start => (
            "Start rotation",
            "A new key is published. The current key keeps signing, so clients keep working.",
        ),
        RotationStep::Finish => (
            "Finish rotation",
            "The current key is deleted for good. Clients fail until they have the next key.",
        ),
        RotationStep::Cancel => (
            "Discard next key",
            "The next key is deleted for good. Clients that have only that key must be set up again.",
        ),
    };
    Confirm::new(visitor, overview_path(access) + "/keys", label)
        .hidden("kind", kind.as_str())
        .hidden("step", step.as_str())
        .message(consequence)
        .trigger(Button::plain(label).small())
}

pub(super) async fn submit(
    Extension(service): Service,
    visitor: Visitor,
    _: CurrentUser,
    Path(owner): Path<String>,
    CsrfForm(RotationForm { kind, step }): CsrfForm<RotationForm>,
) -> Result<Redirect, PageError> {
    let access = service.registry.open_owner(&visitor.viewer, &owner).await?;
    let rotated = service.server.rotate_key(&access, kind, step).await;
    rotated.map_err(|error| PageError::new(error.status, error.message))?;
    Ok(redirect(overview_path(&access)).success(match step {
        RotationStep::Start => "The next key was published.",
        RotationStep::Finish => "The key was replaced.",
        RotationStep::Cancel => "The next key was discarded.",
    }))
}
