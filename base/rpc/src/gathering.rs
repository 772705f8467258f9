//! Frames that wait for one another's contents.
//!
//! One event has many calls made, or answered, one after the other: a frame of answers wakes all who
//! waited for them, and each makes its next call. The first of them must not leave alone, since a frame
//! costs far more than a call in it.

use std::future::Future;
use std::pin::pin;
use std::task::Context;

use crate::method::Method;

/// How often a frame may wait while more comes.
const MOST_ROUNDS: u8 = 8;

/// Whether the next frame still waits.
#[derive(Debug)]
pub(crate) struct Gathering {
    most_rounds: u8,
    rounds: u8,
    had: usize,
}

impl Gathering {
    /// For the frames of this method.
    pub(crate) fn new(method: &Method) -> Self {
        Self {
            most_rounds: if method.gathers { MOST_ROUNDS } else { 0 },
            rounds: 0,
            had: 0,
        }
    }

    /// Whether a frame that has so many pieces now, at least one, is to wait: until a round of the
    /// tasks that can run has brought nothing more. If so, the task is woken after that round.
    pub(crate) fn goes_on(&mut self, pieces: usize, context: &mut Context<'_>) -> bool {
        if pieces == self.had || self.rounds == self.most_rounds {
            (self.rounds, self.had) = (0, 0);
            return false;
        }
        self.had = pieces;
        self.rounds += 1;
        // It has noted whom to wake.
        let _ = pin!(tokio::task::yield_now()).poll(context);
        true
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::{Gathering, MOST_ROUNDS, Method};

    const METHOD: Method = Method {
        unary: "/test.Nobody/Call",
        shared: "/test.Nobody/Calls",
        max_call: 1,
        max_answer: 1,
        gathers: true,
    };

    #[test]
    fn a_frame_leaves_when_nothing_more_comes_or_it_has_waited_enough() {
        let context = &mut std::task::Context::from_waker(Waker::noop());
        let mut gathering = Gathering::new(&METHOD);
        for _ in 0..2 {
            let waits = [1, 5, 6, 6].map(|pieces| gathering.goes_on(pieces, context));
            assert_eq!(waits, [true, true, true, false]);
        }
        let rounds = (1..).take_while(|pieces| gathering.goes_on(*pieces, context));
        assert_eq!(rounds.count(), usize::from(MOST_ROUNDS));
        let mut alone = Gathering::new(&Method {
            gathers: false,
            ..METHOD
        });
        assert!(!alone.goes_on(1, context));
    }
}
