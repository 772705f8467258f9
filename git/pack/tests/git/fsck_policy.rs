//! Which problems are accepted by default, and how more are allowed.

use git_id::{HashKind, ObjectId};
use git_pack::{FsckPolicy, FsckProblem, FsckWarning, Objects};

use crate::fixture::{directory, take};
use crate::fsck::{HEX, WHO, tree, verdict};
use crate::packs::{BLOB, COMMIT, Entry, TAG, TREE, id, pack};

fn commit_pack(headers: &str) -> Vec<u8> {
    let text = format!("tree {HEX}\n{headers}\n\nmessage\n");
    pack(&[Entry::Whole(COMMIT, text.as_bytes())])
}

fn tree_pack(entries: &[(&str, &str)]) -> Vec<u8> {
    pack(&[Entry::Whole(TREE, &tree(entries, &[7; 20]))])
}

fn modules_pack(text: &str) -> Vec<u8> {
    let root = tree(&[("100644", ".gitmodules")], &id(BLOB, text.as_bytes()));
    pack(&[
        Entry::Whole(TREE, &root),
        Entry::Whole(BLOB, text.as_bytes()),
    ])
}

fn allowing(check: &str) -> FsckPolicy {
    let mut policy = FsckPolicy::default();
    policy.allow_check(check).unwrap();
    policy
}

#[test]
fn malformed_author_committer_and_tagger_lines_are_warnings() {
    for (line, expected) in [
        ("<a> 1 +0000", "missingNameBeforeEmail"),
        ("A 1 +0000", "missingEmail"),
        ("A> <a> 1 +0000", "badName"),
        ("A<a> 1 +0000", "missingSpaceBeforeEmail"),
        ("A <a 1 +0000", "badEmail"),
        ("A <a>", "missingSpaceBeforeDate"),
        ("A <a>1 +0000", "missingSpaceBeforeDate"),
        ("A <a> <a> 1 +0000", "badDate"),
        ("A <a> -1 +0000", "badDate"),
        ("A <a> 01 +0000", "zeroPaddedDate"),
        ("A <a> 9223372036854775808 +0000", "badDateOverflow"),
        ("A <a> 1 +051800", "badTimezone"),
    ] {
        let tag = format!("object {HEX}\ntype tree\ntag v1\ntagger {line}\n\n");
        for bytes in [
            commit_pack(&format!("author {line}\ncommitter {WHO}")),
            commit_pack(&format!("author {WHO}\ncommitter {line}")),
            pack(&[Entry::Whole(TAG, tag.as_bytes())]),
        ] {
            let verdict = verdict(&bytes, &FsckPolicy::default());
            assert_eq!(verdict, Ok(vec![expected]), "{line}");
        }
    }
}

#[test]
fn other_harmless_problems_are_warnings() {
    let (author, committer) = (format!("author {WHO}"), format!("committer {WHO}"));
    let null_link = tree(&[("160000", "a")], &[0; 20]);
    for (bytes, expected) in [
        (commit_pack(&author), "missingCommitter"),
        (commit_pack(&committer), "missingAuthor"),
        (
            commit_pack(&format!("{author}\n{author}\n{committer}")),
            "multipleAuthors",
        ),
        (
            commit_pack(&format!("{author}\n{committer}\n\n\0")),
            "nulInCommit",
        ),
        (tree_pack(&[("100664", "a")]), "badFilemode"),
        (tree_pack(&[("040000", "a")]), "zeroPaddedFilemode"),
        (
            tree_pack(&[("100644", "b"), ("100644", "a")]),
            "treeNotSorted",
        ),
        (pack(&[Entry::Whole(TREE, &null_link)]), "nullSha1"),
    ] {
        assert_eq!(verdict(&bytes, &FsckPolicy::default()), Ok(vec![expected]));
    }
}

#[test]
fn a_harmless_problem_does_not_hide_a_harmful_one() {
    let file = |name| ("100664", name);
    for (bytes, expected) in [
        (tree_pack(&[file("b"), file(".GIT")]), "hasDotgit"),
        (tree_pack(&[file("b"), file("..")]), "hasDotdot"),
        (tree_pack(&[file("b"), file("a/b")]), "fullPathname"),
        (
            tree_pack(&[file("b"), ("120777", ".gitmodules")]),
            "gitmodulesSymlink",
        ),
        (
            tree_pack(&[("120000", "b"), file("a"), ("40000", "b")]),
            "duplicateEntries",
        ),
        (commit_pack("author <a>\ncommitter <c>\nx\0"), "nulInHeader"),
        (
            modules_pack("[submodule \"../a\"]\npath = a\n"),
            "gitmodulesName",
        ),
    ] {
        assert_eq!(verdict(&bytes, &FsckPolicy::default()), Err(expected));
        let allowed = verdict(&bytes, &allowing(&expected.to_uppercase()));
        assert!(allowed.unwrap().contains(&expected), "{expected}");
    }
}

#[test]
fn allowing_one_check_allows_no_other() {
    let modules = modules_pack("[submodule \"a\"]\npath = -a\nupdate = !x\n");
    assert_eq!(
        verdict(&modules, &allowing("gitmodulesPath")),
        Err("gitmodulesUpdate")
    );
    let nested = tree_pack(&[("100644", "a/.git/config")]);
    assert_eq!(
        verdict(&nested, &allowing("fullPathname")),
        Err("hasDotgit")
    );
}

#[test]
fn allowing_one_object_allows_no_other() {
    let entries = |name| [("100644", name); 2];
    let allowed = id(TREE, &tree(&entries("a"), &[7; 20]));
    let mut policy = FsckPolicy::default();
    policy.allow_object(ObjectId::from_bytes(&allowed).unwrap());
    assert_eq!(
        verdict(&tree_pack(&entries("a")), &policy),
        Ok(vec!["duplicateEntries"])
    );
    assert_eq!(
        verdict(&tree_pack(&entries("b")), &policy),
        Err("duplicateEntries")
    );
}

#[test]
fn objects_with_the_same_problem_share_one_warning() {
    let tag = |number| format!("object {HEX}\ntype tree\ntag v{number}\ntagger T <t>\n\n");
    let tags: Vec<String> = (0..500).map(tag).collect();
    let entries: Vec<_> = tags
        .iter()
        .map(|tag| Entry::Whole(TAG, tag.as_bytes()))
        .collect();
    let directory = directory();
    let received = take(
        &pack(&entries),
        directory.path(),
        &Objects::empty(HashKind::Sha1),
    );
    let lowest = tags
        .iter()
        .map(|tag| id(TAG, tag.as_bytes()))
        .min()
        .unwrap();
    let expected = FsckWarning {
        problem: FsckProblem::MissingSpaceBeforeDate,
        example: ObjectId::from_bytes(&lowest).unwrap(),
        objects: 500,
    };
    assert_eq!(received.unwrap().warnings, [expected]);
}
