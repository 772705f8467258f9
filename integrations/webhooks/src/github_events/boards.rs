//! The payloads of boards and their cards. Creators and times that are not stored are left out.

use domain::ObjectChanged;
use github_core::models::SimpleUser;
use github_core::{NodeId, Result, Time};
use runtime::Timestamp;
use serde_json::{Value, json};

use super::objects::decode;
use super::{Recipients, load_account};

impl Recipients<'_> {
    pub(super) async fn board(&self, change: &ObjectChanged) -> Result<Value> {
        let (details, owner) = (
            &change.details,
            load_account(&self.cx.state, change.owner).await?,
        );
        let project = NodeId::Project(
            NodeId::account(&owner).to_string(),
            decode(&details["number"])?,
        )
        .to_string();
        let time_of = |action| json!((change.action == action).then_some(Time::from(change.time)));
        let (mut body, mut model) = (json!({}), details.clone());
        if let Ok((id, repository, number, is_pull)) = decode(&details["item"]) {
            let (kind, content) = if is_pull {
                ("PullRequest", NodeId::PullRequest(repository, number))
            } else {
                ("Issue", NodeId::Issue(repository, number))
            };
            model = json!({
                "id": id, "node_id": NodeId::ProjectItem(project.clone(), id), "project_node_id": project,
                "content_node_id": content, "content_type": kind, "archived_at": null,
            });
            if let Ok((key, name)) = decode::<(String, String)>(&details["field"]) {
                body["changes"]["field_value"] = json!({ "field_node_id": NodeId::ProjectField(project, key), "field_name": name });
            }
        } else {
            model.as_object_mut().map(|it| it.remove("changes"));
            (model["node_id"], model["owner"]) = (
                project.into(),
                json!(SimpleUser::new(&owner, &self.cx.urls)),
            );
            model["created_at"] = json!(Time::from(decode::<Timestamp>(&details["created_at"])?));
            (model["closed_at"], model["deleted_at"]) = (time_of("closed"), time_of("deleted"));
            model["description"] = Value::Null;
            model["deleted_by"] = json!(
                self.envelope
                    .0
                    .get("sender")
                    .filter(|_| change.action == "deleted")
            );
        }
        if change.action == "created" {
            (model["created_at"], model["creator"]) =
                (time_of("created"), json!(self.envelope.0.get("sender")));
        }
        model["updated_at"] = json!(Time::from(change.time));
        body[&change.kind] = model;
        Ok(body)
    }
}
