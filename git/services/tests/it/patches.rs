//! Patches applied without a working tree.

use git_services::{FileAction, apply_patch, edit_files};

use crate::changes::{draft, edit, lines};
use crate::fixture::{NEVER, Repository};
use crate::histories::{Dice, random};

#[test]
fn patches_lead_from_one_tree_to_the_other() {
    for seed in 50..53 {
        let repository = random(seed, 60);
        let all = repository.git(&["rev-list", "--all"]);
        let all: Vec<&str> = all.lines().collect();
        for pair in 0..15 {
            let (one, other) = (all[pair * 5 % all.len()], all[pair * 13 % all.len()]);
            let patch = repository.git_bytes(&["diff", "-M", "-C", one, other], b"");
            if patch.is_empty() {
                continue;
            }
            let draft = draft(&repository);
            let tree = repository.id(&format!("{one}^{{tree}}"));
            let applied = apply_patch(&draft, &tree, &patch, &NEVER).unwrap();
            assert_eq!(
                applied,
                repository.id(&format!("{other}^{{tree}}")),
                "{seed} {one} {other}"
            );
        }
    }
}

#[test]
fn a_patch_follows_lines_that_moved_and_says_where_it_does_not_fit() {
    let repository = Repository::new();
    repository.write("a", lines(&[]));
    repository.commit("before");
    repository.write("a", lines(&[(10, "patched")]));
    repository.commit("after");
    let patch = repository.git_bytes(&["diff", "HEAD~1", "HEAD"], b"");
    let draft = draft(&repository);
    let apply = |content: &str, patch: &[u8]| {
        let content = content.as_bytes().to_vec();
        let write = edit("a", FileAction::Write { content }, None);
        let tree = edit_files(&draft, &repository.id("HEAD^{tree}"), vec![write]).unwrap();
        let applied =
            apply_patch(&draft, &tree, patch, &NEVER).map_err(|error| error.to_string())?;
        let entry = draft
            .objects()
            .entry_at_path(&applied, b"a")
            .unwrap()
            .unwrap();
        Ok::<_, String>(draft.objects().read(&entry.id).unwrap().unwrap().data)
    };
    let moved = format!("above\nit\n{}", lines(&[(1, "other")]));
    let expected = format!("above\nit\n{}", lines(&[(1, "other"), (10, "patched")]));
    assert_eq!(apply(&moved, &patch).unwrap(), expected.as_bytes());
    let error = apply(&lines(&[(11, "other")]), &patch).unwrap_err();
    assert!(
        error.contains("does not apply to \"a\" near line 8"),
        "{error}"
    );
    for (bad, reason) in [
        (
            &b"nothing here\n"[..],
            "line 1 of the patch: there is no change",
        ),
        (
            b"--- a/a\n+++ b/a\n@@ -x +1 @@\n",
            "line 3 of the patch: invalid hunk header",
        ),
        (
            b"--- a/a\n+++ b/a\n@@ -1 +1 @@\n-x\n",
            "the hunk is cut off",
        ),
        (b"diff --git a/a b/a\nGIT binary patch\n", "only text"),
        (
            b"diff --git a/b b/b\nnew file mode 160000\n--- /dev/null\n+++ b/b\n@@ -0,0 +1 @@\n+x\n",
            "only files and links",
        ),
        (b"diff --git a/a b/a\nnew mode 040000\n", "only files and links"),
        (
            b"--- a/../x\n+++ b/../x\n@@ -1 +1 @@\n-x\n+y\n",
            "is not a valid file path",
        ),
    ] {
        let error = apply("x\n", bad).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

/// Whatever comes instead of a patch, it is applied or refused.
#[test]
fn broken_patches_break_nothing() {
    let repository = random(60, 40);
    let tip = repository.git(&["rev-list", "-1", "--all"]);
    let tree = repository.id(&format!("{tip}^{{tree}}"));
    let patch = repository.git_bytes(&["diff", "-M", &tip, &format!("{tip}~5")], b"");
    let (mut dice, draft) = (Dice(1), draft(&repository));
    let (mut applied, mut refused) = (0, 0);
    for _ in 0..3000 {
        let mut broken = patch.clone();
        for _ in 0..=dice.roll(3) {
            let at = dice.roll(broken.len() as u64) as usize;
            match dice.roll(4) {
                0 => broken.truncate(at.max(1)),
                1 => drop(broken.remove(at)),
                2 => broken.insert(at, b"\n@ +-\"\\0/"[dice.roll(9) as usize]),
                _ => broken[at] = dice.roll(256) as u8,
            }
        }
        match apply_patch(&draft, &tree, &broken, &NEVER) {
            Ok(_) => applied += 1,
            Err(_) => refused += 1,
        }
    }
    assert!(applied > 10 && refused > 10, "{applied} {refused}");
}
