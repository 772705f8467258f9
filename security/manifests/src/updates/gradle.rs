//! Updates of Gradle's build scripts, properties and version catalogues.

use super::declarations::{Declarations, Version, pom_path};
use super::{Edits, File, Result, Update, refuse};

pub(super) fn plan(update: Update<'_>) -> Result<Edits> {
    let mut all = Declarations::default();
    let locked = format!("{}:{}", update.name, update.from);
    for file in update
        .inputs
        .files()
        .filter(|it| !it.path.ends_with("pom.xml"))
    {
        let is_lockfile = file.path.ends_with(".lockfile");
        if file.path.ends_with("verification-metadata.xml")
            || is_lockfile && file.text.contains(&locked)
        {
            return refuse(format!("only Gradle can update {}", file.path));
        }
        let is_code = |line: &&str| !is_lockfile && !line.starts_with(['#', '/', '*']);
        for line in file.text.lines().map(str::trim).filter(is_code) {
            match line
                .split_once('=')
                .filter(|_| file.path.ends_with(".properties"))
            {
                Some((name, value)) => all
                    .variables
                    .push((name.trim(), Version::Literal(file, value.trim()))),
                None => read_line(file, line, &mut all),
            }
        }
    }
    all.plan(update, pom_path)
}

/// Returns the last name in a piece of code.
fn last_name(code: &str) -> &str {
    let mut names = code.rsplit(|c: char| !c.is_alphanumeric() && !"_-.".contains(c));
    names
        .find(|it| !matches!(*it, "" | "String"))
        .unwrap_or_default()
}

/// Returns a variable without its holder, as in `rootProject.ext.name`.
fn unqualified(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

fn read_line<'a>(file: File<'a>, line: &'a str, all: &mut Declarations<'a>) {
    let parse = |text| match Version::parse(file, text) {
        Version::Variable(name) => Version::Variable(unqualified(name)),
        literal => literal,
    };
    let pieces = Vec::from_iter(line.split(['"', '\'']));
    // Each string, with the name before it.
    let strings = Vec::from_iter(
        pieces
            .as_chunks::<2>()
            .0
            .iter()
            .map(|it| (last_name(it[0]), it[1])),
    );
    let get = |keys: &[&str]| {
        strings
            .iter()
            .find(|it| keys.contains(&it.0))
            .map(|it| it.1)
    };
    let name = match (
        get(&["module"]),
        get(&["group"]).zip(get(&["name"])),
        get(&["id"]),
    ) {
        (Some(module), ..) => Some(module.to_owned()),
        (_, Some((group, name)), _) => Some(format!("{group}:{name}")),
        (.., plugin) => plugin.map(|id| format!("{id}:{id}.gradle.plugin")),
    };
    let version = get(&["version", "strictly", "require"])
        .map(parse)
        .or_else(|| {
            let bare = pieces
                .last()
                .filter(|it| it.contains("version"))
                .map(|it| unqualified(last_name(it)));
            get(&["version.ref", "ref"]).or(bare).map(Version::Variable)
        });
    if let Some(package) = name.zip(version) {
        return all.packages.push(package);
    }
    for &(key, text) in &strings {
        match Vec::from_iter(text.split([':', '@']))[..] {
            [group, name, version, ..] => all
                .packages
                .push((format!("{group}:{name}"), parse(version))),
            // `version` is that of the project.
            [_] if unqualified(key) != "version" => {
                all.variables.push((unqualified(key), parse(text)))
            }
            _ => {}
        }
    }
}
