//! The caller's profile, addresses and signing keys.

use domain::tokens::{Category, Level};
use frontend_core::api::lookup::signed_in;
use github_core::{Error, Result, Routes, created, ok};
use serde_json::{Value, json};

use crate::call::{Call, items, pick, text};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .patch("/user", edit)
        .post("/user/emails", change_emails)
        .delete("/user/emails", change_emails)
        .get("/user/public_emails", public_emails)
        .get("/user/gpg_keys", gpg_keys)
        .get("/users/{username}/gpg_keys", gpg_keys)
        .post("/user/gpg_keys", add_gpg_key)
        .get(
            "/user/gpg_keys/{gpg_key_id}",
            async |call: Call| -> Result {
                Ok(ok(&gpg_key(call.get("/user/gpg_keys/{gpg_key_id}").await?)))
            },
        )
        .delete("/user/gpg_keys/{gpg_key_id}", async |call: Call| {
            call.apply("DELETE /user/gpg_keys/{gpg_key_id}", Value::Null)
                .await
        })
        .get("/user/ssh_signing_keys", signing_keys)
        .get("/users/{username}/ssh_signing_keys", signing_keys)
        .get(
            "/user/ssh_signing_keys/{ssh_signing_key_id}",
            async |call: Call| -> Result {
                Ok(ok(&signing_key(
                    &call.get("/user/keys/{ssh_signing_key_id}").await?,
                )))
            },
        )
}

fn account(call: &Call) -> &'static str {
    call.parameter("username")
        .map_or("/user", |_| "/users/{username}")
}

async fn edit(call: Call) -> Result {
    let user = signed_in(&call.cx.viewer, Level::Write, Category::User)?;
    call.refuse("twitter_username company hireable")?;
    let mut change = pick(
        &call.body,
        "full_name=name website=blog location description=bio",
    );
    if let Some(email) = call.body.get("email").map(text) {
        if !email.is_empty() && !email.eq_ignore_ascii_case(&user.email) {
            return Err(Error::invalid(
                "User",
                "email",
                "only the primary address can be shown",
            ));
        }
        change["hide_email"] = email.is_empty().into();
    }
    call.send("PATCH /user/settings", change).await?;
    Ok(ok(&call.get_own(&format!("/user/{}", user.id)).await?))
}

async fn change_emails(call: Call) -> Result {
    signed_in(&call.cx.viewer, Level::Write, Category::User)?;
    let emails = match call.body.get("emails").unwrap_or(&call.body) {
        Value::String(one) => json!([one]),
        list => list.clone(),
    };
    if call.is("DELETE") {
        return call
            .apply("DELETE /user/emails", json!({ "emails": emails }))
            .await;
    }
    let added = call
        .send("POST /user/emails", json!({ "emails": emails }))
        .await?;
    let describe = |it: &Value| json!({ "email": it["email"], "primary": it["primary"], "verified": it["verified"], "visibility": null });
    Ok(created(&Value::from_iter(
        items(&added).iter().map(describe),
    )))
}

async fn public_emails(call: Call) -> Result {
    let all = call.get_own("/user/emails?per_page=100").await?;
    let (page, total) = call.paging.cut(
        items(&all)
            .iter()
            .filter(|it| it["visibility"] == "public")
            .cloned()
            .collect(),
    );
    Ok(call.paging.respond(&page, total))
}

fn gpg_key(mut key: Value) -> Value {
    let subkey = |it: &Value| {
        let mut subkey = gpg_key(it.clone());
        subkey["primary_key_id"] = key["id"].clone();
        subkey
    };
    key["subkeys"] = items(&key["subkeys"]).iter().map(subkey).collect();
    (key["primary_key_id"], key["raw_key"]) = (Value::Null, Value::Null);
    // Gitea's API has the year 1 for a key that does not expire.
    if text(&key["expires_at"]).starts_with("0001") {
        key["expires_at"] = Value::Null;
    }
    key
}

async fn gpg_keys(call: Call) -> Result {
    let (page, total) = call.page(&format!("{}/gpg_keys?", account(&call))).await?;
    Ok(call
        .paging
        .respond(&Value::from_iter(page.into_iter().map(gpg_key)), total))
}

async fn add_gpg_key(call: Call) -> Result {
    frontend_core::api::lookup::permitted(
        &call.cx.viewer,
        Level::Write,
        domain::tokens::TokenPermission::GpgKeys,
    )?;
    call.refuse("name")?;
    Ok(created(&gpg_key(
        call.send(
            "POST /user/gpg_keys",
            pick(&call.body, "armored_public_key"),
        )
        .await?,
    )))
}

/// Every SSH key of an account verifies its signatures.
fn signing_key(key: &Value) -> Value {
    json!({ "id": key["id"], "key": key["key"], "title": text(&key["title"]), "created_at": key["created_at"] })
}

async fn signing_keys(call: Call) -> Result {
    let (page, total) = call.page(&format!("{}/keys?", account(&call))).await?;
    Ok(call
        .paging
        .respond(&Value::from_iter(page.iter().map(signing_key)), total))
}
