//! Former names that stay reserved.

use platform_db::sql;
use platform_testkit::Browser;
use platform_testkit::script::Script;

use crate::frontend_admin::harness::{assert_has, create_acme, push_image, start};

async fn with_image() -> Script {
    let forge = start().await;
    create_acme(&forge).await;
    assert_eq!(push_image(&forge, "acme/app", b"{}").await.status, 201);
    Script::new(forge)
}

#[tokio::test]
async fn a_former_name_with_packages_is_reserved_until_an_administrator_frees_it() {
    with_image().await.run(r#"
        alice POST /orgs/acme/rename {"new_name":"apex"} => 204
        bob POST /orgs {"username":"ACME"} => 422 ask a site administrator to free it
        root POST /admin/users/bob/rename {"new_username":"acme"} => 422 is reserved
        root POST /admin/users {"username":"acme","email":"a@example.org","password":"long-Passw0rd"} => 422 is reserved
        root POST /admin/users/carol/rename {"new_username":"caroline"} => 204
        root GET /admin/reserved-names => 200 [{"name":"acme","account":"apex","has_packages":true,"has_actions":false}]
        root DELETE /admin/reserved-names/carol => 404 not reserved
        bob POST /orgs {"username":"carol"} => 201
        alice POST /orgs/apex/rename {"new_name":"acme"} => 204
        alice GET /packages/apex => 200 app
        alice DELETE /admin/reserved-names/apex => 403
        root DELETE /admin/reserved-names/Apex => 204
        alice GET /packages/apex => 404
        bob POST /orgs {"username":"apex"} => 201
        root GET /admin/audit?action=reserved_name.free => 200 apex
    "#).await;
}

#[tokio::test]
async fn a_rename_by_an_earlier_release_reserves_the_name_too() {
    let mut script = with_image().await;
    for line in [
        r#"alice POST /orgs/acme/rename {"new_name":"apex"} => 204"#,
        r#"bob POST /orgs {"username":"acme"} => 422 is reserved"#,
        "root GET /admin/reserved-names => 200 /name=acme",
    ] {
        let db = &script.forge.forge.db;
        db.execute(sql!("DELETE FROM publishers")).await.unwrap();
        script.run(line).await;
    }
}

#[tokio::test]
async fn all_names_of_a_deleted_publisher_stay_reserved() {
    let mut script = Script::new(start().await);
    assert_eq!(
        push_image(&script.forge, "alice/app", b"{}").await.status,
        201
    );
    script
        .run(
            r#"
        root POST /admin/users/alice/rename {"new_username":"alicia"} => 204
        root DELETE /admin/users/alicia?purge=true => 204
        root DELETE /admin/users/bob => 204
        jobs
        root GET /admin/reserved-names => 200 [{"name":"alice","account":null},{"name":"alicia"}]
        root GET /users/alicia => 404
        root GET /packages/alicia => 404
        root POST /orgs {"username":"alicia"} => 422 is reserved
    "#,
        )
        .await;
    let root = Browser::sign_in(&script.forge, "root").await;
    let path = "/-/admin/reserved-names";
    assert_has(
        &root.page(&format!("{path}?q=cia")).await,
        &["Free alicia?", "The account was deleted"],
    );
    let freed = root.post(path, &[("name", "alicia")]).await;
    assert_has(
        &root.follow(&freed).await,
        &["alicia is free", "Free alice?"],
    );
    script
        .run(r#"root POST /orgs {"username":"alicia"} => 201"#)
        .await;
}
