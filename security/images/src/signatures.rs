//! An owner's requirement that images are signed, with its REST routes and its page.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::accounts::{NAMED_OWNER, Owner};
use domain::audit::Event;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::Administer;
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use maud::html;
use platform_db::{Batch, DbError, sql};
use registry_core::OwnerAccess;
use registry_core::pages::owner_path;
use registry_oci::SigningKey;
use registry_upstream::UpstreamError;
use serde::{Deserialize, Serialize};

use crate::fields::{FORM_BYTES, errors_of, keys_field, list_field, split_keys, split_list};
use crate::firewall::check_patterns;
use crate::store::parse;
use crate::{ImageScanner, Service};

/// The most keys of a policy.
const MAX_KEYS: usize = 16;

/// The longest key.
const MAX_KEY_BYTES: usize = 4096;

/// `settings` is JSON.
pub(crate) const TABLE: &str = "
CREATE TABLE image_signature_policies (
    owner_id BIGINT NOT NULL PRIMARY KEY,
    settings TEXT NOT NULL
)
";

/// The signatures that an owner's images need to be pulled.
#[derive(Debug, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct SignaturePolicy {
    /// Public keys in PEM, one of which must have signed with cosign. Empty requires no signature.
    pub(crate) signing_keys: Vec<String>,
    /// Images that need none: `NAME`, `NAME@DIGEST`, or the beginning of either followed by `*`.
    pub(crate) exempt: Vec<String>,
}

pub(crate) fn parse_keys(keys: &[String]) -> Result<Vec<SigningKey>, String> {
    if keys.len() > MAX_KEYS || keys.iter().any(|it| it.len() > MAX_KEY_BYTES) {
        return Err(format!(
            "the limit is {MAX_KEYS} keys of {MAX_KEY_BYTES} bytes"
        ));
    }
    (keys
        .iter()
        .map(|it| it.parse::<SigningKey>().map_err(str::to_owned)))
    .collect()
}

pub(crate) fn stored_keys(keys: &[String]) -> Result<Vec<SigningKey>, DbError> {
    parse_keys(keys).map_err(DbError::Decode)
}

impl ImageScanner {
    pub(crate) async fn signature_policy(&self, owner: &str) -> Result<SignaturePolicy, DbError> {
        let query =
            format!("SELECT settings FROM image_signature_policies WHERE owner_id = {NAMED_OWNER}");
        let query = sql!(query, owner.to_ascii_lowercase());
        let row: Option<String> = self.db.fetch_optional(query).await?;
        parse(row.as_deref().unwrap_or("{}"))
    }

    async fn save_signature_policy(
        &self,
        access: &OwnerAccess<Administer>,
        policy: &SignaturePolicy,
    ) -> Result<(), UpstreamError> {
        let (owner, field) = (access.owner(), "signing_keys");
        parse_keys(&policy.signing_keys).map_err(|rule| UpstreamError::Invalid { field, rule })?;
        check_patterns(&policy.exempt)?;
        let earlier = self.signature_policy(&owner.name).await?;
        let mut added = policy.exempt.clone();
        added.retain(|it| !earlier.exempt.contains(it));
        let event = Event::new("package.set_signature_policy", &owner.name)
            .owner(owner.id)
            .detail("keys", policy.signing_keys.len())
            .detail("keys_changed", policy.signing_keys != earlier.signing_keys)
            .detail("newly_exempt", added.join(" "));
        let upsert = "INSERT INTO image_signature_policies (owner_id, settings) VALUES ($1, $2) \
                      ON CONFLICT (owner_id) DO UPDATE SET settings = excluded.settings";
        let upsert = sql!(upsert, owner.id, serde_json::json!(policy).to_string());
        (self
            .db
            .execute(Batch::from(vec![upsert, event.statement(&self.db)])))
        .await?;
        self.ungated.remove(&owner.name.to_ascii_lowercase());
        Ok(())
    }
}

/// Get the signatures that an owner's images need to be pulled
#[utoipa::path(
    get, path = "/packages/{owner}/-/signature-policy", operation_id = "getSignaturePolicy", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    responses((status = 200, body = SignaturePolicy)),
)]
pub(crate) async fn get(
    Extension(scanner): Service,
    access: OwnerAccess<Administer>,
) -> Result<Json<SignaturePolicy>, ApiError> {
    Ok(Json(scanner.signature_policy(&access.owner().name).await?))
}

/// Replace the signatures that an owner's images need to be pulled
#[utoipa::path(
    put, path = "/packages/{owner}/-/signature-policy", operation_id = "replaceSignaturePolicy", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = SignaturePolicy, responses((status = 200, body = SignaturePolicy)),
)]
pub(crate) async fn replace(
    Extension(scanner): Service,
    access: OwnerAccess<Administer>,
    Body(policy): Body<SignaturePolicy>,
) -> Result<Json<SignaturePolicy>, ApiError> {
    scanner.save_signature_policy(&access, &policy).await?;
    Ok(Json(policy))
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct PolicyForm {
    signing_keys: String,
    exempt: String,
}

pub(crate) fn page_path(owner: &Owner) -> String {
    format!("/{}/-/signature-policy", owner.name)
}

async fn page(
    visitor: &Visitor,
    owner: &Owner,
    policy: &SignaturePolicy,
    errors: &Errors,
) -> Result<Response, PageError> {
    let hint = "One NAME or NAME@DIGEST per line, without the owner, which may end in *.";
    let form = Form::post(visitor, page_path(owner))
        .edit()
        .errors(errors)
        .field(keys_field(&policy.signing_keys))
        .field(list_field("exempt", "Exceptions", &policy.exempt).hint(hint))
        .submit("Save");
    let title = "Required signatures";
    let about =
        "An image of this owner can be pulled once one of these keys has signed it or its index.";
    let content = html! { div.medium { (Heading::page(title).description(about)) (form) } };
    let visitor = visitor.under_tab(owner_path(owner));
    let page = Page { title, content }.in_owner(&visitor, owner).await?;
    Ok((errors.status(), page).into_response())
}

pub(crate) async fn show(
    Extension(scanner): Service,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let access: OwnerAccess<Administer> =
        scanner.registry.open_owner(&visitor.viewer, &name).await?;
    let policy = scanner.signature_policy(&access.owner().name).await?;
    page(&visitor, access.owner(), &policy, &Errors::new()).await
}

pub(crate) async fn save(
    Extension(scanner): Service,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<PolicyForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let access = scanner.registry.open_owner(&visitor.viewer, &name).await?;
    let policy = SignaturePolicy {
        signing_keys: split_keys(&form.signing_keys),
        exempt: split_list(&form.exempt),
    };
    if let Err(error) = scanner.save_signature_policy(&access, &policy).await {
        return page(&visitor, access.owner(), &policy, &errors_of(&error)).await;
    }
    let saved = redirect(page_path(access.owner())).success("The policy was saved.");
    Ok(saved.into_response())
}
