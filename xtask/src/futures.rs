//! Checks that the application's public async functions return boxed futures, so that each compiles once.

use std::path::Path;

/// The directories of the application. Below it, storage and the git protocol box only their entry points.
const CHECKED: [&str; 12] = [
    "base/resources",
    "ci",
    "e2e",
    "forge",
    "frontend",
    "insights",
    "integrations",
    "platform",
    "registry",
    "review",
    "security",
    "tracker",
];

const ATTRIBUTE: &str = "#[boxed::future]";
const EXEMPTION: &str = "// Not boxed: ";

/// Adds a fault for each public async function in a file that is neither boxed, generic nor exempt.
pub(crate) fn check(file: &Path, text: &str, faults: &mut Vec<String>) {
    if !CHECKED.iter().any(|directory| file.starts_with(directory)) {
        return;
    }
    for (at, keywords) in text.match_indices("pub async fn ") {
        let (before, indent) = text[..at].rsplit_once('\n').unwrap_or_default();
        let signature = text[at + keywords.len()..]
            .split('{')
            .next()
            .unwrap_or_default();
        let (name, parameters) = signature.split_at(signature.find(['<', '(']).unwrap_or(0));
        let block = before.rsplit_once("\nimpl").filter(|_| !indent.is_empty());
        let is_generic = declares_types(parameters)
            || parameters.contains("impl ")
            || block.is_some_and(|(_, header)| declares_types(header));
        let previous = before.lines().next_back().unwrap_or_default().trim();
        let is_marked = previous == ATTRIBUTE || previous.starts_with(EXEMPTION);
        if indent.trim().is_empty() && !is_generic && !is_marked {
            let file = file.display();
            faults.push(format!(
                "{file}: put `{ATTRIBUTE}` or `{EXEMPTION}why` before `{name}`"
            ));
        }
    }
}

/// Returns whether `text` starts with generic parameters that are not all lifetimes.
fn declares_types(text: &str) -> bool {
    let list = text
        .strip_prefix('<')
        .and_then(|rest| rest.split('>').next());
    list.is_some_and(|list| {
        list.split(',')
            .any(|it| it.trim().starts_with(char::is_alphabetic))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_public_functions_that_could_compile_once_are_faults() {
        let text = "
impl<T> Generic<T> {
    pub async fn method(&self) {}
}
pub async fn plain<'a>(text: &'a str) {}
impl<'a> Borrowed<'a> {
    #[boxed::future]
    pub async fn boxed(&self) {}
    // Not boxed: called for every chunk.
    pub async fn exempt(&self) {}
    pub async fn typed<'b, T>(&self) {}
    pub async fn converted(&self, batch: impl Into<Batch>) {}
    pub(crate) async fn internal(&self) {}
    pub async fn forgotten(&self) {}
}";
        let mut faults = Vec::new();
        super::check("platform/domain/src/lib.rs".as_ref(), text, &mut faults);
        let names: Vec<_> = faults.iter().flat_map(|it| it.rsplit(' ').next()).collect();
        assert_eq!(names, ["`plain`", "`forgotten`"]);
    }
}
