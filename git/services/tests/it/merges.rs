//! Merges of trees held against `git merge-tree --write-tree`.

use std::collections::BTreeMap;

use git_id::ObjectId;
use git_pack::Draft;
use git_services::{
    ChangeError, ConflictStyle, DiffOptions, MergeOptions, MergedTree, Version, diff_trees,
    merge_commits,
};

use crate::fixture::{NEVER, Repository, run};
use crate::histories::Dice;
use crate::worlds::world;

const BYTES: u64 = 64 << 20;

/// What git says of a merge.
#[derive(Debug, Default)]
struct Gits {
    is_clean: bool,
    tree: String,
    /// By path: mode and id in stages 1 to 3.
    unmerged: BTreeMap<String, [Option<String>; 3]>,
    messages: Vec<String>,
}

/// Merges pairs of commits by git. Some histories make git 2.39 crash: they are merged one by one, and those that
/// do it are left out.
fn gits(repository: &Repository, pairs: &[(ObjectId, ObjectId)]) -> Vec<Option<Gits>> {
    match try_gits(repository, pairs) {
        Some(merges) => merges.into_iter().map(Some).collect(),
        None => pairs
            .iter()
            .map(|pair| try_gits(repository, &[*pair])?.pop())
            .collect(),
    }
}

fn try_gits(repository: &Repository, pairs: &[(ObjectId, ObjectId)]) -> Option<Vec<Gits>> {
    let input: String = pairs
        .iter()
        .map(|(one, other)| format!("{one} {other}\n"))
        .collect();
    let arguments = ["merge-tree", "--write-tree", "--stdin"];
    let output = run(repository.path(), "git", &arguments, input.as_bytes());
    let output = output.status.success().then_some(output.stdout)?;
    let output = String::from_utf8_lossy(&output).into_owned();
    let mut words = output.split('\0');
    let mut all = Vec::new();
    for _ in pairs {
        let mut merge = Gits {
            is_clean: words.next() == Some("1"),
            tree: words.next().unwrap().to_owned(),
            ..Gits::default()
        };
        while let Some(word) = words.next().filter(|word| !word.is_empty()) {
            let (version, path) = word.split_once('\t').unwrap();
            let (version, stage) = version.rsplit_once(' ').unwrap();
            let stage: usize = stage.parse().unwrap();
            let versions = merge.unmerged.entry(path.to_owned()).or_default();
            versions[stage - 1] = Some(version.to_owned());
        }
        if !merge.is_clean {
            // Advice on submodules ends the list.
            let is_message =
                |word: &&str| !word.is_empty() && !word.starts_with("Recursive merging");
            while let Some(count) = words.next().filter(is_message) {
                for _ in 0..=count
                    .parse::<usize>()
                    .unwrap_or_else(|_| panic!("{count:?} after {:?}", merge.messages))
                {
                    words.next();
                }
                merge
                    .messages
                    .push(words.next().unwrap().trim_end().to_owned());
            }
        }
        all.push(merge);
    }
    Some(all)
}

fn ours(repository: &Repository, one: &ObjectId, other: &ObjectId) -> (Draft, MergedTree) {
    let (ours, theirs) = (one.to_string(), other.to_string());
    let options = MergeOptions {
        ours: &ours,
        theirs: &theirs,
        style: ConflictStyle::Merge,
    };
    let draft = Draft::new(&repository.objects(), BYTES);
    let merged = merge_commits(&draft, one, other, &options, &NEVER).unwrap();
    (draft, merged)
}

fn unmerged(merged: &MergedTree) -> BTreeMap<String, [Option<String>; 3]> {
    let text = |version: Option<Version>| {
        version.map(|version| format!("{:06o} {}", version.mode.bits(), version.id))
    };
    let paths = merged.unmerged.iter();
    paths
        .map(|found| {
            let path = String::from_utf8(found.path.clone()).unwrap();
            (path, found.versions.map(text))
        })
        .collect()
}

/// How many merges were clean, in conflict, and in conflict with the same content as git's.
#[derive(Debug, Default)]
struct Tally {
    clean: u32,
    conflicts: u32,
    same_content: u32,
    /// Of git.
    crashes: u32,
    different: Vec<String>,
}

fn compare(seeds: std::ops::Range<u64>) -> Tally {
    let mut tally = Tally::default();
    for seed in seeds {
        let repository = world(seed, 30);
        let mut dice = Dice(seed);
        let mut pick = || repository_commit(&repository, dice.roll(30) + 1);
        let pairs: Vec<(ObjectId, ObjectId)> = (0..40).map(|_| (pick(), pick())).collect();
        let mine: Vec<(Draft, MergedTree)> = pairs
            .iter()
            .map(|(one, other)| ours(&repository, one, other))
            .collect();
        for (at, git) in gits(&repository, &pairs).into_iter().enumerate() {
            let Some(git) = git else {
                tally.crashes += 1;
                continue;
            };
            let (draft, mine) = &mine[at];
            let same_tree = mine.tree.to_string() == git.tree;
            let is_same = mine.is_clean() == git.is_clean
                && if git.is_clean {
                    same_tree
                } else {
                    unmerged(mine) == git.unmerged
                };
            match git.is_clean {
                true => tally.clean += 1,
                false => tally.conflicts += 1,
            }
            tally.same_content += u32::from(!git.is_clean && same_tree);
            if !is_same {
                let (one, other) = &pairs[at];
                let git_tree: ObjectId = git.tree.parse().unwrap();
                let changes = diff_trees(
                    draft.objects(),
                    Some(&git_tree),
                    Some(&mine.tree),
                    &DiffOptions::default(),
                    &NEVER,
                );
                let paths: Vec<String> = changes
                    .unwrap()
                    .iter()
                    .map(|change| String::from_utf8_lossy(change.path()).into_owned())
                    .collect();
                tally.different.push(format!(
                    "seed {seed}: {one} {other}\n{paths:?} differ\ngit {git:#?}\nours {} {:#?} {:?}",
                    mine.tree,
                    unmerged(mine),
                    mine.conflicts
                ));
            }
        }
    }
    tally
}

fn repository_commit(repository: &Repository, number: u64) -> ObjectId {
    let path = format!("refs/heads/commit{number}");
    let id = std::fs::read_to_string(repository.path().join(".git").join(path)).unwrap();
    id.trim().parse().unwrap()
}

#[test]
fn trees_are_merged_as_git_merges_them() {
    let tally = compare(0..12);
    let different = tally.different.join("\n\n");
    assert!(tally.different.is_empty(), "{different}");
    assert!(tally.clean > 50 && tally.conflicts > 50, "{tally:?}");
}

/// The long form: a minute or two.
#[test]
#[ignore = "long: run it after changes to merges"]
fn many_histories_are_merged_as_git_merges_them() {
    let tally = compare(1000..1250);
    println!(
        "{} clean, {} in conflict, of these {} with the same markers, {} where git crashed",
        tally.clean, tally.conflicts, tally.same_content, tally.crashes
    );
    let shown: Vec<&str> = tally.different.iter().take(5).map(String::as_str).collect();
    let (clean, conflicts) = (tally.clean, tally.conflicts);
    let different = tally.different.len();
    // A file that moved to two places at once went to either: git says the one that its tables hold first. And
    // sometimes it loses files.
    assert!(
        tally.different.len() * 2000 <= (clean + conflicts) as usize,
        "{different} of {clean} clean and {conflicts} in conflict differ\n{}",
        shown.join("\n\n")
    );
}

/// What both sides changed, of each kind that `.gitattributes` tell apart.
#[test]
fn attributes_and_styles_count_as_in_git() {
    let repository = Repository::new();
    let attributes = "*.union merge=union\n*.whole -merge\n*.long conflict-marker-size=20\n";
    repository.write(".gitattributes", attributes);
    let names = ["a.union", "b.whole", "deep/c.long", "d.txt"];
    let write = |line: &str| {
        for name in names {
            repository.write(name, format!("one\n{line}\nthree\n"));
        }
    };
    write("two");
    let base = repository.commit("base");
    write("theirs");
    let theirs = repository.commit("theirs");
    repository.git(&["checkout", "-q", "--detach", &base.to_string()]);
    write("ours");
    let ours = repository.commit("ours");
    for (style, name) in [
        (ConflictStyle::Merge, "merge"),
        (ConflictStyle::Diff3, "diff3"),
    ] {
        let draft = Draft::new(&repository.objects(), BYTES);
        let options = MergeOptions {
            ours: "ours",
            theirs: "theirs",
            style,
        };
        let merged = merge_commits(&draft, &ours, &theirs, &options, &NEVER).unwrap();
        for name in ["ours", "theirs"] {
            let id = if name == "ours" { ours } else { theirs };
            repository.git(&["branch", "-f", name, &id.to_string()]);
        }
        let style = format!("merge.conflictStyle={name}");
        let arguments = ["-c", &style, "merge-tree", "--write-tree", "ours", "theirs"];
        let git = run(repository.path(), "git", &arguments, b"");
        let git = String::from_utf8(git.stdout).unwrap();
        assert_eq!(
            git.lines().next().unwrap(),
            merged.tree.to_string(),
            "{name}"
        );
        let paths: Vec<&[u8]> = merged
            .unmerged
            .iter()
            .map(|it| it.path.as_slice())
            .collect();
        assert_eq!(paths, [&b"b.whole"[..], b"d.txt", b"deep/c.long"]);
    }
}

#[test]
fn histories_that_were_never_one_are_refused() {
    let repository = Repository::new();
    let one = repository.commit("one");
    repository.git(&["checkout", "-q", "--orphan", "other"]);
    let other = repository.commit("other");
    let options = MergeOptions {
        ours: "",
        theirs: "",
        style: ConflictStyle::Merge,
    };
    let draft = Draft::new(&repository.objects(), BYTES);
    let refused = merge_commits(&draft, &one, &other, &options, &NEVER);
    assert!(matches!(refused, Err(ChangeError::Unrelated)));
}
