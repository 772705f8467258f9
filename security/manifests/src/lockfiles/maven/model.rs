//! Effective POMs: inheritance, properties, profiles and imported BOMs.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;

use super::pom::{Coordinates, Declaration, Parent, Pom, PublishedPoms, Section};
use crate::lockfiles::files::{Files, join};
use crate::lockfiles::{ManifestKind, Parsed, classify_manifest, expand};

/// The longest chain of parents, and of imports.
const MAX_DEPTH: usize = 24;
/// The most bytes of declarations in the models that are remembered.
const KEPT_BYTES: usize = 96 << 20;

/// Managed dependencies by key.
type Table = HashMap<String, Declaration>;

/// An effective POM.
#[derive(Default)]
pub(crate) struct Model {
    pub(crate) dependencies: Vec<Declaration>,
    /// The first table that has a key decides.
    tables: Vec<Rc<Table>>,
    /// The parents and BOMs that could not be read whole.
    pub(crate) missing: BTreeSet<String>,
    /// The properties that were looked up.
    pub(super) used_properties: HashSet<String>,
    /// Whether one of the missing POMs is about to be fetched.
    pub(super) is_provisional: bool,
    /// Whether it is a module of the repository.
    pub(super) is_local: bool,
    /// The start of its group.
    pub(super) organization: String,
}

impl Model {
    pub(crate) fn managed(&self, key: &str) -> Option<&Declaration> {
        self.tables.iter().find_map(|it| it.get(key))
    }

    /// Adds managed dependencies, of which the last with a key counts. Earlier calls take precedence.
    pub(crate) fn manage(&mut self, managed: impl IntoIterator<Item = Declaration>) {
        self.tables.push(Rc::new(
            managed.into_iter().map(|it| (it.key(), it)).collect(),
        ));
    }

    /// Adds the managed dependencies of the BOM `id`.
    pub(crate) fn import(&mut self, id: &Coordinates, bom: Option<&Self>, models: &Models<'_>) {
        self.is_provisional |= bom.map_or(models.published.is_wanted(id), |it| it.is_provisional);
        if bom.is_none_or(|it| !it.missing.is_empty()) {
            self.missing.insert(format!("{}:{}", id.name, id.version));
        }
        for table in bom.iter().flat_map(|it| &it.tables) {
            if !self.tables.iter().any(|it| Rc::ptr_eq(it, table)) {
                self.tables.push(Rc::clone(table));
            }
        }
    }

    /// Fills in what a dependency leaves to the management.
    fn complete(&self, mut it: Declaration) -> Declaration {
        let key = it.key();
        if let Some(managed) = self.managed(&key) {
            if it.id.version.is_empty() {
                it.id.version.clone_from(&managed.id.version);
                if managed.line > 0 && self.tables[0].contains_key(&key) {
                    it.line = managed.line;
                }
            }
            if it.scope.is_empty() {
                it.scope.clone_from(&managed.scope);
            }
            if it.exclusions.is_empty() {
                it.exclusions.clone_from(&managed.exclusions);
            }
        }
        it
    }
}

/// A POM followed by its ancestors.
pub(super) struct Lineage {
    pub(super) poms: Vec<Arc<Pom>>,
    /// Properties that take precedence, as on the command line.
    overrides: HashMap<String, String>,
    /// A profile of the repository that is switched on.
    pub(super) profile: Option<String>,
}

impl Lineage {
    /// Returns the active sections in ascending precedence, each with whether it is in the first POM.
    fn sections(&self) -> impl DoubleEndedIterator<Item = (&Section, bool)> {
        self.poms
            .iter()
            .enumerate()
            .rev()
            .flat_map(move |(index, pom)| {
                let chosen = pom
                    .sections
                    .iter()
                    .filter(move |it| pom.path.is_some() && Some(&it.id) == self.profile.as_ref());
                pom.sections
                    .iter()
                    .filter(|it| it.is_active)
                    .chain(chosen)
                    .map(move |it| (it, index == 0))
            })
    }

    fn property(&self, name: &str) -> Option<&str> {
        let (id, parent) = (&self.poms[0].id, self.poms[0].parent.as_ref());
        let field = name.strip_prefix("project.").or(name.strip_prefix("pom."));
        let built_in = match field.unwrap_or(name) {
            "groupId" => Some(id.parts().0),
            "artifactId" => Some(id.parts().1),
            "version" => Some(id.version.as_str()).filter(|it| !it.is_empty()),
            "parent.groupId" => parent.map(|it| it.id.parts().0),
            "parent.artifactId" => parent.map(|it| it.id.parts().1),
            "parent.version" => parent.map(|it| it.id.version.as_str()),
            _ => None,
        };
        let defined = || {
            self.overrides.get(name).or_else(|| {
                self.sections()
                    .rev()
                    .find_map(|it| it.0.properties.get(name))
            })
        };
        field
            .and(built_in)
            .or_else(|| defined().map(String::as_str))
            .or(built_in)
    }

    /// Expands the properties in a text, or leaves it as it is.
    fn expand(&self, text: &str, used: &mut HashSet<String>) -> String {
        let lookup = |name: &str| {
            // Only the repository's own models are built once for each profile.
            if self.poms[0].path.is_some() {
                used.insert(name.to_owned());
            }
            self.property(name)
        };
        expand(text, lookup).unwrap_or_else(|| text.to_owned())
    }

    fn coordinates(&self, id: &Coordinates, used: &mut HashSet<String>) -> Coordinates {
        let version = self.expand(&id.version, used);
        let single = version
            .strip_prefix('[')
            .and_then(|it| it.strip_suffix(']'))
            .filter(|it| !it.contains(','));
        Coordinates {
            name: self.expand(&id.name, used),
            version: single.unwrap_or(&version).to_owned(),
        }
    }

    /// Returns one list of all sections. A POM's entries replace and precede those of its parents.
    fn merge(
        &self,
        list: fn(&Section) -> &[Declaration],
        used: &mut HashSet<String>,
    ) -> Vec<Declaration> {
        let (mut merged, mut places) = (Vec::new(), HashMap::new());
        for (rank, (section, is_own)) in self.sections().rev().enumerate() {
            for it in list(section) {
                let it = Declaration {
                    id: self.coordinates(&it.id, used),
                    variant: self.expand(&it.variant, used),
                    scope: self.expand(&it.scope, used),
                    optional: self.expand(&it.optional, used),
                    exclusions: it
                        .exclusions
                        .iter()
                        .map(|it| self.expand(it, used))
                        .collect(),
                    is_strict: false,
                    line: if is_own { it.line } else { 0 },
                };
                match *places.entry(it.key()).or_insert((rank, merged.len())) {
                    (_, index) if index == merged.len() => merged.push(it),
                    (first, index) if first == rank => merged[index] = it,
                    _ => {}
                }
            }
        }
        merged
    }
}

/// The builder of effective POMs. A module of the repository takes precedence over a published artifact.
pub(crate) struct Models<'a> {
    files: &'a Files<'a>,
    published: &'a mut PublishedPoms,
    parsed: HashMap<String, Arc<Pom>>,
    /// The repository's POMs by artifact id.
    modules: Option<HashMap<String, Vec<Arc<Pom>>>>,
    built: HashMap<Coordinates, Option<Rc<Model>>>,
    bytes: usize,
    depth: usize,
}

impl<'a> Models<'a> {
    pub(crate) fn new(files: &'a Files<'a>, published: &'a mut PublishedPoms) -> Self {
        Self {
            files,
            published,
            parsed: HashMap::new(),
            modules: None,
            built: HashMap::new(),
            bytes: 0,
            depth: 0,
        }
    }

    pub(super) fn local(&mut self, path: &str) -> Parsed<Arc<Pom>> {
        if !self.parsed.contains_key(path) {
            let pom = Pom::parse(&*self.files.require(path)?)?;
            self.parsed.insert(path.to_owned(), Arc::new(pom));
        }
        Ok(Arc::clone(&self.parsed[path]))
    }

    fn modules_named(&mut self, id: &Coordinates) -> Vec<Arc<Pom>> {
        if self.modules.is_none() {
            let (mut modules, paths) = (HashMap::<_, Vec<_>>::new(), self.files.paths);
            // A copy of a published POM, in a test or a vendored repository, is not a module.
            let paths = paths.iter().filter(|it| {
                it.ends_with(".xml")
                    && !it.contains("/resources/")
                    && !it.contains("META-INF/")
                    && !scan_core::is_vendored_path(it)
            });
            for path in
                paths.filter(|it| matches!(classify_manifest(it), Some((ManifestKind::Maven, _))))
            {
                if let Ok(pom) = self.local(path) {
                    modules
                        .entry(pom.id.parts().1.to_owned())
                        .or_default()
                        .push(pom);
                }
            }
            self.modules = Some(modules);
        }
        self.modules
            .as_ref()
            .and_then(|it| it.get(id.parts().1))
            .cloned()
            .unwrap_or_default()
    }

    fn parent(&mut self, child: &Pom, parent: &Parent) -> Option<Arc<Pom>> {
        if let Some(path) = &child.path {
            let relative = &parent.relative_path;
            let references = [relative.clone(), format!("./{relative}/pom.xml")];
            let mut candidates = Vec::from_iter(
                references
                    .iter()
                    .filter_map(|it| self.local(&join(path, it)?).ok()),
            );
            candidates.extend(self.modules_named(&parent.id));
            // Maven 4 lets a module leave out its parent's coordinates.
            let found = candidates.into_iter().find(|it| {
                it.path != child.path
                    && (it.id.name == parent.id.name || parent.id.name == ":")
                    && (it.id.version == parent.id.version
                        || parent.id.version.is_empty()
                        || it.id.version.contains("${"))
            });
            if found.is_some() {
                return found;
            }
        }
        self.published.get(&parent.id)
    }

    pub(super) fn lineage(&mut self, pom: Arc<Pom>) -> Lineage {
        let config = pom
            .path
            .as_ref()
            .and_then(|it| self.files.nearest(it, ".mvn/maven.config"));
        let config = config.and_then(|it| self.files.get(&it).ok());
        let options = config
            .iter()
            .flat_map(|it| it.text().lines())
            .filter(|it| !it.starts_with('#'))
            .flat_map(str::split_whitespace);
        let overrides = options.filter_map(|it| it.strip_prefix("-D")?.split_once('='));
        let overrides = overrides
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
        let next = |it: &Arc<Pom>| self.parent(it, it.parent.as_ref()?);
        Lineage {
            poms: std::iter::successors(Some(pom), next)
                .take(MAX_DEPTH)
                .collect(),
            overrides,
            profile: None,
        }
    }

    pub(super) fn build(&mut self, lineage: &Lineage) -> Model {
        let mut model = Model {
            is_local: lineage.poms[0].path.is_some(),
            organization: lineage
                .coordinates(&lineage.poms[0].id, &mut HashSet::new())
                .organization()
                .to_owned(),
            ..Model::default()
        };
        if let Some(parent) = lineage.poms.last().and_then(|it| it.parent.as_ref()) {
            model.is_provisional = self.published.is_wanted(&parent.id);
            model
                .missing
                .insert(format!("{}:{}", parent.id.name, parent.id.version));
        }
        let managed = lineage.merge(|it| &it.managed, &mut model.used_properties);
        let (imports, managed): (Vec<_>, Vec<_>) =
            managed.into_iter().partition(|it| it.scope == "import");
        model.manage(managed);
        for import in imports {
            let bom = self.get(&import.id);
            model.import(&import.id, bom.as_deref(), self);
        }
        let declared = lineage.merge(|it| &it.dependencies, &mut model.used_properties);
        model.dependencies = declared.into_iter().map(|it| model.complete(it)).collect();
        model
    }

    /// Returns a published BOM in which some properties are replaced.
    pub(crate) fn with_properties(
        &mut self,
        id: &Coordinates,
        overrides: HashMap<String, String>,
    ) -> Option<Model> {
        let pom = self.published.get(id)?;
        let lineage = Lineage {
            overrides,
            ..self.lineage(pom)
        };
        Some(self.build(&lineage))
    }

    /// Returns the effective POM of an artifact.
    pub(crate) fn get(&mut self, id: &Coordinates) -> Option<Rc<Model>> {
        if self.bytes > KEPT_BYTES && self.depth == 0 {
            (self.built, self.bytes) = (HashMap::new(), 0);
        }
        if let Some(model) = self.built.get(id) {
            return model.clone();
        } else if self.depth == MAX_DEPTH || self.bytes > 2 * KEPT_BYTES {
            return None;
        }
        // This entry ends a cycle of imports.
        self.built.insert(id.clone(), None);
        let mut modules = self
            .modules_named(id)
            .into_iter()
            .map(|it| self.lineage(it));
        let lineage =
            match modules.find(|it| it.coordinates(&it.poms[0].id, &mut HashSet::new()) == *id) {
                Some(lineage) => lineage,
                None => self.published.get(id).map(|it| self.lineage(it))?,
            };
        self.depth += 1;
        let model = Rc::new(self.build(&lineage));
        self.depth -= 1;
        self.bytes += model.tables[0]
            .values()
            .chain(&model.dependencies)
            .map(Declaration::bytes)
            .sum::<usize>();
        self.built.insert(id.clone(), Some(Rc::clone(&model)));
        Some(model)
    }
}
