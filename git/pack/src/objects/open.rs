use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use git_id::HashKind;

use super::{ArrivingPack, BesidePacks, Inner, LooseObjects, Objects, OpenError, Pack};
use crate::reachability::Reachability;

/// How deep alternates may refer to alternates, as in git.
const MAX_ALTERNATE_DEPTH: usize = 5;

impl Objects {
    /// No objects at all.
    pub fn empty(hash: HashKind) -> Self {
        Self::assemble(hash, Vec::new(), Vec::new(), Arc::default())
            .expect("no packs are not too many")
    }

    /// Opens exactly these packs, given by the paths of their `.pack` files with the
    /// `.idx` beside each.
    ///
    /// # Errors
    ///
    /// A file is missing or damaged; an index belongs to another pack.
    pub fn open_packs(hash: HashKind, packs: &[PathBuf]) -> Result<Self, OpenError> {
        Self::empty(hash).reopen(packs)
    }

    /// Opens exactly these packs, without opening again those that are already in
    /// use here, and shares what is known about reachability.
    ///
    /// # Errors
    ///
    /// As [`Objects::open_packs`].
    pub fn reopen(&self, packs: &[PathBuf]) -> Result<Self, OpenError> {
        self.reopen_early(packs, &[])
    }

    /// The same before all bytes of some packs are there. Who needs what is not there yet waits for
    /// it, and fails if it does not come.
    ///
    /// # Errors
    ///
    /// As [`Objects::open_packs`].
    pub fn reopen_early(
        &self,
        packs: &[PathBuf],
        arriving: &[ArrivingPack],
    ) -> Result<Self, OpenError> {
        let known: HashMap<&Path, &Arc<Pack>> = (self.pack_list().iter())
            .map(|pack| (pack.path(), pack))
            .collect();
        let arriving: HashMap<&Path, &ArrivingPack> = (arriving.iter())
            .map(|pack| (pack.path.as_path(), pack))
            .collect();
        let open = |path: &PathBuf| {
            if let Some(pack) = known.get(path.as_path()) {
                return Ok(Arc::clone(pack));
            }
            let pack = match arriving.get(path.as_path()) {
                Some(pack) => Pack::open_arriving(pack, self.hash()),
                None => Pack::open(path, self.hash()),
            };
            pack.map(Arc::new)
        };
        let mut seen = HashSet::with_capacity(packs.len());
        let packs = packs.iter().filter(|path| seen.insert(path.as_path()));
        let packs = packs.map(open).collect::<Result<_, _>>()?;
        let reachability = Arc::clone(self.reachability());
        let mut inner = Inner::assemble(self.hash(), packs, Vec::new(), reachability)?;
        inner.follow(&self.inner);
        inner.share(&self.inner);
        Ok(Self {
            inner: Arc::new(inner),
            drafts: None,
        })
    }

    /// The same objects, with the commit-graph and the multi-pack-index that an `objects` directory
    /// has now. What it has is read when it first pays, and is shared with all sets that are made
    /// from this one.
    #[must_use]
    pub fn with_artefacts(&self, objects_directory: &Path) -> Self {
        let (packs, loose) = (self.pack_list().to_vec(), self.loose_list().to_vec());
        let reachability = Arc::clone(self.reachability());
        let mut inner = Inner::assemble(self.hash(), packs, loose, reachability)
            .expect("the same packs as before are not too many");
        inner.added = self.added_pack();
        inner.follow(&self.inner);
        inner.beside = Arc::new(BesidePacks {
            directory: Some(objects_directory.to_owned()),
            ..BesidePacks::default()
        });
        Self {
            inner: Arc::new(inner),
            drafts: self.drafts.clone(),
        }
    }

    /// Opens the `objects` directory of a plain repository: its packs, its loose
    /// objects, and the same of its alternates.
    ///
    /// # Errors
    ///
    /// As [`Objects::open_packs`]; alternates nested too deep. An alternate that
    /// does not exist is left out, as git does.
    pub fn open_directory(hash: HashKind, objects_dir: &Path) -> Result<Self, OpenError> {
        let mut directories = vec![objects_dir.to_owned()];
        let mut seen: HashSet<PathBuf> = objects_dir.canonicalize().into_iter().collect();
        let mut level = directories.clone();
        for depth in 0.. {
            let mut next = Vec::new();
            for directory in &level {
                let found = alternates(directory)?;
                next.extend(
                    found
                        .into_iter()
                        .filter(|path| path.is_dir() && seen.insert(path.clone())),
                );
            }
            if next.is_empty() {
                break;
            }
            if depth == MAX_ALTERNATE_DEPTH {
                return Err(OpenError::AlternatesTooDeep {
                    path: objects_dir.to_owned(),
                    limit: MAX_ALTERNATE_DEPTH,
                });
            }
            directories.extend_from_slice(&next);
            level = next;
        }
        let mut packs = Vec::new();
        for directory in &directories {
            for path in pack_files(&directory.join("pack"))? {
                packs.push(Arc::new(Pack::open(&path, hash)?));
            }
        }
        let loose = directories
            .iter()
            .map(|directory| LooseObjects::new(directory))
            .collect();
        let mut inner = Inner::assemble(hash, packs, loose, Arc::default())?;
        inner.beside = Arc::new(BesidePacks {
            directory: Some(objects_dir.to_owned()),
            ..BesidePacks::default()
        });
        Ok(Self {
            inner: Arc::new(inner),
            drafts: None,
        })
    }

    /// These objects and those of one more pack, such as a push in quarantine.
    ///
    /// # Errors
    ///
    /// As [`Objects::open_packs`].
    pub fn with_pack(&self, pack: &Path) -> Result<Self, OpenError> {
        let added = Arc::new(Pack::open(pack, self.hash())?);
        let mut inner = self.and(vec![Arc::clone(&added)])?;
        inner.added = inner
            .packs
            .iter()
            .position(|pack| Arc::ptr_eq(pack, &added));
        Ok(Self {
            inner: Arc::new(inner),
            drafts: None,
        })
    }

    /// These objects and those of more packs, which stay.
    ///
    /// # Errors
    ///
    /// As [`Objects::open_packs`].
    pub fn with_packs(&self, packs: &[PathBuf]) -> Result<Self, OpenError> {
        let open = |path: &PathBuf| Pack::open(path, self.hash()).map(Arc::new);
        let inner = self.and(packs.iter().map(open).collect::<Result<_, _>>()?)?;
        Ok(Self {
            inner: Arc::new(inner),
            drafts: None,
        })
    }

    /// Returns these objects and the packs of another repository, without opening any again.
    ///
    /// # Errors
    ///
    /// There are too many objects.
    pub fn with_packs_of(&self, other: &Self) -> Result<Self, OpenError> {
        let own: HashSet<_> = self.pack_list().iter().map(|it| it.checksum()).collect();
        let mut more = other.pack_list().to_vec();
        more.retain(|pack| !own.contains(&pack.checksum()));
        if more.is_empty() {
            return Ok(self.clone());
        }
        Ok(Self {
            inner: Arc::new(self.and(more)?),
            drafts: None,
        })
    }

    fn and(&self, more: Vec<Arc<Pack>>) -> Result<Inner, OpenError> {
        let mut packs = self.pack_list().to_vec();
        let is_new = |pack: &Arc<Pack>| {
            let path = pack.path().as_os_str();
            !packs.iter().any(|held| held.path().as_os_str() == path)
        };
        let more: Vec<Arc<Pack>> = more.into_iter().filter(is_new).collect();
        packs.extend(more);
        let reachability = Arc::clone(self.reachability());
        let loose = self.loose_list().to_vec();
        let mut inner = Inner::assemble(self.hash(), packs, loose, reachability)?;
        inner.follow(&self.inner);
        inner.share(&self.inner);
        Ok(inner)
    }

    /// The same objects, with what is known about reachability shared with other
    /// sets that were given the same cache.
    #[must_use]
    pub fn with_reachability(&self, cache: &Arc<Reachability>) -> Self {
        let (packs, loose) = (self.pack_list().to_vec(), self.loose_list().to_vec());
        let mut inner = Inner::assemble(self.hash(), packs, loose, Arc::clone(cache))
            .expect("the same packs as before are not too many");
        inner.added = self.added_pack();
        inner.follow(&self.inner);
        inner.share(&self.inner);
        Self {
            inner: Arc::new(inner),
            drafts: self.drafts.clone(),
        }
    }

    fn assemble(
        hash: HashKind,
        packs: Vec<Arc<Pack>>,
        loose: Vec<LooseObjects>,
        reachability: Arc<Reachability>,
    ) -> Result<Self, OpenError> {
        Ok(Self {
            inner: Arc::new(Inner::assemble(hash, packs, loose, reachability)?),
            drafts: None,
        })
    }
}

impl Inner {
    fn assemble(
        hash: HashKind,
        mut packs: Vec<Arc<Pack>>,
        loose: Vec<LooseObjects>,
        reachability: Arc<Reachability>,
    ) -> Result<Self, OpenError> {
        // Of packs with as many objects the one that came last is the last, so that what was prepared
        // to find objects among the others stays good.
        packs.sort_by_key(|pack| Reverse(pack.count()));
        let mut first_numbers = vec![0u32];
        let mut next = 0u32;
        for pack in &packs {
            next = next
                .checked_add(pack.count())
                .ok_or(OpenError::TooManyObjects)?;
            first_numbers.push(next);
        }
        Ok(Self {
            hash,
            packs,
            first_numbers,
            combined: OnceLock::new(),
            loose,
            added: None,
            readers: Mutex::default(),
            reachability,
            beside: Arc::default(),
            bitmaps: OnceLock::new(),
            commit_numbers: OnceLock::new(),
            joined: Mutex::default(),
        })
    }

    /// Takes over what was prepared to find objects among fewer packs, so that a push to a repository
    /// of many does not have it made again.
    fn follow(&mut self, before: &Self) {
        let known = before.combined.get();
        let combined = known.and_then(|known| known.with_more(&before.packs, &self.packs));
        if let Some(combined) = combined {
            self.combined = OnceLock::from(combined);
        }
    }

    /// Has what was derived from fewer packs, and what was read of it if all objects have the numbers
    /// that they had there: who fetches after each push does not wait for it each time.
    fn share(&mut self, before: &Self) {
        self.beside = Arc::clone(&before.beside);
        let first = self.packs.iter().take(before.packs.len());
        let same = first.zip(&before.packs).filter(|(a, b)| Arc::ptr_eq(a, b));
        if same.count() < before.packs.len() {
            return;
        }
        if let Some(Some(bitmaps)) = before.bitmaps.get() {
            self.bitmaps = OnceLock::from(Some(Arc::clone(bitmaps)));
        }
        if let Some(numbers) = before.commit_numbers.get() {
            self.commit_numbers = OnceLock::from(Arc::clone(numbers));
        }
    }
}

/// The `.pack` files of a directory whose `.idx` is there too: without it, a pack
/// is not finished and not visible.
fn pack_files(directory: &Path) -> Result<Vec<PathBuf>, OpenError> {
    let failed = |source| OpenError::Io {
        path: directory.to_owned(),
        source,
    };
    let entries = match fs::read_dir(directory) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(failed(error)),
    };
    let mut packs = Vec::new();
    for entry in entries {
        let path = entry.map_err(failed)?.path();
        if path.extension().is_some_and(|extension| extension == "idx") {
            let pack = path.with_extension("pack");
            if pack.is_file() {
                packs.push(pack);
            }
        }
    }
    packs.sort_unstable();
    Ok(packs)
}

/// The directories that `info/alternates` lists, as absolute paths without links; those
/// that do not exist are left out.
fn alternates(objects_dir: &Path) -> Result<Vec<PathBuf>, OpenError> {
    let path = objects_dir.join("info").join("alternates");
    let text = match fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(source) => return Err(OpenError::Io { path, source }),
    };
    let lines = text.split(|byte| *byte == b'\n');
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with(b"#"));
    Ok(lines
        .filter_map(|line| objects_dir.join(path_from(line)).canonicalize().ok())
        .collect())
}

fn path_from(bytes: &[u8]) -> &Path {
    use std::os::unix::ffi::OsStrExt as _;
    Path::new(std::ffi::OsStr::from_bytes(bytes))
}
