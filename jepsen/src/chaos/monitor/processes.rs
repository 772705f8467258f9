//! The CPU time, memory and disk space of this process's descendants, read from `/proc`.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::chaos::nemesis::BALLAST;

/// All processes of the machine at one moment.
pub(super) struct Processes(Vec<Entry>);

struct Entry {
    id: u32,
    parent: u32,
    /// The clock ticks that it and its ended children have used.
    ticks: u64,
}

/// A node, a frontend, a runner or PostgreSQL.
pub(super) struct Server {
    pub(super) id: u32,
    pub(super) name: String,
    /// Its data directory, as seen in its mount namespace.
    data: PathBuf,
}

impl Processes {
    pub(super) fn read() -> Self {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let entries = entries.filter_map(|entry| {
            let id = entry.file_name().to_str()?.parse().ok()?;
            parse_stat(id, &fs::read_to_string(entry.path().join("stat")).ok()?)
        });
        Self(entries.collect())
    }

    /// Returns the CPU time of this process and all its descendants.
    pub(super) fn cpu_time(&self) -> Duration {
        let tree = self.tree(std::process::id());
        let ticks: u64 = tree.iter().map(|it| it.ticks).sum();
        Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second())
    }

    /// Returns the servers that this process has started and that run now.
    pub(super) fn servers(&self) -> Vec<Server> {
        let children = self.0.iter().filter(|it| it.parent == std::process::id());
        children.filter_map(|it| Server::of(it.id)).collect()
    }

    /// Returns the bytes of anonymous memory of a server and its descendants.
    pub(super) fn memory(&self, server: &Server) -> u64 {
        let kibibytes = |entry: &Entry| {
            let status = fs::read_to_string(format!("/proc/{}/status", entry.id)).ok()?;
            let value = status.lines().find_map(|it| it.strip_prefix("RssAnon:"))?;
            value.split_whitespace().next()?.parse::<u64>().ok()
        };
        let tree = self.tree(server.id);
        tree.into_iter().filter_map(kibibytes).sum::<u64>() << 10
    }

    fn tree(&self, root: u32) -> Vec<&Entry> {
        let mut tree = Vec::from_iter(self.0.iter().filter(|it| it.id == root));
        let mut next = 0;
        while let Some(parent) = tree.get(next).map(|it| it.id) {
            tree.extend(self.0.iter().filter(|it| it.parent == parent));
            next += 1;
        }
        tree
    }
}

impl Server {
    fn of(id: u32) -> Option<Self> {
        let command = fs::read_to_string(format!("/proc/{id}/cmdline")).ok()?;
        let words = Vec::from_iter(command.split('\0'));
        if words.first()?.ends_with("/postgres") {
            let (name, data) = ("postgres".to_owned(), format!("/proc/{id}/cwd/").into());
            return Some(Self { id, name, data });
        }
        if !["storage-node", "frontend", "runner"].contains(words.get(1)?) {
            return None;
        }
        let mut rest = words.iter().skip_while(|it| **it != "--data");
        let data = PathBuf::from(format!("/proc/{id}/root{}", rest.nth(1)?));
        let name = data.file_name()?.to_str()?.to_owned();
        Some(Self { id, name, data })
    }

    /// Returns the bytes that its data directory occupies.
    pub(super) fn disk(&self) -> u64 {
        disk_usage(&self.data)
    }
}

fn parse_stat(id: u32, stat: &str) -> Option<Entry> {
    // The fields after the command's name, which may contain spaces and parentheses.
    let fields = Vec::from_iter(stat.rsplit_once(')')?.1.split_whitespace());
    let times = fields.get(11..15)?.iter().map(|it| it.parse::<u64>().ok());
    Some(Entry {
        id,
        parent: fields.get(1)?.parse().ok()?,
        ticks: times.sum::<Option<u64>>()?,
    })
}

/// Sums the allocated blocks below a directory. Files that vanish meanwhile count as empty.
fn disk_usage(directory: &Path) -> u64 {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let entries = entries.filter(|entry| entry.file_name() != BALLAST);
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => disk_usage(&entry.path()),
        Ok(metadata) => metadata.blocks() * 512,
        Err(_) => 0,
    });
    sizes.sum()
}

#[cfg(test)]
mod tests {
    use super::parse_stat;

    #[test]
    fn the_times_of_ended_children_count() {
        let stat = "7 (a) b) S 3 7 7 0 -1 4194304 90 0 0 0 100 20 3 4 20 0 1 0 555";
        let entry = parse_stat(7, stat).unwrap();
        assert_eq!((entry.parent, entry.ticks), (3, 127));
    }
}
