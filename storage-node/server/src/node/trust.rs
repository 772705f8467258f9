//! Keeps the certificates that a node accepts in step with its cluster map.

use std::sync::Arc;
use std::time::Duration;

use runtime::run_blocking;
use storage_node_client::identity::Trust;

use super::StorageNode;

/// How often the node stores the certificates that it has met, if they changed.
const STORE_INTERVAL: Duration = Duration::from_secs(10);

impl StorageNode {
    /// Applies the current map at once, and returns the endless task that applies later ones.
    pub(crate) fn follow_trust(&self, trust: Arc<Trust>) -> impl Future<Output = ()> + use<> {
        let (mut maps, runtime) = (self.parts.map.subscribe(), self.parts.runtime.clone());
        self.trust.get_or_init(|| Arc::clone(&trust));
        self.current_map().inspect(|map| trust.follow(map));
        async move {
            let follow = async {
                while maps.changed().await.is_ok() {
                    let map = maps.borrow_and_update().clone();
                    map.inspect(|map| trust.follow(map));
                }
            };
            let store = async {
                let mut stored = Vec::new();
                loop {
                    runtime.clock.sleep(STORE_INTERVAL).await;
                    let (seen, trust) = (trust.certificates(), Arc::clone(&trust));
                    if seen != stored {
                        let _stopped =
                            run_blocking(&*runtime.tasks, "store certificates", move || {
                                trust.store_certificates()
                            })
                            .await;
                        stored = seen;
                    }
                }
            };
            tokio::join!(follow, store);
        }
    }
}
