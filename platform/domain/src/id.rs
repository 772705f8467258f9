use platform_db::{id_type, random_id};
use runtime::Random;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident) => {
        id_type! {
            $(#[$doc])*
            pub struct $name;
        }

        impl $name {
            /// A fresh id: random, positive and of at most 53 bits.
            pub fn random(random: &dyn Random) -> Self {
                Self(random_id(random))
            }
        }
    };
}

id! {
    /// One account.
    AccountId
}
id! {
    /// One team of an organisation.
    TeamId
}
id! {
    /// One access token or session.
    TokenId
}
id! {
    /// One key of an account or a repository.
    KeyId
}
id! {
    /// One lock of a file.
    LockId
}
id! {
    /// One repository as people and SQL know it; its group knows it by a
    /// [`storage_node_api::RepositoryId`].
    RepositoryKey
}
