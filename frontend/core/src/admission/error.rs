use domain::Failure;

/// Why a request is not served now.
///
/// All of them tell the client to come back (429): git, from 2.54 on, and git-lfs
/// do that by themselves for this status and no other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionError {
    /// The tenant has its share under way, and more of it waits.
    #[error(
        "too many requests of yours are being served; wait for some to end, or ask for fewer at a time"
    )]
    Share,
    /// The repository has its share under way.
    #[error("too many requests for this repository are being served; try again in a few seconds")]
    Repository,
    /// The server has all it can do.
    #[error("the server is busy; try again in a few seconds")]
    Overloaded,
}

impl AdmissionError {
    pub fn failure(&self) -> Failure {
        Failure::Throttled
    }
}
