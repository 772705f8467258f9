//! Which of a segment's unpacked bytes are headers, and which are contents.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Bytes that the recipe stores.
    Header,
    Contents,
}

/// The lengths of consecutive runs: headers, contents, headers and so on.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Layout(Vec<u32>);

fn kind_of(run: usize) -> Kind {
    [Kind::Header, Kind::Contents][run % 2]
}

impl Layout {
    pub(crate) fn push(&mut self, kind: Kind, length: usize) {
        if length == 0 {
            return;
        }
        while self.0.len().checked_sub(1).map(kind_of) != Some(kind) {
            self.0.push(0);
        }
        if let Some(last) = self.0.last_mut() {
            *last += length as u32;
        }
    }

    /// Returns the layout of the bytes from an offset on.
    pub(crate) fn from(&self, mut offset: usize) -> Self {
        let mut rest = Self::default();
        for (run, &length) in self.0.iter().enumerate() {
            rest.push(kind_of(run), (length as usize).saturating_sub(offset));
            offset = offset.saturating_sub(length as usize);
        }
        rest
    }

    /// Returns the number of bytes of contents.
    pub(crate) fn contents(&self) -> usize {
        self.0
            .iter()
            .skip(1)
            .step_by(2)
            .map(|it| *it as usize)
            .sum()
    }

    /// Returns the headers and the contents of bytes with this layout.
    pub(crate) fn separate(&self, mut plain: &[u8]) -> [Vec<u8>; 2] {
        let mut parts = [Vec::new(), Vec::with_capacity(self.contents())];
        for (run, &length) in self.0.iter().enumerate() {
            let bytes = plain.split_off(..length as usize).unwrap_or_default();
            parts[run % 2].extend_from_slice(bytes);
        }
        parts
    }

    /// Undoes [`Self::separate`]. Returns `None` if bytes are missing.
    pub(crate) fn join(&self, mut parts: [&[u8]; 2]) -> Option<Vec<u8>> {
        let mut plain = Vec::with_capacity(parts[0].len() + parts[1].len());
        for (run, &length) in self.0.iter().enumerate() {
            plain.extend_from_slice(parts[run % 2].split_off(..length as usize)?);
        }
        Some(plain)
    }
}
