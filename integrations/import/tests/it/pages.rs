//! The wizard and the pages of an import.

use platform_testkit::Browser;

use crate::integrations_import::fake::{Fault, TOKEN};
use crate::integrations_import::github::source;
use crate::integrations_import::{World, fields};

/// Reads what an import left out, and brings it with the form on its page.
async fn update_incomplete(world: &World, browser: &Browser, bob: &Browser, path: &str) {
    assert!(
        browser
            .page(path)
            .await
            .contains("The import is incomplete")
    );
    let list = format!("{path}/left-out");
    assert!(browser.page(&list).await.contains("&lt;script&gt;x"));
    assert_eq!(bob.get(&list).await.status, 404);

    browser
        .submit(path, &format!("{path}/update"), &[("secret", TOKEN)])
        .await;
    world.forge.run_jobs().await;
    let updated = browser.page(path).await;
    assert!(
        updated.contains("Update of") && updated.contains("Every count equals"),
        "{updated}"
    );
}

#[tokio::test]
async fn the_wizard_leads_from_an_organisation_to_a_report() {
    let (world, (fake, _)) = (World::start().await, source().await);
    let (browser, address) = (
        Browser::sign_in(&world.forge, "alice").await,
        fake.url("/acme"),
    );
    let first = async |secret: &str| {
        let fields = [("address", address.as_str()), ("secret", secret)];
        browser
            .submit("/repo/migrate", "/repo/migrate", &fields)
            .await
    };
    let refused = first("wrong").await;
    assert!(refused.status == 422 && refused.text().contains("Bad credentials"));
    let selection = first(TOKEN).await.text();
    assert!(selection.contains("/acme/project") && !selection.contains(TOKEN));
    let (_, rest) = selection
        .split_once("name=\"credentials\" value=\"")
        .unwrap();
    let project = fake.url("/acme/project");
    let mut form = vec![
        ("service", "github"),
        ("address", &address),
        ("credentials", rest.split('"').next().unwrap()),
        ("owner", "alice"),
        ("parts", "issues"),
    ];
    let none = browser.post("/repo/migrate/start", &form).await;
    assert!(none.status == 422 && none.text().contains("Choose between 1 and 100"));
    form.push(("repositories", &project));
    let bob = Browser::sign_in(&world.forge, "bob").await;
    assert!(
        bob.post("/repo/migrate/start", &form)
            .await
            .text()
            .contains("Bad credentials")
    );

    fake.fail(
        "/milestones",
        Fault::Respond(400, Vec::new(), "<script>x</script>"),
    );
    fake.fail("/issues/comments", Fault::Revoke);
    let started = browser.post("/repo/migrate/start", &form).await;
    let path = started.header("location").unwrap();
    world.forge.run_jobs().await;
    let failed = browser.page(path).await;
    assert!(failed.contains("Failed") && failed.contains("&lt;script&gt;x"));
    assert_eq!(bob.get(path).await.status, 404);
    TOKEN.clone_into(&mut fake.content().token);
    browser.submit(path, &format!("{path}/retry"), &[]).await;
    world.forge.run_jobs().await;
    update_incomplete(&world, &browser, &bob, path).await;
    form.extend([("update", "on"), ("parts", "releases")]);
    let again = browser.post("/repo/migrate/start", &form).await;
    assert_eq!(again.header("location"), Some(path));
    world.forge.run_jobs().await;
    world.copied("/releases/tags/v1").await;
    assert!(
        browser
            .page("/repo/imports")
            .await
            .contains("alice/project")
    );

    map_author(&world, &browser).await;
}

async fn map_author(world: &World, browser: &Browser) {
    let authors = "/repo/imports/authors/alice";
    let id = fields(&world.get("/imports/authors/alice").await[0], "/id");
    browser
        .submit(authors, authors, &[("author", &id), ("username", "alice")])
        .await;
    world.forge.run_jobs().await;
    assert_eq!(world.copied("/issues/1").await["user"]["login"], "alice");
}
