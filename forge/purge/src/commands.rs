//! The commands that rewrite a repository's refs without the content.

use std::collections::BTreeSet;

use crate::leak::Resolved;

/// The most refs that are pushed by name.
const NAMED_REFS: usize = 20;

/// Quotes a word for a POSIX shell.
fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Returns shell commands, or none if no user's ref reaches the content. `paths` are those of the request.
pub(crate) fn rewrite(clone_url: &str, paths: &[String], resolved: &Resolved) -> Vec<String> {
    let (url, refs) = (quote(clone_url), &resolved.user_refs);
    if refs.is_empty() {
        return Vec::new();
    }
    let mut commands = vec![
        format!("git clone --mirror {url} rewrite.git"),
        "cd rewrite.git".to_owned(),
    ];
    let mut filter = "git filter-repo".to_owned();
    if !paths.is_empty() {
        filter.push_str(" --invert-paths");
        let path = |it: &String| format!(" --path={}", quote(it.trim_matches('/')));
        filter.extend(paths.iter().map(path));
    }
    // A file may also have had other paths.
    if !resolved.leak.blobs.is_empty() {
        let ids = BTreeSet::from_iter(&resolved.leak.blobs);
        let ids = String::from_iter(ids.iter().map(|id| format!(" {id}")));
        commands.push(format!(r"printf '%s\n'{ids} > ../purged-blobs"));
        filter.push_str(" --strip-blobs-with-ids ../purged-blobs");
    }
    let mut commits = Vec::from_iter(resolved.leak.commits.iter().map(|id| format!("b\"{id}\"")));
    commits.sort();
    if !commits.is_empty() {
        filter.push_str(&format!(
            " --commit-callback 'if commit.original_id in [{}]: commit.file_changes = []; commit.message = b\"Removed\"'",
            commits.join(", ")
        ));
    }
    let mut pushed = Vec::from_iter(refs.iter().map(|it| it.as_str().to_owned()));
    if pushed.len() > NAMED_REFS {
        // Each namespace, such as `refs/heads`, as a whole.
        for name in &mut pushed {
            if let Some((namespace, _)) = name["refs/".len()..].split_once('/') {
                *name = format!("refs/{namespace}/*");
            }
        }
        pushed.dedup();
    }
    let pushed = String::from_iter(pushed.iter().map(|it| format!(" {}", quote(it))));
    commands.extend([filter, format!("git push --force {url}{pushed}")]);
    commands
}
