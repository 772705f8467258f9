//! The columns, fields, saved filters and rules of a board. The board's own route lists them.

use frontend_core::routing::ApiRoute;
use serde::Serialize;
use utoipa::ToSchema;

use crate::layout::{
    Column, ColumnInput, Field, FieldInput, FilterInput, Layout, PartId, Rule, RuleInput,
    SavedFilter, Trigger, by_id,
};

pub(super) fn routes() -> Vec<ApiRoute> {
    let all = [
        columns::routes(),
        fields::routes(),
        filters::routes(),
        rules::routes(),
    ];
    all.into_iter().flatten().collect()
}

/// An automation rule.
#[derive(Serialize, ToSchema)]
pub(super) struct ProjectRule {
    id: PartId,
    name: String,
    event: Trigger,
    filter: String,
    add: bool,
    /// The name of the column that it moves cards to.
    column: Option<String>,
    /// The name of the field that it sets.
    field: Option<String>,
    value: Option<String>,
    /// Why it cannot do its work at present. Only writers get it.
    fault: Option<String>,
}

impl ProjectRule {
    pub(super) fn new(rule: &Rule, layout: &Layout) -> Self {
        let column = rule.column.and_then(|id| by_id(&layout.columns, id));
        let field = rule.field.and_then(|id| by_id(&layout.fields, id));
        Self {
            id: rule.id,
            name: rule.name.clone(),
            event: rule.event,
            filter: rule.filter.clone(),
            add: rule.add,
            column: column.map(|column| column.name.clone()),
            field: field.map(|field| field.name.clone()),
            value: field.map(|field| field.display(&rule.value).to_owned()),
            fault: by_id(&layout.rules, rule.id).and_then(|rule| rule.fault.clone()),
        }
    }
}

/// Defines a module with the routes that create, edit and delete one kind of part.
macro_rules! part_routes {
    (
        $module:ident, $input:ident => $model:ident by $convert:expr,
        post $list:tt $create_id:tt $create:tt,
        patch $item:tt $edit_id:tt $edit:tt,
        delete $delete_id:tt $delete:tt,
    ) => {
        mod $module {
            use axum::Json;
            use frontend_core::api::json::Body;
            use frontend_core::routes;
            use frontend_core::routing::ApiRoute;
            use http::StatusCode;

            use super::{$input, $model};
            use crate::api::ApiResult;
            use crate::extract::Target;
            use crate::layout::{Input, Layout};

            pub(super) fn routes() -> [ApiRoute; 2] {
                [routes!(create), routes!(edit, delete)]
            }

            async fn put(target: &Target, input: &$input) -> ApiResult<Json<$model>> {
                let convert: fn(&<$input as Input>::Part, &Layout) -> $model = $convert;
                let saved = target.scope.put_part(&target.board, target.part(), input);
                let (board, part) = saved.await?;
                Ok(Json(convert(&part, &board.layout)))
            }

            #[utoipa::path(
                                post, path = $list, operation_id = $create_id, summary = $create,
                                request_body = $input, responses((status = 201, body = $model)),
                            )]
            async fn create(
                target: Target,
                Body(input): Body<$input>,
            ) -> ApiResult<(StatusCode, Json<$model>)> {
                Ok((StatusCode::CREATED, put(&target, &input).await?))
            }

            #[utoipa::path(
                                patch, path = $item, operation_id = $edit_id, summary = $edit,
                                request_body = $input, responses((status = 200, body = $model)),
                            )]
            async fn edit(target: Target, Body(input): Body<$input>) -> ApiResult<Json<$model>> {
                put(&target, &input).await
            }

            #[utoipa::path(
                                delete, path = $item, operation_id = $delete_id, summary = $delete,
                                responses((status = 204)),
                            )]
            async fn delete(target: Target) -> ApiResult<StatusCode> {
                let id = target.part().ok_or(tracker_core::TrackerError::NotFound)?;
                target
                    .scope
                    .delete_part::<$input>(&target.board, id)
                    .await?;
                Ok(StatusCode::NO_CONTENT)
            }
        }
    };
}

part_routes! {
    columns, ColumnInput => Column by |column, _| column.clone(),
    post "/projects/{project}/columns" "CreateProjectColumn" "Adds a column.",
    patch "/projects/{project}/columns/{id}" "EditProjectColumn" "Edits or moves a column.",
    delete "DeleteProjectColumn" "Deletes a column. Its cards go to the first one.",
}

part_routes! {
    fields, FieldInput => Field by |field, _| field.clone(),
    post "/projects/{project}/fields" "CreateProjectField" "Adds a custom field.",
    patch "/projects/{project}/fields/{id}" "EditProjectField" "Edits a field or its options.",
    delete "DeleteProjectField" "Deletes a field with its values.",
}

part_routes! {
    filters, FilterInput => SavedFilter by |filter, _| filter.clone(),
    post "/projects/{project}/filters" "CreateProjectFilter" "Saves a filter.",
    patch "/projects/{project}/filters/{id}" "EditProjectFilter" "Edits a saved filter.",
    delete "DeleteProjectFilter" "Deletes a saved filter.",
}

part_routes! {
    rules, RuleInput => ProjectRule by ProjectRule::new,
    post "/projects/{project}/rules" "CreateProjectRule" "Adds an automation rule.",
    patch "/projects/{project}/rules/{id}" "EditProjectRule" "Edits a rule.",
    delete "DeleteProjectRule" "Deletes a rule.",
}
