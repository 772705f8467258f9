//! `.git-blame-ignore-revs`, compared with `git blame --ignore-revs-file`.

use std::collections::HashSet;

use git_services::limits::IGNORE_REVS_BYTES;
use git_services::{IGNORE_REVS_FILE, IgnoreRevsProblem, IgnoredRevisions};

use crate::blame::{gits_with, ours};
use crate::fixture::Repository;
use crate::histories::Dice;

fn statement(dice: &mut Dice) -> String {
    const WORDS: [&str; 8] = [
        "total",
        "index",
        "Reader",
        "x",
        "parse",
        "limit",
        "at",
        "next_item",
    ];
    let number = dice.roll(1000);
    let mut word = || WORDS[dice.roll(8) as usize];
    format!("let {} = {}({}, {number});", word(), word(), word())
}

/// Reindents, splits, joins, moves, adds and removes lines of a file.
fn reformat(lines: &mut Vec<String>, dice: &mut Dice) {
    for _ in 0..=dice.roll(3) {
        let start = dice.roll(lines.len() as u64) as usize;
        for at in start..start + 1 + dice.roll(30) as usize {
            let Some(line) = lines.get(at).cloned() else {
                break;
            };
            match dice.roll(12) {
                0 => {
                    let (left, right) = line.split_at(line.len() / 2);
                    lines.splice(at..=at, [left.to_owned(), format!("    {right}")]);
                }
                1 if at + 1 < lines.len() => lines[at] = line + &lines.remove(at + 1),
                2 => lines[at] = statement(dice),
                3 => lines.insert(at, ["", "}", "@@@"][dice.roll(3) as usize].to_owned()),
                4 => lines.insert(0, line.to_uppercase()),
                _ => lines[at] = format!("\t{}", line.replace(", ", ",")),
            }
        }
    }
}

#[test]
fn ignored_commits_pass_their_lines_on_as_in_git() {
    for seed in 1..=6 {
        let (repository, mut dice) = (Repository::new(), Dice(seed));
        let mut lines: Vec<_> = (0..70).map(|_| statement(&mut dice)).collect();
        let (mut list, mut path) = (String::new(), "old");
        for number in 0..8 {
            if number == 4 {
                std::fs::remove_file(repository.path().join(path)).unwrap();
                path = "new";
                lines[9].push(' ');
            } else {
                reformat(&mut lines, &mut dice);
            }
            repository.write(path, lines.join("\n"));
            let commit = repository.commit("change");
            let plain = gits_with(&repository, &[path]);
            assert_eq!(ours(&repository, "HEAD", path), plain, "{seed} {number}");
            if number % 3 != 2 {
                list += &format!("{commit}\n");
            }
        }
        repository.write(IGNORE_REVS_FILE, list);
        repository.commit("list");
        let expected = gits_with(&repository, &["--ignore-revs-file", IGNORE_REVS_FILE, path]);
        assert_eq!(ours(&repository, "HEAD", path), expected, "{seed}");
        assert_ne!(expected, gits_with(&repository, &[path]));
    }
}

#[test]
fn an_ignored_merge_offers_unchanged_lines_to_every_parent_first() {
    let repository = Repository::new();
    repository.write(
        "file",
        "first = one(a)\nsecond = two(b)\nthird = three(c)\n",
    );
    repository.commit("base");
    repository.git(&["checkout", "-q", "-b", "side"]);
    repository.write(
        "file",
        "first = one(a)\nsecond = two(b, side)\nthird = three(c)\n",
    );
    repository.commit("side");
    repository.git(&["checkout", "-q", "main"]);
    repository.write(
        "file",
        "first = one(a, main)\nsecond = two(b)\nthird = three(c)\n",
    );
    repository.commit("main");
    repository.git(&["merge", "-q", "--no-commit", "-s", "ours", "side"]);
    repository.write(
        "file",
        "first=one(a,main)\nsecond = two(b, side)\n  third = three(c)\n@\n",
    );
    let merge = repository.commit("merge");
    repository.write(IGNORE_REVS_FILE, merge.to_string());
    repository.commit("list");
    let expected = gits_with(
        &repository,
        &["--ignore-revs-file", IGNORE_REVS_FILE, "file"],
    );
    assert_eq!(ours(&repository, "HEAD", "file"), expected);
}

#[test]
fn the_list_is_read_as_people_save_it() {
    let repository = Repository::new();
    let (one, two) = (repository.commit("one"), repository.commit("two"));
    repository.git(&["tag", "-a", "-m", "tag", "v1"]);
    let read = |content: &[u8]| {
        repository.write(IGNORE_REVS_FILE, content);
        let tip = repository.commit("list");
        IgnoredRevisions::read(&repository.objects(), &tip).unwrap()
    };
    let utf16 = |text: String, order: fn(u16) -> [u8; 2]| -> Vec<u8> {
        text.encode_utf16().flat_map(order).collect()
    };
    let expected = IgnoredRevisions {
        commits: HashSet::from([one, two]),
        problem: None,
    };
    for content in [
        format!("# Format\n\n{one}\n  {two}\t# caf\u{e9}").into_bytes(),
        format!("\u{feff}{one}\r\n\r\n{two}\u{a0}\r\n").into_bytes(),
        format!("{one}#x\r{two}\r").to_uppercase().into_bytes(),
        format!("{one}\n{}\n", repository.id("v1")).into_bytes(),
        utf16(
            format!("\u{feff}# Format\r\n{one}\r\n{two}\r\n"),
            u16::to_le_bytes,
        ),
        utf16(format!("\u{feff}{one}\n{two}"), u16::to_be_bytes),
        [
            format!("{one}\n").into_bytes(),
            utf16(format!("{two}\r\n"), u16::to_le_bytes),
        ]
        .concat(),
    ] {
        assert_eq!(read(&content), expected, "{}", content.escape_ascii());
    }
    let unknown = "1".repeat(40);
    let faulty = read(format!("{unknown}\r\n\r\nabc1234\r\n{one}\r\n{two} Format\r\n").as_bytes());
    assert_eq!(
        faulty.commits,
        HashSet::from([one, unknown.parse().unwrap()])
    );
    let problem = IgnoreRevsProblem::InvalidLines { first: 3, count: 2 };
    assert_eq!(faulty.problem, Some(problem));
    let large = read(&vec![b'\n'; IGNORE_REVS_BYTES as usize + 1]);
    assert_eq!(large.problem, Some(IgnoreRevsProblem::TooLarge));
}
