use std::collections::HashSet;

use git_id::{HashKind, ObjectId};

use super::dot_names::{DotName, dot_name, is_ntfs_dotgit, is_ntfs_dotgitmodules};
use super::{FsckProblem, Problems, SpecialFile};
use crate::parse::{EntryKind, RawEntries, RawEntry};

/// The longest name of an entry, git's default.
const MAX_NAME_BYTES: usize = 4096;

/// Checks a tree. Returns the problem that ends parsing.
pub(super) fn check_tree(
    data: &[u8],
    hash: HashKind,
    special: &mut dyn FnMut(SpecialFile, ObjectId),
    problems: &mut Problems,
) -> Result<(), FsckProblem> {
    let mut previous: Option<RawEntry<'_>> = None;
    let mut candidates = Vec::new();
    let mut is_sorted = true;
    for entry in RawEntries::new(data, hash) {
        let entry = entry.map_err(|_| FsckProblem::BadTree)?;
        problems.add_if(
            entry.id.iter().all(|byte| *byte == 0),
            FsckProblem::NullSha1,
        );
        problems.add_if(entry.raw[0] == b'0', FsckProblem::ZeroPaddedFilemode);
        problems.add_if(
            entry.mode != entry.canonical_mode(),
            FsckProblem::BadFilemode,
        );
        check_name(&entry, special, problems);
        if let Some(previous) = &previous {
            match order(previous, &entry, &mut candidates) {
                Order::Sorted => {}
                Order::Unsorted => is_sorted = false,
                Order::Duplicate => problems.add(FsckProblem::DuplicateEntries),
            }
        }
        previous = Some(entry);
    }
    if !is_sorted {
        problems.add(FsckProblem::TreeNotSorted);
        // Comparing neighbours finds duplicates only in a sorted tree.
        let mut names = HashSet::new();
        let mut entries = RawEntries::new(data, hash).flatten();
        let has_duplicate = entries.any(|entry| !names.insert(entry.name));
        problems.add_if(has_duplicate, FsckProblem::DuplicateEntries);
    }
    Ok(())
}

fn check_name(
    entry: &RawEntry<'_>,
    special: &mut dyn FnMut(SpecialFile, ObjectId),
    problems: &mut Problems,
) {
    let name = entry.name;
    problems.add_if(name.len() > MAX_NAME_BYTES, FsckProblem::LargePathname);
    let mut marks = (name.iter()).fold(0, |marks, byte| marks | MARKS[usize::from(*byte)]);
    // A dot, or the beginning of a character that HFS+ ignores.
    if matches!(name[0], b'.' | 0xe2 | 0xef) {
        marks |= UNUSUAL;
    }
    if marks == 0 {
        return;
    }
    problems.add_if(marks & SLASH != 0, FsckProblem::FullPathname);
    let is_link = entry.mode & 0o170_000 == 0o120_000;
    let mut is_modules = false;
    // There are several parts only with `fullPathname`. Allowing that must not allow `a/.git`.
    for part in name
        .split(|byte| *byte == b'/')
        .filter(|part| !part.is_empty())
    {
        problems.add_if(part == b".", FsckProblem::HasDot);
        problems.add_if(part == b"..", FsckProblem::HasDotdot);
        match dot_name(part) {
            Some(DotName::Git) => problems.add(FsckProblem::HasDotgit),
            Some(DotName::Modules) => is_modules = true,
            Some(DotName::Attributes) if !is_link => {
                special(SpecialFile::Attributes, entry.object_id());
            }
            Some(DotName::Attributes) | None => {}
        }
    }
    if marks & BACKSLASH != 0 {
        for at in (0..name.len()).filter(|at| name[*at] == b'\\') {
            problems.add_if(is_ntfs_dotgit(&name[at + 1..]), FsckProblem::HasDotgit);
            is_modules |= is_ntfs_dotgitmodules(&name[at + 1..]);
        }
    }
    if is_modules && is_link {
        problems.add(FsckProblem::GitmodulesSymlink);
    } else if is_modules {
        special(SpecialFile::Modules, entry.object_id());
    }
}

const SLASH: u8 = 1;
const BACKSLASH: u8 = 2;
/// The name may be read as a special one by some file system.
const UNUSUAL: u8 = 4;

const MARKS: [u8; 256] = {
    let mut marks = [0; 256];
    marks[b'/' as usize] = SLASH;
    marks[b'\\' as usize] = BACKSLASH;
    marks[b'~' as usize] = UNUSUAL;
    marks
};

enum Order {
    Sorted,
    Unsorted,
    Duplicate,
}

/// Judges two entries that follow each other. Names may also be duplicates
/// without being neighbours, since a directory sorts as if it ended in a slash:
/// `candidates` holds the files that a later directory may still coincide with.
fn order<'a>(first: &RawEntry<'a>, second: &RawEntry<'a>, candidates: &mut Vec<&'a [u8]>) -> Order {
    let common = first.name.len().min(second.name.len());
    match first.name[..common].cmp(&second.name[..common]) {
        std::cmp::Ordering::Less => return Order::Sorted,
        std::cmp::Ordering::Greater => return Order::Unsorted,
        std::cmp::Ordering::Equal => {}
    }
    if first.name.len() == second.name.len() {
        return Order::Duplicate;
    }
    let next = |entry: &RawEntry<'_>| match entry.name.get(common) {
        Some(byte) => *byte,
        None if entry.kind() == EntryKind::Tree => b'/',
        None => 0,
    };
    let (one, two) = (next(first), next(second));
    let below_slash = |byte: u8| 0 < byte && byte < b'/';
    if one == 0 && below_slash(two) {
        candidates.push(first.name);
    } else if two == b'/' && below_slash(one) {
        while let Some(file) = candidates.pop() {
            match second.name.strip_prefix(file) {
                None => {}
                Some([]) => return Order::Duplicate,
                Some([byte, ..]) if below_slash(*byte) => {
                    candidates.push(file);
                    break;
                }
                Some(_) => {}
            }
        }
    }
    if one < two {
        Order::Sorted
    } else {
        Order::Unsorted
    }
}
