//! Filters, PATCH, attributes, discovery and errors.

use serde_json::{Value, json};

use crate::frontend_scim::{Site, filtered};

const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

/// A filter, and the initials of its matches or the type of its error.
const FILTERS: &str = r#"
USERNAME EQ "A@corp.example" => a
urn:ietf:params:scim:schemas:core:2.0:User:userName sw "b" => b
userName eq "c \"É\" ]" => c
externalId eq id-a => a
externalId eq "ID-A" => -
emails[type eq "work"].value eq "B@example.org" => b
emails[type eq "home"].value eq "b@example.org" => -
emails[primary eq true and value eq "a@example.org"] => a
emails co "example" and not(userName le "b") => b
externalId eq "id-a" or externalId eq "id-b" and title pr => a
(externalId eq "id-a" or title pr) and userName ew "]" => c
title eq null => ab
title ne "chief" => ab
meta.lastModified gt "2001-01-01T01:00:00+01:00" => abc
id eq "x' OR 1 = 1" => -
userName eq => invalidFilter
userName is "a" => invalidFilter
userName eq "a => invalidFilter
userName eq "\u0000" => invalidFilter
(title pr => invalidFilter
title pr title => invalidFilter
größe eq 1 => invalidFilter
active gt true => invalidFilter
meta.created gt "today" => invalidFilter"#;

/// An operation, and a pointer with its value afterwards or the type of its error.
const PATCHES: &str = r#"
{"op":"add","path":"emails","value":{"value":"h@example.org","primary":true}} => /emails/0/primary false
{"op":"add","path":"emails","value":[{"value":"h@example.org","primary":true}]} => /emails/2 null
{"op":"remove","path":"emails[type eq \"work\"]"} => /emails/0/value "h@example.org"
{"op":"Add","path":"roles[primary eq \"True\"].value","value":"r"} => /roles [{"primary":true,"value":"r"}]
{"op":"add","path":"name.givenName","value":"G"} => /name {"givenName":"G"}
{"op":"replace","path":"name","value":{"FAMILYNAME":"F"}} => /name {"givenName":"G","familyName":"F"}
{"op":"replace","path":"name","value":null} => /name null
{"op":"Add","path":"manager","value":[{"value":"7"}]} => /EXT/manager/value "7"
{"op":"Replace","path":"EXT:manager","value":"8"} => /EXT/manager/value "8"
{"op":"replace","value":{"EXT:division":"D"}} => /schemas/1 "EXT"
{"op":"remove","path":"EXT"} => /schemas/1 null
{"op":"add","path":"urn:example:User:badge","value":"1"} => /schemas/1 null
{"op":"replace","path":"password","value":"p"} => /password null
{"op":"move","path":"title"} => invalidSyntax
{"op":"remove"} => noTarget
{"op":"replace","path":"emails[value co \"zz\"].type","value":"x"} => noTarget
{"op":"add","path":"title"} => invalidValue
{"op":"replace","path":"active","value":"no"} => invalidValue
{"op":"replace","path":"emails.value","value":"no address"} => invalidValue
{"op":"replace","path":"activ","value":false} => invalidPath
{"op":"replace","path":"id","value":"1"} => mutability
{"op":"remove","path":"userName"} => mutability"#;

fn cases(table: &str) -> impl Iterator<Item = (&str, &str)> {
    table
        .trim()
        .lines()
        .map(|line| line.split_once(" => ").unwrap())
}

#[tokio::test]
async fn filters_select_users_or_name_their_fault() {
    let site = Site::start().await;
    site.user("a").await;
    site.user("b").await;
    site.create(
        "/Users",
        json!({ "userName": "c \"é\" ]", "title": "Chief" }),
    )
    .await;
    let deep = "(".repeat(5000);
    for (filter, expected) in cases(FILTERS).chain([(deep.as_str(), "invalidFilter")]) {
        let line = format!("GET {}", filtered("/Users", filter));
        let body = site.send(&line, &Value::Null).await.json();
        let found: String = match body["Resources"].as_array() {
            Some(users) => users
                .iter()
                .map(|it| &it["userName"].as_str().unwrap()[..1])
                .collect(),
            None => body["scimType"].as_str().unwrap_or("?").to_owned(),
        };
        assert_eq!(found, expected.trim_matches('-'), "{filter}: {body}");
    }
}

#[tokio::test]
async fn a_patch_applies_whole_or_not_at_all() {
    let site = Site::start().await;
    let user = site.user("a").await;
    for (operation, expected) in cases(&PATCHES.replace("EXT", ENTERPRISE)) {
        let operation: Value = operation.parse().unwrap();
        if let Some((pointer, value)) = expected.split_once(' ') {
            let patched = site.patch(&user, json!([operation]), 200).await;
            let found = patched.pointer(pointer).cloned().unwrap_or_default();
            assert_eq!(found, value.parse::<Value>().unwrap(), "{operation}");
            assert_eq!(site.get(&user).await, patched);
        } else {
            let valid = json!({ "op": "add", "path": "title", "value": "T" });
            let error = site.patch(&user, json!([valid, operation]), 400).await;
            assert_eq!(error["scimType"], expected, "{operation}");
            assert!(site.get(&user).await.get("title").is_none());
        }
    }
}

#[tokio::test]
async fn a_response_has_the_requested_attributes_and_range() {
    let site = Site::start().await;
    let user = site.user("a").await;
    site.create("/Groups", json!({ "displayName": "g" })).await;
    let only = site
        .get(&format!("{user}?attributes=EMAILS.type,unknown"))
        .await;
    assert_eq!(only["emails"], json!([{ "type": "work" }]));
    assert_eq!(only.as_object().unwrap().len(), 3);
    let rest = site
        .get(&format!("{user}?excludedAttributes=id,emails"))
        .await;
    assert!(rest["id"].is_string() && rest["emails"].is_null());
    assert_eq!(
        rest["meta"]["location"],
        format!("http://forge.example/api/scim/v2{user}")
    );
    for (request, total, first) in [
        (json!({ "startIndex": 2 }), 2, json!("Group")),
        (json!({ "startIndex": -1, "count": -1 }), 2, Value::Null),
        (json!({ "startIndex": i64::MAX }), 2, Value::Null),
        (json!({ "filter": "userName pr" }), 1, json!("User")),
    ] {
        let found = site.call("POST /.search", request, 200).await;
        assert_eq!(found["totalResults"], total);
        assert_eq!(found["Resources"][0]["meta"]["resourceType"], first);
    }
}

#[tokio::test]
async fn the_service_describes_itself_and_refuses_in_its_own_form() {
    let site = Site::start().await;
    assert_eq!(
        site.get("/ServiceProviderConfig?aadOptscim062020").await["patch"]["supported"],
        true
    );
    assert_eq!(site.get("/ResourceTypes/").await["totalResults"], 2);
    let schema = format!("/Schemas/{}", ENTERPRISE.replace(':', "%3A"));
    assert_eq!(site.get(&schema).await["name"], "EnterpriseUser");
    for (line, body, status) in [
        ("GET /Users/%00", Value::Null, 404),
        ("GET /Users/%ff", Value::Null, 404),
        ("GET /Nothing", Value::Null, 404),
        ("GET /Users?count=x", Value::Null, 400),
        ("PUT /Schemas", Value::Null, 405),
        ("DELETE /Users", Value::Null, 405),
        ("POST /Bulk", Value::Null, 501),
        ("POST /Users", json!([]), 400),
        ("POST /Users", json!({ "userName": " " }), 400),
        ("POST /Users", json!({ "userName": "a".repeat(1025) }), 400),
        (
            "POST /Users",
            json!({ "userName": "a", "roles": vec!["role"; 2000] }),
            400,
        ),
        (
            "POST /Groups",
            json!({ "displayName": "g", "members": [{ "value": "kim" }] }),
            400,
        ),
    ] {
        assert_eq!(
            site.call(line, body, status).await["status"],
            status.to_string()
        );
    }
}
