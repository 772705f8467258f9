//! The owners and repositories that a search is limited to.

use domain::repositories::Criterion;
use domain::{Namespace, Repository};
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;

use crate::query::{Query, invalid};

/// A repository or an owner that the visitor may see.
#[derive(Clone, Debug)]
pub(crate) enum Place {
    Repository(Box<Repository>),
    Owner(Box<Namespace>),
}

/// Where a search looks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope {
    /// A result is in any of these. If there are none, it is anywhere.
    pub(crate) included: Vec<Place>,
    /// A result is in none of these.
    pub(crate) excluded: Vec<Place>,
    /// Whether the query names the included places. Otherwise the page with the search box did.
    pub(crate) is_typed: bool,
}

impl Place {
    /// Finds `owner` or `owner/repository`. A hidden one has the same error as a missing one.
    async fn find(visitor: &Visitor, name: &str) -> Result<Self, PageError> {
        let (forge, viewer) = (&visitor.state().forge, &visitor.viewer);
        if let Some((owner, repository)) = name.split_once('/') {
            let found = forge.repositories.find_as(viewer, owner, repository);
            let found = found.await?.filter(|it| it.is_visible_to(viewer));
            let missing = || invalid(format!("There is no repository “{name}” that you may see."));
            return Ok(Self::Repository(Box::new(found.ok_or_else(missing)?)));
        }
        let name = match (name, visitor.user()) {
            ("@me", Some(user)) => user.name.as_str(),
            _ => name,
        };
        let found = forge.organizations.follow_namespace(viewer, name).await?;
        let missing = || invalid(format!("There is no account “{name}” that you may see."));
        Ok(Self::Owner(Box::new(found.ok_or_else(missing)?)))
    }

    pub(crate) fn name(&self) -> String {
        match self {
            Self::Repository(repository) => repository.full_name(),
            Self::Owner(namespace) => namespace.owner.name.clone(),
        }
    }

    fn criterion(&self) -> Criterion {
        match self {
            Self::Repository(repository) => Criterion::Id(repository.key.0..=repository.key.0),
            Self::Owner(namespace) => Criterion::Owner(namespace.owner.name.clone()),
        }
    }
}

impl Scope {
    /// Reads the query's `repo:` and `org:`. If they include nothing, the parameter `scope` counts.
    /// `@me` and former names become present names in the query, since code search knows only those.
    pub(crate) async fn resolve(visitor: &Visitor, query: &mut Query) -> Result<Self, PageError> {
        let mut scope = Self::default();
        for term in &mut query.0 {
            if term.is_scope() {
                let place = Place::find(visitor, &term.value).await?;
                if let Some((before, after)) = term.raw.rsplit_once(term.value.as_str()) {
                    term.raw = format!("{before}{}{after}", place.name());
                }
                match term.is_negated {
                    true => scope.excluded.push(place),
                    false => scope.included.push(place),
                }
            }
        }
        if !query.is_compound() {
            scope.intersect()?;
        }
        scope.is_typed = !scope.included.is_empty();
        let name = visitor.query("scope").unwrap_or_default();
        if !scope.is_typed && !name.is_empty() {
            scope.included.push(Place::find(visitor, &name).await?);
        }
        Ok(scope)
    }

    /// Keeps only the named repositories of the named owners if there are both, as code search does.
    fn intersect(&mut self) -> Result<(), PageError> {
        let (mut owners, mut repositories) = (Vec::new(), Vec::new());
        for place in &self.included {
            match place {
                Place::Owner(namespace) => owners.push(namespace.owner.id),
                Place::Repository(repository) => repositories.push(repository.clone()),
            }
        }
        if owners.is_empty() || repositories.is_empty() {
            return Ok(());
        }
        repositories.retain(|repository| owners.contains(&repository.owner.id));
        self.included = repositories.into_iter().map(Place::Repository).collect();
        let conflict = "No “repo:” of this search belongs to its “org:”. Remove one.";
        match self.included.is_empty() {
            true => Err(invalid(conflict)),
            false => Ok(()),
        }
    }

    /// Returns the repository, if only one is searched.
    pub(crate) fn repository(&self) -> Option<&Repository> {
        match self.included.as_slice() {
            [Place::Repository(repository)] => Some(repository),
            _ => None,
        }
    }

    /// Returns the conditions on a repository within it.
    pub(crate) fn criteria(&self) -> Vec<Criterion> {
        let mut criteria = self.exclusions();
        if !self.included.is_empty() {
            let places = self.included.iter().map(Place::criterion);
            criteria.push(Criterion::Any(places.collect()));
        }
        criteria
    }

    /// Returns the conditions that a repository is in none of the excluded places.
    pub(crate) fn exclusions(&self) -> Vec<Criterion> {
        let exclude = |place: &Place| place.criterion().negate();
        self.excluded.iter().map(exclude).collect()
    }
}
