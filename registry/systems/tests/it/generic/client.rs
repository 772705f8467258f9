//! Gradle with an Ivy repository.

use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;

use super::BASE;
use crate::registry_management::set_up::follow_pages;

const BUILD: &str = "
plugins { id 'ivy-publish' }
def registry = {
    url = System.getenv('REGISTRY')
    credentials { username = 'token'; password = System.getenv('DEVFLOW_TOKEN') }
}
repositories.ivy(registry)
publishing.repositories.ivy(registry)
['1.9', '1.10'].each { number ->
    publishing.publications.create('v' + number.replace('.', ''), IvyPublication) {
        organisation = 'org.acme'; module = 'tool'; revision = number
        artifact file('tool.txt')
    }
}
configurations { tools }
dependencies { tools 'org.acme:tool:1.+' }
tasks.register('fetch', Copy) { from configurations.tools; into 'out' }
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts Gradle twice"]
async fn gradle_publishes_an_ivy_layout_and_resolves_a_range_through_a_remote() {
    let Some(mut shell) = Shell::with(&["gradle"]) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        Harness::start(crate::registry_systems::ALL).await,
    );
    upstream.publish_publicly().await;
    let all = h
        .virtual_registry("generic", &upstream.url(BASE), VirtualSettings::default())
        .await;
    shell.write("build.gradle", BUILD);
    shell.write("settings.gradle", "rootProject.name = 'demo'");
    shell.write("tool.txt", "content");
    for (forge, base, task) in [(&upstream, BASE, "publish"), (&h, all.as_str(), "fetch")] {
        shell.set("REGISTRY", &forge.url(base));
        shell.set("DEVFLOW_TOKEN", &forge.token);
        shell
            .run(&format!("gradle --no-daemon -g \"$HOME/home\" {task}"))
            .await;
    }
    assert_eq!(shell.read("out/tool-1.10.txt"), b"content");
}

#[tokio::test(flavor = "multi_thread")]
async fn curl_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("generic", &["curl"])).await;
}
