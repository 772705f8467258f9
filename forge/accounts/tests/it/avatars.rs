//! Uploaded and generated avatars.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::limits::AVATAR_BYTES;
use platform_testkit::Browser;
use platform_testkit::api::{call, send};
use serde_json::{Value, json};

use crate::frontend_accounts::site;
use crate::frontend_accounts::support::{assert_page, audited, get, organization, texts};

const REFERENCES: &str = "SELECT kind FROM blob_references ORDER BY kind";

/// Returns a GIF whose header gives this width.
fn gif(width: u16) -> Vec<u8> {
    let rest = b"\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
    [&b"GIF89a"[..], &width.to_le_bytes()[..], rest].concat()
}

fn upload(image: &[u8]) -> Value {
    json!({"image": STANDARD.encode(image)})
}

fn avatar_path(model: &Value) -> String {
    model["avatar_url"]
        .as_str()
        .unwrap()
        .replace("http://forge.example", "")
}

#[tokio::test]
async fn an_upload_is_checked_by_its_content() {
    let forge = site::start().await;
    let missing = forge.get("/avatars/alice").await;
    assert_eq!(missing.header("content-type"), Some("image/svg+xml"));
    assert_page(&missing, 200, ">A</text>");
    forge.user("alice").await;
    let huge = [gif(1), vec![0; AVATAR_BYTES]].concat();
    for (body, refusal) in [
        (upload(&missing.body), "PNG, JPEG, GIF or WebP"),
        (upload(b"GIF89a"), "PNG, JPEG, GIF or WebP"),
        (upload(&gif(5000)), "4096 pixels"),
        (upload(&huge), "1 MiB"),
        (json!({"image": "%"}), "Base64"),
    ] {
        let message = send(&forge, "alice", "POST /user/avatar", body, 422)
            .await
            .message();
        assert!(message.contains(refusal), "{message}");
    }
}

#[tokio::test]
async fn an_upload_is_served_and_hidden_with_its_account() {
    let forge = site::start().await;
    forge.account("boss", true).await;
    let missing = forge.get("/avatars/alice").await;
    forge.user("alice").await;
    let huge = [gif(1), vec![0; AVATAR_BYTES]].concat();
    send(&forge, "alice", "POST /user/avatar", upload(&gif(1)), 204).await;
    let first = avatar_path(&get(&forge, "", "/users/alice").await);
    let alice = Browser::sign_in(&forge, "alice").await;
    let choose = async |image: &[u8]| {
        let files = [("avatar", "me.png", image)];
        alice
            .upload("/user/settings", "/user/settings/avatar", &[], &files)
            .await
    };
    assert_page(&choose(&huge).await, 422, "at most 1 MiB");
    let page = alice.follow(&choose(&gif(2)).await).await;
    let path = avatar_path(&get(&forge, "", "/users/alice").await);
    assert!(path != first && page.contains(&path));
    let image = forge.get(&path).await;
    assert_eq!(
        (image.header("content-type"), &image.body),
        (Some("image/gif"), &gif(2))
    );
    assert!(image.header("cache-control").unwrap().contains("immutable"));
    assert_eq!(texts(&forge, REFERENCES).await, ["account_avatar"]);

    send(
        &forge,
        "boss",
        "PATCH /admin/users/alice",
        json!({"visibility": "private"}),
        200,
    )
    .await;
    assert_eq!(alice.get(&path).await.body, gif(2));
    let hidden = forge.get(&path).await;
    assert_eq!(hidden.body, missing.body);
    let unknown = forge.get(&path.replace("alice", "nobody")).await;
    assert_eq!(
        hidden.header("cache-control"),
        unknown.header("cache-control")
    );

    let remove = [("remove", "true")];
    alice
        .upload("/user/settings", "/user/settings/avatar", &remove, &[])
        .await;
    assert_eq!(alice.get(&path).await.body, missing.body);
    assert_eq!(audited(&forge, "avatar.remove").await, ["alice>alice"]);
    choose(&gif(3)).await;
    call(&forge, "boss", "DELETE /admin/users/alice", 204).await;
    assert!(texts(&forge, REFERENCES).await.is_empty());
}

#[tokio::test]
async fn organizations_and_repositories_have_avatars() {
    let forge = site::start_with(|config| config.undelete_hours = 0).await;
    organization(&forge, &forge.user("alice").await, "acme").await;
    forge.user("bob").await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "app"}),
        201,
    )
    .await;
    let alice = Browser::sign_in(&forge, "alice").await;
    for (route, page, image) in [
        (
            "/orgs/acme/avatar",
            "/org/acme/settings/avatar",
            "/avatars/acme",
        ),
        (
            "/repos/alice/app/avatar",
            "/alice/app/settings",
            "/repo-avatars/alice/app",
        ),
    ] {
        let (set, remove) = (format!("POST {route}"), format!("DELETE {route}"));
        send(&forge, "bob", &set, upload(&gif(1)), 403).await;
        send(&forge, "alice", &set, upload(&gif(1)), 204).await;
        assert_eq!(forge.get(image).await.body, gif(1));
        call(&forge, "bob", &remove, 403).await;
        call(&forge, "alice", &remove, 204).await;
        assert_page(&forge.get(image).await, 200, "<svg");
        let action = format!("{}/avatar", page.trim_end_matches("/avatar"));
        alice
            .upload(page, &action, &[], &[("avatar", "a.gif", &gif(2))])
            .await;
        assert_eq!(forge.get(image).await.body, gif(2));
    }
    send(
        &forge,
        "alice",
        "PATCH /repos/alice/app",
        json!({"template": true}),
        200,
    )
    .await;
    let copy = json!({"owner": "alice", "name": "copy", "avatar": true});
    send(&forge, "alice", "POST /repos/alice/app/generate", copy, 201).await;
    assert_eq!(forge.get("/repo-avatars/alice/copy").await.body, gif(2));
    call(&forge, "alice", "DELETE /repos/alice/copy", 204).await;
    let private = json!({"private": true});
    let repository = send(&forge, "alice", "PATCH /repos/alice/app", private, 200).await;
    let path = avatar_path(&repository.json());
    assert_eq!(alice.get(&path).await.body, gif(2));
    assert_eq!(forge.get(&path).await.status, 404);
    call(&forge, "alice", "DELETE /repos/alice/app", 204).await;
    assert_eq!(texts(&forge, REFERENCES).await, ["account_avatar"]);
}

#[tokio::test]
async fn an_avatar_is_served_without_the_metadata_of_its_camera() {
    let forge = site::start().await;
    forge.user("alice").await;
    let jpeg = |metadata: &[u8], trailer: &[u8]| {
        let picture =
            b"\xff\xc0\0\x0b\x08\0\x01\0\x01\x01\x01\x11\0\xff\xda\0\x02\x01\xff\0\x02\xff\xd9";
        [&b"\xff\xd8"[..], metadata, picture, trailer].concat()
    };
    let exif = b"\xff\xe1\0\x22Exif\0\0II\x2a\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0home\xff\xfe\0\x06home";
    let rotation =
        b"\xff\xe1\0\x22Exif\0\0MM\0\x2a\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0";
    let png = |metadata: &[u8]| {
        let header = b"\x89PNG\r\n\x1a\n\0\0\0\x0dIHDR\0\0\0\x01\0\0\0\x01\x08\0\0\0\0hash";
        [&header[..], metadata, b"\0\0\0\0IENDhash"].concat()
    };
    for (uploaded, served) in [
        (jpeg(exif, b"home"), jpeg(rotation, b"")),
        (png(b"\0\0\0\x04eXIfhomehash"), png(b"")),
        (
            b"RIFF\x24\0\0\0WEBPVP8X\x0a\0\0\0\x18\0\0\0\0\0\0\0\0\0EXIF\x05\0\0\0house\0".to_vec(),
            b"RIFF\x16\0\0\0WEBPVP8X\x0a\0\0\0\x10\0\0\0\0\0\0\0\0\0".to_vec(),
        ),
    ] {
        send(&forge, "alice", "POST /user/avatar", upload(&uploaded), 204).await;
        assert_eq!(forge.get("/avatars/alice").await.body[..], served[..]);
    }
}
