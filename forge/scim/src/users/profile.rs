//! The attributes of a user that its account takes over.

use domain::accounts::check_email;
use domain::limits::FULL_NAME;

use crate::error::Result;
use crate::protocol::document::text;
use crate::protocol::items;
use crate::resource::Resource;

/// The end of the placeholder address of an account whose user has none.
pub(super) const NO_ADDRESS: &str = "@scim.invalid";

/// Returns the primary address, or else the one for work, the first, or a `userName` that is an address.
pub(super) fn email(user: &Resource) -> Result<Option<&str>> {
    let listed = items(&user.document["emails"])
        .iter()
        .filter(|it| text(&it["value"]).is_some());
    let best = listed.min_by_key(|it| (it["primary"] != true, it["type"] != "work"));
    let email = best.and_then(|it| text(&it["value"])).map(str::trim);
    email.map(check_email).transpose()?;
    Ok(email.or(check_email(user.name()).is_ok().then_some(user.name())))
}

pub(super) fn full_name(user: &Resource) -> Option<String> {
    let name = &user.document["name"];
    let parts = match text(&user.document["displayName"]).or(text(&name["formatted"])) {
        Some(whole) => [Some(whole), None],
        None => [text(&name["givenName"]), text(&name["familyName"])],
    };
    let mut full_name = Vec::from_iter(parts.into_iter().flatten())
        .join(" ")
        .replace(char::is_control, " ");
    full_name.truncate(full_name.floor_char_boundary(FULL_NAME));
    (!full_name.is_empty()).then_some(full_name)
}

/// Returns what identifies a person who is deleted and later provisioned again.
pub(super) fn person_key(user: &Resource) -> String {
    match user.external_id() {
        Some(id) => format!("id:{id}"),
        None => login_key(user),
    }
}

/// Returns the [`person_key`] of a user without an `externalId`.
pub(super) fn login_key(user: &Resource) -> String {
    format!("name:{}", user.name().to_ascii_lowercase())
}
