//! Pushes to a repository that has lost objects.
//!
//! The client saw no refs, so it sends everything and asks to create each ref. The repository first
//! takes the objects that its refs lack. The commands are then judged against the real refs. The
//! client could not tell whether an update needs force, so none that does is accepted. While objects
//! are missing, refs can only be deleted.

use std::fmt::Write as _;

use git_id::RefName;
use git_pack::{Objects, ReceivedPack};
use git_wire::sideband::KEEPALIVE_PROGRESS;
use tokio::io::AsyncRead;

use super::Serving;
use super::bases::AskedBases;
use super::judge::{Judged, judge, reject_all_if_atomic};
use super::stream::PackError;
use crate::packets::Packets;
use crate::pulse::Pulse;
use crate::{RefCommand, RefRejection, RefSnapshot, RepositoryError, ServeError};

/// The most incomplete refs that are named to a client.
const LISTED_REFS: usize = 50;

impl Serving<'_> {
    pub(super) async fn receive_repair<R: AsyncRead + Unpin + Send>(
        &self,
        packets: &mut Packets<R>,
    ) -> Result<(Vec<Judged>, Option<ServeError>), PackError> {
        let mut session = self.repository.begin_push().await?;
        let pulse = Pulse::default();
        if self.request.sideband.is_some() {
            pulse.allow_keepalive();
        }
        let none = Objects::empty(self.repository.hash());
        let (bases, asked) = AskedBases::new(none.clone());
        let give_none = async {
            if let Ok(give) = asked.await {
                drop(give.send(none));
            }
            Ok(())
        };
        let stream = self.stream(packets, &mut *session, bases, &pulse);
        let ((), mut pack) = tokio::try_join!(give_none, stream)?;
        let mut incomplete = self.repair(pack.as_ref(), &pulse).await?;

        let snapshot = self.repository.refs().await?;
        let mut judged = judge(&self.request.commands, &snapshot, &self.policy.receive);
        for command in &mut judged {
            if let Ok(update) = &command.verdict {
                command.verdict = with_real_value(update, &snapshot, incomplete.is_empty());
            }
        }
        reject_all_if_atomic(&mut judged, self.request.atomic);
        if incomplete.is_empty() {
            let objects = self.repository.objects().await?;
            let mut check = self.checking(snapshot, objects, judged, &pulse);
            check.policy.deny_non_fast_forwards = true;
            (judged, pack) = self.check(check, None, pack, &pulse).await?;
        }
        self.voice.explain(&judged).await;

        // Refs that stay as they are reach no push check and no log.
        let is_change = |it: &Judged| it.verdict.as_ref().is_ok_and(|it| it.old != it.new);
        let (changes, mut all): (Vec<_>, Vec<_>) = judged
            .into_iter()
            .enumerate()
            .partition(|it| is_change(&it.1));
        let (positions, changes): (Vec<_>, Vec<_>) = changes.into_iter().unzip();
        let pack = pack.filter(|_| incomplete.is_empty());
        let (changes, failure) = self.commit(changes, pack, session, &pulse).await;
        if !incomplete.is_empty() && changes.iter().any(is_change) {
            incomplete = self.repair(None, &pulse).await?;
        }
        self.voice.say(&self.summary(&incomplete)).await;
        all.extend(positions.into_iter().zip(changes));
        all.sort_by_key(|(position, _)| *position);
        Ok((
            all.into_iter().map(|(_, command)| command).collect(),
            failure,
        ))
    }

    async fn repair(
        &self,
        pack: Option<&ReceivedPack>,
        pulse: &Pulse,
    ) -> Result<Vec<RefName>, RepositoryError> {
        tokio::select! {
            incomplete = self.repository.repair(pack) => incomplete,
            never = pulse.beat(self.voice.output(), KEEPALIVE_PROGRESS) => match never {},
        }
    }

    fn summary(&self, incomplete: &[RefName]) -> String {
        if incomplete.is_empty() {
            return "The lost part of this repository is repaired.\n".to_owned();
        }
        let mut text = format!(
            "error: {}\nThese refs still lack objects:\n",
            RepositoryError::Lost
        );
        let hidden = &self.policy.receive.hidden;
        let shown = incomplete.iter().filter(|name| !hidden.hides(name));
        let mut rest = incomplete.len();
        for name in shown.take(LISTED_REFS) {
            let _ = writeln!(text, "  {name}");
            rest -= 1;
        }
        if rest > 0 {
            let _ = writeln!(text, "  and {rest} more");
        }
        text
    }
}

/// Gives a command the old value that its client was not shown.
fn with_real_value(
    update: &RefCommand,
    snapshot: &RefSnapshot,
    is_repaired: bool,
) -> Result<RefCommand, RefRejection> {
    let is_deletion = update.new.is_null();
    if !is_repaired && !is_deletion {
        return Err(RefRejection::StillLost);
    }
    let old = match snapshot.get(&update.name) {
        Some(current) if update.old.is_null() => current.id,
        None if update.old.is_null() => update.old,
        Some(current) if current.id == update.old => update.old,
        _ => return Err(RefRejection::StaleOldValue),
    };
    if !is_deletion && !old.is_null() && old != update.new && update.name.as_branch().is_none() {
        return Err(RefRejection::Exists);
    }
    Ok(RefCommand {
        old,
        ..update.clone()
    })
}
