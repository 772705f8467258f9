//! The stages that fetch code, the wiki and LFS objects.

use domain::{AccountId, Repository, User, Viewer};
use git_client::{ClientError, FetchOptions, Refspec, Remote};
use git_store::{CommitWriter, PushOrigin, View};
use integrations_sources::Service;
use platform_jobs::RefsPushed;
use platform_outbound::Url;
use runtime::Timestamp;

use super::{Result, Run};
use crate::checkpoint::Kind;

/// Returns the pusher whose pushes publish no events.
fn importer() -> Viewer {
    let id = AccountId(RefsPushed::IMPORTER.cast_signed());
    Viewer::with_password(User::new(id, "import".to_owned(), Timestamp(0)))
}

pub(super) fn fetch_options(refspecs: Vec<Refspec>) -> FetchOptions {
    FetchOptions {
        refspecs,
        actor: importer(),
        follow_head: false,
        ..FetchOptions::default()
    }
}

impl Run<'_> {
    pub(super) fn remote(&self) -> Result<Remote> {
        Ok(self.import.plan.remote(&self.credentials)?)
    }

    pub(super) async fn view(&self) -> Result<View> {
        Ok(Box::pin(View::open(&self.module.state.git, &self.repository)).await?)
    }

    pub(super) fn writer(&self) -> CommitWriter {
        let repository = self.repository.clone();
        (self.module.state).writer_for(importer(), repository, PushOrigin::Server)
    }

    /// Fetches branches and tags. It does so again with the heads of pull requests, just before those
    /// are read, because reading the issues may have taken hours.
    pub(super) async fn fetch_code(&mut self, with_pulls: bool) -> Result {
        let repositories = &self.module.state.forge.repositories;
        repositories.prepare_import(self.repository.key).await?;
        let mut refspecs = Refspec::branches_and_tags();
        let service = self.import.plan.service;
        if with_pulls {
            let heads = service
                .and_then(Service::pull_refs)
                .map(|it| format!("{it}/*/head"));
            refspecs.extend(heads.map(|pattern| Refspec::new(pattern.clone(), pattern)));
            if !service.is_some_and(Service::shares_numbers) {
                self.progress.pull_offset = self.progress.highest_number;
            }
        }
        let kinds = [(Kind::Branches, "refs/heads/"), (Kind::Tags, "refs/tags/")];
        let (remote, repository) = (self.remote()?, self.repository.clone());
        self.fetch(&remote, &repository, refspecs, &kinds).await
    }

    /// Makes refs equal to the remote's, and counts those with some prefixes.
    async fn fetch(
        &mut self,
        remote: &Remote,
        repository: &Repository,
        refspecs: Vec<Refspec>,
        kinds: &[(Kind, &str)],
    ) -> Result {
        let options = FetchOptions {
            prune: true,
            follow_head: true,
            ..fetch_options(refspecs)
        };
        let fetched = Box::pin(self.module.git.fetch(remote, repository, &options)).await?;
        let view = Box::pin(View::open(&self.module.state.git, repository)).await?;
        for (kind, prefix) in kinds {
            let names = fetched.remote.refs.keys().map(|name| name.as_str());
            let names = names.chain(fetched.skipped.iter().map(String::as_str));
            let tally = self.progress.tally(*kind);
            tally.listed = names.filter(|name| name.starts_with(prefix)).count() as u64;
            tally.imported = view.refs().beginning_with(prefix).len() as u64;
        }
        let reason = "Refs with names that this forge cannot store were left out.";
        self.progress.omissions.remove(reason);
        for name in &fetched.skipped {
            self.progress.omit(reason, name.escape_debug());
        }
        Ok(())
    }

    pub(super) async fn fetch_wiki(&mut self) -> Result {
        let plan = &self.import.plan;
        if !plan.project.has_wiki {
            return Ok(());
        }
        let remote = match plan.service {
            Some(Service::Bitbucket) => {
                let address = format!("{}.git/wiki", plan.project.address);
                plan.remote_at(&address, &self.credentials)?
            }
            _ => self.remote()?.wiki(),
        };
        // A wiki without pages has no repository, and servers refuse it in several ways.
        match self.module.git.list_refs(&remote).await {
            Ok(refs) if refs.refs.is_empty() => return Ok(()),
            Ok(_) => {}
            Err(ClientError::NotFound) => return Ok(()),
            Err(error) if error.is_transient() => return Err(error.into()),
            Err(error) => {
                let reason = "The wiki could not be read. The source may have none.";
                self.progress.omit(reason, error);
                return Ok(());
            }
        }
        let repositories = &self.module.state.forge.repositories;
        repositories.ensure_wiki(&self.repository).await?;
        let (wiki, kinds) = (
            self.repository.wiki(),
            [(Kind::WikiBranches, "refs/heads/")],
        );
        self.fetch(&remote, &wiki, Refspec::branches_and_tags(), &kinds)
            .await
    }

    pub(super) fn lfs_endpoint(&self) -> Option<Url> {
        Url::parse(self.import.plan.options.lfs_endpoint.as_ref()?).ok()
    }

    pub(super) async fn fetch_lfs(&mut self) -> Result {
        let (remote, endpoint) = (self.remote()?, self.lfs_endpoint());
        let fetch = (self.module.git).fetch_lfs(&remote, &self.repository, endpoint.as_ref());
        let report = match Box::pin(fetch).await {
            Err(error @ ClientError::NoLfsServer(_)) => {
                // This fails if the whole repository has become unreadable.
                self.module.git.list_refs(&remote).await?;
                let objects = self.module.git.count_lfs(&self.repository).await?;
                self.progress.tally(Kind::LfsObjects).listed = objects;
                let reason = "LFS objects were left out, because the source does not serve them.";
                self.progress.omit_many(reason, objects, error);
                return Ok(());
            }
            report => report?,
        };
        let tally = self.progress.tally(Kind::LfsObjects);
        tally.listed = report.objects;
        tally.imported = report
            .objects
            .saturating_sub((report.missing.len() + report.oversized.len()) as u64);
        for id in report.oversized {
            self.progress
                .omit("These LFS objects are above this forge's size limit.", id);
        }
        for id in report.missing {
            self.progress
                .omit("The source does not have these LFS objects.", id);
        }
        Ok(())
    }
}
