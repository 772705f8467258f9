//! Short `.gitignore` templates, under the names that Gitea uses.

use frontend_core::api::ApiError;

/// Each template's name, and its patterns separated by spaces.
const TEMPLATES: &[(&str, &str)] = &[
    ("C", "*.o *.a *.so *.dylib *.dll *.exe"),
    ("C++", "*.o *.a *.so *.dylib *.dll *.exe *.gch *.pch"),
    ("Go", "*.exe *.test *.out go.work go.work.sum"),
    ("Gradle", ".gradle/ build/"),
    ("Java", "*.class hs_err_pid*.log"),
    ("JetBrains", ".idea/ *.iml"),
    ("Linux", "*~ .nfs*"),
    ("macOS", ".DS_Store ._*"),
    ("Maven", "target/"),
    ("Node", "node_modules/ coverage/ dist/ *.log .env"),
    (
        "Python",
        "__pycache__/ *.pyc *.egg-info/ .venv/ build/ dist/ .env",
    ),
    ("Rust", "target/"),
    ("Vim", "*.swp *.swo *~"),
    ("VisualStudioCode", ".vscode/"),
    ("Windows", "Thumbs.db Desktop.ini"),
];

/// Joins the templates whose names are given, separated by commas.
pub(super) fn render(names: &str) -> Result<String, ApiError> {
    let mut sections = Vec::new();
    for name in names
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
    {
        let found = TEMPLATES
            .iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(name));
        let Some((name, patterns)) = found else {
            let known: Vec<_> = TEMPLATES.iter().map(|(name, _)| *name).collect();
            return Err(ApiError::invalid(format!(
                "invalid field `gitignores`: there is no template {name:?}; use {}",
                known.join(", ")
            )));
        };
        let section = format!("# {name}\n{}\n", patterns.replace(' ', "\n"));
        if !sections.contains(&section) {
            sections.push(section);
        }
    }
    Ok(sections.join("\n"))
}
