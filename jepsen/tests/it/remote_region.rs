//! Real processes in regions that are apart.

use jepsen::chaos::{Bug, Options};
use jepsen::harness::regions::{EXACT, HOME, Regions, Topology};
use jepsen::network;

use crate::chaos::judge_with;

const FILE_BYTES: usize = 48 << 20;

/// Lets one of these tests run at a time, because each fills the machine.
fn alone() -> std::sync::MutexGuard<'static, ()> {
    static RUNNING: std::sync::Mutex<()> = std::sync::Mutex::new(());
    RUNNING
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

#[expect(clippy::print_stdout, reason = "the test runner reads this line")]
fn has_network() -> bool {
    if !network::is_possible() {
        println!("skipped: regions need root and /dev/net/tun");
    }
    network::is_possible()
}

fn assert_crosses_once(nodes: &'static [&'static str], transfers: &[(usize, usize)]) {
    let _alone = alone();
    let (directory, topology) = (
        tempfile::tempdir().unwrap(),
        Topology {
            nodes,
            // A busy machine makes nodes late, and these tests count the bytes of a healthy cluster.
            resends_late_copies: false,
            ..Topology::default()
        },
    );
    let run = Regions::with(directory.path(), topology, |regions| {
        for &(uploader, downloader) in transfers {
            let crossings = regions.crossings_of_upload(FILE_BYTES, uploader, downloader)?;
            assert!(
                (1.0..1.25).contains(&crossings),
                "from frontend {uploader} to {downloader}: {crossings}"
            );
        }
        Ok(())
    });
    run.unwrap();
}

#[test]
#[ignore = "long: real processes"]
fn bytes_cross_once_in_each_direction_however_many_copies_a_region_has() {
    if has_network() {
        assert_crosses_once(
            &["home", "home", "home", "remote", "remote"],
            &[(HOME, EXACT), (EXACT, HOME), (HOME, HOME)],
        );
    }
}

#[test]
#[ignore = "long: real processes"]
fn an_upload_from_a_region_without_nodes_crosses_once() {
    if has_network() {
        assert_crosses_once(&["home"; 3], &[(EXACT, HOME)]);
    }
}

#[test]
#[ignore = "long: real processes"]
fn reads_beyond_their_bounds_are_seen() {
    let _alone = alone();
    if has_network() {
        let report = judge_with(Options {
            regions: true,
            bug: Some(Bug::StaleReads),
            ..Options::default()
        });
        for checker in ["exact", "bounded", "offline", "browser"] {
            let said = &report.verdict(checker).unwrap().said;
            assert!(said.contains("violations"), "{checker}: {said}");
        }
    }
}
