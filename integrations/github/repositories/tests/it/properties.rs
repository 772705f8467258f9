//! Custom properties.

use crate::github_repositories::fixture::Fixture;

/// alice owns acme. bob is a member, and administers the repository that he created.
async fn acme() -> Fixture {
    let mut fixture = Fixture::new().await;
    fixture.set("$schema", "/orgs/acme/properties/schema".to_owned());
    fixture.set("$all", "/orgs/acme/properties/values".to_owned());
    fixture.set("$app", "/repos/acme/app/properties/values".to_owned());
    let requests = r#"
alice POST /api/v1/orgs {"username":"acme"} => 201
alice POST /api/v1/orgs/acme/teams {"name":"dev","permission":"read","units":["repo.code"],"can_create_org_repo":true} => 201; /id as $team
alice PUT /api/v1/teams/$team/members/bob => 204
alice PUT $schema/Tier {"value_type":"single_select","required":true,"default_value":"low","allowed_values":["low"," high "]}
  => 200; /allowed_values = ["low","high"]; /values_editable_by = org_actors; /description = null
alice PATCH $schema {"properties":[{"property_name":"pci","value_type":"true_false"},{"property_name":"stack",
  "value_type":"multi_select","allowed_values":["go","rust"],"values_editable_by":"org_and_repo_actors"}]} => 200; /*/property_name = pci stack
bob POST /orgs/acme/repos {"name":"app","custom_properties":{"stack":["rust","go"]}} => 201;
  /custom_properties/Tier = low; /custom_properties/stack = ["go","rust"]
"#;
    fixture.run(requests).await;
    fixture
}

#[tokio::test]
async fn only_owners_define_properties_and_set_the_protected_ones() {
    let requests = r#"
bob GET $schema => 200; /*/property_name = pci stack Tier
carol GET $schema => 403
bob PUT $schema/tier {"value_type":"string"} => 403
bob DELETE $schema/tier => 403
bob PATCH $all {"repository_names":["app"],"properties":[]} => 403
bob POST /orgs/acme/repos {"name":"other","custom_properties":{"tier":"high"}} => 403
alice GET /repos/acme/other => 404
alice POST /orgs/acme/repos {"name":"vault","private":true,"custom_properties":{"tier":"high"}} => 201; /custom_properties/Tier = high
alice PATCH $all {"repository_names":["APP","vault"],"properties":[{"property_name":"tier","value":"high"}]} => 204
bob PATCH $app {"properties":[{"property_name":"stack","value":"go"},{"property_name":"TIER","value":null}]} => 403; /message has owners
- GET $app => 200; /*/property_name = Tier stack; /0/value = high; /1/value = ["go","rust"]
carol PATCH $app {"properties":[{"property_name":"stack","value":"go"}]} => 403
bob PATCH $app {"properties":[{"property_name":"stack","value":"go"}]} => 204
alice POST /api/v1/users/alice/tokens {"name":"repositories","scopes":["write:repository"]} => 201; /sha1 as $token
!$token PATCH $app {"properties":[{"property_name":"tier","value":"low"}]} => 403; /message has write:organization
alice PATCH $app {"properties":[{"property_name":"tier","value":null},{"property_name":"pci","value":"true"}]} => 204
alice GET $all => 200; /*/repository_name = app vault; /0/properties/*/property_name = Tier pci stack; /0/properties/0/value = low
alice GET $all?repository_query=vau => 200; /*/repository_full_name = acme/vault
alice GET /orgs/acme/repos?sort=full_name => 200; /0/custom_properties/stack = ["go"]
alice DELETE $schema/PCI => 204
alice PUT $schema/pci {"value_type":"string"} => 200
- GET $app => 200; /*/property_name = Tier stack
"#;
    Box::pin(acme()).await.run(requests).await;
}

#[tokio::test]
async fn a_refusal_names_the_property_and_the_cause() {
    let requests = r#"
alice PUT $schema/a.b {"value_type":"string"} => 422; body has ASCII letters
alice PUT $schema/a {"value_type":"number"} => 422; body has value_type
alice PUT $schema/a {"value_type":"string","required":true} => 422; body has needs a default
alice PUT $schema/a {"value_type":"string","description":"a\nb"} => 422; body has a description is
alice PUT $schema/a {"value_type":"string","allowed_values":["a"]} => 422; body has other types have none
alice PUT $schema/a {"value_type":"single_select","allowed_values":["a","A"]} => 422; body has letter case
alice PUT $schema/a {"value_type":"true_false","default_value":"yes"} => 422; body has not one of its allowed
alice GET $schema/a => 404
alice DELETE $schema/a => 404
alice PUT $schema/pci {"value_type":"string"} => 422; body has type cannot be changed
alice PUT $schema/stack {"value_type":"multi_select","allowed_values":["go"]} => 422; body has removed values (rust)
alice GET $schema/STACK => 200; /allowed_values = ["go","rust"]
alice PATCH $app {"properties":[{"property_name":"none","value":"a"}]} => 422; body has has not defined it
alice PATCH $app {"properties":[{"property_name":"tier","value":["low"]}]} => 422; body has not a list
alice PATCH $app {"properties":[{"property_name":"stack","value":"go\nrust"}]} => 422; body has one line
alice PATCH $app {"properties":[{"property_name":"tier","values":"low"}]} => 422; body has unknown field
alice PATCH $app {"properties":[{"property_name":"pci"},{"property_name":"PCI"}]} => 422; body has named twice
alice PATCH $all {"repository_names":["app","project"],"properties":[]} => 422; body has no repository
alice PATCH /repos/acme/app {"description":"New","custom_properties":{"tier":"high"}} => 422; body has properties/values
alice PATCH /repos/acme/app {"description":"New","custom_properties":{"tier":"low","stack":["rust","go"]}} => 200; /description = New
alice PATCH $all {"properties":[]} => 422; body has 1 to 30
alice POST /user/repos {"name":"own","custom_properties":{"tier":"low"}} => 422; body has has not defined it
"#;
    Box::pin(acme()).await.run(requests).await;
}
