//! Checking a request against its source, and starting the import.

use std::collections::HashMap;

use domain::audit::Event;
use domain::limits::DESCRIPTION;
use domain::permissions::authorize_namespace;
use domain::repositories::{
    CreateRepositoryError, NewRepository, RepositoryName, RepositoryVisibility,
};
use domain::tokens::{Category, Level, Scopes};
use domain::{Namespace, Repositories, Repository, User, Viewer};
use frontend_core::api::ApiError;
use frontend_core::time::rfc3339;
use git_client::{HostKeys, Remote, RemoteRefs, SshKey};
use git_id::RefName;
use http::StatusCode;
use integrations_mirrors::{check_source, parse_interval};
use integrations_sources::model::Project;
use integrations_sources::{Address, Credentials, Service, Source, SourceError};
use platform_db::{Batch, sql};
use platform_outbound::Url;

use crate::ImportModule;
use crate::checkpoint::Checkpoint;
use crate::import::{Import, ImportId, conflict, to_json};
use crate::job::enqueue;
use crate::limits::CREDENTIAL_BYTES;
use crate::plan::{Options, Plan};
use crate::retry::Retry;
use crate::run::text::cut_bytes;

/// A source as a user names it.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    /// `None` for plain git.
    pub(crate) service: Option<Service>,
    /// The address, without credentials.
    pub(crate) address: String,
    pub(crate) credentials: Credentials,
}

impl Origin {
    /// Reads the fields of a request. An empty service is guessed from the address, and credentials in
    /// the address count if there are no others.
    pub(crate) fn new(
        service: &str,
        address: &str,
        credentials: Credentials,
    ) -> Result<Self, ApiError> {
        let (address, embedded) = Credentials::split(trim(address));
        let remote = Remote::parse(&address);
        let remote = remote.map_err(|it| invalid("clone_addr", it))?;
        // An SSH address may hold a password too.
        let (address, embedded) = match (remote.is_ssh(), remote.credentials().1.to_owned()) {
            (true, password) => (
                remote.address().to_owned(),
                Credentials::new(String::new(), password),
            ),
            (false, _) => (address, embedded),
        };
        let unknown = || invalid("service", "use git, gitea, github, gitlab or bitbucket");
        let service = match service.trim() {
            "" if remote.is_ssh() => None,
            "" => Service::of_address(&address),
            name if name.eq_ignore_ascii_case("git") => None,
            name => Some(Service::parse(name).ok_or_else(unknown)?),
        };
        let credentials = if credentials.secret.is_empty() {
            embedded
        } else {
            credentials
        };
        if is_private_key(&credentials.secret) && !(remote.is_ssh() && service.is_none()) {
            return Err(invalid(
                "auth_ssh_key",
                "a private key needs an SSH address and the service `git`",
            ));
        }
        Ok(Self {
            service,
            address,
            credentials,
        })
    }
}

/// Checks credentials as they were pasted.
pub(crate) fn credentials(user: &str, secret: &str) -> Result<Credentials, ApiError> {
    let (user, secret) = (trim(user).to_owned(), trim(secret).replace("\r\n", "\n"));
    if !user.is_empty() && secret.is_empty() {
        return Err(invalid(
            "auth_username",
            "a user name needs a token or a password",
        ));
    }
    match user.len() + secret.len() > CREDENTIAL_BYTES {
        true => Err(invalid(
            "auth_token",
            format!("it is longer than {CREDENTIAL_BYTES} bytes"),
        )),
        false => Ok(Credentials::new(user, secret)),
    }
}

fn is_private_key(secret: &str) -> bool {
    secret.contains("PRIVATE KEY-----")
}

pub(crate) fn trim(text: &str) -> &str {
    text.trim_start_matches('\u{feff}').trim()
}

pub(crate) fn invalid(field: &str, problem: impl std::fmt::Display) -> ApiError {
    ApiError::invalid(format!("invalid field `{field}`: {problem}"))
}

pub(crate) fn refusal(error: SourceError) -> ApiError {
    match error {
        SourceError::RateLimited(until) => ApiError::new(
            StatusCode::TOO_MANY_REQUESTS,
            format!("{error}; try again after {}", rfc3339(until)),
        ),
        error => ApiError::invalid(error.to_string()),
    }
}

/// A request for an import.
#[derive(Clone, Debug)]
pub(crate) struct NewImport {
    pub(crate) origin: Origin,
    pub(crate) namespace: Namespace,
    /// Empty for the source's.
    pub(crate) name: String,
    /// Empty for the source's.
    pub(crate) description: String,
    /// `None` for the same as at the source.
    pub(crate) is_private: Option<bool>,
    pub(crate) options: Options,
    /// Whether to update the repository of that name, if it was imported from this source.
    pub(crate) updates: bool,
}

impl NewImport {
    fn check_ssh(&self) -> Result<(), ApiError> {
        let (origin, host_keys) = (&self.origin, &self.options.host_keys);
        if !Remote::parse(&origin.address).is_ok_and(|it| it.is_ssh()) {
            return match host_keys.is_empty() {
                true => Ok(()),
                false => Err(invalid("host_keys", "it needs an SSH address")),
            };
        }
        if self.options.mirror.is_some() {
            let problem = "a mirror over SSH has a key of its own; set it up in the settings of an empty repository";
            return Err(invalid("mirror", problem));
        }
        let secret = &origin.credentials.secret;
        if is_private_key(secret) && SshKey::parse(secret).is_err() {
            return Err(invalid(
                "auth_ssh_key",
                "use a key in OpenSSH's format, without a passphrase",
            ));
        }
        let parsed = host_keys.parse::<HostKeys>();
        parsed.map(drop).map_err(|it| invalid("host_keys", it))
    }

    /// Checks what needs no request to the source.
    pub(crate) fn check(&self) -> Result<(), ApiError> {
        let options = &self.options;
        self.check_ssh()?;
        if options.owner_packages && !options.packages {
            return Err(invalid("owner_packages", "it needs `packages`"));
        }
        if options.overwrites && !self.updates {
            return Err(invalid("overwrite", "it needs `update`"));
        }
        if !self.name.is_empty() {
            RepositoryName::new(&self.name).map_err(|error| invalid("repo_name", error))?;
        }
        if let Some(interval) = &options.mirror {
            parse_interval(interval).map_err(|error| invalid("mirror_interval", error))?;
            if let Some(field) = options
                .api_option()
                .or(options.convert_ci.then_some("convert_ci"))
            {
                return Err(invalid(
                    field,
                    "a mirror has only code, LFS objects and the wiki",
                ));
            }
        }
        if let (None, Some(field)) = (self.origin.service, options.api_option()) {
            let problem = "plain git has none; set `service` to gitea, github, gitlab or bitbucket";
            return Err(invalid(field, problem));
        }
        let is_plain = |url: Url| {
            let has_credentials = !url.username().is_empty() || url.password().is_some();
            matches!(url.scheme(), "http" | "https") && !has_credentials
        };
        match &options.lfs_endpoint {
            Some(_) if !options.lfs => Err(invalid("lfs_endpoint", "it needs `lfs`")),
            Some(url) if !Url::parse(url).is_ok_and(is_plain) => Err(invalid(
                "lfs_endpoint",
                "use an https:// address without credentials",
            )),
            _ => Ok(()),
        }
    }
}

impl ImportModule {
    pub(crate) fn source(
        &self,
        service: Service,
        address: &str,
        credentials: &Credentials,
    ) -> Result<Source, SourceError> {
        let (http, runtime) = self.outbound();
        Source::new(
            http,
            runtime,
            Address::parse(service, address)?,
            credentials,
        )
    }

    /// Lists the repositories at an address, which may be that of an owner or a server.
    pub(crate) async fn discover(&self, origin: &Origin) -> Result<Vec<Project>, ApiError> {
        let Some(service) = origin.service else {
            return Ok(vec![plain_project(origin)]);
        };
        let source = self.source(service, &origin.address, &origin.credentials);
        let source = source.map_err(refusal)?;
        let mut projects = source.projects().await.map_err(refusal)?;
        rename_duplicates(&mut projects);
        Ok(projects)
    }

    /// Proves the address and the credentials, so that a wrong one leaves nothing behind.
    pub(crate) async fn plan(&self, new: &NewImport) -> Result<(Plan, RemoteRefs), ApiError> {
        let origin = &new.origin;
        let project = match origin.service {
            None => plain_project(origin),
            Some(service) => {
                let source = self.source(service, &origin.address, &origin.credentials);
                source.map_err(refusal)?.project().await.map_err(refusal)?
            }
        };
        let plan = Plan {
            service: origin.service,
            project,
            options: new.options.clone(),
            salt: [(); 3].map(|()| self.db.new_id()),
        };
        let remote = plan.remote(&origin.credentials);
        let remote = remote.map_err(|error| invalid("clone_addr", error))?;
        let refs = self.git.list_refs(&remote).await;
        Ok((plan, refs.map_err(|it| ApiError::invalid(it.to_string()))?))
    }

    /// Starts an import. If the same one is unfinished, continues that with the new credentials
    /// and options.
    pub(crate) async fn start(
        &self,
        viewer: &Viewer,
        user: &User,
        new: NewImport,
    ) -> Result<Import, ApiError> {
        ApiError::require(authorize_namespace(viewer, &new.namespace))?;
        new.check()?;
        authorize_packages(viewer, &new.options)?;
        let (mut plan, refs) = Box::pin(self.plan(&new)).await?;
        if let Some(import) = self.import_to_update(&new, &plan).await? {
            let update = self.update(viewer, &import, new.origin.credentials, new.options);
            return Box::pin(update).await;
        }
        plan.options.overwrites = false;
        let name = if new.name.is_empty() {
            &plan.project.name
        } else {
            &new.name
        };
        let description = match new.description.as_str() {
            "" => cut_bytes(&plan.project.description, DESCRIPTION).replace(char::is_control, " "),
            description => description.to_owned(),
        };
        let is_private = new.is_private.unwrap_or(plan.project.is_private);
        let repository = NewRepository {
            name,
            description: &description,
            visibility: RepositoryVisibility::private_if(is_private),
            default_branch: refs.head.as_ref().and_then(RefName::as_branch),
            hash: refs.hash,
            ..NewRepository::default()
        };
        let (id, owner) = (ImportId(self.db.new_id()), new.namespace.owner.id);
        let (address, visibility) = (&plan.project.address, repository.visibility);
        let source = check_source(&self.state, viewer, address, owner, visibility).await?;
        let mut batch = Batch::new();
        if !new.origin.credentials.secret.is_empty() {
            batch.push(self.store_credentials(id, &new.origin.credentials).await?);
        }
        enqueue(&self.db, &mut batch, owner, false)?;
        let json = [to_json(&plan)?, to_json(&Checkpoint::first(id.0))?];
        let insert = |repository: &Repository| {
            let insert = "INSERT INTO imports (id, repository_id, owner_id, creator_id, state, revision, \
                 failures, due, created, message, plan, checkpoint) \
                 VALUES ($1, $2, $3, $4, 'running', 0, 0, $5, $5, '', $6, $7)";
            let (key, now) = (repository.key, self.db.now());
            batch.push(sql!(insert, id, key, owner, user.id, now, json[0], json[1]));
            batch.extend(source.map(|it| Repositories::mark_copy(it.key, key)));
            let event = Event::for_repository("repository.import", repository);
            batch.push(
                event
                    .detail("source", &plan.project.address)
                    .statement(&self.db),
            );
            batch
        };
        let repositories = &self.state.forge.repositories;
        let begin = repositories.begin_import(new.namespace.clone(), repository, insert);
        match Box::pin(begin).await {
            Ok(_) => Ok(self.find(viewer, id).await?.0),
            Err(CreateRepositoryError::NameTaken(name)) => {
                Box::pin(self.resume(viewer, &new, &plan, name)).await
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Finds the finished import that a request asks to update.
    async fn import_to_update(
        &self,
        new: &NewImport,
        plan: &Plan,
    ) -> Result<Option<Import>, ApiError> {
        if !new.updates {
            return Ok(None);
        }
        let name = Some(&new.name).filter(|it| !it.is_empty());
        let condition = sql!(
            "r.owner_id = $1 AND r.name_key = $2 AND m.state = 'finished'",
            new.namespace.owner.id,
            name.unwrap_or(&plan.project.name).to_ascii_lowercase()
        );
        let import = self.first(condition).await?;
        Ok(import.filter(|it| it.plan.project.address == plan.project.address))
    }

    /// Continues the unfinished import that has a name, if it has the same source.
    async fn resume(
        &self,
        viewer: &Viewer,
        new: &NewImport,
        plan: &Plan,
        name: String,
    ) -> Result<Import, ApiError> {
        let condition = sql!(
            "r.owner_id = $1 AND r.name_key = $2 AND m.state <> 'finished' AND m.creator_id = $3 \
             AND r.is_private = $4",
            new.namespace.owner.id,
            name.to_ascii_lowercase(),
            viewer.account(),
            new.is_private.unwrap_or(plan.project.is_private)
        );
        let Some(import) = self.first(condition).await? else {
            return Err(conflict(format!(
                "repository \"{name}\" already exists, or another import has that name"
            )));
        };
        if import.plan.project.address != plan.project.address {
            return Err(conflict(format!(
                "import {} has the name \"{name}\", with another source; cancel it first",
                import.id
            )));
        }
        let retry = Retry {
            credentials: new.origin.credentials.clone(),
            options: plan.options.clone(),
            skips_stage: false,
        };
        self.retry(viewer, &import, retry).await
    }
}

/// Names repositories that share a name by the parts of their paths that differ, such as `a-api`.
fn rename_duplicates(projects: &mut [Project]) {
    let mut by_name = HashMap::<_, Vec<&mut Project>>::new();
    for project in projects {
        by_name
            .entry(project.name.to_lowercase())
            .or_default()
            .push(project);
    }
    for group in by_name.into_values().filter(|group| group.len() > 1) {
        let mut shared = group[0].address.clone();
        while let Some((parent, _)) = shared.rsplit_once('/') {
            shared = parent.to_owned();
            if group
                .iter()
                .all(|it| it.address.starts_with(&format!("{shared}/")))
            {
                break;
            }
        }
        for project in group {
            let rest = project.address.strip_prefix(&format!("{shared}/"));
            project.name = rest.unwrap_or(&project.name).replace('/', "-");
        }
    }
}

/// The job publishes as the user, so the token that starts it must allow that for any name.
pub(crate) fn authorize_packages(viewer: &Viewer, options: &Options) -> Result<(), ApiError> {
    let allows = |scopes: &Scopes| {
        scopes.allow(Level::Write, Category::Package) && scopes.packages().is_empty()
    };
    match !options.packages || viewer.signed_in().is_some_and(|it| allows(&it.scopes)) {
        true => Ok(()),
        false => Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "importing packages needs a token with the scope write:package for all packages",
        )),
    }
}

/// Describes a plain git address. It counts as private if it comes with credentials.
fn plain_project(origin: &Origin) -> Project {
    let path = origin.address.trim_end_matches('/');
    let path = path
        .strip_suffix(".git")
        .unwrap_or(path)
        .trim_end_matches('/');
    Project {
        name: path
            .rsplit(['/', ':'])
            .next()
            .unwrap_or_default()
            .to_owned(),
        address: origin.address.clone(),
        is_private: !origin.credentials.secret.is_empty(),
        has_wiki: true,
        ..Project::default()
    }
}
