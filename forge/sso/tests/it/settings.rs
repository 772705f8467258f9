//! Settings that are refused at the start, and the outbound guard.

use frontend_core::Module;
use frontend_sso::SsoModule;
use platform_testkit::{Browser, TestForge};
use serde_json::json;

use crate::frontend_sso::issuer::{Issuer, START};
use crate::frontend_sso::{assert_refused, http_client, merged, outcome, provider};

#[tokio::test]
async fn a_faulty_provider_is_named_with_its_setting() {
    let forge = TestForge::start().await;
    let oidc = json!({ "type": "oidc", "url": "https://id.example.org", "client_id": "a", "client_secret": "b" });
    let ldap =
        json!({ "type": "ldap", "url": "ldaps://ldap.example.org", "user_base": "dc=example" });
    for (base, changes, reason) in [
        (
            &oidc,
            json!({ "url": "id.example.org" }),
            "use the form https://",
        ),
        (
            &oidc,
            json!({ "client_secret": null }),
            "client_secret is missing",
        ),
        (
            &oidc,
            json!({ "bind_dn": "cn=a" }),
            "bind_dn does not apply to OpenID Connect",
        ),
        (
            &oidc,
            json!({ "teams": { "a": ["developers"] } }),
            "organisation/team",
        ),
        (
            &oidc,
            json!({ "type": "google", "admin_groups": ["a"] }),
            "no groups",
        ),
        (
            &ldap,
            json!({ "bind_dn": "cn=a" }),
            "both bind_dn and bind_password",
        ),
        (
            &oidc,
            json!({ "authorization_parameters": { "state": "a" } }),
            "cannot replace state",
        ),
        (&ldap, json!({ "user_filter": "(uid=%s)" }), "user_filter"),
        (
            &ldap,
            json!({ "user_filter": "(uid={login}" }),
            "user_filter",
        ),
        (
            &ldap,
            json!({ "type": "saml", "user_base": null }),
            "needs frontend.public_url",
        ),
    ] {
        let config = [("corp".to_owned(), provider(merged(base.clone(), &changes)))];
        let module = SsoModule::new(forge.frontend().state(), config.into(), &http_client(""));
        let error = module.unwrap_err();
        assert!(
            error.starts_with("sso.corp: ") && error.contains(reason),
            "{error}"
        );
    }
}

#[tokio::test]
async fn a_provider_on_a_private_network_needs_the_operators_permission() {
    let settings = Issuer::start().await.settings(json!({}));
    let builder = TestForge::builder().modules(move |state| {
        let config = [("corp".to_owned(), settings.clone())].into();
        let module: Box<dyn Module> =
            Box::new(SsoModule::new(state, config, &http_client("")).unwrap());
        vec![module]
    });
    let forge = builder.start().await;
    let browser = Browser::new(&forge);
    assert_refused(
        outcome(&browser, &browser.get(START).await).await,
        "outbound.allow",
    );
    assert_eq!(browser.get("/user/sso/other").await.status, 404);
}
