//! Branches and their protection.

use crate::github_repositories::fixture::Fixture;

#[tokio::test]
async fn protection_is_enforced_as_it_is_described() {
    let mut fixture = Fixture::new().await;
    fixture.set("$rule", "~/branches/main/protection".to_owned());
    fixture.set("$file", r#"{"message":"Add","content":""}"#.to_owned());
    let requests = r#"
alice GET $rule => 404; /message = Branch not protected
bob PUT $rule {} => 403
alice PUT $rule {"lock_branch":true} => 422; body has lock_branch
alice PUT $rule {"enforce_admins":true} => 422; /errors/0/code = missing_field
alice PUT $rule {"required_status_checks":null,"enforce_admins":null,"required_pull_request_reviews":null,"restrictions":null}
  => 200; /required_pull_request_reviews = null; /allow_force_pushes/enabled = false
bob PUT ~/contents/a $file => 201
bob PATCH ~/git/refs/heads/main {"sha":"$root","force":true} => 422; /message has force-push
alice PUT $rule {"required_status_checks":{"strict":true,"contexts":["test"]},"enforce_admins":true,"required_linear_history":true,
  "required_pull_request_reviews":{"required_approving_review_count":2,"dismissal_restrictions":{}},"restrictions":null} => 200
alice GET $rule => 200; /required_linear_history/enabled = true; /restrictions = null
alice GET /api/v1/repos/alice/project/branch_protections/main
  => 200; /required_approvals = 2; /block_on_outdated_branch = true; /status_check_job_names = true
- GET ~/branches/main => 200; /protected = true; /protection/required_status_checks/contexts = ["test"]
bob PUT ~/contents/b $file => 409
alice DELETE $rule/enforce_admins => 204
alice GET $rule/enforce_admins => 200; /enabled = false
alice POST $rule/enforce_admins => 200; /enabled = true
alice POST $rule/required_signatures => 200; /enabled = true
alice DELETE $rule/required_signatures => 204
alice GET $rule/required_signatures => 200; /enabled = false
alice PATCH $rule/required_pull_request_reviews {"bypass_pull_request_allowances":{"users":["bob"]}} => 200
alice PATCH $rule/required_pull_request_reviews {"dismiss_stale_reviews":true} => 200; /required_approving_review_count = 2
alice GET $rule/required_pull_request_reviews => 200; /dismiss_stale_reviews = true
alice DELETE $rule/required_pull_request_reviews => 204
bob PUT ~/contents/b $file => 409
alice PATCH $rule/required_status_checks {"checks":[{"context":"a","app_id":-1}]} => 200; /strict = true
alice PATCH $rule/required_status_checks {"checks":[{"context":"a","app_id":7}]} => 422
alice POST $rule/required_status_checks/contexts ["a","b"] => 200; body = ["a","b"]
alice DELETE $rule/required_status_checks/contexts {"contexts":["a"]} => 200; body = ["b"]
alice PUT $rule/required_status_checks/contexts {"contexts":["c"]} => 200
alice GET $rule/required_status_checks/contexts => 200; body = ["c"]
alice GET $rule/required_status_checks => 200; /checks/*/context = c
alice DELETE $rule/required_status_checks => 204
alice GET $rule/required_status_checks => 404
bob PUT ~/contents/b $file => 201
alice PATCH $rule/required_pull_request_reviews {"bypass_pull_request_allowances":{"users":["bob"]}}
  => 200; /bypass_pull_request_allowances/users/*/login = bob
alice PATCH $rule/required_status_checks {"contexts":["a"]} => 200
bob PUT ~/contents/c $file => 409
alice DELETE $rule => 204
bob PUT ~/contents/c $file => 201
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn a_check_that_stays_required_is_not_opened_to_jobs() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
alice POST /api/v1/repos/alice/project/branch_protections
  {"rule_name":"main","enable_status_check":true,"status_check_contexts":["audit","old"]} => 201
alice DELETE ~/branches/main/protection/required_status_checks/contexts ["old"] => 200
alice PUT ~/branches/main/protection {"required_status_checks":{"contexts":["audit"]},"enforce_admins":true,
  "required_pull_request_reviews":null,"restrictions":null} => 200
alice GET /api/v1/repos/alice/project/branch_protections/main => 200; /status_check_job_names = false
alice PUT ~/branches/main/protection/required_status_checks/contexts ["test"] => 200
alice GET /api/v1/repos/alice/project/branch_protections/main => 200; /status_check_job_names = true
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn pushes_are_restricted_to_users_and_teams() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
alice POST /api/v1/orgs {"username":"acme"} => 201
alice POST /api/v1/orgs/acme/teams {"name":"dev","permission":"write","units":["repo.code"]} => 201; /id as $team
alice POST /orgs/acme/repos {"name":"app","team_id":1} => 422
alice POST /orgs/acme/repos {"name":"app","auto_init":true,"team_id":$team} => 201; /url as $app
alice GET /api/v1/teams/$team/repos => 200; /*/name = app
alice GET $app/branches/main => 200; /protection_url as $rule
alice PUT $rule {"required_status_checks":null,"enforce_admins":null,"required_pull_request_reviews":null,
  "restrictions":{"users":["nobody"],"teams":[]}} => 422
alice PUT $rule {"required_status_checks":null,"enforce_admins":null,"required_pull_request_reviews":null,
  "restrictions":{"users":[],"teams":["dev"],"apps":[]}} => 200; /restrictions/url as $list
alice PUT $app/contents/a {"message":"Add","content":""} => 409
alice POST $list/users {"users":["alice"]} => 200; /*/login = alice
alice PUT $app/contents/a {"message":"Add","content":""} => 201
alice GET $list => 200; /teams/*/slug = dev; /users/*/login = alice
alice DELETE $list/users ["alice"] => 200; body = []
alice PUT $list/users ["alice"] => 200
alice GET $list/users => 200; /*/login = alice
alice PUT $list/teams [] => 200; body = []
alice POST $list/teams {"teams":["dev"]} => 200
alice GET $list/teams => 200; /*/slug = dev
alice DELETE $list/teams ["dev"] => 200; body = []
alice GET $list/apps => 200; body = []
alice DELETE $list => 204
alice GET $list => 404
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn a_branch_is_edited_and_renamed_without_changing_its_siblings() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
bob POST ~/git/refs {"ref":"refs/heads/v/1","sha":"$root"} => 201
bob POST ~/git/refs {"ref":"refs/heads/v/2","sha":"$root"} => 201
alice POST /api/v1/repos/alice/project/branch_protections {"rule_name":"v/*"} => 201
- GET ~/branches => 200; /*/name = main v/1 v/2; /*/protected = false true true
- GET ~/branches?protected=true&per_page=1 => 200; /*/name = v/1
- GET ~/branches?protected=false => 200; /*/name = main
- GET ~/branches/v%2F1 => 200; /commit/sha = $root
- GET ~/branches/v => 404; /message = Branch not found
alice DELETE ~/branches/v/1/protection => 422
alice PATCH ~/branches/v/1/protection/required_status_checks {"contexts":["test"]} => 200
alice GET ~/branches/v/1/protection => 200; /required_status_checks/contexts = ["test"]
alice GET ~/branches/v/2/protection => 200; /required_status_checks = null
alice DELETE ~/branches/v/1/protection/required_status_checks => 204
bob PUT ~/contents/a {"message":"Add","content":"","branch":"v/1"} => 409
bob POST ~/branches/main/rename {"new_name":"trunk"} => 403
alice POST ~/branches/main/rename {"new_name":"trunk"} => 201; /name = trunk
- GET ~ => 200; /default_branch = trunk
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn protection_combines_the_matching_rules_and_has_safe_defaults() {
    let mut fixture = Fixture::new().await;
    fixture.set("$rule", "~/branches/main/protection".to_owned());
    let requests = r#"
alice PUT $rule {"required_status_checks":null,"enforce_admins":null,"required_pull_request_reviews":{},"restrictions":null}
  => 200; /enforce_admins/enabled = true; /required_pull_request_reviews/dismiss_stale_reviews = true
alice PUT $rule {"required_status_checks":{"contexts":["a"]},"enforce_admins":false,"restrictions":null,"allow_deletions":true,
  "required_pull_request_reviews":{"dismiss_stale_reviews":false}}
  => 200; /enforce_admins/enabled = false; /required_pull_request_reviews/dismiss_stale_reviews = false
alice POST /api/v1/repos/alice/project/branch_protections
  {"rule_name":"**","required_approvals":3,"enable_status_check":true,"status_check_contexts":["b"]} => 201
alice GET $rule => 200; /required_status_checks/contexts = ["a","b"]; /allow_deletions/enabled = false
alice GET $rule => 200; /enforce_admins/enabled = true; /required_pull_request_reviews/required_approving_review_count = 3
alice POST $rule/required_status_checks/contexts ["c"] => 200; body = ["a","c","b"]
alice GET /api/v1/repos/alice/project/branch_protections/main => 200; /required_approvals = 1
"#;
    fixture.run(requests).await;
}
