//! The administration of accounts, and the site's announcement.

use frontend_core::api::SiteAdmin;
use github_core::models::{SimpleOrganization, SimpleUser};
use github_core::{Error, Result, Routes, created, encode_segment, no_content, ok};
use http::StatusCode;
use serde_json::{Value, json};

use crate::call::{Call, pick, text};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .post("/admin/users", create_user)
        .patch("/admin/users/{username}", rename)
        .delete("/admin/users/{username}", async |call: Call| {
            call.apply("DELETE /admin/users/{username}", Value::Null)
                .await
        })
        .post("/admin/organizations", create_organization)
        .patch("/admin/organizations/{org}", rename)
        .put("/users/{username}/site_admin", set_flag)
        .delete("/users/{username}/site_admin", set_flag)
        .put("/users/{username}/suspended", set_flag)
        .delete("/users/{username}/suspended", set_flag)
        .get("/enterprise/announcement", announcement)
        .patch("/enterprise/announcement", announcement)
        .delete("/enterprise/announcement", announcement)
}

async fn new_account(call: &Call) -> Result<domain::accounts::Owner> {
    call.cx
        .find_account(text(&call.body["login"]).trim())
        .await?
        .ok_or_else(Error::not_found)
}

async fn create_user(_: SiteAdmin, call: Call) -> Result {
    call.refuse("suspended")?;
    // Nobody learns this password. The user signs in through a provider, or resets it.
    let mut user = pick(&call.body, "username=login email");
    user["password"] = format!("{:032x}", call.cx.state.runtime.random.id128()).into();
    call.send("POST /admin/users", user).await?;
    Ok(created(&SimpleUser::new(
        &new_account(&call).await?,
        &call.cx.urls,
    )))
}

async fn create_organization(_: SiteAdmin, call: Call) -> Result {
    let owner = call.body["admin"]
        .as_str()
        .ok_or_else(|| Error::missing_field("Organization", "admin"))?;
    call.send(
        &format!("POST /admin/users/{}/orgs", encode_segment(owner)),
        pick(&call.body, "username=login full_name=profile_name"),
    )
    .await?;
    Ok(created(&SimpleOrganization::new(
        &new_account(&call).await?,
        &call.cx.urls,
    )))
}

async fn rename(call: Call) -> Result {
    let (line, field) = call.parameter("org").map_or(
        ("POST /admin/users/{username}/rename", "new_username=login"),
        |_| ("POST @/rename", "new_name=login"),
    );
    call.send(line, pick(&call.body, field)).await?;
    let url = call.cx.urls.api(format!(
        "/users/{}",
        encode_segment(&text(&call.body["login"]))
    ));
    Ok(github_core::json(
        StatusCode::ACCEPTED,
        &json!({ "message": "The account has been renamed.", "url": url }),
    ))
}

async fn set_flag(call: Call) -> Result {
    let field = if call.last() == "site_admin" {
        "admin"
    } else {
        "prohibit_login"
    };
    call.apply(
        "PATCH /admin/users/{username}",
        json!({ field: call.is("PUT") }),
    )
    .await
}

async fn announcement(_: SiteAdmin, call: Call) -> Result {
    const CHANGE: &str = "PATCH /admin/settings/general";
    call.refuse("expires_at user_dismissible")?;
    let section = match call.api.parts.method.as_str() {
        "DELETE" => {
            return call
                .send(CHANGE, json!({ "announcement": null }))
                .await
                .map(|_| no_content());
        }
        "PATCH" => call.send(CHANGE, pick(&call.body, "announcement")).await?,
        _ => call.get("/admin/settings/general").await?,
    };
    Ok(ok(
        &json!({ "announcement": section["values"]["announcement"], "expires_at": null, "user_dismissible": false }),
    ))
}
