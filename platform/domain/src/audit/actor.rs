use std::net::IpAddr;

use crate::{AccountId, Viewer};

tokio::task_local! {
    static ACTOR: Actor;
}

/// The client on whose behalf a task makes changes. The default is the server itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Actor {
    /// The account; `None` for anonymous clients, deploy keys and the server.
    pub account: Option<AccountId>,
    /// The account's name at the time, or a description of the client.
    pub name: String,
    /// The name of the administrator who acts as the account; may be empty.
    pub sudo_by: String,
    /// The client's address.
    pub address: Option<IpAddr>,
}

impl Actor {
    /// Describes the viewer of a request.
    pub fn new(viewer: &Viewer, address: Option<IpAddr>) -> Self {
        let name = match viewer {
            Viewer::Anonymous => String::new(),
            Viewer::DeployKey(key) => format!("deploy key {}", key.id),
            Viewer::SignedIn(signed_in) => signed_in.user.name.clone(),
        };
        let admin = viewer.signed_in().and_then(|it| it.sudo_by.as_ref());
        Self {
            account: viewer.user().map(|user| user.id),
            name,
            sudo_by: admin.map(|user| user.name.clone()).unwrap_or_default(),
            address,
        }
    }

    /// Returns the actor of the current task.
    pub fn current() -> Self {
        ACTOR.try_with(Self::clone).unwrap_or_default()
    }

    /// Runs `future` as this actor. A task that it spawns needs a scope of its own.
    pub fn scope<F: Future>(self, future: F) -> impl Future<Output = F::Output> {
        ACTOR.scope(self, future)
    }
}
