//! Gradle builds, read without running them. A declaration that needs more than variables is named as a gap.

mod catalog;
mod script;
mod syntax;

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use scan_core::TextFile;

use self::script::{Request, Role, Script};
use self::syntax::variable_name;
use super::files::{Files, ancestors, join, split};
use super::maven::{Coordinates, Declaration, Mediation, Model, Models, is_exact};
use super::resolver::{Gap, Listing};
use super::{MAX_DECLARATIONS, Parsed, expand, parse_entries};

/// The most files whose variables one script sees.
const MAX_VISIBLE: usize = 200;

const BUILD_FILES: [&str; 2] = ["build.gradle", "build.gradle.kts"];
const SETTINGS_FILES: [&str; 2] = ["settings.gradle", "settings.gradle.kts"];

/// The files whose variables, plugins and platforms a script sees, in descending precedence.
#[derive(Default)]
struct Scope(Vec<(String, Rc<Script>)>);

impl Scope {
    fn expand(&self, text: &str) -> Option<String> {
        expand(text, |name| {
            let name = variable_name(name);
            self.0
                .iter()
                .find_map(|it| it.1.variables.get(&name))
                .map(String::as_str)
        })
    }

    /// Returns the plugins and the libraries of the build's own classpath.
    fn plugins(&self) -> impl Iterator<Item = String> {
        let scripts = self.0.iter().map(|it| &it.1);
        let classpath = scripts
            .clone()
            .flat_map(|it| &it.requests)
            .filter(|it| it.configuration == "classpath");
        scripts
            .flat_map(|it| &it.plugins)
            .chain(classpath.map(|it| &it.notation))
            .filter_map(|it| self.expand(it))
    }

    fn plugin_version(&self, prefix: &str) -> Option<String> {
        let mut found = self.plugins().filter(|it| it.starts_with(prefix));
        found.find_map(|it| Some(it.rsplit_once(':')?.1.to_owned()).filter(|it| is_exact(it)))
    }

    fn spring_boot_bom(&self) -> Option<Coordinates> {
        Some(Coordinates {
            name: "org.springframework.boot:spring-boot-dependencies".to_owned(),
            version: self.plugin_version("org.springframework.boot:")?,
        })
    }

    fn notations<'a>(&'a self, request: &'a Request) -> &'a [String] {
        let bundle = self
            .0
            .iter()
            .find_map(|it| it.1.bundles.get(&request.notation));
        bundle.map_or(std::slice::from_ref(&request.notation), Vec::as_slice)
    }

    fn declaration(&self, request: &Request, notation: &str) -> Option<Declaration> {
        if notation.ends_with("SpringBootPlugin.BOM_COORDINATES}") {
            return Some(Declaration {
                id: self.spring_boot_bom()?,
                ..Declaration::default()
            });
        }
        let expand = |text: &str| self.expand(text).unwrap_or_else(|| text.to_owned());
        let notation = expand(notation);
        let mut parts = notation.split('@').next()?.split(':');
        let name = format!(
            "{}:{}",
            parts.next().filter(|it| !it.is_empty())?,
            parts.next()?
        );
        let mut version = expand(
            request
                .version
                .as_deref()
                .or(parts.next())
                .unwrap_or_default(),
        );
        if version.is_empty() && name.starts_with("org.jetbrains.kotlin:") {
            version = self
                .plugin_version("org.jetbrains.kotlin")
                .unwrap_or_default();
        }
        let configuration = &request.configuration;
        let is_dev = configuration.starts_with("test")
            || configuration.contains("Test")
            || configuration == "classpath";
        (!name.contains(['$', '/', ' '])).then(|| Declaration {
            is_strict: version.ends_with("!!"),
            id: Coordinates {
                name,
                version: version.trim_end_matches('!').to_owned(),
            },
            scope: if is_dev { "test" } else { "" }.to_owned(),
            exclusions: request.exclusions.clone(),
            line: request.line,
            ..Declaration::default()
        })
    }

    /// Returns the versions that the visible constraints and platforms manage.
    fn management(&self, models: &mut Models<'_>) -> (Model, Mediation) {
        let with_role = |role: Role| {
            let requests = self
                .0
                .iter()
                .flat_map(|it| &it.1.requests)
                .filter(move |it| it.role == role);
            requests.filter_map(|it| self.declaration(it, &it.notation))
        };
        let mut model = Model::default();
        model.manage(with_role(Role::Constraint).rev());
        let has_spring = self
            .plugins()
            .any(|it| it.starts_with("io.spring.dependency-management"));
        // Spring's plugin prefers the last BOM, and lets the project's properties replace those of a BOM.
        let enforced = with_role(Role::EnforcedPlatform).rev().map(|it| it.id);
        let enforced =
            Vec::from_iter(enforced.chain(self.spring_boot_bom().filter(|_| has_spring)));
        for id in &enforced {
            let variables = self.0.iter().rev().flat_map(|it| it.1.variables.clone());
            let bom = models.with_properties(id, variables.filter(|_| has_spring).collect());
            model.import(id, bom.as_ref(), models);
        }
        for platform in with_role(Role::Platform) {
            let bom = models.get(&platform.id);
            model.import(&platform.id, bom.as_deref(), models);
        }
        (
            model,
            if enforced.is_empty() {
                Mediation::Highest
            } else {
                Mediation::ManagedOrHighest
            },
        )
    }
}

/// Returns the directory of the build that a script belongs to.
fn root_of<'a>(files: &Files<'_>, path: &'a str) -> &'a str {
    let has_settings = |directory: &&str| {
        SETTINGS_FILES
            .iter()
            .any(|it| files.has(&format!("{directory}{it}")))
    };
    ancestors(path).find(has_settings).unwrap_or_default()
}

/// Returns the script that `apply from` names.
fn applied_path(files: &Files<'_>, path: &str, reference: &str) -> Option<String> {
    let root = root_of(files, path);
    let candidates = match reference
        .strip_prefix("${")
        .and_then(|it| it.split_once('}'))
    {
        Some((call, "")) => [path, root].map(|it| join(it, call.strip_prefix("file.")?)),
        Some((directory, rest)) => [
            join(
                if directory.contains("root") {
                    root
                } else {
                    path
                },
                &format!(".{rest}"),
            ),
            None,
        ],
        None => [path, root].map(|it| join(it, reference)),
    };
    candidates.into_iter().flatten().find(|it| files.has(it))
}

/// The files of Gradle builds that were parsed.
#[derive(Default)]
pub(super) struct Scripts(HashMap<String, Rc<Script>>);

impl Scripts {
    fn get(&mut self, files: &Files<'_>, path: &str) -> Parsed<Rc<Script>> {
        if !self.0.contains_key(path) {
            let file = files.require(path)?;
            let script = match path.rsplit('.').next() {
                Some("toml") => catalog::parse(&file)?,
                Some("properties") => catalog::properties(&file),
                _ => Script::parse(&file)?,
            };
            self.0.insert(path.to_owned(), Rc::new(script));
        }
        Ok(Rc::clone(&self.0[path]))
    }

    /// Adds a file to a scope, with the scripts that it applies and the platform projects that it uses.
    fn add(&mut self, files: &Files<'_>, path: &str, scope: &mut Scope) {
        if !files.has(path) || scope.0.len() == MAX_VISIBLE || scope.0.iter().any(|it| it.0 == path)
        {
            return;
        }
        let Ok(script) = self.get(files, path) else {
            return;
        };
        scope.0.push((path.to_owned(), Rc::clone(&script)));
        for applied in script
            .applied
            .iter()
            .filter_map(|it| applied_path(files, path, &it.0))
        {
            self.add(files, &applied, scope);
        }
        let platforms = script
            .requests
            .iter()
            .filter(|it| matches!(it.role, Role::Platform | Role::EnforcedPlatform));
        for project in platforms.filter_map(|it| it.notation.strip_prefix(':')) {
            for name in BUILD_FILES {
                self.add(
                    files,
                    &format!(
                        "{}{}/{name}",
                        root_of(files, path),
                        project.replace(':', "/")
                    ),
                    scope,
                );
            }
        }
    }

    fn scope(&mut self, files: &Files<'_>, path: &str) -> Scope {
        let (mut scope, root) = (Scope::default(), root_of(files, path));
        self.add(files, path, &mut scope);
        for directory in ancestors(path) {
            let names = BUILD_FILES
                .iter()
                .chain(&["gradle.properties"])
                .chain(&SETTINGS_FILES);
            for name in names.filter(|_| directory.starts_with(root)) {
                self.add(files, &format!("{directory}{name}"), &mut scope);
            }
            for (below, extension) in [("gradle/", ".toml"), ("buildSrc/src/main/", ".kt")] {
                for shared in files
                    .below(&format!("{directory}{below}"))
                    .filter(|it| it.ends_with(extension))
                {
                    self.add(files, shared, &mut scope);
                }
            }
        }
        scope
    }

    /// Returns the notations in the scripts that see a catalogue.
    fn used_notations(
        &mut self,
        files: &Files<'_>,
        catalog: &str,
        scope: &Scope,
    ) -> HashSet<String> {
        let directory = split(catalog).0.strip_suffix("gradle/");
        let paths = directory.into_iter().flat_map(|it| files.below(it));
        let scripts = paths.filter(|it| it.ends_with(".gradle") || it.ends_with(".gradle.kts"));
        let scripts = Vec::from_iter(scripts.filter_map(|it| self.get(files, it).ok()));
        scripts
            .iter()
            .flat_map(|it| &it.requests)
            .flat_map(|it| scope.notations(it))
            .cloned()
            .collect()
    }

    pub(super) fn read(
        &mut self,
        files: &Files<'_>,
        models: &mut Models<'_>,
        file: &TextFile,
    ) -> Parsed<Listing> {
        let (path, mut listing) = (&file.path, Listing::default());
        let (script, scope) = (self.get(files, path)?, self.scope(files, path));
        // A catalogue lists the libraries that no script names, since a plugin may use them.
        let used = if path.ends_with(".toml") {
            self.used_notations(files, path, &scope)
        } else {
            HashSet::new()
        };
        let lock = files
            .load(&format!("{}gradle.lockfile", split(path).0))
            .and_then(|it| parse_entries(&it));
        let locked: HashSet<_> = lock
            .unwrap_or_default()
            .1
            .into_iter()
            .map(|it| it.name)
            .collect();
        let (mut build, mut project, mut unknown) =
            (Model::default(), Vec::new(), script.unknown.clone());
        for request in script
            .requests
            .iter()
            .filter(|it| !used.contains(&it.notation))
        {
            for notation in scope.notations(request) {
                if build.dependencies.len() + project.len() + unknown.len() > MAX_DECLARATIONS {
                    return Err(format!("more than {MAX_DECLARATIONS} dependencies").into());
                }
                match (scope.declaration(request, notation), request.role) {
                    (Some(it), Role::Library) if request.configuration == "classpath" => {
                        build.dependencies.push(it)
                    }
                    (Some(it), Role::Library) if !locked.contains(&it.id.name) => project.push(it),
                    (None, role) if role == Role::Library || !notation.starts_with(':') => {
                        unknown.push(request.line)
                    }
                    _ => {}
                }
            }
        }
        unknown
            .iter()
            .for_each(|line| listing.gap(Gap::Expression, &format!("line {line}")));
        for (_, line) in script
            .applied
            .iter()
            .filter(|it| applied_path(files, path, &it.0).is_none())
        {
            listing.gap(
                Gap::MissingFile,
                &format!("the script applied in line {line}"),
            );
        }
        if !project.is_empty() {
            let (mut model, mediation) = scope.management(models);
            // Tests have a classpath of their own, whose higher versions do not reach the product.
            let runtime = Vec::from_iter(project.iter().filter(|it| it.scope.is_empty()).cloned());
            project
                .iter_mut()
                .for_each(|it| "test".clone_into(&mut it.scope));
            for classpath in [runtime, project] {
                model.dependencies = classpath;
                models.resolve(&model, mediation, 1, &mut listing);
            }
        }
        models.resolve(&build, Mediation::Highest, 1, &mut listing);
        Ok(listing)
    }
}
