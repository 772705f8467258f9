//! The comparison of indexes, the statements about versions, and the cost of a second run.

use serde_json::json;

use super::fake::{Server, TIME};
use super::{World, digest, fields, request, samples};

#[tokio::test]
async fn an_import_is_complete_only_if_the_indexes_agree_and_it_follows_yanks() {
    let (world, server) = (World::start().await, Server::start().await);
    let run = async |index: &str| {
        let files = vec![
            ("pypi/packages/tool/1.0/tool-1.0.tar.gz", samples::sdist()),
            (
                "pypi/packages/tool/1.0/tool-1.0.tar.gz.asc",
                b"signature".to_vec(),
            ),
            (
                "pypi/simple/tool/",
                format!(
                    "<a href='../../packages/tool/1.0/tool-1.0.tar.gz' data-gpg-sig=true {index}>"
                )
                .into(),
            ),
        ];
        server.nexus(&files, &[]);
        server.content().requests.clear();
        let report = world
            .import_registry(&request(&server, "nexus", "/nexus"))
            .await;
        let left_out = world.items(&report, "left_out", "/reason").await;
        assert_eq!(report["complete"], left_out.is_empty());
        (left_out, world.package_text("pypi/simple/tool/").await)
    };
    let (left_out, index) = run("data-yanked=broken><a href=tool-2.0.tar.gz").await;
    assert!(
        left_out.ends_with("(1 in all): tool 2.0 is missing")
            && index.contains("data-yanked=\"broken"),
        "{left_out} {index}"
    );
    assert_eq!(
        world
            .package_text("pypi/files/tool/1.0/tool-1.0.tar.gz.asc")
            .await,
        "200 signature"
    );
    let (left_out, index) = run("").await;
    assert!(
        left_out.is_empty() && !index.contains("data-yanked"),
        "{left_out} {index}"
    );
    run("").await;
    assert!(!server.content().requests.concat().contains("/repository/"));
}

#[tokio::test]
async fn a_second_run_reads_only_the_list_and_ivy_files_become_generic() {
    let (world, server) = (World::start().await, Server::start().await);
    let paths = [
        "sbt/acme/lib/1/jars/lib.jar",
        "sbt/acme/lib/1/ivys/ivy.xml",
        "sbt/acme/lib/2/lib-2.txt",
    ];
    server.artifactory(&paths.map(|it| (it, b"x".to_vec())).into());
    let files = paths.map(|it| json!({"uri": it[3..], "folder": false, "sha2": digest(b"x")[7..], "lastModified": TIME}));
    server.json(
        "/artifactory/api/storage/sbt/?list&deep=1&mdTimestamps=1",
        json!({"files": files}),
    );
    for outcome in ["copied", "unchanged"] {
        server.content().requests.clear();
        let report = world
            .import_registry(&request(&server, "artifactory", ""))
            .await;
        assert_eq!(
            fields(
                &report,
                &format!("/complete /counts/generic/{outcome} /counts/maven/{outcome}")
            ),
            "true 2 1"
        );
    }
    assert_eq!(
        server
            .content()
            .requests
            .iter()
            .filter(|it| it.contains("/sbt"))
            .count(),
        1
    );
}

#[tokio::test]
async fn images_keep_the_dates_of_their_list() {
    let (world, server) = (World::start().await, Server::start().await);
    server.nexus(
        &vec![("docker/v2/app/manifests/v1", samples::image().index)],
        &[],
    );
    server.image("/nexus/repository/docker/v2/app");
    server.json(
        "/nexus/repository/docker/v2/_catalog?n=100",
        json!({"repositories": ["app"]}),
    );
    assert_eq!(
        world
            .import_registry(&request(&server, "nexus", "/nexus"))
            .await["complete"],
        true
    );
    let newest = platform_db::sql!("SELECT max(created) FROM registry_versions");
    assert_eq!(
        world.forge.forge.db.fetch_one::<u64>(newest).await.unwrap(),
        1_577_872_800_000
    );
}

#[tokio::test]
async fn a_yum_package_goes_to_the_directory_of_its_index() {
    let (world, server) = (World::start().await, Server::start().await);
    // A lead, an empty signature, and a header with the name, version, release, architecture and source.
    let mut rpm = vec![0xed, 0xab, 0xee, 0xdb, 3];
    rpm.resize(96, 0);
    let tags =
        [(1000, 0), (1001, 4), (1002, 6), (1022, 8), (1044, 15)].map(|(tag, at)| [tag, 6, at, 1]);
    rpm.extend(
        [[0x8ead_e801, 0, 0, 0], [0x8ead_e801, 0, 5, 17]]
            .into_iter()
            .chain(tags)
            .flatten()
            .flat_map(u32::to_be_bytes),
    );
    rpm.extend(["lib", "1", "1", "noarch", "s", ""].join("\0").bytes());
    server.nexus(
        &vec![
            ("yum/el9/lib/1/lib.rpm", rpm),
            ("yum/el9/repodata/repomd.xml", Vec::new()),
        ],
        &[],
    );
    let report = world
        .import_registry(&request(&server, "nexus", "/nexus"))
        .await;
    assert_eq!(world.items(&report, "left_out", "/reason").await, "");
    assert!(
        world
            .package_text("rpm/yum/el9/package/lib/1-1/noarch")
            .await
            .starts_with("200")
    );
}
