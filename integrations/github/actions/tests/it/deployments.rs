//! Deployments of clients and of jobs.

use ci_engine::{Conclusion, Progress};
use platform_db::sql;

use crate::github_actions::site::{Site, workflow};

#[tokio::test]
async fn a_client_creates_deployments_and_reports_on_them() {
    let site = Site::start().await;
    site.push("alice/app", "main", &[]).await;
    site.push("alice/app", "old", &[]).await;
    let sha = site.push("alice/app", "main", &[]).await;
    let client = site.below("deployments".to_owned());
    let script = r#"POST ~ {"ref":"gone"} -> 422; errors/0/message = No ref found for: gone
        POST ~ {"ref":"old"} -> 422
        POST ~ {"ref":"main","payload":[]} -> 422
        POST ~ {"ref":"main","environment":"a\u0000"} -> 422
        POST ~ {"ref":"main","required_contexts":["tests"]} -> 409
        POST ~ {"ref":"old","auto_merge":false,"environment":"QA"} -> 201; production_environment = false
        POST ~ {"ref":"main","task":"migrate","payload":{"a":null}} -> 201; payload = {"a":null}; sha = SHA
        GET ~?environment=qa -> 200; */ref = old
        GET ~?ref=old -> 200; */task = deploy
        GET ~?task=migrate -> 200; */environment = production
        GET ~?sha=SHA -> 200; */creator/login = alice
        GET ~ -> 200; */ref = main old"#;
    let list = site.check(&client, &script.replace("SHA", &sha)).await;
    let [new, old] = [0, 1].map(|index| list[index]["id"].to_string());
    let script = r#"POST ~/OLD/statuses {"state":"done"} -> 422
        POST ~/OLD/statuses {"state":"success","log_url":"javascript:1"} -> 422
        POST ~/OLD/statuses {"state":"success","target_url":"https://a.example/"} -> 201; log_url = https://a.example/
        POST ~/NEW/statuses {"state":"success","environment":"qa","auto_inactive":false} -> 201
        GET ~/NEW -> 200; environment = qa; original_environment = production
        DELETE ~/OLD -> 422
        POST ~/NEW/statuses {"state":"success"} -> 201
        GET ~/OLD/statuses -> 200; */state = inactive success"#;
    let statuses = site
        .check(&client, &script.replace("NEW", &new).replace("OLD", &old))
        .await;
    client.by("bob").call(&format!("DELETE ~/{old}"), 403).await;
    let script = "GET ~/OLD/statuses/STATUS -> 200; environment = QA
        GET ~/NEW/statuses/STATUS -> 404
        DELETE ~/OLD -> 204
        DELETE ~/NEW -> 204
        GET ~/NEW -> 404";
    site.check(
        &client,
        &script
            .replace("NEW", &new)
            .replace("OLD", &old)
            .replace("STATUS", &statuses[0]["id"].to_string()),
    )
    .await;
}

#[tokio::test]
async fn deployments_start_workflows_except_for_jobs_and_the_commits_of_forks() {
    let site = Site::start().await;
    let title = "run-name: ${{ github.event.deployment.task }}-${{ github.event.deployment_status.state }}\n";
    let file = title.to_owned() + &workflow("[deployment, deployment_status]", "");
    let sha = site
        .push(
            "alice/app",
            "main",
            &[(".github/workflows/deploy.yml", &file)],
        )
        .await;
    for (permissions, status) in [("contents: write", 403), ("deployments: write", 201)] {
        let line = format!(r#"POST ~/deployments {{"ref":"main"}} -> {status}"#);
        site.check(&site.job_client(permissions).await, &line).await;
    }
    let of_fork = site.open_pull("bob").await;
    let script = r#"POST ~/deployments {"ref":"FORK"} -> 201
        POST ~/deployments {"ref":"refs/pull/1/head"} -> 201
        POST ~/deployments {"ref":"SHA","task":"commit"} -> 201
        POST ~/deployments {"ref":"main","task":"branch"} -> 201"#;
    let deployment = site
        .check(
            &site.owner,
            &script.replace("SHA", &sha).replace("FORK", &of_fork),
        )
        .await;
    let script = r#"POST URL {"state":"success"} -> 201
        POST URL {"state":"inactive"} -> 201
        GET ~/actions/workflows/deploy.yml/runs -> 200; workflow_runs/*/display_title = branch-success branch- commit-"#;
    site.check(
        &site.owner,
        &script.replace("URL", deployment["statuses_url"].as_str().unwrap()),
    )
    .await;
}

#[tokio::test]
async fn a_job_with_an_environment_is_reviewed_and_recorded() {
    let site = Site::start().await;
    let script = r#"PUT ~/environments/live {"reviewers":[{"type":"User","id":BOB}]} -> 200"#;
    let environment = site
        .check(
            &site.owner,
            &script.replace("BOB", &site.bob.id.to_string()),
        )
        .await;
    site.run(&workflow(
        "push",
        "environment: {name: tests, deployment: false}",
    ))
    .await;
    let run = site.run(&workflow("push", "environment: live")).await;
    let (id, client) = (environment["id"].to_string(), site.below(run.page_path()));
    let script = r#"GET ~/pending_deployments -> 200; */current_user_can_approve = false; 0/reviewers/*/reviewer/login = bob
        POST ~/pending_deployments {"environment_ids":[ID],"state":"approved"} -> 403"#;
    site.check(&client, &script.replace("ID", &id)).await;
    let script = r#"POST ~/pending_deployments {"environment_ids":[ID],"state":"approved","comment":"Go"} -> 200; */ref = main
        POST ~/pending_deployments {"environment_ids":[ID],"state":"rejected"} -> 422
        GET ~/approvals -> 200; */comment = Go; */user/login = bob; 0/environments/*/name = live"#;
    site.check(&client.by("bob"), &script.replace("ID", &id))
        .await;
    let task = site.take(&run, "build").await;
    let progress = Progress {
        environment_url: Some("https://live.example/".to_owned()),
        conclusion: Some(Conclusion::Success),
        ..Progress::default()
    };
    site.report(&task, progress).await;
    let script = "GET ~/deployments -> 200; */id = JOB
        GET ~/deployments/JOB/statuses -> 200; */state = success in_progress queued pending
        GET ~/deployments/JOB/statuses -> 200; 0/environment_url = https://live.example/
        DELETE ~/deployments/JOB -> 204
        POST ~/RUN/rerun -> 201
        POST ~/RUN/cancel -> 202
        GET ~/deployments/JOB -> 404
        GET ~/deployments -> 200; */environment = live";
    site.check(
        &site.owner,
        &script
            .replace("JOB", &task.id.to_string())
            .replace("RUN", &run.page_path()),
    )
    .await;
    let job = site.job_client("contents: read").await;
    site.check(&job, "GET ~/deployments -> 200; */id =").await;
    site.check(&client, "DELETE ~ -> 204").await;
    for table in ["ci_deployments", "ci_deployment_statuses"] {
        let count = sql!(format!("SELECT count(*) FROM {table}"));
        assert_eq!(site.engine.db.fetch_one::<u64>(count).await.unwrap(), 0);
    }
}
