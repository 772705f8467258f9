//! The accuracy of the ranking on a real history with `Reviewed-by` lines.

use std::collections::HashMap;
use std::process::Command;

use review_suggestions::ranking::{Activity, reviewed_by, score};

const TESTED: usize = 300;
const HISTORY: usize = 1000;

struct Commit {
    author: String,
    reviewers: Vec<String>,
    time: i64,
    paths: Vec<String>,
}

fn parse(record: &str) -> Commit {
    let fields = Vec::from_iter(record.split('\u{2}'));
    Commit {
        author: fields[0].to_lowercase(),
        time: fields[1].parse().unwrap(),
        reviewers: reviewed_by(fields[2]),
        paths: fields[3]
            .lines()
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect(),
    }
}

fn is_hit<'a>(commit: &Commit, scores: impl Iterator<Item = (&'a String, f64)>) -> usize {
    let mut scores = Vec::from_iter(scores.filter(|(person, _)| **person != commit.author));
    scores.sort_by(|one, other| other.1.total_cmp(&one.1).then(one.0.cmp(other.0)));
    scores
        .iter()
        .take(3)
        .any(|(person, _)| commit.reviewers.contains(person))
        .into()
}

#[test]
#[ignore = "long: needs a repository in REVIEWED_HISTORY"]
fn the_ranking_beats_most_commits_to_these_files() {
    let Some(repository) = std::env::var_os("REVIEWED_HISTORY") else {
        return println!("SKIPPED: REVIEWED_HISTORY is not set");
    };
    let log = "log --no-merges --no-renames --name-only -2000 --format=%x01%ae%x02%ct%x02%B%x02";
    let log = Command::new("git")
        .arg("-C")
        .arg(repository)
        .args(log.split(' '))
        .output()
        .unwrap();
    let commits = Vec::from_iter(
        String::from_utf8_lossy(&log.stdout)
            .split('\u{1}')
            .skip(1)
            .map(parse),
    );
    let (mut ours, mut without_reviews, mut baseline, mut total) = (0, 0, 0, 0);
    for (index, commit) in commits
        .iter()
        .enumerate()
        .filter(|(_, it)| !it.reviewers.is_empty())
        .take(TESTED)
    {
        let earlier = commits[index + 1..].iter().take(HISTORY);
        let rank = |reviewers: usize| {
            let history = Vec::from_iter(earlier.clone().map(|it| Activity {
                author: Some(&it.author),
                reviewers: it.reviewers.iter().take(reviewers).collect(),
                age: commit.time - it.time,
                paths: &it.paths,
            }));
            let scores = score(&&commit.author, &commit.paths, &history);
            is_hit(
                commit,
                scores
                    .into_iter()
                    .map(|(person, score)| (person, score.value)),
            )
        };
        let mut counts = HashMap::<&String, f64>::new();
        for other in earlier
            .clone()
            .filter(|it| it.paths.iter().any(|path| commit.paths.contains(path)))
        {
            *counts.entry(&other.author).or_default() += 1.0;
        }
        (ours, without_reviews) = (ours + rank(usize::MAX), without_reviews + rank(0));
        (baseline, total) = (baseline + is_hit(commit, counts.into_iter()), total + 1);
    }
    println!(
        "top 3 of {total}: ours {ours}, ours without earlier reviews {without_reviews}, most commits {baseline}"
    );
    assert!(ours > baseline);
}
