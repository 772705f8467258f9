use frontend_code::CodeModule;
use frontend_home::{ActivityModule, HomeModule};
use platform_testkit::forge::Builder;
use platform_testkit::{Request, Response, TestForge};
use serde_json::json;

/// A forge with the users alice, bob and carol, and alice's repositories `open` and `secret`.
pub(crate) struct Harness {
    pub(crate) forge: TestForge,
}

impl Harness {
    pub(crate) async fn start() -> Self {
        Self::start_with(TestForge::builder()).await
    }

    pub(crate) async fn start_with(builder: Builder) -> Self {
        let builder = builder.modules(|state| {
            vec![
                Box::new(CodeModule),
                Box::new(HomeModule),
                Box::new(ActivityModule::new(state)),
            ]
        });
        let forge = builder.start().await;
        // Installs the subscriptions.
        forge.run_jobs().await;
        for name in ["alice", "bob", "carol"] {
            forge.user(name).await;
        }
        for (name, private) in [("open", false), ("secret", true)] {
            let body = json!({"name": name, "private": private, "description": "<b>bold</b>"});
            let request = Request::new("POST", "/api/v1/user/repos").by("alice");
            assert_eq!(forge.send(request.json(&body)).await.status, 201);
        }
        Self { forge }
    }

    /// Sends a REST request such as `GET /user` as a user, or anonymously for `""`.
    pub(crate) async fn call(&self, user: &str, line: &str, status: u16) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        let request = Request::new(method, &format!("/api/v1{path}"));
        let request = if user.is_empty() {
            request
        } else {
            request.by(user)
        };
        let response = self.forge.send(request.json(&json!({}))).await;
        assert_eq!(
            response.status,
            status,
            "{user} {line}: {}",
            response.text()
        );
        response
    }

    /// Returns one field of each item of a list, which must be complete.
    pub(crate) async fn list(&self, user: &str, path: &str, field: &str) -> Vec<String> {
        let response = self.call(user, &format!("GET {path}"), 200).await;
        let items = response.json().as_array().unwrap().clone();
        assert_eq!(
            response.header("x-total-count"),
            Some(items.len().to_string().as_str())
        );
        items
            .iter()
            .map(|item| item[field].as_str().unwrap().to_owned())
            .collect()
    }

    /// Returns a number in an object, as alice sees it.
    pub(crate) async fn number(&self, path: &str, field: &str) -> u64 {
        self.call("alice", &format!("GET {path}"), 200).await.json()[field]
            .as_u64()
            .unwrap()
    }

    pub(crate) async fn user(&self, name: &str) -> domain::User {
        self.forge
            .forge
            .accounts
            .by_name(name)
            .await
            .unwrap()
            .unwrap()
    }

    pub(crate) async fn repository(&self, name: &str) -> domain::Repository {
        self.forge
            .forge
            .repositories
            .find("alice", name)
            .await
            .unwrap()
            .unwrap()
    }

    pub(crate) async fn count(&self, rows: &str) -> u64 {
        let query = platform_db::sql!(format!("SELECT count(*) FROM {rows}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }
}
