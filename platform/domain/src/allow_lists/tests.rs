use std::net::IpAddr;

use storage_node_api::{ReadPoint, RepositoryId};

use crate::accounts::Owner;
use crate::allow_lists::{AllowList, AllowListError};
use crate::keys::DeployKey;
use crate::limits::ALLOW_LIST_NETWORKS;
use crate::organizations::NewOrganization;
use crate::permissions::{JobPermission, Reason, authorize_with_job_permission};
use crate::repositories::RepositoryVisibility;
use crate::testing::{forge, user};
use crate::tokens::{JobGrant, Level};
use crate::{
    Access, Action, Forge, KeyId, Repository, RepositoryKey, Unit, User, Viewer, authorize,
};

fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn list(text: &str) -> AllowList {
    AllowList::from_text(text).unwrap()
}

fn repository(owner: &Owner, is_private: bool) -> Repository {
    let (key, storage) = (RepositoryKey(1), RepositoryId([0; 16]));
    Repository {
        visibility: RepositoryVisibility::private_if(is_private),
        ..Repository::new(
            key,
            owner.clone(),
            "r".to_owned(),
            storage,
            Default::default(),
        )
    }
}

async fn organization(forge: &Forge, owner: &User) -> Owner {
    let new = NewOrganization {
        name: "acme",
        ..Default::default()
    };
    forge.organizations.create(owner, new).await.unwrap().owner
}

#[test]
fn a_list_admits_the_addresses_of_its_networks() {
    for (networks, address, is_admitted) in [
        ("", "0.0.0.0", true),
        ("192.0.2.0/24", "192.0.2.255", true),
        ("192.0.2.0/24", "192.0.3.0", false),
        ("192.0.2.7", "::ffff:192.0.2.7", true),
        ("::ffff:192.0.2.0/120", "192.0.2.7", true),
        ("192.0.2.7 2001:db8::/32", "2001:db8:1::1", true),
        ("::/0", "::ffff:192.0.2.7", false),
        ("0.0.0.0/0", "2001:db8::1", false),
        ("0.0.0.0/0 ::/0", "0.0.0.0", false),
    ] {
        assert_eq!(
            list(networks).admits(ip(address)),
            is_admitted,
            "{networks} {address}"
        );
    }
    assert_eq!(
        list("::1/128 ::ffff:10.0.0.0/104 10.0.0.0/8").to_text(),
        "::1 10.0.0.0/8"
    );
    for (entry, message) in [
        ("", "neither"),
        ("host.example", "neither"),
        ("192.0.2.0/33", "neither"),
        ("192.0.2.7/8", "write 192.0.0.0/8 or 192.0.2.7"),
    ] {
        let error = AllowList::parse([entry]).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
    let many = Vec::from_iter((0..=ALLOW_LIST_NETWORKS).map(|it| format!("2001:db8::{it}")));
    let parsed = AllowList::parse(many.iter().map(String::as_str));
    assert_eq!(parsed, Err(AllowListError::TooManyNetworks));
}

#[tokio::test]
async fn every_kind_of_client_outside_the_list_reads_only_what_is_public() {
    let forge = forge().await;
    let (lists, alice) = (&forge.allow_lists, user(&forge, "alice").await);
    let owner = organization(&forge, &alice).await;
    let inside = ip("192.0.2.7");
    lists
        .set(&owner, &list("192.0.2.0/24"), inside)
        .await
        .unwrap();
    let alice = forge.accounts.by_name("alice").await.unwrap().unwrap();
    let (private, public) = (repository(&owner, true), repository(&owner, false));
    let permissions =
        [JobPermission::Contents, JobPermission::Statuses].map(|it| (it, Level::Write));
    let job = Viewer::with_password(User {
        job: Some(JobGrant::new(&private, &permissions)),
        ..alice.clone()
    });
    let key = Viewer::DeployKey(DeployKey {
        id: KeyId(1),
        repository: private.key,
        read_only: false,
        by: alice.id,
        origin: alice.origin.clone(),
    });
    let administrator = Viewer::with_password(User {
        is_admin: true,
        ..alice.clone()
    });
    let decide = |viewer: &Viewer| {
        let statuses = JobPermission::Statuses;
        [
            authorize(viewer, Action::Read, Some(&private)),
            authorize(viewer, Action::Write, Some(&public)),
            authorize_with_job_permission(viewer, Action::Write, Unit::Code, statuses, &public),
        ]
    };
    for viewer in [job, key, administrator] {
        assert_eq!(decide(&viewer), [Access::Granted; 3], "background work");
        let located = lists.locate(viewer.clone(), inside).await.unwrap();
        assert_eq!(decide(&located), [Access::Granted; 3]);
        for outside in [ip("198.51.100.1"), ip("0.0.0.0")] {
            let located = lists.locate(viewer.clone(), outside).await.unwrap();
            assert_eq!(
                decide(&located),
                [Access::Forbidden(Reason::Address(outside)); 3]
            );
            assert_eq!(
                authorize(&located, Action::Read, Some(&public)),
                Access::Granted
            );
        }
    }
    // The repository was loaded without her grant.
    let outsider = lists.locate(Viewer::with_password(alice), ip("198.51.100.1"));
    assert_eq!(
        authorize(&outsider.await.unwrap(), Action::Read, Some(&private)),
        Access::Hidden
    );
}

#[tokio::test]
async fn a_running_request_follows_each_change_of_the_list() {
    let forge = forge().await;
    let (lists, alice) = (&forge.allow_lists, user(&forge, "alice").await);
    let owner = organization(&forge, &alice).await;
    let (saver, other) = (ip("192.0.2.7"), ip("2001:db8::1"));
    let viewer = lists
        .locate(Viewer::with_password(alice), other)
        .await
        .unwrap();
    let refusal = lists.set(&owner, &list("2001:db8::/32"), saver).await;
    assert_eq!(refusal, Err(AllowListError::ExcludesClient(saver)));
    for (networks, refused) in [
        ("192.0.2.7", Some(other)),
        ("192.0.2.7 2001:db8::/32", None),
        ("192.0.2.0/24", Some(other)),
        ("", None),
    ] {
        lists.set(&owner, &list(networks), saver).await.unwrap();
        let current = forge
            .present(&viewer, ReadPoint::Linearizable)
            .await
            .unwrap();
        assert_eq!(current.address(), Some(other));
        assert_eq!(current.refused_address(owner.id), refused, "{networks}");
    }
}
