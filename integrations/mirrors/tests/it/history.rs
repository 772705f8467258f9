//! No mirror destroys the only copy of a commit.

use platform_db::sql;
use platform_testkit::Browser;
use platform_testkit::automations::all;
use platform_testkit::git::{commit, git};
use serde_json::{Value, json};

use crate::integrations_mirrors::{PULL, PUSH, World, text, with};

const REPLACED: &str = "/repos/alice/copy/pull_mirror/replaced";

impl World {
    async fn git(&self, line: &str) -> String {
        git(&self.work, &Vec::from_iter(line.split(' '))).await
    }

    /// Pushes a commit that `source` does not have to a ref of `copy`.
    async fn push_foreign(&self, name: &str, content: &str) {
        self.git("checkout -q --detach").await;
        commit(&self.work, "foreign.txt", content).await;
        let url = self.url("copy");
        self.git(&format!("push -qf {url} HEAD:{name}")).await;
        self.git("checkout -q main").await;
    }

    async fn sync_push_mirrors(&self) {
        self.api(&format!("POST {PUSH}-sync"), json!({}), 200).await;
        self.settle().await;
    }

    pub(crate) async fn confirm(&self, path: &str, mirror: &Value, status: u16) {
        let body = json!({ "confirmation": mirror["confirmation"] });
        let line = format!("POST {path}/confirm");
        self.api(&line, body, status).await;
    }
}

#[tokio::test]
async fn a_push_mirror_stops_before_each_loss_until_exactly_that_is_confirmed() {
    let world = World::start().await;
    world.push_foreign("refs/heads/main", "first").await;
    let path = world.add_push_mirror(world.remote("copy")).await;
    assert!(world.error(&path).await.contains("refs/heads/main"));
    world.confirm(&path, &world.get(&path).await, 204).await;
    world.synced(&path).await;

    for name in ["heads/main", "heads/own", "tags/light", "tags/own"] {
        let name = format!("refs/{name}");
        world.push_foreign(&name, "shown").await;
        world.sync_push_mirrors().await;
        let shown = world.get(&path).await;
        assert_eq!(shown["held"]["total"], 1, "{shown}");
        assert_eq!(shown["held"]["updates"][0]["ref"], name);

        // The confirmation does not cover what the remote has got since.
        world.push_foreign(&name, "later").await;
        let before = world.refs(&world.url("copy")).await;
        world.confirm(&path, &shown, 204).await;
        assert!(world.error(&path).await.contains(&name));
        assert_eq!(world.refs(&world.url("copy")).await, before);
        world.confirm(&path, &shown, 409).await;
        world.confirm(&path, &world.get(&path).await, 204).await;
        assert_eq!(world.synced(&path).await["held"], Value::Null);
        assert!(world.are_same("source", "copy").await);
    }
    world.api(&format!("DELETE {path}"), json!({}), 204).await;
    assert_eq!(world.count("mirror_pushed_refs").await, 0);
}

#[tokio::test]
async fn the_remotes_own_wiki_is_held_and_confirmed_on_the_page() {
    let world = World::start().await;
    world.write_wiki_page("source", 201).await;
    let page = json!({ "title": "Own", "content_base64": "T3du" });
    world
        .api("POST /repos/alice/copy/wiki/new", page, 201)
        .await;
    let path = world.add_push_mirror(world.remote("copy")).await;
    assert!(world.error(&path).await.starts_with("wiki: "));
    assert!(!world.are_same("source.wiki", "copy.wiki").await);

    let name = path.rsplit('/').next().unwrap();
    let page = format!("/alice/source/settings/mirrors/{name}");
    let browser = Browser::sign_in(&world.forge, "alice").await;
    assert!(
        browser
            .page(&page)
            .await
            .contains("Held updates of the wiki")
    );
    browser.submit(&page, &format!("{page}/confirm"), &[]).await;
    world.synced(&path).await;
    assert!(world.are_same("source.wiki", "copy.wiki").await);
}

#[tokio::test]
async fn a_mirror_without_a_record_passes_on_only_its_own_force_pushes() {
    let world = World::start().await;
    let path = world.add_push_mirror(world.remote("copy")).await;
    world.synced(&path).await;
    let forget = sql!("DELETE FROM mirror_pushed_refs");
    world.forge.forge.db.execute(forget).await.unwrap();
    world.git("commit -q --amend -m rewritten").await;
    world.upload().await;
    world.push_foreign("refs/heads/own", "own").await;
    world.sync_push_mirrors().await;
    let mirror = world.get(&path).await;
    assert_eq!(mirror["held"]["total"], 1, "{mirror}");
    world.confirm(&path, &mirror, 204).await;
    world.synced(&path).await;
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn a_push_mirror_waits_after_a_restore() {
    let world = World::start().await;
    let body = with(world.remote("copy"), json!({ "sync_on_commit": true }));
    let path = world.add_push_mirror(body).await;
    world.synced(&path).await;
    let automations = &world.forge.frontend().forge().automations;
    automations.pause_for_restore().await.unwrap();
    world.change("later").await;
    world.forge.run_jobs().await;
    assert_eq!(world.get(&path).await["paused_reason"], "restored");
    assert_eq!(world.count("mirrors WHERE busy_until > 0").await, 0);
    assert!(!world.are_same("source", "copy").await);

    let paused = all(&world.forge, domain::automations::Kind::PushMirror).await;
    let user = paused[0].responsible_id.unwrap();
    automations.resume(&paused, user).await.unwrap();
    world.synced(&path).await;
    assert!(world.are_same("source", "copy").await);
}

#[tokio::test]
async fn a_pull_mirror_keeps_lost_tips_until_they_are_deleted() {
    let world = World::start().await;
    let sync = async || {
        world.upload().await;
        let line = "POST /repos/alice/copy/mirror-sync";
        world.api(line, json!({}), 200).await;
        world.synced(PULL).await
    };
    world.git("branch merged").await;
    world.git("checkout -q -b topic").await;
    commit(&world.work, "topic.txt", "topic").await;
    world.git("checkout -q main").await;
    world.set_pull_mirror(world.remote("source")).await;
    sync().await;

    commit(&world.work, "new.txt", "new").await;
    world.git("branch -D merged").await;
    assert_eq!(sync().await["last_warning"], "");
    let list = format!("ls-remote --refs {} refs/replac*", world.url("copy"));
    assert_eq!(world.git(&list).await, "");

    let mut expected = Vec::new();
    for name in ["heads/main", "heads/topic", "tags/v1"] {
        let id = world.git(&format!("rev-parse refs/{name}")).await;
        expected.push(format!("refs/replaced/{name}/{id}"));
    }
    world.git("commit -q --amend -m rewritten").await;
    world.git("branch -D topic").await;
    world.git("tag -d v1").await;
    assert!(text(&sync().await["last_warning"]).contains(&expected[0]));
    assert!(world.are_same("source", "copy").await);
    let listed = world.get(REPLACED).await;
    let listed = listed.as_array().unwrap().iter().map(|it| text(&it["ref"]));
    assert_eq!(Vec::from_iter(listed), expected);
    assert_eq!(world.git(&list).await.lines().count(), 3);
    let recorded = "audit_events WHERE action = 'repository.keep_replaced_tips'";
    assert_eq!(world.count(recorded).await, 1);
    let browser = Browser::sign_in(&world.forge, "alice").await;
    let root = "/alice/copy/settings/mirrors";
    assert!(browser.page(root).await.contains(&expected[1]));

    for (name, status) in [(&*expected[0], 204), ("refs/heads/main", 404)] {
        let line = format!("DELETE {REPLACED}?ref={name}");
        world.api(&line, json!({}), status).await;
    }
    let action = format!("{root}/delete-replaced");
    browser.post(&action, &[("keeper", &expected[1])]).await;
    assert_eq!(world.git(&list).await.lines().count(), 1);
}

#[tokio::test]
async fn a_pull_mirror_keeps_a_replaced_wiki() {
    let world = World::start().await;
    world.write_wiki_page("source", 201).await;
    let body = with(world.remote("source"), json!({ "wiki": true }));
    world.set_pull_mirror(body).await;
    world.synced(PULL).await;
    let url = world.url("source.wiki");
    let heads = world.refs(&url).await;
    let (old, branch) = heads.split_once('\t').unwrap();
    world.git(&format!("push -qf {url} main:{branch}")).await;
    world.set_pull_mirror(json!({})).await;
    world.synced(PULL).await;
    let kept = world.get(REPLACED).await;
    assert_eq!(
        (text(&kept[0]["sha"]), &kept[0]["wiki"]),
        (old, &json!(true))
    );
}
