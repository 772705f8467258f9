//! The documents that describe the service (RFC 7644, section 4).

use serde_json::{Value, json};

use crate::error::{Result, ScimError};
use crate::limits::{BODY_BYTES, PAGE_RESOURCES};
use crate::protocol::attributes::{Attribute, ENTERPRISE, ENTERPRISE_USER, Kind, Type};
use crate::protocol::list_response;

/// Returns the document at `/{endpoint}` or `/{endpoint}/{id}`.
pub(crate) fn describe(base: &str, endpoint: &str, id: Option<&str>) -> Result<Value> {
    let (resource_type, mut documents) = match endpoint {
        "ServiceProviderConfig" => (endpoint, vec![features()]),
        "ResourceTypes" => ("ResourceType", Kind::ALL.map(resource_type).to_vec()),
        "Schemas" => ("Schema", schemas()),
        _ => return Err(ScimError::not_found("endpoint")),
    };
    for document in &mut documents {
        let location = match document["id"].as_str() {
            Some(id) => format!("{base}/{endpoint}/{id}"),
            None => format!("{base}/{endpoint}"),
        };
        document["schemas"] = json!([format!(
            "urn:ietf:params:scim:schemas:core:2.0:{resource_type}"
        )]);
        document["meta"] = json!({ "resourceType": resource_type, "location": location });
    }
    match documents.iter().find(|it| it["id"].as_str() == id) {
        Some(document) => Ok(document.clone()),
        None if id.is_none() => Ok(list_response(&documents, documents.len(), 0)),
        None => Err(ScimError::not_found(resource_type)),
    }
}

fn features() -> Value {
    json!({
        "patch": { "supported": true },
        "filter": { "supported": true, "maxResults": PAGE_RESOURCES },
        "bulk": { "supported": false, "maxOperations": 0, "maxPayloadSize": BODY_BYTES },
        "changePassword": { "supported": false },
        "sort": { "supported": false },
        "etag": { "supported": false },
        "authenticationSchemes": [{
            "type": "oauthbearertoken",
            "name": "Bearer token",
            "description": "A SCIM token from a site administrator",
            "primary": true,
        }],
    })
}

fn resource_type(kind: Kind) -> Value {
    let name = kind.as_str();
    let mut document =
        json!({ "id": name, "name": name, "endpoint": format!("/{name}s"), "schema": kind.urn() });
    if kind == Kind::User {
        document["schemaExtensions"] = json!([{ "schema": ENTERPRISE, "required": false }]);
    }
    document
}

fn schemas() -> Vec<Value> {
    let core = Kind::ALL.map(|kind| {
        let attributes = definitions(kind.attributes(), kind.name_attribute());
        json!({ "id": kind.urn(), "name": kind.as_str(), "attributes": attributes })
    });
    let attributes = definitions(ENTERPRISE_USER, "");
    let extension = json!({ "id": ENTERPRISE, "name": "EnterpriseUser", "attributes": attributes });
    core.into_iter().chain([extension]).collect()
}

fn definitions(attributes: &[Attribute], unique: &str) -> Vec<Value> {
    let is_own = |it: &&Attribute| !["id", "externalId", "meta", ENTERPRISE].contains(&it.name);
    let define = |attribute: &Attribute| {
        let is_unique = attribute.name == unique;
        let mut definition = json!({
            "name": attribute.name,
            "multiValued": attribute.is_list,
            "required": is_unique,
            "caseExact": matches!(attribute.data_type, Type::Exact),
            "mutability": if attribute.is_read_only { "readOnly" } else { "readWrite" },
            "returned": "default",
            "uniqueness": if is_unique { "server" } else { "none" },
        });
        let data_type = match attribute.data_type {
            Type::Text | Type::Exact => "string",
            Type::Boolean => "boolean",
            Type::Time => "dateTime",
            Type::Reference(target) => {
                definition["referenceTypes"] = json!([target]);
                "reference"
            }
            Type::Complex(children) => {
                definition["subAttributes"] = definitions(children, "").into();
                "complex"
            }
        };
        definition["type"] = data_type.into();
        definition
    };
    attributes.iter().filter(is_own).map(define).collect()
}
