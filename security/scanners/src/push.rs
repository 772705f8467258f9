//! Push protection: the check that warns of secrets in a push, or refuses it.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use frontend_content::{decode_path, short_id};
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::ReadError;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict, error_chain};
use platform_db::{Db, SqlBuilder, sql};
use platform_resources::metered;
use review_findings::limits::FINDINGS_PER_REPORT;
use review_findings::{Config, JOINED, Policy, PushProtection, may_dismiss};
use scan_core::{Finding, Severity, SkipReason, TextFile, excerpt};
use scan_secrets::CustomRules;

use crate::commits::{CommitScan, FILE_BYTES, Limits, Outcome};

/// The push option that lets secrets through.
const BYPASS: &str = "secret-scanning.bypass";

/// The limits of `warn`, past which a push is accepted.
const WARN_LIMITS: Limits = Limits::of_bytes(16 << 20);

/// The time limit of a search in `warn` mode. Only slow custom patterns come near it.
const WARN_TIME: Duration = Duration::from_secs(120);

/// The time limit of a search in `block` mode for a small push. Each MiB of its pack adds a minute.
const BLOCK_MINUTES: u64 = 10;

/// The longest that such a search may take.
const MAX_BLOCK_MINUTES: u64 = 60;

/// The most secrets that a pusher is shown.
const LISTED_SECRETS: usize = 10;

/// The most characters of the reason for a bypass that are recorded.
const REASON_CHARS: usize = 2000;

/// The most fingerprints in one query.
const QUERY_FINGERPRINTS: usize = 1000;

/// The check. The state owns its push checks, so the reference is weak.
#[derive(Debug)]
pub(crate) struct SecretCheck {
    pub(crate) state: Weak<AppState>,
    pub(crate) config: Arc<Config>,
}

#[async_trait]
impl PushCheck for SecretCheck {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        // An error refuses the push, unless the repository's policy is known not to block.
        let mut mode = PushProtection::Block;
        let verdict = match Box::pin(self.verdict(push, &mut mode)).await {
            Err(error) if mode != PushProtection::Block => {
                let error = error_chain(&*error);
                tracing::warn!(repo.key = %push.repository.key, %error, "cannot scan a push for secrets");
                push.notify("warning: an error kept this push from being checked for secrets");
                Verdict::Allow
            }
            verdict => verdict?,
        };
        // If any ref were accepted, the whole pack would be stored with the secret.
        Ok(vec![verdict; push.updates.len()])
    }
}

impl SecretCheck {
    /// Decides about the whole push. It sets `mode` to the repository's once that is known.
    async fn verdict(
        &self,
        push: &IncomingPush<'_>,
        mode: &mut PushProtection,
    ) -> Result<Verdict, CheckError> {
        if push.origin != PushOrigin::Client || push.pack_bytes() == 0 {
            return Ok(Verdict::Allow);
        }
        let state = self.state.upgrade().ok_or("shutting down")?;
        let db = &state.forge.db;
        let policy = Policy::load(&state.forge, &self.config, push.repository).await?;
        *mode = policy.push_protection;
        if *mode == PushProtection::Off {
            return Ok(Verdict::Allow);
        }
        let bypass = push.options.iter().find_map(|option| {
            let (name, reason) = option.split_once('=').unwrap_or((option, ""));
            (name == BYPASS).then_some(reason)
        });
        let is_blocking = *mode == PushProtection::Block;
        // A push that creates the repository is checked again once that exists.
        if (!is_blocking || bypass.is_some()) && push.refs_before().await?.refs().is_empty() {
            let stored = state.forge.repositories.by_key(push.repository.key);
            if stored.await?.is_none() {
                return Ok(Verdict::Allow);
            }
        }
        let (limits, time) = budget(push, is_blocking && bypass.is_none());
        let rules = crate::rules::compile(&policy)?;
        let search = async {
            let mut outcome = scan(push, rules.clone(), limits).await?;
            outcome.secrets.extend(scan_lfs(push, &rules).await?);
            Ok::<_, CheckError>(outcome)
        };
        let outcome = tokio::select! {
            outcome = Box::pin(search) => outcome?,
            () = db.runtime().clock.sleep(time) => Outcome { is_cut: true, ..Outcome::default() },
        };
        if is_blocking {
            warn_of_large_files(push, &outcome);
        }
        let is_searched_later =
            policy.scanning && !push.repository.is_wiki() && (!is_blocking || bypass.is_some());
        let excess = outcome
            .is_partial()
            .then(|| warn_of_excess(push, limits, time, is_searched_later));
        let mut secrets = undismissed(db, push, outcome.secrets).await?;
        accept_marked(push, &rules, is_blocking, &mut secrets);
        list(push, &secrets);
        let worst = secrets.first().filter(|it| it.0.severity >= Severity::High);
        let (problem, cause, remedy) = match (worst.map(describe), excess) {
            (Some(secret), _) if is_blocking => {
                ("found a secret", secret, "remove it from that commit")
            }
            (_, Some(excess)) if is_blocking => {
                ("cannot check this push", excess, "push it in parts")
            }
            _ => return Ok(Verdict::Allow),
        };
        match bypass {
            Some(reason) => {
                record_bypass(push, &rules, &cause, reason);
                Ok(Verdict::Allow)
            }
            None => Ok(Verdict::Deny(format!(
                "push protection {problem}: {cause}; {remedy}, or use git push -o {BYPASS}=REASON"
            ))),
        }
    }
}

/// Returns the limits of a search. One that can refuse the push has to read all of it.
fn budget(push: &IncomingPush<'_>, can_refuse: bool) -> (Limits, Duration) {
    let minutes = (BLOCK_MINUTES + (push.pack_bytes() >> 20)).min(MAX_BLOCK_MINUTES);
    match can_refuse {
        true => (Limits::WHOLE, Duration::from_secs(minutes * 60)),
        false => (WARN_LIMITS, WARN_TIME),
    }
}

fn warn_of_large_files(push: &IncomingPush<'_>, outcome: &Outcome) {
    let mut large = outcome
        .skipped
        .values()
        .filter(|it| it.reason == SkipReason::TooLarge);
    if let Some(first) = large.next() {
        let (size, path) = (FILE_BYTES >> 20, excerpt(&first.path, 200));
        push.notify(&format!(
            "warning: files above {size} MiB, such as {path}, were not checked for secrets"
        ));
    }
}

/// Warns that a push exceeds the limits, and returns them in words.
fn warn_of_excess(
    push: &IncomingPush<'_>,
    limits: Limits,
    time: Duration,
    is_searched_later: bool,
) -> String {
    let (commits, size, minutes) = (limits.commits, limits.max_bytes >> 20, time.as_secs() / 60);
    let excess = format!(
        "the search exceeds {size} MiB, {commits} commits, {FINDINGS_PER_REPORT} secrets or {minutes} minutes"
    );
    push.notify(&format!(
        "warning: only a part of this push was checked for secrets, since {excess}"
    ));
    if is_searched_later {
        push.notify(
            "Its branches and tags will be searched in full; see the repository's Security tab.",
        );
    }
    excess
}

/// Removes the marked secrets of a pusher who may dismiss them, and records those that would block as bypasses.
fn accept_marked(
    push: &IncomingPush<'_>,
    rules: &CustomRules,
    is_blocking: bool,
    secrets: &mut Vec<(Finding, ObjectId)>,
) {
    if !may_dismiss(push.actor, push.repository) {
        return;
    }
    let marked = Vec::from_iter(secrets.extract_if(.., |it| it.0.is_marked));
    let blocking = marked
        .iter()
        .filter(|it| is_blocking && it.0.severity >= Severity::High);
    for secret in blocking.take(LISTED_SECRETS) {
        record_bypass(push, rules, &describe(secret), "a comment in the code");
    }
}

fn record_bypass(push: &IncomingPush<'_>, rules: &CustomRules, cause: &str, reason: &str) {
    let reason = rules.redact(
        &TextFile::new("", &excerpt(reason, REASON_CHARS)),
        &AtomicBool::new(false),
    );
    let event = push
        .event("push_protection.bypass")
        .detail("unmet", "secrets")
        .detail("finding", cause);
    push.report_override(None, event.detail("reason", reason.text()));
    push.notify("Push protection was bypassed, which the audit log records.");
}

/// Scans the new commits, the newest first.
async fn scan(
    push: &IncomingPush<'_>,
    rules: CustomRules,
    limits: Limits,
) -> Result<Outcome, CheckError> {
    push.read_new_commits(move |new, cancel| {
        let mut commits = new.commits().iter().rev();
        let listed = commits.by_ref().take(limits.commits);
        let listed = Vec::from_iter(listed.map(|it| (it.id, it.parents.clone())));
        let scan = CommitScan::new(new.objects(), &rules, limits, cancel).for_push();
        let mut outcome = scan.commits(&listed, Vec::new())?;
        outcome.is_cut |= commits.next().is_some();
        Ok(outcome)
    })
    .await
}

/// Scans the files that the server stores in LFS for the pusher. The commit has only their pointers.
async fn scan_lfs(
    push: &IncomingPush<'_>,
    rules: &CustomRules,
) -> Result<Vec<(Finding, ObjectId)>, CheckError> {
    let (mut files, rules) = (push.edited.lfs.clone(), rules.clone());
    files.retain(|file| file.object.size <= FILE_BYTES);
    let Some(update) = push.updates.first().filter(|_| !files.is_empty()) else {
        return Ok(Vec::new());
    };
    let commit = update.new;
    blocking(move |cancel| {
        let mut found = Vec::new();
        for file in files {
            let path = decode_path(&file.path);
            if let Ok(text) = TextFile::decode(&path, &file.content)
                && !rules.allows(&path)
                && found.len() < FINDINGS_PER_REPORT
            {
                let secrets = rules.find(&text, cancel).ok_or(ReadError::Cancelled)?;
                found.extend(secrets.into_findings().into_iter().map(|it| (it, commit)));
            }
        }
        Ok(found)
    })
    .await
}

/// Cancels a search when nobody waits for it any more.
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce(&AtomicBool) -> Result<T, ReadError> + Send + 'static,
) -> Result<T, CheckError> {
    let guard = CancelOnDrop(Arc::default());
    let cancel = Arc::clone(&guard.0);
    Ok(tokio::task::spawn_blocking(metered(move || work(&cancel))).await??)
}

/// Returns the secrets to show to the pusher, the most severe and then the oldest first.
async fn undismissed(
    db: &Db,
    push: &IncomingPush<'_>,
    mut secrets: Vec<(Finding, ObjectId)>,
) -> Result<Vec<(Finding, ObjectId)>, CheckError> {
    secrets.retain(|it| it.0.severity >= Severity::Medium);
    let mut hidden = HashSet::new();
    for chunk in secrets.chunks(QUERY_FINGERPRINTS) {
        let select = "SELECT fingerprint FROM security_dismissals WHERE repository_id = $1";
        let query = SqlBuilder::new(sql!(select, push.repository.key))
            .push_in("AND fingerprint", chunk.iter().map(|it| it.0.fingerprint()))
            .build();
        hidden.extend(db.fetch_all::<String>(query).await?);
        // A finding whose file was renamed has a content key other than its fingerprint.
        let select = format!(
            "SELECT DISTINCT f.content_key FROM {JOINED} WHERE f.repository_id = $1 AND d.id IS NOT NULL"
        );
        let query = SqlBuilder::new(sql!(select, push.repository.key))
            .push_in(
                "AND f.content_key",
                chunk.iter().map(|it| it.0.fingerprint()),
            )
            .build();
        hidden.extend(db.fetch_all::<String>(query).await?);
    }
    secrets.reverse();
    secrets.retain(|it| hidden.insert(it.0.fingerprint()));
    secrets.sort_by_key(|it| Reverse(it.0.severity));
    Ok(secrets)
}

fn list(push: &IncomingPush<'_>, secrets: &[(Finding, ObjectId)]) {
    for secret in secrets.iter().take(LISTED_SECRETS) {
        // A repeated line is shown once.
        push.notify("warning: this push adds secrets; revoke any that are real:");
        push.notify(&format!("  {}", describe(secret)));
    }
    if secrets.len() > LISTED_SECRETS {
        push.notify(&format!("  and {} more", secrets.len() - LISTED_SECRETS));
    }
}

fn describe((finding, commit): &(Finding, ObjectId)) -> String {
    let (path, commit) = (excerpt(&finding.path, 200), short_id(commit));
    format!(
        "{} in commit {commit} at {path}:{}",
        finding.title, finding.line
    )
}
