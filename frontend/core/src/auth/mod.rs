//! Authentication.
//!
//! Git and REST clients use the `Authorization` header. Web pages use a session cookie, which
//! nothing else accepts, so another site cannot make a browser call the REST API. Failed sign-ins
//! are counted per account and address, and throttled before any work is done. Each viewer is bound to the
//! client's address, for the organisations' allow lists.

mod authenticate;
mod credentials;
mod error;
mod failure_budget;
mod password;
mod pending;
mod proof;
mod session;
mod throttle;

pub use authenticate::{authenticate, authenticate_token, holder, presented_token, sign_in};
pub use error::AuthError;
pub use password::{
    PasswordDirectory, PasswordMatch, check_password, check_second_factor, record_failure,
};
pub use pending::{clear_pending_cookie, pending_cookie, pending_user};
pub use proof::Proof;
pub use session::{
    ENROLL_PATH, PASSWORD_PATH, Session, clear_cookie, cookie, form_cookie, form_token,
    session_cookie, set_cookie, set_form_cookie,
};
pub use throttle::Throttle;

pub(crate) use authenticate::authenticate_api;
pub(crate) use failure_budget::FailureBudget;
