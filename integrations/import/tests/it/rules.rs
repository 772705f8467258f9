//! The rules of each service in the report.

use serde_json::json;

use crate::integrations_import::fake::{Fake, TOKEN};
use crate::integrations_import::{World, left_out};

#[tokio::test]
async fn the_report_names_the_rules_of_every_service_and_those_that_it_cannot_read() {
    let (world, fake) = (World::start().await, Fake::start().await);
    fake.init("acme/project.git", "a.txt", "one\n").await;
    fake.fail_always("/approval_rules", 403);
    let project = json!({
        "name": "project", "path": "project", "slug": "project", "full_name": "acme/project",
        "path_with_namespace": "acme/project", "default_branch": "main",
    });
    for (service, api, lists, expected) in [
        (
            "github",
            "v3/repos/acme/project",
            json!({"branches": [{"name": "main"}], "rulesets": [{"name": "Secrets"}]}),
            "protected branch main, ruleset Secrets",
        ),
        (
            "gitlab",
            "v4/projects/acme%2Fproject",
            json!({"protected_tags": [{"name": "v*"}], "push_rule": {"id": 1, "max_file_size": 5, "member_check": false}}),
            "protected tag v*, push rule max_file_size",
        ),
        (
            "gitea",
            "v1/repos/acme/project",
            json!({"branch_protections": [{"rule_name": "main"}], "tag_protections": [{"name_pattern": "v*"}]}),
            "protected branch main, protected tag v*",
        ),
        (
            "bitbucket",
            "2.0/repositories/acme/project",
            json!({"branch-restrictions": [{"kind": "force", "pattern": "main"}]}),
            "branch restriction force main",
        ),
    ] {
        fake.put(format!("/api/{api}"), project.clone());
        for (path, list) in lists.as_object().unwrap() {
            fake.put(format!("/api/{api}/{path}"), list.clone());
        }
        let request = json!({"clone_addr": fake.url("/acme/project"), "service": service, "auth_token": TOKEN, "repo_name": service});
        let report = world.import(request).await;
        assert_eq!(report["state"], "finished", "{report:#}");
        assert_eq!(left_out(&report, "These rules"), expected);
        let unread = left_out(&report, "kinds of rules");
        assert_eq!(
            unread.starts_with("approval rule ("),
            service == "gitlab",
            "{unread}"
        );
    }
}
