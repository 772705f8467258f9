use std::collections::HashSet;
use std::io::{BufReader, BufWriter, Seek, Write};
use std::path::PathBuf;

use git_id::ObjectId;
use git_pack::{
    ConnectivityError, NoProgress, Objects, PackOptions, ReceivedPack, Selection, check_connected,
};

use super::judge::Judged;
use super::stream::{PackError, receive_options};
use crate::pulse::Pulse;
use crate::{ReceivePolicy, RefSnapshot};

/// Brings in what a push builds on and only a lender has, so that the repository is whole without
/// it; blocks.
pub(super) struct Lent {
    /// The repository's objects with the lender's.
    pub(super) objects: Objects,
    pub(super) quarantine: PathBuf,
    pub(super) policy: ReceivePolicy,
    pub(super) pulse: Pulse,
}

impl Lent {
    /// The pack that holds all that is new: the pushed one if the repository has the rest, or one of
    /// it and of what is lent. What nobody has is left for the checks to tell.
    pub(super) fn join(
        &self,
        own: &Objects,
        judged: &[Judged],
        snapshot: &RefSnapshot,
        pack: Option<ReceivedPack>,
    ) -> Result<Option<ReceivedPack>, PackError> {
        let known: HashSet<ObjectId> = snapshot.tips().collect();
        let accepted = judged
            .iter()
            .filter_map(|command| command.verdict.as_ref().ok());
        let news = accepted.map(|command| command.new);
        let tips: HashSet<ObjectId> = news
            .filter(|new| !new.is_null() && !known.contains(new))
            .collect();
        let selection = Selection {
            wants: tips.into_iter().collect(),
            haves: known.into_iter().collect(),
            ..Selection::default()
        };
        let with_pack = |objects: &Objects| match &pack {
            Some(pack) => objects.with_pack(&pack.pack),
            None => Ok(objects.clone()),
        };
        if selection.wants.is_empty() || self.is_whole(&with_pack(own)?, &selection)? {
            return Ok(pack);
        }
        let all = with_pack(&self.objects)?;
        if !self.is_whole(&all, &selection)? {
            return Ok(pack);
        }
        self.make(own, &all, &selection).map(Some)
    }

    fn is_whole(&self, objects: &Objects, selection: &Selection) -> Result<bool, PackError> {
        let Selection { wants, haves, .. } = selection;
        match check_connected(objects, wants, haves, self.pulse.cancelled()) {
            Ok(()) => Ok(true),
            Err(error @ (ConnectivityError::Read(_) | ConnectivityError::Cancelled)) => {
                Err(error.into())
            }
            Err(_) => Ok(false),
        }
    }

    fn make(
        &self,
        own: &Objects,
        all: &Objects,
        selection: &Selection,
    ) -> Result<ReceivedPack, PackError> {
        let cancel = self.pulse.cancelled();
        let options = PackOptions {
            thin: false,
            ofs_delta: true,
            threads: self.policy.threads,
        };
        let plan = git_pack::plan(all, selection, &options, &NoProgress, cancel)?;
        let mut file = tempfile::tempfile_in(&self.quarantine)?;
        let mut out = BufWriter::new(&file);
        plan.write(&mut out, &NoProgress, cancel)?;
        out.flush()?;
        drop(out);
        file.rewind()?;
        let made = git_pack::receive(
            &mut BufReader::new(file),
            &self.quarantine,
            own,
            &receive_options(own.hash(), &self.policy),
            &NoProgress,
            cancel,
        )?;
        tracing::debug!(
            objects = made.objects,
            "added borrowed objects to a pushed pack"
        );
        // Its bytes are not those that were pushed.
        Ok(ReceivedPack {
            completed_bases: made.completed_bases.max(1),
            ..made
        })
    }
}
