//! The template chooser and issue forms.

use platform_testkit::TestForge;
use platform_testkit::git::{commit, git};

use crate::tracker_pages::{NEW, SCRIPT, Site, check, create, refused, start};

const FORM: &str = "name: Bug <script>
description: Report a bug
labels: [BUG, unknown]
assignees: alice, bob, nobody
body:
  - type: markdown
    attributes: {value: '**Thanks**'}
  - type: input
    id: version
    attributes: {label: Version <script>}
    validations: {required: true, regex: '[0-9.]+'}
  - type: textarea
    attributes: {label: Steps}
  - type: dropdown
    attributes: {label: Systems, multiple: true, options: [Linux, BSD]}
  - type: checkboxes
    attributes: {label: Terms, options: [{label: I searched, required: true}]}
";
const CONFIG: &str = "blank_issues_enabled: false\ncontact_links: [{name: Forum, url: 'https://example.org/forum'}]\n";

pub(crate) async fn push(forge: &TestForge, files: &[(&str, &str)]) {
    let work = forge.path("work");
    for (path, content) in files {
        std::fs::create_dir_all(work.join(path).parent().unwrap()).unwrap();
        git(&work, &["init", "-q"]).await;
        commit(&work, path, content).await;
    }
    git(
        &work,
        &[
            "push",
            "-q",
            &forge.url("alice", "alice/project.git"),
            "main",
        ],
    )
    .await;
}

#[tokio::test]
async fn the_chooser_finds_templates_anywhere_and_reports_faulty_ones() {
    let Site { forge, alice, bob } = start().await;
    let choose = format!("{NEW}/choose");
    assert_eq!(bob.get(&choose).await.header("location"), Some(NEW));
    let files = [
        (".github/ISSUE_TEMPLATE/bug.yml", FORM),
        (".github/ISSUE_TEMPLATE/Config.yml", CONFIG),
        (
            ".Gitea/issue_template/idea.MD",
            "---\nname: Idea\ntitle: '[Idea] '\n---\nWhy?\n",
        ),
        (
            ".devflow/ISSUE_TEMPLATE/broken.yaml",
            "name: Broken\nbody:\n  - type: input\n",
        ),
        ("docs/issue_template.md", "Default text"),
    ];
    push(&forge, &files).await;
    let page = bob.page(&choose).await;
    check(
        &page,
        &[
            "Report a bug",
            ">Idea<",
            "example.org/forum",
            ".devflow/ISSUE_TEMPLATE/broken.yaml:3: ",
            "!Blank issue",
        ],
    );
    check(
        &bob.page(&format!("{NEW}?template=idea.md")).await,
        &["value=\"[Idea] \"", "Why?"],
    );
    check(
        &bob.follow(&bob.get(&format!("{NEW}?template=broken.yaml")).await)
            .await,
        &["does not exist or cannot be used"],
    );
    assert_eq!(bob.get(NEW).await.header("location"), Some(&*choose));
    let idea = format!("{NEW}?template=idea.md");
    refused(
        &bob.upload(&idea, NEW, &[("template", "")], &[]).await,
        403,
        &["only issues from its templates"],
    );
    refused(
        &bob.upload(&idea, NEW, &[("template", "gone.md")], &[])
            .await,
        422,
        &["was removed meanwhile", "Why?"],
    );
    check(&alice.page(NEW).await, &["Default text"]);
}

#[tokio::test]
async fn a_form_is_checked_and_applies_its_labels_and_assignees() {
    let Site { forge, alice, bob } = start().await;
    let bug = create(&alice, "labels", &[("name", "bug")]).await;
    push(&forge, &[("ISSUE_TEMPLATE/bug.yml", FORM)]).await;
    let form = format!("{NEW}?template=bug.yml&version=1.2&title=Crash");
    check(
        &alice.page(&form).await,
        &[
            "<strong>Thanks",
            "value=\"1.2\"",
            &format!("value=\"{bug}\" checked"),
        ],
    );
    let response = bob
        .upload(
            &form,
            NEW,
            &[("field-1", SCRIPT), ("field-2", "kept"), ("field-3", "BSD")],
            &[],
        )
        .await;
    refused(
        &response,
        422,
        &[
            "must match [0-9.]+",
            "“I searched” must be checked",
            ">kept<",
            "value=\"BSD\" checked",
        ],
    );
    let answers = [
        ("field-3", "Linux"),
        ("field-3", "BSD"),
        ("field-4", "I searched"),
    ];
    bob.follow(&bob.upload(&form, NEW, &answers, &[]).await)
        .await;
    let page = bob.page("/alice/project/issues/1").await;
    check(
        &page,
        &[
            "<p>1.2</p>",
            "Linux, BSD",
            "No response",
            ">bug<",
            "!Thanks",
            "!No one",
        ],
    );
    refused(
        &bob.upload(
            &form,
            NEW,
            &[("field-4", "I searched"), ("label", &bug)],
            &[],
        )
        .await,
        403,
        &["value=\"Crash\""],
    );
}
