//! Turning a file into contents and a recipe, a segment at a time.

use std::mem::take;

use crate::container::{Next, Record};
use crate::deflate::{BitReader, Bits, Block, Match, read_block};
use crate::index::{self, Entry};
use crate::layout::Kind;
use crate::limits::{
    EXPANSION, FLUSHED_SEGMENT_BYTES, FREE_BYTES, MAX_UNPACKED_BYTES, SEGMENT_BYTES, SEGMENT_ITEMS,
    WINDOW_BYTES,
};
use crate::model::{Chooser, Input};
use crate::segment::{Deflate, Part, Segment};
use crate::tar::Tar;
use crate::{Unsupported, patch};

/// The next bytes of the contents and of the recipe.
#[derive(Debug, Default)]
pub struct Output {
    /// The data of the archived files.
    pub contents: Vec<u8>,
    /// Everything else.
    pub recipe: Vec<u8>,
}

/// The blocks of the current stream in the current segment.
#[derive(Default)]
struct Blocks {
    /// The offset in the segment's unpacked bytes to which matches may reach back.
    history: usize,
    blocks: Vec<Block>,
    matches: Vec<Match>,
}

/// Takes a file in pieces of any size. It holds one segment and the input that it has not read.
pub struct Unpacker {
    /// The file from the start of the segment on.
    input: Vec<u8>,
    /// The number of its bits that were read.
    position: usize,
    /// The bytes of the file that have not arrived.
    missing: u64,
    /// The bytes that the file may still unpack to.
    allowance: u64,
    next: Next,
    /// The segment's unpacked bytes.
    plain: Vec<u8>,
    segment: Segment,
    /// The bytes of contents in the segment's window.
    shared: usize,
    /// Those bytes of the last segment that was returned.
    last_shared: Vec<u8>,
    /// The bytes of contents that were returned.
    returned: u64,
    /// The segment's blocks and records.
    items: usize,
    stream: Blocks,
    tar: Tar,
    /// It is missing if only the contents are wanted.
    chooser: Option<Chooser>,
    entries: Vec<Entry>,
    is_done: bool,
}

impl Unpacker {
    /// Begins a file of `size` bytes.
    pub fn new(size: u64) -> Self {
        Self {
            chooser: Some(Chooser::default()),
            ..Self::without_recipe(size)
        }
    }

    /// Like [`Self::new`], but several times as fast. It gives the same contents and an empty recipe.
    pub fn without_recipe(size: u64) -> Self {
        let allowance = size.saturating_mul(EXPANSION).saturating_add(FREE_BYTES);
        Self {
            input: Vec::new(),
            position: 0,
            missing: size,
            allowance: allowance.min(MAX_UNPACKED_BYTES),
            next: Next::Record(Record::First),
            plain: Vec::new(),
            segment: Segment::default(),
            shared: 0,
            last_shared: Vec::new(),
            returned: 0,
            items: 0,
            stream: Blocks::default(),
            tar: Tar::default(),
            chooser: None,
            entries: Vec::new(),
            is_done: false,
        }
    }

    /// Takes the next bytes of the file. A block that is incomplete is read again, so pieces should be large.
    pub fn push(&mut self, bytes: &[u8]) {
        self.missing = self.missing.saturating_sub(bytes.len() as u64);
        self.input.extend_from_slice(bytes);
    }

    /// Returns whether the last output has been returned.
    pub fn is_done(&self) -> bool {
        self.is_done
    }

    /// Returns the next segment or the index, or `None` if that needs more of the file or [none is left](Self::is_done).
    pub fn pull(&mut self) -> Result<Option<Output>, Unsupported> {
        while !self.is_done {
            let result = match self.next {
                Next::Record(record) => self.read_record(record),
                Next::Data(length, after) => self.read_data(length, after),
                Next::Stream(after) => self.read_block(after),
                Next::End => return self.finish().map(Some),
            };
            match result {
                Err(Unsupported::Truncated) if self.missing > 0 => break,
                result => result?,
            }
            let unpacked = self.plain.len() - self.segment.window as usize;
            self.items += 1;
            if unpacked as u64 > self.allowance {
                return Err(Unsupported::TooLarge);
            }
            let limit = match self.stream.blocks.last().is_some_and(Block::is_flush) {
                true => FLUSHED_SEGMENT_BYTES,
                false => SEGMENT_BYTES,
            };
            if unpacked >= limit || self.items == SEGMENT_ITEMS {
                // Empty blocks count too, so that they cannot make a long index.
                self.allowance = self.allowance.saturating_sub(unpacked.max(limit) as u64);
                return Ok(Some(self.end_segment()));
            }
        }
        Ok(None)
    }

    /// Moves the contents of the last output into its recipe, as a patch against the bytes at `start` of a base's
    /// contents. Call this for every output of a file, or for none.
    pub fn patch(&mut self, output: &mut Output, start: u64, base: &[u8]) {
        let Some(entry) = self.entries.last_mut().filter(|_| !self.is_done) else {
            return;
        };
        let contents = [take(&mut self.last_shared), take(&mut output.contents)].concat();
        output.recipe.extend(patch::encode(base, &contents));
        entry.recipe = output.recipe.len() as u32;
        (entry.contents_start, entry.contents) = (start, base.len() as u32);
    }

    fn read_record(&mut self, record: Record) -> Result<(), Unsupported> {
        let length;
        (length, self.next) = record.measure(&self.input[self.position / 8..])?;
        self.copy(length, Kind::Header);
        Ok(())
    }

    fn read_data(&mut self, length: u64, after: Record) -> Result<(), Unsupported> {
        let available = (self.input.len() - self.position / 8).min(SEGMENT_BYTES);
        let taken = length.min(available as u64);
        self.next = match length - taken {
            0 => Next::Record(after),
            _ if taken == 0 => return Err(Unsupported::Truncated),
            rest => Next::Data(rest, after),
        };
        self.copy(taken as usize, Kind::Contents);
        Ok(())
    }

    fn copy(&mut self, length: usize, kind: Kind) {
        (self.plain).extend_from_slice(&self.input[self.position / 8..][..length]);
        self.position += length * 8;
        self.segment.layout.push(kind, length);
        match self.segment.parts.last_mut() {
            Some(Part::Copy(before)) => *before += length as u32,
            _ => self.segment.parts.push(Part::Copy(length as u32)),
        }
        self.stream.history = self.plain.len();
    }

    fn read_block(&mut self, after: Record) -> Result<(), Unsupported> {
        let (mut input, stream) = (BitReader::new(&self.input, self.position), &mut self.stream);
        let (start, matches) = (self.plain.len(), stream.matches.len());
        let block = read_block(
            &mut input,
            &mut self.plain,
            stream.history,
            &mut stream.matches,
        );
        let block = block.inspect_err(|_| {
            self.plain.truncate(start);
            stream.matches.truncate(matches);
        })?;
        let (bytes, layout) = (&self.plain[start..], &mut self.segment.layout);
        match after {
            Record::GzipTrailer => self.tar.scan(bytes, layout),
            _ => layout.push(Kind::Contents, bytes.len()),
        }
        let padding = input.position.next_multiple_of(8) - input.position;
        let padding = block.is_final().then(|| input.take_bits(padding));
        stream.blocks.push(block);
        self.position = input.position;
        if let Some(padding) = padding {
            self.end_blocks(padding);
            self.stream.history = self.plain.len();
            self.next = Next::Record(after);
        }
        Ok(())
    }

    /// Adds the part for the blocks that have been read.
    fn end_blocks(&mut self, padding: Bits) {
        let (blocks, mut matches) = (
            take(&mut self.stream.blocks),
            take(&mut self.stream.matches),
        );
        let Some(chooser) = self.chooser.as_mut().filter(|_| !blocks.is_empty()) else {
            return;
        };
        for found in &mut matches {
            found.position -= self.stream.history as u32;
        }
        let plain = &self.plain[self.stream.history..];
        let input = Input {
            plain,
            start: plain.len() - blocks.iter().map(|it| it.length as usize).sum::<usize>(),
            blocks: &blocks,
        };
        let (model, corrections) = chooser.describe(input, &matches);
        self.segment.parts.push(Part::Deflate(Box::new(Deflate {
            model,
            blocks,
            corrections,
            padding,
        })));
    }

    fn end_segment(&mut self) -> Output {
        self.end_blocks(Bits::default());
        let (length, bits) = (self.position / 8, self.position % 8);
        let window = (self.stream.history).max(self.plain.len().saturating_sub(WINDOW_BYTES));
        let next = Segment {
            window: (self.plain.len() - window) as u32,
            first_bits: BitReader::new(&self.input, length * 8).take_bits(bits),
            layout: self.segment.layout.from(window),
            ..Segment::default()
        };
        let mut segment = std::mem::replace(&mut self.segment, next);
        let [headers, mut contents] = segment.layout.separate(&self.plain);
        let (contents_start, needed) = (self.returned - self.shared as u64, contents.len());
        self.last_shared = contents.drain(..self.shared).collect();
        self.returned += contents.len() as u64;
        let mut recipe = Vec::new();
        if self.chooser.is_some() {
            segment.hash = blake3::hash(&self.input[..length]).into();
            recipe = segment.encode(&headers);
        }
        self.entries.push(Entry {
            original: length as u32,
            recipe: recipe.len() as u32,
            contents: needed as u32,
            contents_start,
        });
        self.input.drain(..length);
        self.plain.drain(..window);
        (self.position, self.items, self.stream.history) = (bits, 0, 0);
        self.shared = self.segment.layout.contents();
        Output { contents, recipe }
    }

    fn finish(&mut self) -> Result<Output, Unsupported> {
        if self.missing > 0 || self.position / 8 < self.input.len() {
            return Err(Unsupported::TrailingBytes);
        }
        if self.position > 0 {
            return Ok(self.end_segment());
        }
        self.is_done = true;
        let index = self.chooser.as_ref().map(|_| index::encode(&self.entries));
        Ok(Output {
            contents: Vec::new(),
            recipe: index.unwrap_or_default(),
        })
    }
}

impl std::fmt::Debug for Unpacker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        (f.debug_struct("Unpacker").field("next", &self.next)).finish_non_exhaustive()
    }
}
