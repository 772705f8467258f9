//! The record of pushed images, and the rules by which pulls are judged.

use super::client::Pull;
use super::image::Image;

/// The state of an image, as known to the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Its manifest was sent, and there is no acknowledgement.
    Pushing,
    Pushed,
    /// Its deletion was sent, and there is no acknowledgement.
    Deleting,
    Deleted,
}

/// The images of a run and the violations that pulls found.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    pub(super) images: Vec<(Image, State)>,
    pub(super) whole_pulls: usize,
    /// Acknowledged pushes or deletions that did not hold.
    pub(super) lost: Vec<String>,
    /// Manifests that were visible with missing or wrong content.
    pub(super) broken: Vec<String>,
}

impl Ledger {
    /// Returns the positions of the images in `state`, oldest first.
    pub(super) fn in_state(&self, state: State) -> Vec<usize> {
        let positions = 0..self.images.len();
        positions.filter(|&at| self.images[at].1 == state).collect()
    }

    /// Judges a pull that began when the image was in the state `before`.
    pub(super) fn record_pull(&mut self, position: usize, before: State, pull: Pull) {
        let (image, after) = &self.images[position];
        let name = format!("{}:{}", image.package, image.tag);
        match (pull, before, after) {
            (Pull::Broken(reason), ..) => self.broken.push(format!("{name}: {reason}")),
            (Pull::Absent, State::Pushed, State::Pushed) => {
                self.lost.push(format!("{name} was pushed and is absent"));
            }
            (Pull::Whole, State::Deleted, _) => {
                self.lost.push(format!("{name} was deleted and is present"));
            }
            (Pull::Whole, ..) => self.whole_pulls += 1,
            (Pull::Absent, ..) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::State::{Deleted, Deleting, Pushed, Pushing};
    use super::{Image, Ledger, Pull};

    #[test]
    fn only_definite_outcomes_are_violations() {
        let cases = [
            (Pull::Absent, Pushed, Pushed, (1, 0)),
            (Pull::Whole, Deleted, Deleted, (1, 0)),
            (Pull::Broken(String::new()), Pushing, Pushing, (0, 1)),
            (Pull::Absent, Pushing, Pushed, (0, 0)),
            (Pull::Absent, Pushed, Deleting, (0, 0)),
            (Pull::Whole, Pushing, Pushing, (0, 0)),
            (Pull::Whole, Deleting, Deleted, (0, 0)),
        ];
        for (pull, before, after, expected) in cases {
            let mut ledger = Ledger::default();
            ledger
                .images
                .push((Image::generate("app".to_owned()).0, after));
            ledger.record_pull(0, before, pull);
            let found = (ledger.lost.len(), ledger.broken.len());
            assert_eq!(found, expected, "{before:?} to {after:?}");
        }
    }
}
