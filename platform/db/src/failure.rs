/// The class of an error, from which each protocol picks its status code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The request is malformed or breaks a rule; the message says which.
    Invalid,
    /// Credentials are missing or wrong.
    Unauthenticated,
    /// The caller may see the resource but not perform this action.
    Forbidden,
    /// The resource does not exist, or the caller may not see it.
    NotFound,
    /// The request conflicts with the current state.
    Conflict,
    /// This caller sends too many requests: retry later.
    Throttled,
    /// The server has too many requests in total: retry later.
    Overloaded,
    /// The storage could not be reached and nothing changed: retry later.
    Unavailable,
    /// The storage connection was lost, and the write may or may not have been applied.
    Uncertain,
    /// The disks are full.
    Full,
    /// No storage node has an intact copy of the content, so a retry does not help.
    Lost,
    /// A defect in the program or its data.
    Internal,
}
