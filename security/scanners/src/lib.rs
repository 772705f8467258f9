//! Secrets in pushes and in history, the scans of source code, and the gate before deployments.

mod clean_files;
mod commits;
mod finding_files;
mod gate;
mod history;
mod inherit;
mod languages;
pub mod local;
mod published;
mod push;
mod rules;
mod sast;
mod unpinned;

use std::sync::Arc;

use frontend_core::Module;
use git_store::PushCheck;
use platform_jobs::Registry;
use review_findings::{Findings, Scanner};

pub use gate::GateModule;
pub use published::PublishedModule;

/// Push protection, and the jobs that search branches and tags for secrets. It needs
/// [`ScanModule`](review_findings::ScanModule).
#[derive(Clone, Debug)]
pub struct SecurityModule {
    findings: Findings,
}

impl SecurityModule {
    /// Creates the module.
    pub fn new(findings: &Findings) -> Self {
        let findings = findings.clone();
        Self { findings }
    }

    /// Returns the scanners `secrets` and `sast`, which need this module's jobs.
    pub fn scanners(&self) -> Vec<Arc<dyn Scanner>> {
        vec![
            Arc::new(self.clone()),
            Arc::new(sast::SastScanner(Some(self.clone()))),
        ]
    }
}

impl Module for SecurityModule {
    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![Arc::new(push::SecretCheck {
            state: Arc::downgrade(&self.findings.state),
            config: Arc::clone(&self.findings.config),
        })]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::scan_history);
        registry
            .subscribe("secrets", self.clone(), Self::after_push)
            .when(platform_jobs::RefsPushed::has_branch_or_tag);
    }
}
