//! Messages for Discord, Teams and Telegram.

use platform_testkit::Browser;
use serde_json::{Value, json};

use crate::integrations_webhooks::{HOOKS, World, assert_fields};

const PAGE: &str = "http://forge.example/alice/project";
const TELEGRAM: &str = "/telegram/bot1:key/sendMessage?chat_id=-100";

/// Creates a hook for each service, with the settings that `tea` sends.
async fn start() -> World {
    let world = World::start().await;
    let paths = ["/discord", "/teams", TELEGRAM];
    for (format, path) in ["discord", "msteams", "telegram"].into_iter().zip(paths) {
        let config = json!({ "http_method": "post", "content_type": "json" });
        let options = json!({ "type": format, "config": config });
        let hook = world.hook(HOOKS, path, options).await;
        let shown = world.api(&format!("GET {hook}"), json!({}), 200).await;
        assert_eq!(shown["type"], format);
    }
    world
}

fn units(text: &str) -> usize {
    text.encode_utf16().count()
}

/// Returns the texts of a card's runs, and asserts that it has no element that renders Markdown.
fn runs(element: &Value) -> Vec<&str> {
    assert_ne!(element["type"], "TextBlock");
    let children = ["body", "items", "inlines"].map(|name| element[name].as_array());
    let children = children.into_iter().flatten().flatten().flat_map(runs);
    element["text"]
        .as_str()
        .into_iter()
        .chain(children)
        .collect()
}

/// Returns the text that Telegram shows, and asserts that the only tags are links to web pages.
fn telegram_text(message: &Value) -> String {
    let mut parts = message["text"].as_str().unwrap().split('<');
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        let (tag, rest) = part.split_once('>').unwrap();
        assert!(tag == "/a" || tag.starts_with("a href=\"http"), "{tag}");
        text.push_str(rest);
    }
    let entities = [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&amp;", "&"),
    ];
    entities
        .iter()
        .fold(text, |text, (from, to)| text.replace(from, to))
}

/// Takes one message for each service, and asserts the limits that the services document.
async fn take(world: &World) -> (Value, Value, String) {
    let received = world.take().await;
    let [discord, teams, telegram] = &received[..] else {
        panic!("{received:?}");
    };
    let embed = discord.json()["embeds"][0].take();
    for (pointer, limit) in [
        ("/title", 256),
        ("/description", 4096),
        ("/author/name", 256),
    ] {
        let text = embed.pointer(pointer).and_then(Value::as_str);
        assert!(units(text.unwrap_or_default()) <= limit, "{pointer}");
    }
    assert_eq!(discord.json()["allowed_mentions"], json!({ "parse": [] }));
    assert!(2 * units(&teams.body) <= 28_000, "{}", teams.body);
    let attachment = json!({
        "/type": "message",
        "/attachments/0/contentType": "application/vnd.microsoft.card.adaptive",
        "/attachments/0/content/type": "AdaptiveCard",
    });
    assert_fields(&teams.json(), attachment);
    assert_eq!(telegram.json()["parse_mode"], "HTML");
    let text = telegram_text(&telegram.json());
    assert!(units(&text) <= 4096 && !text.contains('@'), "{text}");
    (
        embed,
        teams.json()["attachments"][0]["content"].take(),
        text,
    )
}

#[tokio::test]
async fn the_text_of_users_neither_pings_nor_becomes_markup() {
    let world = start().await;
    let body = "# <@1> [a](http://x)\r\n\r\n<b>{{DATE(1)}}</b>";
    let issue = json!({ "title": "@everyone **now**", "body": body });
    world.send("carol", "POST /issues", issue, 201).await;
    let (embed, card, text) = take(&world).await;
    let url = format!("{PAGE}/issues/1");
    let expected = json!({
        "title": r"carol opened issue #1 \@everyone \*\*now\*\*",
        "url": url,
        "author": { "name": "alice/project", "url": PAGE },
        "description": "\\# \\<\\@1\\> \\[a\\](http\\://x)\n\n\\<b\\>{{DATE(1)}}\\</b\\>",
    });
    assert_eq!(embed, expected);
    assert_eq!(
        runs(&card).concat(),
        "[alice/project] carol opened issue #1 @everyone **now**\
         # <@1> [a](http://x)<b>{\u{200b}{\u{200b}DATE(1)}}</b>"
    );
    assert_fields(
        &card,
        json!({ "/actions/0/url": url, "/msteams": { "width": "Full" } }),
    );
    assert_eq!(
        text,
        "[alice/project] carol opened issue #1 ＠everyone **now**\n\
         # <＠1> [a](http://x)\n\n<b>{{DATE(1)}}</b>"
    );
}

#[tokio::test]
async fn long_texts_and_lists_are_cut_to_the_limits_of_the_services() {
    let world = start().await;
    for piece in ["*", "😀", "{\n", "&"] {
        let title = piece.trim().repeat(60) + &"_".repeat(190);
        let issue = json!({ "title": title, "body": piece.repeat(9000) });
        world.send("carol", "POST /issues", issue, 201).await;
        let (embed, card, text) = take(&world).await;
        assert!(embed["description"].as_str().unwrap().ends_with('…'));
        assert!(runs(&card).concat().ends_with('…') && text.ends_with('…'));
    }
    for _ in 0..12 {
        let message = "_".repeat(900);
        world
            .git(&["commit", "-q", "--allow-empty", "-m", &message])
            .await;
    }
    world.push("main").await;
    let (embed, _, text) = take(&world).await;
    assert_eq!(embed["title"], "alice pushed 12 commits to main");
    assert!(embed["description"].as_str().unwrap().contains(PAGE));
    assert_eq!(text.lines().count(), 11);
}

#[tokio::test]
async fn the_form_creates_chat_hooks_and_refuses_what_the_service_would() {
    let world = World::start().await;
    let browser = Browser::sign_in(&world.forge, "alice").await;
    let page = "/alice/project/settings/hooks/new";
    let submit = async |format: &str, username: &str| {
        let fields = [
            ("type", format),
            ("url", world.sink.url.as_str()),
            ("username", username),
            ("content_type", "form"),
        ];
        browser.submit(page, page, &fields).await
    };
    for (format, username, expected) in [
        ("telegram", "", "sendMessage?chat_id=ID"),
        ("discord", "Discord bot", "which Discord reserves"),
    ] {
        let refused = submit(format, username).await;
        assert!(refused.status == 422 && refused.text().contains(expected));
    }
    let created = submit("discord", "Forge").await;
    let log = created.header("location").unwrap();
    let hook = log.trim_end_matches("/deliveries");
    let form = browser.page(hook).await;
    assert!(form.contains("value=\"Forge\"") && !form.contains("name=\"channel\""));
    browser.submit(log, &format!("{hook}/test"), &[]).await;
    let expected = json!({ "/username": "Forge", "/embeds/0/title": "alice tested this webhook" });
    assert_fields(&world.take().await[0].json(), expected);
}
