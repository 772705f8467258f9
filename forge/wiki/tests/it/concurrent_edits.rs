//! Pages that others change while they are open in the editor.

use platform_testkit::Browser;
use platform_testkit::git::git;

use crate::frontend_wiki::start;

type Encode = fn(&str) -> Vec<u8>;

/// The title, the title after their change, and the format of the file.
const PAGES: &[(&str, &str, Encode)] = &[
    ("Plain", "Plain", |text| text.into()),
    ("Old", "Renamed", |text| text.into()),
    ("case", "Case", |text| text.into()),
    ("Windows", "Windows", |text| {
        format!("\u{feff}{text}").replace('\n', "\r\n").into()
    }),
    ("Latin", "Latin", |text| {
        text.chars().map(|it| it as u8).collect()
    }),
    ("Wide", "Wide", |text| {
        format!("\u{feff}{text}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect()
    }),
];

fn action(title: &str) -> String {
    format!("/alice/project/wiki/{title}?action=_edit")
}

/// Submits the editor in `page`, and returns the next page.
async fn save(browser: &Browser, page: &str, title: &str, content: &str, status: u16) -> String {
    let mut fields = vec![("title", title), ("content", content)];
    for name in ["base", "commit", "_confirmed"] {
        let found = page.split_once(&format!("name=\"{name}\" value=\""));
        fields.extend(found.map(|(_, rest)| (name, rest.split('"').next().unwrap())));
    }
    let response = browser.post(&action(title), &fields).await;
    assert_eq!(response.status, status, "{title}: {}", response.text());
    response.text()
}

#[tokio::test]
async fn an_edit_is_merged_through_renames_and_keeps_the_pages_encoding() {
    let forge = start().await;
    let (work, url) = (
        forge.path("work"),
        forge.url("alice", "alice/project.wiki.git"),
    );
    git(forge.scratch.path(), &["init", "-q", "work"]).await;
    let push = async || {
        git(&work, &["add", "-A"]).await;
        git(&work, &["commit", "-qm", "pages"]).await;
        git(&work, &["push", "-q", &url, "main"]).await;
    };
    let file = |title: &str| work.join(format!("{title}.md"));
    let text = |first: &str, title: &str, last: &str| {
        format!("{first}\n{title}: schöne Grüße aus München\n{last}\n")
    };
    for (title, _, encode) in PAGES {
        std::fs::write(file(title), encode(&text("1", title, "3"))).unwrap();
    }
    std::fs::write(file("Deleted"), "old\r\n").unwrap();
    push().await;
    let (alice, mut editors) = (Browser::sign_in(&forge, "alice").await, Vec::new());
    for (title, renamed, encode) in PAGES {
        editors.push(alice.page(&action(title)).await);
        std::fs::remove_file(file(title)).unwrap();
        std::fs::write(file(renamed), encode(&text("1", title, "theirs"))).unwrap();
    }
    let deleted = alice.page(&action("Deleted")).await;
    std::fs::remove_file(file("Deleted")).unwrap();
    push().await;

    for (editor, (title, ..)) in editors.iter().zip(PAGES) {
        assert!(editor.contains(&text(">1", title, "3")), "{editor}");
        save(&alice, editor, title, &text("für", title, "3"), 303).await;
    }
    let (_, shown) = editors[0].split_once("name=\"shown\" value=\"").unwrap();
    let delete = action("Plain").replace("_edit", "_delete");
    assert_eq!(
        alice.post(&delete, &[("shown", &shown[..40])]).await.status,
        409
    );
    let reloaded = alice.get(&action("Deleted")).await;
    assert!(reloaded.status == 404 && reloaded.text().contains("name=\"content\""));
    let warned = save(&alice, &deleted, "Deleted", "mine\n", 409).await;
    save(&alice, &warned, "Deleted", "mine\n", 303).await;
    git(&work, &["pull", "-q", &url, "main"]).await;
    for (title, renamed, encode) in PAGES {
        assert_eq!(
            std::fs::read(file(renamed)).unwrap(),
            encode(&text("für", title, "theirs")),
            "{title}"
        );
    }
    assert_eq!(std::fs::read(file("Deleted")).unwrap(), b"mine\r\n");
    assert!(!file("Old").exists());

    save(
        &alice,
        &alice.page(&action("Latin")).await,
        "Latin",
        "für 東京",
        303,
    )
    .await;
    let converted = alice.get("/alice/project/wiki/raw/Latin.md").await;
    assert_eq!(converted.text(), "für 東京");
}
