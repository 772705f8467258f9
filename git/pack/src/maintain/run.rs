use std::collections::HashSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use git_id::ObjectId;

use super::artefacts::{
    failed, remove, remove_midx, remove_updates, write_bitmaps, write_commit_graph,
    write_known_changes, write_updates,
};
use super::cruft::Cruft;
use super::main_line::{MainLine, reached_from};
use super::sources::{Choice, Sources};
use super::{Consolidate, MaintainError, MaintainOptions, Maintained, Maintenance};
use crate::bitmap::Bitmap;
use crate::derived::{Changes, Commits, FilterVersion, KnownChanges};
use crate::history::Graph;
use crate::holders::ObjectGraph;
use crate::id_map::IdSet;
use crate::objects::{LooseObjects, Objects};
use crate::repack::{Job, Names, repack};

/// Files that belong to a pack, in the order in which they are deleted: what makes it visible first,
/// what others may still read last.
const PACK_FILES: [&str; 6] = ["idx", "rev", "bitmap", "edges", "mtimes", "pack"];

impl Maintenance<'_> {
    /// Does what the options say. History is walked over once for all of it.
    ///
    /// # Errors
    ///
    /// Something that the tips reach is missing or unreadable, the disk fails, or it is cancelled. What was
    /// done until then stays; nothing is deleted that is not stored elsewhere.
    pub fn run(&self, options: &MaintainOptions) -> Result<Maintained, MaintainError> {
        let sources = Sources::open(self)?;
        let mut maintained = Maintained::default();
        self.progress.stage("Enumerating objects", None);
        let mut graph = Graph::new(&sources.objects);
        let commits = Commits::reached_from(&mut graph, self.tips, self.cancel)?;
        drop(graph);
        let Sources { objects, loose, .. } = &sources;
        let version = FilterVersion::V1;
        let known = KnownChanges::load(self.directory, objects);
        let known = known.filter(|known| known.filter_version() == Some(version));
        let mut changes = Changes::of(
            objects,
            loose,
            &commits,
            known.as_ref(),
            version,
            options.threads,
            self.cancel,
        )?;
        self.progress.done();
        let mut graph = None;
        if options.commit_graph {
            graph = write_commit_graph(self, &commits, &changes)?;
            maintained.commit_graph = graph.map(|_| commits.len());
        }
        self.consolidate(options, &sources, &commits, &changes, &mut maintained)?;
        let objects = self.visible(&sources, &maintained)?;
        if let Some(id) = options.purged.iter().find(|id| objects.contains(id)) {
            return Err(MaintainError::Kept { id: *id });
        }
        let has_midx = options.bitmaps && sources.all_own() && commits.len() > 0;
        if has_midx {
            changes.renumber(&sources.objects, &sources.loose, &objects);
            let written = write_bitmaps(self, &objects, &commits, &changes)?;
            maintained.no_bitmaps = written.as_ref().err().copied();
            maintained.bitmaps = written.ok();
        }
        if maintained.bitmaps.is_some() {
            write_updates(self, &objects, &commits, &changes, options.threads)?;
            write_known_changes(self, &objects, &commits, &changes, graph)?;
        } else {
            remove_updates(self)?;
        }
        // A list of packs that are about to go would lead readers astray.
        if !has_midx && !maintained.replaced.is_empty() {
            remove_midx(&self.directory.join("pack"), None)?;
        }
        self.delete_replaced(&objects, &sources, &mut maintained)?;
        Ok(maintained)
    }

    /// Makes the new packs.
    fn consolidate(
        &self,
        options: &MaintainOptions,
        sources: &Sources,
        commits: &Commits,
        changes: &Changes,
        maintained: &mut Maintained,
    ) -> Result<(), MaintainError> {
        if options.consolidate == Consolidate::Nothing {
            return Ok(());
        }
        let Sources { objects, loose, .. } = sources;
        let mut graph = ObjectGraph::new(objects, loose, self.cancel);
        let min_bytes = options.split_from_bytes;
        let min_bytes = min_bytes.filter(|bytes| objects.stored_bytes() >= *bytes);
        let main_line = match min_bytes.zip(self.tips.first()) {
            Some((min_pack_bytes, tip)) => Some(MainLine {
                objects: reached_from(&mut graph, commits, changes, &[*tip])?,
                min_pack_bytes,
            }),
            None => None,
        };
        let Some(Choice { taken, is_all }) = sources.choose(options, main_line.as_ref()) else {
            return Ok(());
        };
        let (mut kept, mut cruft): (Bitmap, _) = (graph.numbers().collect(), None);
        if let Consolidate::All { expire_before } = options.consolidate {
            kept = reached_from(&mut graph, commits, changes, self.tips)?;
            let selected = Cruft::select(self, sources, &mut graph, &kept, options, expire_before)?;
            let is_dropped = |number: &u32| {
                let pack = objects.place_of_number(*number);
                !kept.contains(*number)
                    && !selected.objects.contains(*number)
                    && pack.is_none_or(|(pack, _)| taken[pack])
            };
            let dropped = graph.numbers().filter(is_dropped);
            maintained.dropped = dropped.map(|number| graph.id(number)).collect();
            cruft = Some(selected);
        }
        let names = Names::new(objects, loose, commits, changes)?;
        let directory = self.directory.join("pack");
        let pack = |only: &Bitmap, times: Option<&[u32]>| {
            let job = Job {
                objects,
                taken: &taken,
                loose,
                only,
                names: &names,
                islands: &options.islands,
                times,
                options: options.deltas,
            };
            repack(&job, &directory, self.progress, self.cancel)
        };
        if let Some(main_line) = main_line.filter(|_| is_all) {
            maintained.main_line = pack(&main_line.objects, None)?;
            kept.subtract(&main_line.objects);
        }
        maintained.repacked = pack(&kept, None)?;
        if let Some(cruft) = &cruft {
            maintained.cruft = pack(&cruft.objects, Some(&cruft.times))?;
            maintained.unreached_since = cruft.oldest_time();
        }
        let made = maintained.made();
        let packs = objects.pack_list().iter().zip(&taken);
        let packs = packs.filter(|(pack, taken)| **taken && !made.contains(&pack.path()));
        maintained.replaced = packs.map(|(pack, _)| pack.path().to_owned()).collect();
        Ok(())
    }

    /// The packs that stay.
    fn visible(
        &self,
        sources: &Sources,
        maintained: &Maintained,
    ) -> Result<Objects, MaintainError> {
        let replaced: HashSet<&OsStr> = (maintained.replaced.iter())
            .map(|path| path.as_os_str())
            .collect();
        let stays = |path: &PathBuf| !replaced.contains(path.as_os_str());
        let mut packs: Vec<_> = sources.objects.packs().into_iter().filter(stays).collect();
        packs.extend(maintained.made().into_iter().map(Path::to_owned));
        packs.sort_unstable();
        packs.dedup();
        Ok(Objects::open_packs(self.hash, &packs)?)
    }

    /// Deletes packs and loose objects whose objects are all in the packs that stay.
    fn delete_replaced(
        &self,
        objects: &Objects,
        sources: &Sources,
        maintained: &mut Maintained,
    ) -> Result<(), MaintainError> {
        for pack in &maintained.replaced {
            PACK_FILES
                .iter()
                .try_for_each(|extension| remove(&pack.with_extension(extension)))?;
        }
        if maintained.made().is_empty() && maintained.dropped.is_empty() {
            return Ok(());
        }
        let own = LooseObjects::new(self.directory);
        let delete = |id: &ObjectId| {
            let removed = own.remove(id);
            removed.map_err(|source| failed("delete loose objects in", self.directory, source))
        };
        let dropped: IdSet = maintained.dropped.iter().copied().collect();
        for id in sources.loose.iter().chain(&sources.packed_loose) {
            if dropped.contains(id) {
                delete(id)?;
            } else if objects.find_packed(id.as_bytes()).is_some() {
                delete(id)?;
                maintained.pruned += 1;
            }
        }
        Ok(())
    }
}
