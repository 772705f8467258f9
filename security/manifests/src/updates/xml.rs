//! Updates of Maven's POMs and of .NET projects.

use quick_xml::events::Event;

use super::declarations::{Declarations, Version, pom_path};
use super::{Edits, File, Result, Update, refuse};

/// The deepest nesting that is read.
const MAX_DEPTH: usize = 64;

/// The names and texts of an element's attributes and children, as slices of the file.
type Fields<'a> = [(&'a str, &'a str)];

fn field<'a>(fields: &Fields<'a>, name: &str) -> Option<&'a str> {
    fields
        .iter()
        .find(|it| it.0.eq_ignore_ascii_case(name))
        .map(|it| it.1)
}

fn attributes(mut rest: &str) -> Vec<(&str, &str)> {
    Vec::from_iter(std::iter::from_fn(|| {
        let (name, quoted) = rest.split_once('=')?;
        let mut quoted = quoted.trim_start().chars();
        let quote = quoted.next()?;
        let (value, after) = quoted.as_str().split_once(quote)?;
        rest = after;
        Some((name.trim(), value))
    }))
}

/// Visits the elements of a file, up to its first error.
fn walk<'a>(file: File<'a>, mut visit: impl FnMut(&str, &Fields<'a>)) -> Option<()> {
    let (mut reader, mut open) = (quick_xml::Reader::from_str(file.text), Vec::new());
    reader.config_mut().expand_empty_elements = true;
    loop {
        let start = reader.buffer_position() as usize;
        match reader.read_event().ok()? {
            Event::Start(tag) if open.len() < MAX_DEPTH => {
                let end = reader.buffer_position() as usize;
                let (name, rest) = file
                    .text
                    .get(start + 1..end)?
                    .split_at_checked(tag.name().as_ref().len())?;
                open.push((name, end, attributes(rest)));
            }
            Event::End(_) => {
                let (name, content, fields) = open.pop()?;
                visit(name, &fields);
                open.last_mut()?
                    .2
                    .push((name, file.text.get(content..start)?.trim()));
            }
            Event::Start(_) | Event::Eof => return None,
            _ => {}
        }
    }
}

pub(super) fn plan_maven(update: Update<'_>) -> Result<Edits> {
    let mut all = Declarations::default();
    for file in update
        .inputs
        .files()
        .filter(|it| it.path.ends_with("pom.xml"))
    {
        walk(file, |element, fields| {
            if element == "properties" {
                all.variables
                    .extend(fields.iter().map(|it| (it.0, Version::parse(file, it.1))));
            } else if let Some((artifact, version)) =
                field(fields, "artifactId").zip(field(fields, "version"))
            {
                let group = field(fields, "groupId").unwrap_or("org.apache.maven.plugins");
                all.packages
                    .push((format!("{group}:{artifact}"), Version::parse(file, version)));
            }
        });
    }
    all.plan(update, pom_path)
}

pub(super) fn plan_dotnet(update: Update<'_>) -> Result<Edits> {
    let (mut all, key) = (
        Declarations::default(),
        format!("\"{}\"", update.name.to_lowercase()),
    );
    for file in update.inputs.files() {
        if file.path.ends_with("packages.lock.json") && file.text.to_lowercase().contains(&key) {
            return refuse(format!(
                "{} locks the package, and only NuGet can update that file",
                file.path
            ));
        }
        walk(file, |element, fields| match element {
            "PropertyGroup" => all
                .variables
                .extend(fields.iter().map(|it| (it.0, Version::parse(file, it.1)))),
            "PackageReference" | "PackageVersion" | "GlobalPackageReference" => {
                let name = field(fields, "Include").or(field(fields, "Update"));
                let version = field(fields, "VersionOverride").or(field(fields, "Version"));
                all.packages.extend(
                    name.map(str::to_owned)
                        .zip(version.map(|it| Version::parse(file, it))),
                );
            }
            _ => {}
        });
    }
    all.plan(update, |name, version| {
        format!("{name}/{version}/{name}.nuspec").to_lowercase()
    })
}
