//! Who votes and who leads, as operators order it and as the cluster sees to it.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::ensure;
use jepsen::clients::made_history;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Layout};
use jepsen::network::{self, Link, Network};

const PATIENCE: Duration = Duration::from_secs(90);

#[test]
#[ignore = "long: real processes"]
fn a_namespace_has_its_repositories_in_groups_that_vote_and_lead_in_its_region() {
    const REPOSITORIES: u64 = 8;
    let place = tempfile::tempdir().unwrap();
    let layout = Layout::all_with(&format!("DEVFLOW_FRONTEND__DOMAINS__{ADMINISTRATOR}"), "7");
    let mut cluster = Cluster::start_as(place.path(), 4, 0, layout).unwrap();
    let operator = cluster.operator();
    let order = |words: &str| operator.cluster(&words.split(' ').collect::<Vec<_>>());
    for node in 2..=4 {
        order(&format!("node set {node} --region us")).unwrap();
    }
    order("order set --domain 7 --groups 17 --region us=3 --home us").unwrap();
    let taken = order("order set --domain 8 --groups 17 --voters 3").unwrap_err();
    assert!(
        taken
            .to_string()
            .contains("group 17 is dedicated to another"),
        "{taken}"
    );
    let shown = order("policy show").unwrap();
    assert!(
        shown.contains("order of domain 7 (groups 17): voters: 3 in us"),
        "{shown}"
    );
    let before = operator.wait_until(PATIENCE, |status| {
        let (own, shared) = (status.group(17)?, status.group(16)?);
        ensure!(own.voters == [2, 3, 4] && own.leader > Some(1), "{own:?}");
        ensure!(shared.voters == [1, 2, 3, 4], "{shared:?}");
        status.ensure_settled()
    });
    let before = before.unwrap();

    cluster.add_frontend().unwrap();
    let source = made_history(&place.path().join("source"), 3).unwrap();
    for number in 0..REPOSITORIES {
        let url = Git::url(
            &cluster.base(0).unwrap(),
            &format!("{ADMINISTRATOR}/r{number}.git"),
        );
        source.run(&["push", "--quiet", &url, "main"]).unwrap();
    }
    let after = cluster.status().unwrap();
    let entries = |id| after.group(id).unwrap().applied - before.group(id).unwrap().applied;
    assert!(
        entries(17) >= 2 * REPOSITORIES,
        "each is made and pushed to there"
    );
    assert!([16, 18, 19].map(entries).iter().sum::<u64>() < REPOSITORIES);

    order("order clear --domain 7").unwrap();
    cluster.wait_until_settled(PATIENCE).unwrap();
}

#[test]
#[ignore = "long: real processes"]
fn the_founder_of_many_groups_does_not_lead_them_all() {
    let place = tempfile::tempdir().unwrap();
    let layout = Layout {
        // Unoptimised nodes on a busy machine add the voters of thirty groups slowly.
        patience: Some(4 * PATIENCE),
        ..Layout::all_with("DEVFLOW_NODE__GROUPS", "30")
    };
    let cluster = Cluster::start_as(place.path(), 3, 0, layout).unwrap();
    let spread = cluster.operator().wait_until(PATIENCE, |status| {
        for node in &status.nodes {
            let led = node
                .groups
                .iter()
                .filter(|group| group.leader == Some(node.id));
            let led = led.count();
            ensure!((1..=20).contains(&led), "node {} leads {led}", node.id);
        }
        Ok(())
    });
    spread.unwrap();
}

#[test]
#[ignore = "long: real processes"]
fn of_two_operators_who_change_the_members_at_once_one_is_told_so() {
    let place = tempfile::tempdir().unwrap();
    let cluster = Cluster::start(place.path(), 3, 0).unwrap();
    let operator = &cluster.operator();
    let status = operator.cluster(&["status", "--json"]).unwrap();
    let epoch = &serde_json::from_str::<serde_json::Value>(&status).unwrap()["epoch"].to_string();
    let told = thread::scope(|scope| {
        let set = |node| operator.cluster(&["node", "set", node, "--zone", "b", "--epoch", epoch]);
        let both = ["1", "2"].map(|node| scope.spawn(move || set(node)));
        both.map(|one| one.join().unwrap())
    });
    let refused: Vec<_> = told.into_iter().filter_map(Result::err).collect();
    assert_eq!(refused.len(), 1, "{refused:?}");
    assert!(
        refused[0].to_string().contains("nothing was changed"),
        "{refused:?}"
    );

    // Without `--epoch`, a change that meets a newer map starts over.
    thread::scope(|scope| {
        for node in ["1", "2", "3"] {
            let set = ["node", "set", node, "--zone", node];
            scope.spawn(move || operator.cluster(&set).unwrap());
        }
    });
}

/// Its heartbeats still come, so that no election would; the answers come too late for it to take a write.
#[test]
#[ignore = "long: real processes"]
fn a_leader_behind_a_slow_link_makes_way() {
    if !network::is_possible() {
        return println!("SKIPPED: a network needs root and /dev/net/tun");
    }
    let place = tempfile::tempdir().unwrap();
    let network = Network::start(5).unwrap();
    network.host(4).unwrap().enter().unwrap();
    let layout = Layout {
        hosts: (0..4)
            .map(|host| Arc::clone(network.host(host).unwrap()))
            .collect(),
        ..Layout::all_with("DEVFLOW_NODE__GROUPS", "1")
    };
    let cluster = Cluster::start_as(place.path(), 3, 1, layout).unwrap();
    let source = made_history(&place.path().join("source"), 1).unwrap();
    let url = Git::url(
        &cluster.base(0).unwrap(),
        &format!("{ADMINISTRATOR}/slow.git"),
    );
    source.run(&["push", "--quiet", &url, "main"]).unwrap();
    let settled = cluster.wait_until_settled(PATIENCE).unwrap();
    let leader = settled.group(16).unwrap().leader.unwrap();
    let late = Link {
        delay: Duration::from_millis(250),
        ..Link::default()
    };
    for other in 0..3 {
        network.set(other, cluster.position_of(leader).unwrap(), late);
    }
    // Until its lease has run out.
    thread::sleep(Duration::from_secs(3));
    source.commit("later", "behind a slow link").unwrap();
    source.run(&["push", "--quiet", &url, "main"]).unwrap();
    let operator = cluster.operator();
    let knows_it = operator.wait_until(PATIENCE, |status| {
        let said = operator.cluster(&["status"])?;
        ensure!(said.contains("SLOW at answers from its peers"), "{said}");
        let mut groups = status.nodes.iter().flat_map(|node| &node.groups);
        ensure!(groups.all(|group| group.leader != Some(leader)), "{said}");
        Ok(())
    });
    knows_it.unwrap();
}
