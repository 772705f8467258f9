//! `export-subst` and `export-ignore`, compared with `git archive`.

use git_id::RefName;
use git_services::{ArchiveError, ArchiveOptions, Format, FormatContext, FormatRef, archive};

use crate::fixture::{NEVER, Repository, run};
use crate::histories::{Dice, random};

/// The time of the fixture's authors.
const AUTHORED: i64 = 1_600_000_000;

fn options(repository: &Repository, now: i64) -> ArchiveOptions {
    let objects = repository.objects();
    let listed = repository.git(&["for-each-ref", "--format=%(objectname) %(refname)"]);
    let refs = listed.lines().map(|line| {
        let (id, name) = line.split_once(' ').unwrap();
        let id = id.parse().unwrap();
        FormatRef {
            name: RefName::new(name).unwrap(),
            id,
            peeled: objects.peel(&id).unwrap(),
        }
    });
    ArchiveOptions {
        context: FormatContext::new(refs, RefName::branch("main").ok(), now),
        ..ArchiveOptions::new(Format::Tar)
    }
}

fn write(repository: &Repository, revision: &str, options: &ArchiveOptions) -> Vec<u8> {
    let (id, mut out) = (repository.id(revision), Vec::new());
    archive(&repository.objects(), &id, options, &mut out, &NEVER).unwrap();
    out
}

fn contents(repository: &Repository, tar: &[u8]) -> String {
    let output = run(repository.path(), "tar", &["-xO"], tar);
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Asserts that the archive is git's, and returns the contents of its files.
#[track_caller]
fn assert_same(repository: &Repository, revision: &str, now: i64) -> String {
    let clock = format!("GIT_TEST_DATE_NOW={now}");
    let command = [&clock, "git", "archive", revision];
    let theirs = run(repository.path(), "env", &command, b"").stdout;
    let ours = write(repository, revision, &options(repository, now));
    let text = contents(repository, &ours);
    // Git before 2.45 writes UTC as `+00:00` in strict ISO dates, and no other date has that text.
    let expected = contents(repository, &theirs);
    let modernized = expected.replace("+00:00", "Z");
    assert_eq!(text, modernized, "{revision} at {now}");
    assert!(ours == theirs || expected != modernized, "{revision}");
    text
}

/// Creates a repository in which the file `VERSION` has `export-subst`.
fn with_version(text: &str) -> Repository {
    let repository = Repository::new();
    let attributes = "VERSION export-subst\n.* export-ignore\n";
    repository.write(".gitattributes", attributes);
    repository.write("VERSION", text);
    repository.commit("first");
    repository
}

#[test]
fn every_placeholder_expands_as_in_git() {
    let mut formats: Vec<String> = "HhTtPpdDsfbBenm%NSqz"
        .chars()
        .map(|it| format!("%{it}"))
        .collect();
    for person in ['a', 'c'] {
        formats.extend("nNeElLdDiIstrhx".chars().map(|it| format!("%{person}{it}")));
    }
    let others = "%x41%x0a%x4%xzz;%gd%gs%gx;%Cred%Creset%C(auto)%C(bold blue)%h;%(unknown);%%H;\
        %+b;% s;a%n%n%-e;%+e;%-q;%<(10,trunc)%H;%<(10,ltrunc)%H;%<(10,mtrunc)%H;%<(9,mtrunc)%H;\
        %<(12)%h;%>(12)%h;%><(12)%h;%<(3)%H;ab%<|(14)%h;%<(12)%Cred%an;%<(0)%h;%<(x)%h;%<(8,trunc)%s";
    formats.extend(others.split(';').map(str::to_owned));
    let lines = formats.iter().map(|it| format!("$Format:{it}|$\n"));
    let text = lines.collect::<String>() + "$Format:$ $Format:%$ $Id$ $Format:a\n%h$ $Format:%H";
    let repository = with_version(&text);
    assert_same(&repository, "HEAD", AUTHORED);
    repository.git(&["checkout", "-q", "-b", "side"]);
    let mailmap = "# comment\nOld <a@example.com>\n<new@example.com> <A@example.com>\n\
        Both <both@example.com> c <c@example.com>\nWrong <x@example.com> D <c@example.com>\n";
    repository.write(".mailmap", mailmap);
    repository.commit("side");
    repository.git(&["checkout", "-q", "main"]);
    repository.git(&["merge", "-q", "--no-ff", "side", "-m", "merge"]);
    repository.git(&["tag", "light"]);
    repository.git(&["tag", "-a", "-m", "annotated", "v1"]);
    repository.git(&["branch", "zeta/other"]);
    let text = assert_same(&repository, "v1", AUTHORED);
    assert!(text.contains("\nHEAD -> main, tag: v1, tag: light, zeta/other|"));
    assert!(text.contains("\nnew@example.com|") && text.contains("\nBoth|"));
    let commit = |encoding: &str, message: &[u8]| {
        let encoding = format!("i18n.commitEncoding={encoding}");
        let command = "commit -q --allow-empty --allow-empty-message --cleanup=verbatim -F -";
        let mut arguments = vec!["-c", &encoding];
        arguments.extend(command.split(' ').chain(["--date=1600000000 -0930"]));
        repository.git_bytes(&arguments, message);
    };
    for message in [
        "\n \n[Fix] a...b \u{e9}, now. \nsecond line\n\n\nBody\n\nend\n",
        "",
    ] {
        commit("UTF-8", message.as_bytes());
        assert_same(&repository, "HEAD", AUTHORED);
    }
    // Git mixes both encodings in one file here.
    commit("ISO-8859-15", b"Co\xfbt: 5 \xa4\n");
    let tar = write(&repository, "HEAD", &options(&repository, AUTHORED));
    assert!(contents(&repository, &tar).contains("\nCo\u{fb}t: 5 \u{20ac}|"));
}

#[test]
fn relative_dates_round_as_in_git() {
    const DAY: i64 = 86_400;
    let repository = with_version("$Format:%ar, %ah, %cr, %ch$");
    let days = [1, 2, 4, 5, 13, 14, 69, 70, 364, 365, 400, 730, 1824, 1825];
    let seconds = [-5, 0, 1, 89, 90, 5369, 5370, 127_000, 128_000];
    for age in days.map(|days| days * DAY).into_iter().chain(seconds) {
        assert_same(&repository, "HEAD", AUTHORED + age);
    }
}

#[test]
fn describe_takes_gits_options_and_expands_once() {
    let repository = with_version("");
    repository.git(&["tag", "-a", "-m", "older", "v0.9"]);
    repository.git(&["tag", "-a", "-m", "release", "v1.0"]);
    repository.commit("second");
    repository.git(&["tag", "-a", "-m", "release", "tools/v2"]);
    repository.commit("third");
    repository.git(&["tag", "nightly"]);
    repository.git(&["tag", "-a", "-m", "renamed", "inner"]);
    repository.git(&["update-ref", "refs/tags/outer", "inner"]);
    repository.git(&["tag", "-d", "inner"]);
    repository.commit("fourth");
    repository.git(&["tag", "light"]);
    let options = " : :tags :tags=true :tags=no :tags=maybe :abbrev=0 :abbrev=2 :abbrev=12,tags \
        :abbrev=99 :abbrev=x :abbrev= :match=v* :match=*2 :match=v*,abbrev=0 :match=none \
        :tags=true,match=*[0-9]* :exclude=outer,exclude=t* :match=v0*,match=n*,tags :other=1 x";
    for option in options.split(' ') {
        let text = format!("$Format:%(describe{option})$ $Format:%(describe)$");
        repository.write("VERSION", text);
        repository.commit("next");
        let text = assert_same(&repository, "HEAD", AUTHORED);
        assert!(text.ends_with(" %(describe)"), "{text}");
    }
}

#[test]
fn describe_finds_gits_tag_and_distance_among_merges() {
    for (seed, tags) in [(1, 3), (2, 25)] {
        let repository = random(seed, 90);
        let listed = repository.git(&["rev-list", "--all"]);
        let commits: Vec<_> = listed.lines().collect();
        let mut dice = Dice(seed);
        let mut pick = || commits[dice.roll(commits.len() as u64) as usize];
        for number in 0..tags {
            let name = format!("v{number}");
            match number % 2 {
                0 => repository.git(&["tag", &name, pick()]),
                _ => repository.git(&["tag", "-a", "-m", "tag", &name, pick()]),
            };
        }
        repository.write(".gitattributes", "VERSION export-subst\n");
        repository.write("VERSION", "$Format:%(describe:tags)$");
        repository.git(&["add", "."]);
        let tree = repository.git(&["write-tree"]);
        for _ in 0..10 {
            let parents = ["-p", pick(), "-p", pick()];
            let tip =
                repository.git(&[&["commit-tree", "-m", "tip", &tree][..], &parents].concat());
            assert_same(&repository, &tip, AUTHORED);
        }
    }
}

#[test]
fn nested_attributes_select_the_files_as_in_git() {
    let repository = Repository::new();
    let root = "[attr]stamp export-subst\n*.txt stamp\n*.bat export-subst eol=crlf\nlink export-subst\n\
        *.log export-ignore\n/build export-ignore\n**/cache/ export-ignore\nvalue export-subst=yes\n";
    repository.write(".gitattributes", root);
    let inner =
        "a.txt -export-subst\nb.txt !export-subst\n*.c export-subst\r\nkept.log -export-ignore\n";
    repository.write("sub/.gitattributes", inner);
    repository.write("build/.gitattributes", "* -export-ignore\n");
    let paths = "a.txt a.c a.bat a.log value build/a sub/a.txt sub/b.txt sub/c.txt sub/a.c sub/a.log \
        sub/kept.log sub/build/a sub/cache/a sub/deep/a.c sub/deep/cache";
    for path in paths.split(' ') {
        repository.write(path, format!("{path} $Format:%h%n$\n"));
    }
    std::os::unix::fs::symlink("$Format:%h$", repository.path().join("link")).unwrap();
    repository.commit("files");
    let text = assert_same(&repository, "HEAD", AUTHORED);
    assert!(text.contains("sub/a.txt $Format") && !text.contains("sub/c.txt $Format"));
}

#[test]
fn only_branches_and_tags_are_named() {
    let repository = with_version("$Format:%D %(describe:tags)$");
    for name in ["pull/1/head", "internal/v1", "remotes/origin/main", "stash"] {
        repository.git(&["update-ref", &format!("refs/{name}"), "HEAD"]);
    }
    let tar = write(&repository, "HEAD", &options(&repository, 0));
    assert_eq!(contents(&repository, &tar), "HEAD -> main ");
}

#[test]
fn a_tree_expands_nothing() {
    let repository = with_version("$Format:%H$");
    let tar = write(&repository, "HEAD^{tree}", &options(&repository, 0));
    assert_eq!(contents(&repository, &tar), "$Format:%H$");
}

#[test]
fn an_archive_without_the_attribute_keeps_its_bytes() {
    let repository = Repository::new();
    repository.write("VERSION", "$Format:%H %d %(describe) %ar$\n");
    repository.commit("first");
    repository.git(&["tag", "-a", "-m", "release", "v1"]);
    assert!(assert_same(&repository, "v1", AUTHORED).starts_with("$Format:%H"));
    for format in [Format::Tar, Format::TarGz, Format::Zip] {
        let with_refs = ArchiveOptions {
            format,
            ..options(&repository, AUTHORED)
        };
        let without_refs = write(&repository, "v1", &ArchiveOptions::new(format));
        assert!(write(&repository, "v1", &with_refs) == without_refs);
    }
}

#[test]
fn expansion_is_limited() {
    let repository = with_version(&format!("$Format:{}$", "%B".repeat(100)));
    let arguments = ["commit", "-q", "--allow-empty", "-F", "-"];
    repository.git_bytes(&arguments, &vec![b'x'; 1 << 20]);
    let (id, options) = (repository.id("HEAD"), options(&repository, 0));
    let result = archive(
        &repository.objects(),
        &id,
        &options,
        &mut Vec::new(),
        &NEVER,
    );
    assert!(matches!(
        result,
        Err(ArchiveError::ExpansionTooLarge { .. })
    ));
}
