use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;

use crate::Kind;
use crate::bitmap::Bitmap;
use crate::derived::canonical;
use crate::objects::{Loaded, Objects, ReadError, Reader};
use crate::parse::{EntryKind, RawEntries, commit_links, tag_target};

/// All objects of a repository, reachable or not, and the links between them. Objects are given by
/// number, loose ones after packed ones. Links to missing objects are ignored, because unreachable
/// objects may refer to pruned ones.
pub(crate) struct ObjectGraph<'a> {
    objects: &'a Objects,
    loose: &'a [ObjectId],
    reader: Reader,
    cancel: &'a AtomicBool,
}

impl<'a> ObjectGraph<'a> {
    /// Creates the graph of the packed objects and of `loose`, which is sorted.
    pub(crate) fn new(objects: &'a Objects, loose: &'a [ObjectId], cancel: &'a AtomicBool) -> Self {
        Self {
            objects,
            loose,
            reader: Reader::new(),
            cancel,
        }
    }

    /// Lists each object once, in stored order, which is the fastest to read.
    pub(crate) fn numbers(&self) -> impl Iterator<Item = u32> + use<'a> {
        let objects = self.objects;
        let packs = objects.pack_list().iter().enumerate();
        let packed = packs.flat_map(move |(at, pack)| {
            pack.by_offset().iter().filter_map(move |position| {
                let number = objects.number(at, *position);
                (canonical(objects, at, *position) == number).then_some(number)
            })
        });
        let first_loose = objects.packed_objects();
        packed.chain(first_loose..first_loose + self.loose.len() as u32)
    }

    pub(crate) fn number(&self, id: &ObjectId) -> Option<u32> {
        let has_same_hash = id.kind() == self.objects.hash();
        has_same_hash.then(|| self.objects.number_among(self.loose, id))?
    }

    /// Returns the numbers of those of `ids` that are present.
    pub(crate) fn numbers_of(&self, ids: &[ObjectId]) -> Bitmap {
        ids.iter().filter_map(|id| self.number(id)).collect()
    }

    pub(crate) fn id(&self, number: u32) -> ObjectId {
        self.objects.id_among(self.loose, number)
    }

    pub(crate) fn kind(&self, number: u32) -> Result<Kind, ReadError> {
        if self.cancel.load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        if let Some((pack, position)) = self.objects.place_of_number(number) {
            return Ok(self.objects.pack_list()[pack].kinds()?.at(position));
        }
        let id = self.id(number);
        let header = self.objects.header(&id)?;
        Ok(header.ok_or_else(|| missing(id))?.kind)
    }

    /// Returns whether an object is a commit or a tag, and not a tree or a blob.
    pub(crate) fn is_history(&self, number: u32) -> Result<bool, ReadError> {
        Ok(matches!(self.kind(number)?, Kind::Commit | Kind::Tag))
    }

    pub(super) fn load(&mut self, number: u32) -> Result<Loaded, ReadError> {
        let id = self.id(number);
        let loaded = self.reader.load(self.objects, &id)?;
        loaded.ok_or_else(|| missing(id))
    }

    /// Returns the objects that one refers to. A commit's tree is last, so that a depth-first walk
    /// reads trees in the order of history.
    fn links(&mut self, number: u32) -> Result<Vec<u32>, ReadError> {
        if self.kind(number)? == Kind::Blob {
            return Ok(Vec::new());
        }
        let (Loaded { kind, data }, hash) = (self.load(number)?, self.objects.hash());
        let mut links = Vec::new();
        let mut add = |id: ObjectId| links.extend(self.number(&id));
        match kind {
            Kind::Commit => {
                if let Some(commit) = commit_links(&data, hash) {
                    commit.parents().chain([commit.tree]).for_each(add);
                }
            }
            Kind::Tree => {
                let entries = RawEntries::new(&data, hash).map_while(Result::ok);
                let own = entries.filter(|entry| entry.kind() != EntryKind::Submodule);
                own.for_each(|entry| add(entry.object_id()));
            }
            Kind::Tag => {
                if let Some((target, _)) = tag_target(&data, hash) {
                    add(target);
                }
            }
            Kind::Blob => {}
        }
        Ok(links)
    }

    /// Adds everything that `root` reaches to `marked`, and reports each added object. Objects that
    /// are already marked are not followed.
    pub(crate) fn mark_with(
        &mut self,
        root: u32,
        marked: &mut Bitmap,
        on_added: &mut dyn FnMut(u32),
    ) -> Result<(), ReadError> {
        let mut open = Vec::from_iter(marked.insert(root).then_some(root));
        while let Some(number) = open.pop() {
            on_added(number);
            let links = self.links(number)?;
            open.extend(links.into_iter().filter(|link| marked.insert(*link)));
        }
        Ok(())
    }

    /// Adds everything that the roots reach to `marked`.
    pub(crate) fn mark(&mut self, roots: &Bitmap, marked: &mut Bitmap) -> Result<(), ReadError> {
        let mut roots = roots.range(0..u32::MAX);
        roots.try_for_each(|root| self.mark_with(root, marked, &mut |_| {}))
    }

    /// Returns the named objects and every object that reaches one. `visited` holds objects that are
    /// known not to. Each object is read at most once, and no tree if only commits and tags are named.
    pub(crate) fn holders(
        &mut self,
        named: &Bitmap,
        mut visited: Bitmap,
    ) -> Result<Bitmap, ReadError> {
        let mut holders = named.clone();
        if named.count() == 0 {
            return Ok(holders);
        }
        let mut names_content = false;
        for number in named.range(0..u32::MAX) {
            names_content |= !self.is_history(number)?;
        }
        visited.add(named);
        // The objects under inspection, each with the links that are not known to be harmless.
        let mut path: Vec<(u32, Vec<u32>)> = Vec::new();
        for root in self.numbers() {
            let mut next = Some(root);
            loop {
                if let Some(number) = next.take()
                    && visited.insert(number)
                    && (names_content || self.is_history(number)?)
                {
                    path.push((number, self.links(number)?));
                }
                let Some((number, links)) = path.last_mut() else {
                    break;
                };
                match links.last().copied() {
                    Some(link) if !visited.contains(link) => next = Some(link),
                    Some(link) if holders.contains(link) => {
                        holders.insert(*number);
                        path.pop();
                    }
                    Some(_) => {
                        links.pop();
                    }
                    None => {
                        path.pop();
                    }
                }
            }
        }
        Ok(holders)
    }
}

fn missing(id: ObjectId) -> ReadError {
    ReadError::Missing { id, referrer: None }
}
