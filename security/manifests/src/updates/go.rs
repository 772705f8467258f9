//! Updates of `go.mod` and `go.sum`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Cursor, Read};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

use super::{Edits, File, MAX_DOCUMENTS, Result, Update, refuse, split_path};
use crate::ecosystem::semantic;

/// The most bytes of a module's files.
const MAX_UNPACKED_BYTES: usize = 128 << 20;

/// Returns the arguments of each directive of one kind.
fn directives<'a>(text: &'a str, kind: &str) -> BTreeSet<Vec<&'a str>> {
    let (mut found, mut block) = (BTreeSet::new(), None);
    for code in text.lines().filter_map(|it| it.split("//").next()) {
        let words = code
            .split([' ', '\t', '"', '('])
            .filter(|it| !it.is_empty());
        match Vec::from_iter(block.into_iter().chain(words))[..] {
            [.., ")"] => block = None,
            [directive] if code.contains('(') => block = Some(directive),
            [directive, ref rest @ ..] if directive == kind && !rest.is_empty() => {
                _ = found.insert(rest.to_vec())
            }
            _ => {}
        }
    }
    found
}

/// Returns the numbers of the `go` directive. As in Go, 1.21 is below 1.21.0.
fn language(text: &str) -> Vec<u32> {
    let version = directives(text, "go").first().map_or("1.16", |it| it[0]);
    version
        .split('.')
        .map(|it| it.parse().unwrap_or(u32::MAX))
        .collect()
}

fn proxy_path(name: &str, version: &str, extension: &str) -> String {
    let mut path = String::new();
    for character in format!("{name}/@v/{version}.{extension}").chars() {
        path.extend(character.is_ascii_uppercase().then_some('!'));
        path.push(character.to_ascii_lowercase());
    }
    path
}

/// Returns Go's hash of files, from their names and digests.
fn hash(files: BTreeMap<String, String>) -> String {
    let list = String::from_iter(
        files
            .iter()
            .map(|(name, digest)| format!("{digest}  {name}\n")),
    );
    format!("h1:{}", STANDARD.encode(Sha256::digest(list)))
}

/// The directory of each package, with each path outside the standard library that it imports.
type Imports = BTreeSet<(String, String)>;

/// Returns the hash and the imports of a module's archive.
fn read_archive(bytes: &[u8], root: &str) -> Option<(String, Imports)> {
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).ok()?;
    let (mut files, mut imports, mut room) = (BTreeMap::new(), Imports::new(), MAX_UNPACKED_BYTES);
    for index in 0..archive.len() {
        let (file, mut content) = (archive.by_index(index).ok()?, Vec::new());
        let name = str::from_utf8(file.name_raw()).ok()?.to_owned();
        room = room.checked_sub(file.take(room as u64 + 1).read_to_end(&mut content).ok()?)?;
        let directory = split_path(name.strip_prefix(root)?).0;
        if name.ends_with(".go") {
            let source = String::from_utf8_lossy(&content);
            let header = source.split("\nfunc ").next()?;
            let paths = directives(header, "import")
                .into_iter()
                .filter_map(|mut it| it.pop());
            imports.extend(
                paths
                    .filter(|it| it.contains('.'))
                    .map(|it| (directory.to_owned(), it.to_owned())),
            );
        }
        files.insert(name, hex::encode(Sha256::digest(content)));
    }
    Some((hash(files), imports))
}

pub(super) fn plan(update: Update<'_>) -> Result<Edits> {
    let Update {
        inputs, file, name, ..
    } = update;
    let (from, to, mut edits) = (
        format!("v{}", update.from),
        format!("v{}", update.to),
        Edits::default(),
    );
    let own = directives(file.text, "require")
        .into_iter()
        .find(|it| *it == [name, from.as_str()]);
    let Some((own, sums)) = own.zip(update.sibling("go.sum")) else {
        return refuse(format!(
            "it does not require {name} {from}, or has no go.sum"
        ));
    };
    check_source(update)?;
    let manifest = |version: &str| inputs.document(&proxy_path(name, version, "mod"));
    let (old, new) = (
        String::from_utf8_lossy(manifest(&from)?),
        String::from_utf8_lossy(manifest(&to)?),
    );
    let (needs, is_pruned) = (directives(&new, "require"), |text: &str| {
        language(text) >= vec![1, 17]
    });
    if needs != directives(&old, "require")
        || !needs.is_empty() && is_pruned(&old) != is_pruned(&new)
    {
        return update.needs_resolver("its dependencies");
    } else if language(&new) >= vec![1, 21] && language(&new) > language(file.text) {
        return update.needs_resolver("the version of Go that it needs");
    }
    let keeps_old = is_required_by_others(update, sums, &from)?;
    inputs.fetch([&from, &to].map(|it| proxy_path(name, it, "zip")))?;
    let archive = |version: &str| -> Result<(String, Imports)> {
        let bytes = inputs.document(&proxy_path(name, version, "zip"))?;
        let Some((hash, mut imports)) = read_archive(bytes, &format!("{name}@{version}/")) else {
            return refuse(format!(
                "the archive of {name} {version} is malformed or too large"
            ));
        };
        // Without requirements, its own packages cannot lead to another module.
        imports.retain(|it| !needs.is_empty() || !it.1.starts_with(name));
        Ok((format!("{name} {version} {hash}"), imports))
    };
    let ((old_line, old_imports), (new_line, new_imports)) = (archive(&from)?, archive(&to)?);
    if !sums.text.lines().any(|it| it == old_line) {
        return update.other_source();
    } else if old_imports != new_imports {
        return update.needs_resolver("the packages that it imports");
    }
    let digest = hex::encode(Sha256::digest(manifest(&to)?));
    let manifest_line = format!(
        "{name} {to}/go.mod {}",
        hash([("go.mod".to_owned(), digest)].into())
    );
    let old_manifest = format!("{name} {from}/go.mod ");
    let mut lines = Vec::from_iter(sums.text.lines());
    lines.retain(|it| {
        ![&*old_line, &*new_line, &*manifest_line].contains(it)
            && (keeps_old || !it.starts_with(&old_manifest))
    });
    let at = position(&lines, name, &to);
    lines.splice(at..at, [&*new_line, &*manifest_line]);
    edits.replace(sums, sums.text, lines.join("\n") + "\n");
    edits.replace(file, own[1], to);
    Ok(edits)
}

/// Returns whether another module may require the old version, so that Go still reads its `go.mod`.
fn is_required_by_others(update: Update<'_>, sums: File<'_>, version: &str) -> Result<bool> {
    let modules = sums
        .text
        .lines()
        .filter_map(|it| it.split_once("/go.mod ")?.0.split_once(' '));
    let paths = Vec::from_iter(modules.map(|(name, version)| proxy_path(name, version, "mod")));
    if paths.len() > MAX_DOCUMENTS / 2 || !directives(update.file.text, "replace").is_empty() {
        return Ok(true);
    }
    let requires = |bytes| {
        directives(&String::from_utf8_lossy(bytes), "require").contains(&vec![update.name, version])
    };
    Ok(update
        .inputs
        .fetch(paths)?
        .into_iter()
        .any(|it| it.is_none_or(requires)))
}

/// Returns the place of a version among the lines of `go.sum`.
fn position(lines: &[&str], name: &str, to: &str) -> usize {
    let is_before = |line: &&&str| {
        let (module, rest) = line.split_once(' ').unwrap_or_default();
        module
            .cmp(name)
            .then_with(|| semantic(rest.split([' ', '/']).next().unwrap_or(rest), to))
            .is_lt()
    };
    lines.iter().take_while(is_before).count()
}

/// Checks that the project takes the module from a proxy.
fn check_source(update: Update<'_>) -> Result<()> {
    let Update { file, name, .. } = update;
    if update.sibling("vendor/modules.txt").is_some() {
        return refuse("the project vendors its dependencies");
    } else if ["replace", "exclude"]
        .iter()
        .flat_map(|it| directives(file.text, it))
        .any(|it| it[0] == name)
    {
        return refuse(format!("it replaces or excludes versions of {name}"));
    }
    Ok(())
}
