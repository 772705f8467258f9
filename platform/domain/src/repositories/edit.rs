use git_id::{RefName, RefNameError};
use platform_db::{Batch, DbError, Guard, Statement, sql};
use platform_jobs::Event as _;
use serde_json::json;
use storage_node_api::order::Command;

use crate::CommitError;
use crate::ObjectChanged;
use crate::audit::Event;
use crate::limits::{DESCRIPTION, WEBSITE};
use crate::name_bindings::subjects;
use crate::permissions::{Destination, Unit, Units, fork_lock};
use crate::policy::PolicyError;
use crate::protection::authorize_loss;
use crate::published::AudienceWidened;
use crate::repositories::content::ContentError;
use crate::repositories::create::check_description;
use crate::repositories::redirect::{forget_name, remember_name};
use crate::repositories::visibility::{narrower_origin, rank_of};
use crate::repositories::{
    MergeMethod, MergeOption, MirrorInterval, Repositories, Repository, RepositoryName,
    RepositoryNameError, RepositoryVisibility,
};
use crate::{Failure, Viewer};

/// The condition that people other than the owner `ou` may have been let into the origin `o`. Only then
/// is a fork's visibility limited: users may publish a fork of their own private repository.
const IS_SHARED: &str = "(ou.is_organization = 1 OR ou.visibility <> 'public' OR o.is_internal = 1 \
     OR o.id IN (SELECT c.repository_id FROM collaborators c WHERE c.repository_id = o.id))";

/// Which settings are to change; `None` leaves one as it is.
#[derive(Clone, Debug, Default)]
pub struct Edit<'a> {
    /// The editing user. Only its holder may take a repository out of an inherited rule.
    pub viewer: Option<&'a Viewer>,
    /// Its name.
    pub name: Option<&'a str>,
    /// What it is about.
    pub description: Option<&'a str>,
    /// Its audience. A fork cannot be given a wider one than a shared origin has.
    pub visibility: Option<RepositoryVisibility>,
    /// The branch that HEAD names.
    pub default_branch: Option<&'a str>,
    /// The address of its website, or empty for none.
    pub website: Option<&'a str>,
    /// Whether it is read-only.
    pub is_archived: Option<bool>,
    /// Whether it is a template.
    pub is_template: Option<bool>,
    /// The units to turn on.
    pub enable: Units,
    /// The units to turn off.
    pub disable: Units,
    /// The options for pull requests to turn on or off.
    pub merge_options: Vec<(MergeOption, bool)>,
    /// The merge method that is offered first.
    pub merge_method: Option<MergeMethod>,
    /// The time between a pull mirror's syncs. It does not make a repository a mirror.
    pub mirror_interval: Option<MirrorInterval>,
    /// Whether a pull mirror deletes the refs that its remote no longer has.
    pub mirror_prunes: Option<bool>,
    /// Whether it may not be forked while it is not public.
    pub forbids_forks: Option<bool>,
}

impl Edit<'_> {
    /// Returns whether it changes more than the maintain role may.
    pub fn needs_administrator(&self, present: &Repository) -> bool {
        let Self {
            viewer: _,
            description: _,
            website: _,
            merge_options: _,
            merge_method: _,
            name,
            visibility,
            default_branch,
            is_archived,
            is_template,
            enable,
            disable,
            mirror_interval,
            mirror_prunes,
            forbids_forks,
        } = self;
        let toggles = |unit| {
            if present.has_unit(unit) {
                disable.contains(unit)
            } else {
                enable.contains(unit)
            }
        };
        name.is_some_and(|it| it != present.name)
            || visibility.is_some_and(|it| it != present.visibility)
            || is_archived.is_some_and(|it| it != present.archived.is_some())
            || is_template.is_some_and(|it| it != present.is_template)
            || forbids_forks.is_some_and(|it| it != present.forbids_forks)
            || default_branch.is_some()
            || mirror_interval.is_some()
            || mirror_prunes.is_some()
            || Unit::ALL.into_iter().any(toggles)
    }

    fn has_merge_settings(&self) -> bool {
        !self.merge_options.is_empty() || self.merge_method.is_some()
    }

    fn has_mirror_settings(&self) -> bool {
        self.mirror_interval.is_some() || self.mirror_prunes.is_some()
    }

    /// Checks the values for a repository that has these settings for pull requests.
    pub fn validate(&self, present: super::MergeSettings) -> Result<(), EditRepositoryError> {
        if let Some(description) = self.description {
            check_description(description).map_err(|_| EditRepositoryError::Description)?;
        }
        if self.website.is_some_and(|website| !is_website(website)) {
            return Err(EditRepositoryError::Website);
        }
        if self.disable.contains(Unit::Code) {
            return Err(EditRepositoryError::CodeRequired);
        }
        let settings = present.with(&self.merge_options);
        if self.has_merge_settings() && settings.methods().next().is_none() {
            return Err(EditRepositoryError::NoMergeMethod);
        }
        match self.merge_method {
            Some(method) if !settings.allows(method) => {
                Err(EditRepositoryError::MergeMethodOff(method))
            }
            _ => Ok(()),
        }
    }

    /// Returns an audit event for each kind of change to the repository.
    fn events(&self, repository: &Repository) -> Vec<Event> {
        let event = |action| Event::for_repository(action, repository);
        let mut events = Vec::new();
        if let Some(name) = self.name.filter(|name| *name != repository.name) {
            events.push(event("repository.rename").detail("name", name));
        }
        if let Some(to) = self.visibility.filter(|to| *to != repository.visibility) {
            let changed = event("repository.change_visibility");
            let changed = changed.detail("from", repository.visibility.as_str());
            events.push(changed.detail("to", to.as_str()));
        }
        if let Some(forbids) = self
            .forbids_forks
            .filter(|it| *it != repository.forbids_forks)
        {
            events.push(event("repository.update_policy").detail("forbid_private_forks", forbids));
        }
        match (repository.archived, self.is_archived) {
            (None, Some(true)) => events.push(event("repository.archive")),
            (Some(_), Some(false)) => events.push(event("repository.unarchive")),
            _ => {}
        }
        let units = (repository.disabled_units.0 & !self.enable.0) | self.disable.0;
        if self
            .description
            .is_some_and(|text| text != repository.description)
            || self.website.is_some_and(|text| text != repository.website)
            || self
                .is_template
                .is_some_and(|is| is != repository.is_template)
            || units != repository.disabled_units.0
            || self.has_merge_settings()
            || self.has_mirror_settings()
        {
            events.push(event("repository.edit"));
        }
        events
    }
}

/// Why settings were not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EditRepositoryError {
    /// The name breaks a rule.
    #[error(transparent)]
    Name(#[from] RepositoryNameError),
    /// Over [`DESCRIPTION`].
    #[error(
        "a description has at most {DESCRIPTION} bytes and no control characters but line ends"
    )]
    Description,
    /// The website is not a web address.
    #[error("website must be an http:// or https:// address of at most {WEBSITE} bytes")]
    Website,
    /// The default branch is no branch name.
    #[error("the default branch \"{name}\" is no branch name: {source}")]
    Branch {
        /// What was given.
        name: String,
        /// Which rule it breaks.
        source: RefNameError,
    },
    /// The repository has branches, but not this one.
    #[error("branch \"{0}\" does not exist")]
    NoBranch(String),
    /// The code unit was to be turned off.
    #[error("the code of a repository cannot be turned off")]
    CodeRequired,
    /// Every merge method was to be turned off.
    #[error("at least one merge method must be allowed")]
    NoMergeMethod,
    /// The default merge method is turned off.
    #[error("the default merge method \"{}\" is not among the allowed ones", .0.as_str())]
    MergeMethodOff(MergeMethod),
    /// A fork was to get a wider audience than its origin has.
    #[error("a fork cannot be more visible than the repository that it was forked from")]
    WiderThanOrigin,
    /// The change would free the repository from a rule of its organisation.
    #[error("{0}")]
    Protected(String),
    /// The owner has another one of that name.
    #[error("repository \"{0}\" already exists")]
    NameTaken(String),
    /// It was deleted meanwhile.
    #[error("the repository does not exist")]
    NotFound,
    /// Its branches could not be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// Its group could not be written.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A policy forbids it.
    #[error(transparent)]
    Policy(#[from] PolicyError),
}

impl EditRepositoryError {
    /// What kind of failure this is. A taken name counts as invalid, as Gitea
    /// has it.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name(_) | Self::Description | Self::Branch { .. } => Failure::Invalid,
            Self::Website | Self::NoBranch(_) | Self::NameTaken(_) => Failure::Invalid,
            Self::CodeRequired | Self::WiderThanOrigin => Failure::Invalid,
            Self::NoMergeMethod | Self::MergeMethodOff(_) => Failure::Invalid,
            Self::Protected(_) => Failure::Forbidden,
            Self::NotFound => Failure::NotFound,
            Self::Content(error) => error.failure(),
            Self::Commit(error) => error.failure(),
            Self::Policy(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    /// Changes settings. Everything is checked before anything changes; HEAD
    /// moves last, after all else has changed together. What is not named stays as it is
    /// then, whatever somebody else has made of it meanwhile.
    #[boxed::future]
    pub async fn edit(
        &self,
        repository: &Repository,
        edit: Edit<'_>,
    ) -> Result<Repository, EditRepositoryError> {
        let name = edit.name.map(RepositoryName::new).transpose()?;
        edit.validate(repository.merge_settings)?;
        if let Some(visibility) = edit.visibility.filter(|it| *it != repository.visibility) {
            self.policies
                .check_visibility(&repository.owner, visibility)
                .await?;
        }
        if let Some(wider) = edit.visibility.filter(|it| *it < repository.visibility) {
            let audience = Destination::Audience(edit.viewer, wider);
            self.check_copy(repository, audience).await?;
        }
        let overridden = self.check_rules(repository, &edit).await?;
        if let Some(branch) = edit.default_branch {
            self.new_head(repository, branch).await?;
        }
        let has_text = edit.name.or(edit.description).or(edit.website).is_some();
        let has_flags = edit
            .is_archived
            .or(edit.is_template)
            .or(edit.forbids_forks)
            .is_some()
            || edit.has_merge_settings()
            || edit.has_mirror_settings();
        let has_units = edit.enable.0 | edit.disable.0 != 0;
        if has_text || has_flags || has_units || edit.visibility.is_some() || overridden.is_some() {
            let name = name.map(|name| name.to_string());
            self.write_settings(repository, name, &edit, overridden)
                .await?;
        }
        if let Some(branch) = edit.default_branch {
            self.set_head(repository, branch).await?;
        }
        let edited = self.by_key(repository.key).await?;
        Ok(Repository {
            grant: repository.grant,
            ..edited.ok_or(EditRepositoryError::NotFound)?
        })
    }

    /// Lets only their holders free a repository from inherited rules, and returns the event for that.
    async fn check_rules(
        &self,
        repository: &Repository,
        edit: &Edit<'_>,
    ) -> Result<Option<Event>, EditRepositoryError> {
        let Some(rules) = self.protection.get() else {
            return Ok(None);
        };
        let lost = rules.lost_rules(self, repository, edit).await?;
        authorize_loss(edit.viewer, repository, &lost).map_err(EditRepositoryError::Protected)
    }

    /// Checks a new default branch, and returns it unless HEAD points to it already.
    async fn new_head(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<Option<RefName>, EditRepositoryError> {
        let head = RefName::branch(branch).map_err(|source| EditRepositoryError::Branch {
            name: branch.to_owned(),
            source,
        })?;
        let refs = self.refs(repository).await?;
        if refs.head == head {
            return Ok(None);
        }
        let branches = || {
            let all = refs.refs.iter();
            all.filter(|entry| entry.name.as_branch().is_some())
        };
        if branches().next().is_some() && !branches().any(|branch| branch.name == head) {
            return Err(EditRepositoryError::NoBranch(branch.to_owned()));
        }
        Ok(Some(head))
    }

    /// Points HEAD to a branch, which must exist unless the repository has no branches.
    #[boxed::future]
    pub async fn set_head(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<(), EditRepositoryError> {
        let Some(head) = self.new_head(repository, branch).await? else {
            return Ok(());
        };
        let (old, mut batch) = (self.record(repository).await?.head, Batch::new());
        ObjectChanged::new("repository", "edited", json!({}))
            .of(repository)
            .changed(
                "default_branch",
                old.as_branch().unwrap_or_default(),
                branch,
            )
            .add_to(&self.db, &mut batch)?;
        let command = Command::SetHead {
            repository: repository.storage,
            head,
        };
        self.commits.commit(repository.slot(), command).await?;
        let event = Event::for_repository("repository.edit", repository);
        let event = event.detail("default_branch", branch).statement(&self.db);
        let update = "UPDATE repositories SET updated = $1 WHERE id = $2";
        let update = sql!(update, self.db.now(), repository.key);
        batch.extend([update, event]);
        // HEAD has moved, so no edit form may refuse the event.
        platform_db::ReadSet::outside(self.db.execute(batch)).await?;
        Ok(())
    }

    async fn write_settings(
        &self,
        repository: &Repository,
        name: Option<String>,
        edit: &Edit<'_>,
        overridden: Option<Event>,
    ) -> Result<(), EditRepositoryError> {
        let mut batch = Batch::new();
        let origin_allows =
            (edit.visibility).map(|it| batch.push(require_wide_origin(repository, it)));
        if let Some(name) = &name {
            batch.push(subjects::keep_repository(repository));
            batch.push(remember_name(repository.key));
            batch.push(forget_name(repository.owner.id, name));
        }
        let named = edit.merge_options.iter();
        let named = named.fold(0, |bits, (option, _)| bits | option.bit());
        let update = sql!(
            "UPDATE repositories SET name = COALESCE($1, name), \
             name_key = COALESCE($2, name_key), description = COALESCE($3, description), \
             is_private = COALESCE($4, is_private), website = COALESCE($5, website), \
             archived = CASE $6 WHEN 1 THEN COALESCE(archived, $7) WHEN 0 THEN NULL ELSE archived END, \
             is_internal = COALESCE($9, is_internal), is_template = COALESCE($10, is_template), \
             disabled_units = (disabled_units & $11) | $12, \
             merge_options = (merge_options & $13) | $14, merge_method = COALESCE($15, merge_method), \
             forbids_forks = COALESCE($16, forbids_forks), updated = $7 WHERE id = $8 AND state = 'active'",
            name,
            name.as_ref().map(|name| name.to_ascii_lowercase()),
            edit.description,
            edit.visibility.map(RepositoryVisibility::is_private),
            edit.website,
            edit.is_archived,
            self.db.now(),
            repository.key,
            edit.visibility.map(RepositoryVisibility::is_internal),
            edit.is_template,
            !edit.enable.0,
            edit.disable,
            !named,
            repository.merge_settings.with(&edit.merge_options).changed & named,
            edit.merge_method,
            edit.forbids_forks,
        );
        batch.push(update.guarded(Guard::Rows(1)));
        if edit.visibility.is_some() {
            batch.extend(fork_lock::follow_visibility(repository.key));
        }
        if edit.has_mirror_settings() {
            batch.push(update_mirror(repository, edit));
        }
        if repository.audience() == RepositoryVisibility::Private && edit.visibility.is_some() {
            AudienceWidened::Repository(repository.key).publish(&self.db, &mut batch)?;
        }
        for event in super::events::of_edit(repository, edit) {
            event.add_to(&self.db, &mut batch)?;
        }
        let events = edit.events(repository).into_iter().chain(overridden);
        batch.extend(events.map(|event| event.statement(&self.db)));
        match self.db.execute(batch).await {
            Ok(_) => Ok(()),
            Err(error) if origin_allows.is_some() && error.failed_guard() == origin_allows => {
                Err(EditRepositoryError::WiderThanOrigin)
            }
            Err(error) if error.failed_guard().is_some() => Err(EditRepositoryError::NotFound),
            Err(error) if error.failed_constraint().is_some() => {
                Err(EditRepositoryError::NameTaken(name.unwrap_or_default()))
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Returns a guard that fails if a fork would become more visible than its origin allows.
fn require_wide_origin(repository: &Repository, visibility: RepositoryVisibility) -> Statement {
    let widened = format!(
        "(SELECT f.fork_of FROM repositories f WHERE f.id = $1 AND $2 < {})",
        rank_of("f")
    );
    let origin = format!("{} AND {IS_SHARED}", narrower_origin(&widened, "$2"));
    sql!(origin, repository.key, visibility.rank()).guarded(Guard::Rows(0))
}

/// Returns whether text is empty or safe to link to.
pub fn is_website(text: &str) -> bool {
    let is_address = text.split_once("://").is_some_and(|(scheme, rest)| {
        matches!(scheme.to_ascii_lowercase().as_str(), "http" | "https") && !rest.is_empty()
    });
    let is_clean = !text.chars().any(|c| c.is_control() || c.is_whitespace());
    text.is_empty() || (is_address && is_clean && text.len() <= WEBSITE)
}

fn update_mirror(repository: &Repository, edit: &Edit<'_>) -> Statement {
    sql!(
        "UPDATE repositories SET mirror_interval = COALESCE($1, mirror_interval), \
                 mirror_prunes = COALESCE($2, mirror_prunes) \
                 WHERE id = $3 AND mirror_interval IS NOT NULL",
        edit.mirror_interval,
        edit.mirror_prunes,
        repository.key,
    )
}
