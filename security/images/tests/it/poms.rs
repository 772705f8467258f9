//! Transitive Maven dependencies, from the forge's registries.

use platform_testkit::Request;
use registry_protocol::PackageServer;
use review_dependencies::PomSource;
use review_images::RegistryPoms;
use serde_json::json;

use crate::review_images::harness::{Test, rows};
use crate::review_images::upstream::Upstream;

fn pom(name: &str, dependencies: &[&str]) -> String {
    let id =
        |name| format!("<groupId>g</groupId><artifactId>{name}</artifactId><version>1</version>");
    let list = String::from_iter(
        dependencies
            .iter()
            .map(|it| format!("<dependency>{}</dependency>", id(*it))),
    );
    format!(
        "<project>{}<dependencies>{list}</dependencies></project>",
        id(name)
    )
}

#[tokio::test]
async fn poms_come_only_from_registries_that_the_owner_may_read() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    upstream.put("/g/web/1/web-1.pom", pom("web", &["log"]));
    for (owner, name, dependency) in [("alice", "own", "web"), ("carol", "foreign", "secret")] {
        let request = Request::new(
            "PUT",
            &format!("/api/packages/{owner}/maven/g/{name}/1/{name}-1.pom"),
        );
        let response =
            t.h.forge
                .send(request.by(owner).body("text/xml", pom(name, &[dependency])))
                .await;
        assert_eq!(response.status, 201);
    }
    let poms = RegistryPoms::new(&PackageServer::new(&t.upstreams, registry_languages::ALL));
    let (repository, own) = (
        t.h.repository().await,
        "/api/packages/alice/maven/g/own/1/own-1.pom",
    );
    for is_anonymous in [false, true] {
        let found = poms.fetch(&repository, own, is_anonymous).await.unwrap();
        assert_eq!(found.is_none(), is_anonymous);
    }
    let remote = json!({"name": "central", "type": "maven", "kind": "remote", "url": upstream.url, "visibility": "private"});
    t.send("carol", "POST /registry/registries/carol", remote, 201)
        .await;
    let hidden = t.upstreams.find("carol", "central").await.unwrap().unwrap();
    t.upstreams.set_default(&hidden, true).await.unwrap();
    t.h.commit("main", &[("pom.xml", &pom("app", &["own", "foreign"]))])
        .await;
    let graph = async || rows(&t.h.get("/dependency-graph").await, &["name", "through"]);
    assert_eq!(graph().await, ["g:foreign -", "g:own -", "g:web g:own"]);

    t.remote("maven", &upstream.url).await;
    let open = json!({"name": "all", "type": "maven", "kind": "virtual", "owners": ["carol"], "visibility": "public"});
    t.send("carol", "POST /registry/registries/carol", open, 201)
        .await;
    let open = t.upstreams.find("carol", "all").await.unwrap().unwrap();
    t.upstreams.set_default(&open, true).await.unwrap();
    assert_eq!(
        graph().await,
        ["g:foreign -", "g:own -", "g:log g:own", "g:web g:own"]
    );
}
