//! Edits that take several steps, or happen at once.

use futures_util::future::join_all;
use platform_testkit::{Browser, TestForge};

use super::Interpreter;
use super::page::Form;

const PROFILE: &str = "/user/settings";

async fn open(browser: &Browser, page: &str) -> Form {
    Form::editing(&browser.page(page).await).remove(0)
}

/// Submits a form that must come back with this status.
async fn returned(browser: &Browser, form: &Form, status: u16) -> (Form, String) {
    let response = form.submit(browser).await;
    assert_eq!(response.status, status, "{}", response.text());
    (Form::editing(&response.text()).remove(0), response.text())
}

/// Runs on the site of the walk.
pub(super) async fn check_values_that_forms_do_not_show(
    interpreter: &mut Interpreter,
    browser: &Browser,
) {
    let release = open(browser, "/acme/app/releases/edit/v1")
        .await
        .with("name", "Previewed");
    let (release, _) = returned(browser, &release.with("intent", "preview"), 200).await;
    let collaborator = open(browser, "/acme/app/settings/collaboration").await;
    let changes = "root PATCH ~/releases/$release {\"draft\": true}\n\
                   root DELETE ~/collaborators/member\n\
                   root PATCH ~/milestones/$milestone {\"due_on\": \"2040-01-01T12:34:00Z\"}\n\
                   root GET ~/milestones/$milestone => 200 as due=/due_on";
    interpreter.run(changes).await.unwrap();

    assert_eq!(
        release
            .with("intent", "publish")
            .submit(browser)
            .await
            .status,
        303
    );
    let refused = collaborator.with("level", "read").submit(browser).await;
    assert!(
        refused.status == 409 && refused.text().contains(">read</pre>"),
        "{}",
        refused.text()
    );
    let checks = "root GET ~/releases/$release => 200 \"draft\":true\n\
                  root GET ~/releases/$release => 200 Previewed\n\
                  root GET ~/collaborators => 200 !member\n\
                  root GET ~/milestones/$milestone => 200 $due";
    let rename = "submit /acme/app/milestones/$milestone/edit /acme/app/milestones/$milestone/edit title=Last => 303";
    interpreter
        .run("submit /login /login name=root&password=$password => 303")
        .await
        .unwrap();
    interpreter.run(rename).await.unwrap();
    interpreter.run(checks).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_survive_a_refusal_a_conflict_and_simultaneous_saves() {
    let forge = TestForge::start().await;
    forge.user("alice").await;
    let browser = &Browser::sign_in(&forge, "alice").await;
    let stale = open(browser, PROFILE).await;
    let own = stale.with("full_name", "<Mine>").with("location", "Oslo");
    let (refused, _) = returned(browser, &own.with("website", "javascript:x"), 422).await;
    let other = stale
        .with("full_name", "<Theirs>")
        .with("description", "Kept");
    assert_eq!(other.submit(browser).await.status, 303);

    let (resolved, html) = returned(browser, &refused.with("website", ""), 409).await;
    assert!(
        html.contains(">&lt;Mine&gt;</pre>") && html.contains(">&lt;Theirs&gt;</pre>"),
        "{html}"
    );
    assert_eq!(open(browser, PROFILE).await.shown(), other.shown());
    assert_eq!(resolved.submit(browser).await.status, 303);
    let saved = open(browser, PROFILE).await;
    assert_eq!(saved.shown(), own.with("description", "Kept").shown());

    let second = forge.add_frontend("second").await;
    let browsers = [browser, &browser.at(second.http)];
    let edits = [
        ("full_name", "A"),
        ("full_name", "B"),
        ("location", "Rome"),
        ("description", "New"),
    ];
    let forms = edits.map(|(name, value)| saved.with(name, value));
    let saves = forms
        .iter()
        .zip(browsers.iter().cycle())
        .map(|(form, browser)| form.submit(browser));
    let statuses = Vec::from_iter(join_all(saves).await.iter().map(|it| it.status));
    let winner = match statuses[..] {
        [303, 409, 303, 303] => &forms[0],
        [409, 303, 303, 303] => &forms[1],
        _ => panic!("{statuses:?}"),
    };
    let expected = winner
        .with("location", "Rome")
        .with("description", "New")
        .shown();

    for (snapshot, status) in [
        ("broken", 400),
        ("_page=elsewhere&_subject=", 400),
        ("_page=/user/settings/account&_subject=", 409),
    ] {
        assert_eq!(
            saved
                .with("_rendered", snapshot)
                .submit(browser)
                .await
                .status,
            status,
            "{snapshot}"
        );
    }
    assert_eq!(open(browser, PROFILE).await.shown(), expected);
}
