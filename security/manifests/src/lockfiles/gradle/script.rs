//! What one build script declares. Conditions are not evaluated, so every branch counts.

use std::collections::HashMap;

use scan_core::TextFile;

use super::syntax::Token::{self, Group, Symbol, Text, Word};
use super::syntax::{self, Statement, arguments, reference, template, variable_name};
use crate::lockfiles::{MAX_DECLARATIONS, MAX_EXCLUSIONS, NAME_BYTES, Parsed};

/// The value of a variable that is computed, or assigned different values. It never expands.
const UNKNOWN: &str = "${?}";

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Role {
    #[default]
    Library,
    Constraint,
    Platform,
    /// A BOM whose versions replace the requested ones.
    EnforcedPlatform,
}

/// A dependency before its variables are expanded.
#[derive(Clone, Default)]
pub(super) struct Request {
    /// `group:artifact:version`, or `:path` for a project of the build.
    pub(super) notation: String,
    /// The version in its configuration block.
    pub(super) version: Option<String>,
    pub(super) role: Role,
    pub(super) configuration: String,
    pub(super) exclusions: Vec<String>,
    pub(super) line: u32,
}

#[derive(Default)]
pub(super) struct Script {
    pub(super) variables: HashMap<String, String>,
    /// The notations that the notation of a catalogue's bundle stands for.
    pub(super) bundles: HashMap<String, Vec<String>>,
    pub(super) requests: Vec<Request>,
    /// Each is `id:version`, `id` or an alias.
    pub(super) plugins: Vec<String>,
    /// The scripts of `apply from`, with their lines.
    pub(super) applied: Vec<(String, u32)>,
    /// The lines that declare or change dependencies in a way that is not understood.
    pub(super) unknown: Vec<u32>,
}

/// Returns the value of `name: value` or `name = value`.
fn named(arguments: &[&[Token]], name: &str) -> Option<String> {
    arguments.iter().find_map(|it| match it {
        [Word(key) | Text(key), Symbol(':' | '='), value @ ..] if key == name => {
            Some(template(value).unwrap_or_else(|| UNKNOWN.to_owned()))
        }
        _ => None,
    })
}

/// Splits a statement into its first name, its arguments and its trailing block.
fn call(tokens: &[Token]) -> Option<(&str, &[Token], &[Statement])> {
    match tokens {
        [Word(name) | Text(name), rest @ .., Group('{', block)] => Some((name, rest, block)),
        [Word(name) | Text(name), rest @ ..] => Some((name, rest, &[])),
        _ => None,
    }
}

impl Request {
    fn configure(&mut self, block: &[Statement]) {
        for (name, rest, inner) in block.iter().filter_map(|it| call(&it.tokens)) {
            let text = || template(rest).unwrap_or_else(|| UNKNOWN.to_owned());
            match (name, rest) {
                ("version", _) => self.configure(inner),
                ("strictly", _) => self.version = Some(text() + "!!"),
                ("require" | "prefer", _) => self.version = Some(text()),
                ("transitive" | "isTransitive", [_, Word(value)]) if value == "false" => {
                    self.exclusions.push("*:*".to_owned())
                }
                ("exclude", _) => {
                    let all = arguments(rest);
                    let parts = [(0, "group"), (1, "module")]
                        .map(|(at, key)| named(&all, key).or_else(|| template(all.get(at)?)));
                    if parts.iter().any(Option::is_some) {
                        self.exclusions.push(
                            parts
                                .map(|it| it.unwrap_or_else(|| "*".to_owned()))
                                .join(":"),
                        );
                    }
                }
                _ => {}
            }
        }
    }
}

impl Script {
    pub(super) fn parse(file: &TextFile) -> Parsed<Self> {
        let mut script = Self::default();
        script.visit(&syntax::parse(file)?, "");
        if script.requests.len() + script.plugins.len() > MAX_DECLARATIONS {
            return Err(format!("more than {MAX_DECLARATIONS} dependencies").into());
        }
        Ok(script)
    }

    fn define(&mut self, name: String, value: &[Token]) {
        if name.len() > NAME_BYTES {
            return;
        }
        if let [Group('[', entries)] | [Word(_), Group('(', entries)] = value {
            for entry in entries {
                if let [Word(key) | Text(key), Symbol(':') | Word(_), value @ ..] =
                    &entry.tokens[..]
                {
                    self.define(variable_name(&format!("{name}.{key}")), value);
                }
            }
        }
        let value = template(value).unwrap_or_else(|| UNKNOWN.to_owned());
        if value != format!("${{{name}}}")
            && *self
                .variables
                .entry(name.clone())
                .or_insert_with(|| value.clone())
                != value
        {
            self.variables.insert(name, UNKNOWN.to_owned());
        }
    }

    /// Records a statement if it is an assignment, and returns whether it is.
    fn assign(&mut self, tokens: &[Token], prefix: &str) -> bool {
        let (name, value) = match (
            tokens,
            tokens.iter().position(|it| matches!(it, Symbol('='))),
        ) {
            (_, Some(at)) => match &tokens[..at] {
                [.., Word(name), Symbol(':'), Word(_)]
                | [.., Word(name)]
                | [Word(name), Symbol('+')] => (Some(variable_name(name)), &tokens[at + 1..]),
                target => (reference(target), &tokens[at + 1..]),
            },
            (
                [
                    Word(_),
                    Word(name),
                    ..,
                    Word(extra),
                    Group('(' | '{', value),
                ],
                _,
            ) if extra == "extra" && value.len() == 1 => (Some(name.clone()), &value[0].tokens[..]),
            ([Word(set), rest @ ..], _) if variable_name(set) == "set" => match arguments(rest)[..]
            {
                [[Text(name)], value] => (Some(variable_name(name)), value),
                _ => return false,
            },
            _ => return false,
        };
        if let Some(name) = name {
            self.define(format!("{prefix}{name}"), value);
        }
        true
    }

    /// Reads statements outside a `dependencies` block. `prefix` names the enclosing Kotlin objects.
    fn visit(&mut self, statements: &[Statement], prefix: &str) {
        for Statement { line, tokens } in statements {
            let is_assignment = self.assign(tokens, prefix);
            let (name, rest, block) = call(tokens).unwrap_or_default();
            let request = |role| Request {
                role,
                line: *line,
                ..Request::default()
            };
            match (name.rsplit('.').next().unwrap_or(name), rest) {
                ("dependencies", []) => self.dependencies(block, Role::Library),
                (_, [.., Word(last)]) if last.ends_with(".dependencies") && !block.is_empty() => {
                    self.dependencies(block, Role::Library)
                }
                ("plugins", []) => block.iter().for_each(|it| self.plugin(&it.tokens)),
                ("object", [Word(object)]) if prefix.len() < NAME_BYTES => {
                    self.visit(block, &format!("{prefix}{object}."))
                }
                ("mavenBom", _) if block.is_empty() => {
                    self.request(&arguments(rest), &request(Role::EnforcedPlatform))
                }
                ("force", _) if !is_assignment => {
                    self.request(&arguments(rest), &request(Role::Library))
                }
                (
                    "useVersion" | "useTarget" | "substitute" | "forcedModules" | "mavenBom"
                    | "library",
                    [_, ..],
                ) => self.unknown.push(*line),
                ("apply", [_, ..]) => {
                    let all = arguments(rest);
                    self.applied
                        .extend(named(&all, "from").map(|it| (it, *line)));
                    self.plugins.extend(named(&all, "plugin"));
                }
                _ if name.contains("dependencies.") => self.unknown.push(*line),
                _ => {
                    for token in tokens {
                        match token {
                            Group('{', inner) => self.visit(inner, prefix),
                            // Named arguments look like assignments, so they get a scope of their own.
                            Group(_, inner) => self.visit(inner, "()."),
                            _ => {}
                        }
                    }
                }
            }
        }
    }

    fn plugin(&mut self, tokens: &[Token]) {
        let Some((name, rest, _)) = call(tokens) else {
            return;
        };
        let is_keyword = |it: &Token| matches!(it, Word(word) if matches!(word.trim_start_matches('.'), "version" | "apply"));
        let parts = rest
            .split(is_keyword)
            .take(2)
            .filter_map(template)
            .filter(|it| it != "${false}");
        let prefix = if name == "kotlin" {
            "org.jetbrains.kotlin."
        } else {
            ""
        };
        self.plugins
            .push(format!("{prefix}{}", Vec::from_iter(parts).join(":")));
    }

    fn dependencies(&mut self, statements: &[Statement], role: Role) {
        for Statement { line, tokens } in statements {
            let Some((name, rest, block)) = call(tokens) else {
                self.unknown.push(*line);
                continue;
            };
            match name {
                _ if self.assign(tokens, "") => {}
                "val" | "println" | "exclude" | "include" => {}
                "constraints" => self.dependencies(block, Role::Constraint),
                "if" | "else" if !block.is_empty() => {
                    for token in tokens {
                        if let Group('{', branch) = token {
                            self.dependencies(branch, role);
                        }
                    }
                }
                _ => {
                    let mut all = arguments(rest);
                    let configuration = (name == "add" && !all.is_empty())
                        .then(|| all.remove(0))
                        .and_then(template);
                    let mut request = Request {
                        role: if name == "dependency" {
                            Role::Constraint
                        } else {
                            role
                        },
                        configuration: configuration
                            .unwrap_or_else(|| format!("{name:.NAME_BYTES$}")),
                        line: *line,
                        ..Request::default()
                    };
                    request.configure(block);
                    request.exclusions.truncate(MAX_EXCLUSIONS);
                    self.request(&all, &request);
                }
            }
        }
    }

    /// Records the dependencies in the arguments of a configuration.
    fn request(&mut self, all: &[&[Token]], base: &Request) {
        let with = |notation| Request {
            notation,
            ..base.clone()
        };
        let parts: Option<Vec<_>> = match all {
            [[Text(group)], _, ..] if !group.contains([':', '$']) => {
                all.iter().map(|it| template(it)).collect()
            }
            _ => named(all, "name").map(|_| {
                ["group", "name", "version"]
                    .map(|it| named(all, it).unwrap_or_default())
                    .into()
            }),
        };
        if let Some(parts) = parts {
            self.requests.push(with(parts.join(":")));
            return;
        } else if all.is_empty() {
            self.unknown.push(base.line);
        }
        for argument in all {
            if self.requests.len() > MAX_DECLARATIONS {
                return;
            }
            let (function, inner) = match argument {
                [Word(name), Group('(', _)] => (
                    name.rsplit('.').next().unwrap_or(name),
                    arguments(&argument[1..]),
                ),
                [Group('[' | '(', _)] => ("listOf", arguments(argument)),
                _ => ("", Vec::new()),
            };
            let is_own = matches!(argument.first(), Some(Word(name)) if matches!(name.split('.').next(), Some("projects" | "sourceSets")) || name == "project");
            match (function, &inner[..]) {
                ("platform", _) => self.request(
                    &inner,
                    &Request {
                        role: Role::Platform,
                        ..base.clone()
                    },
                ),
                ("enforcedPlatform", _) => self.request(
                    &inner,
                    &Request {
                        role: Role::EnforcedPlatform,
                        ..base.clone()
                    },
                ),
                ("listOf" | "testFixtures" | "variantOf", _) => self.request(&inner, base),
                ("project", [[Text(path)]]) if base.role != Role::Library => {
                    self.requests.push(with(path.clone()))
                }
                ("gradleApi" | "gradleTestKit" | "gradleKotlinDsl" | "localGroovy", _) => {}
                ("kotlin", [[Text(module)], version @ ..]) => {
                    let version = version
                        .first()
                        .map(|it| template(it).unwrap_or_else(|| UNKNOWN.to_owned()));
                    self.requests.push(with(format!(
                        "org.jetbrains.kotlin:kotlin-{module}:{}",
                        version.unwrap_or_default()
                    )));
                }
                _ if is_own => {}
                _ => match template(argument) {
                    Some(notation) => self.requests.push(with(notation)),
                    None => self.unknown.push(base.line),
                },
            }
        }
    }
}
