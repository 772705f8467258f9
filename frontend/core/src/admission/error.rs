use domain::Failure;

/// The reason why a request was not admitted.
///
/// All map to 429, the only status on which git (from 2.54) and git-lfs retry by themselves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdmissionError {
    /// The tenant is using its whole share.
    #[error(
        "you have too many requests in progress; wait for some to finish, or send fewer at a time"
    )]
    Share,
    /// The repository is using its whole share.
    #[error("too many requests for this repository are being served; try again in a few seconds")]
    Repository,
    /// The server is at capacity.
    #[error("the server is busy; try again in a few seconds")]
    Overloaded,
}

impl AdmissionError {
    /// Returns the kind of failure.
    pub fn failure(&self) -> Failure {
        Failure::Throttled
    }
}
