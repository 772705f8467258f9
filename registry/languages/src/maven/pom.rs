//! Reading a POM, and the plugin descriptor in a jar.

use std::collections::HashMap;
use std::io::{BufRead, Seek};

use registry_common::parse::tree::{elements, text_at, text_of};
use registry_common::parse::{self, read_zip, unpack_limit};
use registry_protocol::{Dependency, Details, Error, OrInvalid, Result};
use roxmltree::Node;

use super::layout::{FilePath, is_segment};
use super::metadata::Plugin;

const PLUGIN_DESCRIPTOR: &str = "META-INF/maven/plugin.xml";

/// The most properties that are substituted in one value.
const MAX_SUBSTITUTIONS: usize = 16;

/// The longest property that is substituted, and the longest name or prefix of a plugin.
const MAX_VALUE_BYTES: usize = 1000;

/// The most dependencies that are recorded for pages.
const MAX_DEPENDENCIES: usize = 1000;

/// The HTML entities of the characters from U+00A0 to U+00FF.
const LATIN_1_ENTITIES: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr \
    deg plusmn sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest \
    Agrave Aacute Acirc Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml \
    ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc Uuml Yacute THORN szlig \
    agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml \
    eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave uacute ucirc uuml yacute thorn yuml";

/// The parts of a POM that the registry keeps.
pub(super) struct Pom {
    pub(super) packaging: String,
    pub(super) details: Details,
    pub(super) dependencies: Vec<Dependency>,
}

pub(super) fn decode(bytes: &[u8]) -> Result<String> {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(100)]).to_ascii_uppercase();
    match start.contains("ISO-8859-1")
        && !start.contains("ISO-8859-15")
        && str::from_utf8(bytes).is_err()
    {
        true => Ok(bytes.iter().copied().map(char::from).collect()),
        false => parse::decode("the POM", bytes),
    }
}

/// Rewrites what Maven accepts and an XML parser does not. HTML entities become characters or stay
/// as text, and a document type that declares nothing is dropped.
pub(super) fn repair(text: &str) -> String {
    let doctype = text
        .split_once("<!DOCTYPE")
        .and_then(|(before, rest)| Some((before, rest.split_once('>')?)));
    let text = match doctype {
        Some((before, (declaration, after))) if !declaration.contains('[') => {
            format!("{before}{after}")
        }
        _ => text.to_owned(),
    };
    let entities: HashMap<_, _> = LATIN_1_ENTITIES
        .split(' ')
        .zip('\u{a0}'..='\u{ff}')
        .collect();
    let mut parts = text.split('&');
    let mut repaired = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = part.split_once(';').unwrap_or_default();
        let is_named = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric());
        match entities.get(name) {
            Some(character) => repaired.extend([character.to_string().as_str(), rest]),
            None if is_named && !["amp", "lt", "gt", "quot", "apos"].contains(&name) => {
                repaired.extend(["&amp;", part])
            }
            None => repaired.extend(["&", part]),
        }
    }
    repaired
}

/// The values of `${…}` that a POM defines itself.
struct Properties(HashMap<String, String>);

impl Properties {
    fn of(project: Node<'_, '_>, path: &FilePath) -> Self {
        let defined = elements(project, "properties")
            .into_iter()
            .flat_map(|it| it.children());
        let mut values: HashMap<_, _> = defined
            .map(|it| (it.tag_name().name().to_owned(), text_of(it)))
            .collect();
        for (field, value) in [
            ("groupId", &path.group),
            ("artifactId", &path.artifact),
            ("version", &path.version),
        ] {
            let inherited = text_at(project, &format!("parent/{field}"));
            for prefix in ["project.", "pom."] {
                values.insert(format!("{prefix}{field}"), value.clone());
                values.insert(format!("{prefix}parent.{field}"), inherited.clone());
            }
        }
        values.retain(|_, value| (1..=MAX_VALUE_BYTES).contains(&value.len()));
        Self(values)
    }

    /// Returns an element's text with the known properties substituted.
    fn text(&self, node: Node<'_, '_>, path: &str) -> String {
        let (mut text, mut from) = (text_at(node, path), 0);
        for _ in 0..MAX_SUBSTITUTIONS {
            let Some(start) = text[from..].find("${").map(|at| from + at) else {
                break;
            };
            let Some(end) = text[start..].find('}').map(|at| start + at) else {
                break;
            };
            match self.0.get(&text[start + 2..end]) {
                Some(value) => text.replace_range(start..=end, value),
                None => from = end,
            }
        }
        text
    }
}

/// Parses the POM of the version that `path` names.
pub(super) fn parse(bytes: &[u8], path: &FilePath) -> Result<Pom> {
    let (text, repaired) = (decode(bytes)?, std::cell::OnceCell::new());
    let tree = parse::xml("the POM", &text)
        .or_else(|_| parse::xml("the POM", repaired.get_or_init(|| repair(&text))))?;
    let project = Some(tree.root_element()).filter(|root| root.tag_name().name() == "project");
    let project = project.or_invalid("the POM has no project element")?;
    for (field, expected) in [
        ("groupId", &path.group),
        ("artifactId", &path.artifact),
        ("version", &path.version),
    ] {
        let own = Some(text_at(project, field)).filter(|text| !text.is_empty());
        let stated = own.unwrap_or_else(|| text_at(project, &format!("parent/{field}")));
        // A property can have been set on the command line.
        if stated != *expected && !stated.contains("${") {
            return Err(Error::invalid(format!(
                "the POM's {field} is {stated:?}, but the path says {expected:?}"
            )));
        }
    }
    let properties = Properties::of(project, path);
    let text = |path: &str| properties.text(project, path);
    let first = |paths: [&str; 2]| {
        paths
            .map(text)
            .into_iter()
            .find(|it| !it.is_empty())
            .unwrap_or_default()
    };
    let names = |path: &str| {
        let names = elements(project, path)
            .into_iter()
            .take(MAX_DEPENDENCIES)
            .map(|it| properties.text(it, "name"));
        Vec::from_iter(names.filter(|name| !name.is_empty()))
    };
    let details = Details {
        description: Vec::from_iter(first(["description", "name"]).split_whitespace()).join(" "),
        license: names("licenses/license").join(", "),
        homepage: text("url"),
        repository_url: first(["scm/url", "scm/connection"])
            .trim_start_matches("scm:git:")
            .to_owned(),
        authors: names("developers/developer"),
        ..Details::default()
    };
    Ok(Pom {
        packaging: or_default(text("packaging"), "jar"),
        details,
        dependencies: dependencies(project, &properties),
    })
}

fn or_default(text: String, default: &str) -> String {
    if text.is_empty() {
        default.to_owned()
    } else {
        text
    }
}

/// Returns the parent, the imported BOMs, and the dependencies with their scopes as kinds.
fn dependencies(project: Node<'_, '_>, properties: &Properties) -> Vec<Dependency> {
    let read = |path: &str| {
        Vec::from_iter(
            elements(project, path)
                .into_iter()
                .take(MAX_DEPENDENCIES)
                .map(|node| {
                    let text = |field| properties.text(node, field);
                    Dependency {
                        kind: if text("optional") == "true" {
                            "optional".to_owned()
                        } else {
                            text("scope")
                        },
                        name: format!("{}:{}", text("groupId"), text("artifactId")),
                        requirement: text("version"),
                    }
                }),
        )
    };
    let managed = read("dependencyManagement/dependencies/dependency");
    let parent = read("parent").into_iter().map(|it| Dependency {
        kind: "parent".to_owned(),
        ..it
    });
    let direct = read("dependencies/dependency").into_iter().map(|own| {
        let managed = managed.iter().find(|it| it.name == own.name);
        let (kind, requirement) = managed.map_or(("", ""), |it| (&it.kind, &it.requirement));
        Dependency {
            kind: or_default(or_default(own.kind, kind), "compile"),
            name: own.name,
            requirement: or_default(own.requirement, requirement),
        }
    });
    let imports = managed.iter().filter(|it| it.kind == "import").cloned();
    parent
        .chain(imports)
        .chain(direct)
        .take(MAX_DEPENDENCIES)
        .collect()
}

/// Checks a Java archive of `size` bytes, and returns its plugin if it has a descriptor.
pub(super) fn check_jar(mut input: impl BufRead + Seek, size: u64) -> Result<Option<Plugin>> {
    // An executable jar starts with a shell script.
    if !input
        .fill_buf()
        .map_err(Error::internal)?
        .starts_with(b"PK")
    {
        return Ok(None);
    }
    let files = read_zip(input, unpack_limit(size), |path| path == PLUGIN_DESCRIPTOR)?;
    Ok(files.get(PLUGIN_DESCRIPTOR).and_then(|bytes| {
        let text = parse::decode(PLUGIN_DESCRIPTOR, bytes).ok()?;
        let tree = parse::xml(PLUGIN_DESCRIPTOR, &text).ok()?;
        let [name, prefix] =
            ["name", "goalPrefix"].map(|field| text_at(tree.root_element(), field));
        let is_valid = is_segment(&prefix) && name.len().max(prefix.len()) <= MAX_VALUE_BYTES;
        is_valid.then(|| Plugin {
            name,
            prefix,
            ..Plugin::default()
        })
    }))
}
