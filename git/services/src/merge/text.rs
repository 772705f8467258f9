//! Two texts that come from a third, merged: what `git merge-file` does.
//!
//! Changes that do not touch are both taken, the same change on both sides once. What conflicts is narrowed
//! down to the lines that differ, and conflicts with no more than three lines between them become one.

use std::ops::Range;

use crate::diff::{Algorithm, Change, merge_changes, split_lines};

/// Lines between two conflicts that become part of one, as in git.
const JOINED_LINES: u32 = 3;

/// How many characters a marker has unless told otherwise.
pub(super) const MARKER: usize = 7;

/// How a conflict is written into the text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum ConflictStyle {
    /// Both sides.
    #[default]
    Merge,
    /// Both sides, and what was there before.
    Diff3,
}

/// What the sides of a merge are called at conflicts.
#[derive(Clone, Copy, Debug)]
pub struct Labels<'a> {
    /// Our side.
    pub ours: &'a str,
    /// What was there before.
    pub base: &'a str,
    /// Their side.
    pub theirs: &'a str,
}

/// How texts are merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct TextOptions {
    /// How conflicts are written.
    pub style: ConflictStyle,
    /// How many characters a marker has.
    pub marker: usize,
    /// Where both sides changed the same lines, takes those of both instead of making a conflict.
    pub union: bool,
    /// How it is found out what a side changed.
    pub algorithm: Algorithm,
}

impl Default for TextOptions {
    /// Those of git's merges.
    fn default() -> Self {
        Self {
            style: ConflictStyle::Merge,
            marker: MARKER,
            union: false,
            algorithm: Algorithm::Histogram,
        }
    }
}

/// A merged text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedText {
    /// With markers at conflicts.
    pub text: Vec<u8>,
    /// How many conflicts there are.
    pub conflicts: usize,
}

/// Merges two texts that both come from `base`.
pub fn merge_text(
    base: &[u8],
    ours: &[u8],
    theirs: &[u8],
    labels: &Labels<'_>,
    options: &TextOptions,
) -> MergedText {
    let (base, ours, theirs) = (split_lines(base), split_lines(ours), split_lines(theirs));
    let merge = Merge {
        base: &base,
        ours: &ours,
        theirs: &theirs,
        labels,
        options,
    };
    let mut regions = merge.regions();
    if options.style == ConflictStyle::Merge {
        regions = merge.narrow(regions);
    }
    merge.write(&regions)
}

/// A run of whole lines of a merged text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MergedPart {
    /// Lines without a conflict.
    Clean(String),
    /// Our lines and their lines.
    Conflict([String; 2]),
}

/// Like [`merge_text`], without markers. Clean parts, which may be empty, surround each conflict.
pub fn merge_parts(base: &str, ours: &str, theirs: &str) -> Vec<MergedPart> {
    let [base, ours, theirs] = [base, ours, theirs].map(|text| split_lines(text.as_bytes()));
    let merge = Merge {
        base: &base,
        ours: &ours,
        theirs: &theirs,
        labels: &Labels {
            ours: "",
            base: "",
            theirs: "",
        },
        options: &TextOptions::default(),
    };
    let text = |side: &[&[u8]], range: Range<u32>| {
        String::from_utf8_lossy(&lines(side, &range).concat()).into_owned()
    };
    let (mut parts, mut clean, mut at) = (Vec::new(), String::new(), 0);
    for region in merge.narrow(merge.regions()) {
        clean += &text(&ours, at..region.ours.start);
        at = region.ours.end;
        match region.take {
            Take::Ours | Take::Same => clean += &text(&ours, region.ours),
            Take::Theirs => clean += &text(&theirs, region.theirs),
            Take::Conflict => parts.extend([
                MergedPart::Clean(std::mem::take(&mut clean)),
                MergedPart::Conflict([text(&ours, region.ours), text(&theirs, region.theirs)]),
            ]),
        }
    }
    clean += &text(&ours, at..ours.len() as u32);
    parts.push(MergedPart::Clean(clean));
    parts
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Take {
    Ours,
    Theirs,
    Conflict,
    /// What looked like a conflict is the same on both sides.
    Same,
}

/// Where the three texts are not the same, and which side counts.
#[derive(Clone, Debug)]
pub(super) struct Region {
    pub(super) take: Take,
    pub(super) base: Range<u32>,
    pub(super) ours: Range<u32>,
    pub(super) theirs: Range<u32>,
}

pub(super) struct Merge<'a> {
    pub(super) base: &'a [&'a [u8]],
    pub(super) ours: &'a [&'a [u8]],
    pub(super) theirs: &'a [&'a [u8]],
    pub(super) labels: &'a Labels<'a>,
    pub(super) options: &'a TextOptions,
}

/// A range that follows another one in step, which is that much further on.
fn shifted(range: &Range<u32>, by: i64) -> Range<u32> {
    let shift = |at: u32| (i64::from(at) + by) as u32;
    shift(range.start)..shift(range.end)
}

/// How much further on the text after a change is than the one before.
fn offset(change: Option<&Change>) -> i64 {
    change.map_or(0, |change| {
        i64::from(change.after.end) - i64::from(change.before.end)
    })
}

impl Merge<'_> {
    fn regions(&self) -> Vec<Region> {
        let ours = merge_changes(self.base, self.ours, self.options.algorithm);
        let theirs = merge_changes(self.base, self.theirs, self.options.algorithm);
        let (mut one, mut other) = (ours.iter().peekable(), theirs.iter().peekable());
        // The last change of each side that was passed.
        let (mut last_one, mut last_other) = (None, None);
        let mut regions = Vec::new();
        loop {
            match (one.peek().copied(), other.peek().copied()) {
                (None, None) => return regions,
                (Some(mine), next)
                    if next.is_none_or(|next| mine.before.end < next.before.start) =>
                {
                    let theirs = shifted(&mine.before, offset(last_other));
                    let ours = mine.after.clone();
                    append(&mut regions, Take::Ours, mine.before.clone(), ours, theirs);
                    last_one = one.next();
                }
                (next, Some(yours))
                    if next.is_none_or(|next| yours.before.end < next.before.start) =>
                {
                    let ours = shifted(&yours.before, offset(last_one));
                    let theirs = yours.after.clone();
                    append(
                        &mut regions,
                        Take::Theirs,
                        yours.before.clone(),
                        ours,
                        theirs,
                    );
                    last_other = other.next();
                }
                (Some(mine), Some(yours)) => {
                    if !self.is_same(mine, yours) {
                        self.conflict(&mut regions, mine, yours);
                    }
                    let (mine_end, yours_end) = (mine.before.end, yours.before.end);
                    if mine_end >= yours_end {
                        last_other = other.next();
                    }
                    if yours_end >= mine_end {
                        last_one = one.next();
                    }
                }
                (Some(_), None) | (None, Some(_)) => unreachable!("one side alone comes first"),
            }
        }
    }

    fn is_same(&self, mine: &Change, yours: &Change) -> bool {
        mine.before == yours.before
            && lines(self.ours, &mine.after) == lines(self.theirs, &yours.after)
    }

    /// Widens two changes that touch to the same lines of the base.
    fn conflict(&self, regions: &mut Vec<Region>, mine: &Change, yours: &Change) {
        let start = mine.before.start.min(yours.before.start);
        let end = mine.before.end.max(yours.before.end);
        let widen = |change: &Change| {
            let above = change.before.start - start;
            let below = end - change.before.end;
            // Before what our side took away there may be fewer lines; then this is part of the region before.
            change.after.start.saturating_sub(above)..change.after.end + below
        };
        append(
            regions,
            Take::Conflict,
            start..end,
            widen(mine),
            widen(yours),
        );
    }

    /// Leaves of each conflict what differs, and joins those that are close to each other.
    fn narrow(&self, regions: Vec<Region>) -> Vec<Region> {
        let mut narrowed = Vec::new();
        for region in regions {
            let is_conflict = region.take == Take::Conflict;
            if !is_conflict || region.ours.is_empty() || region.theirs.is_empty() {
                narrowed.push(region);
                continue;
            }
            let (ours, theirs) = (
                lines(self.ours, &region.ours),
                lines(self.theirs, &region.theirs),
            );
            let changes = merge_changes(ours, theirs, self.options.algorithm);
            if changes.is_empty() {
                let take = Take::Same;
                narrowed.push(Region { take, ..region });
                continue;
            }
            for change in changes {
                narrowed.push(Region {
                    ours: shifted(&change.before, region.ours.start.into()),
                    theirs: shifted(&change.after, region.theirs.start.into()),
                    ..region.clone()
                });
            }
        }
        let mut joined: Vec<Region> = Vec::new();
        for region in narrowed {
            match joined.last_mut() {
                Some(last)
                    if last.take == Take::Conflict
                        && region.take == Take::Conflict
                        && region.ours.start - last.ours.end <= JOINED_LINES =>
                {
                    last.ours.end = region.ours.end;
                    last.theirs.end = region.theirs.end;
                }
                _ => joined.push(region),
            }
        }
        joined
    }
}

/// Adds a region, to the one before if they touch.
fn append(
    regions: &mut Vec<Region>,
    take: Take,
    base: Range<u32>,
    ours: Range<u32>,
    theirs: Range<u32>,
) {
    match regions.last_mut() {
        Some(last) if ours.start <= last.ours.end || theirs.start <= last.theirs.end => {
            if last.take != take {
                last.take = Take::Conflict;
            }
            last.base.end = base.end;
            last.ours.end = ours.end;
            last.theirs.end = theirs.end;
        }
        _ => regions.push(Region {
            take,
            base,
            ours,
            theirs,
        }),
    }
}

pub(super) fn lines<'a, 'b>(all: &'a [&'b [u8]], range: &Range<u32>) -> &'a [&'b [u8]] {
    &all[range.start as usize..range.end as usize]
}
