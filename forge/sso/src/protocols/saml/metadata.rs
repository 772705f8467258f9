//! An identity provider's metadata.

use saml_rs::constants::Binding;
use saml_rs::metadata::{Endpoint, IdpMetadataConfig, generate_idp_metadata};
use saml_rs::xml::dom::{self, Node};
use saml_rs::{IdpDescriptor, MetadataTrustPolicy, SamlError};

use crate::protocols::saml::xml::{children, descendants};

/// The required parts of a provider's metadata.
#[derive(Debug)]
pub(crate) struct Metadata {
    pub(super) descriptor: IdpDescriptor,
    pub(super) certificates: Vec<String>,
    /// Whether the provider takes requests only from a form.
    pub(super) needs_post: bool,
}

impl Metadata {
    /// Reads the identity provider's role, and ignores the others that ADFS and Entra ID describe.
    ///
    /// Its wish for signed requests is replaced by ours, because the library refuses a difference,
    /// and Keycloak states that wish for clients that do not sign too.
    pub(super) fn parse(text: &str, signs_requests: bool) -> Result<Self, SamlError> {
        let missing = |what: &str| SamlError::MissingMetadata(what.to_owned());
        let document = dom::parse(text.trim_start_matches('\u{feff}').trim())?;
        let mut entities = descendants(&document.root, "EntityDescriptor");
        entities.retain(|entity| children(entity, "IDPSSODescriptor").next().is_some());
        let [entity] = entities[..] else {
            return Err(missing("exactly one entity with an IDPSSODescriptor"));
        };
        let roles = || children(entity, "IDPSSODescriptor");
        let service = |binding: Binding| {
            let mut services = roles().flat_map(|role| children(role, "SingleSignOnService"));
            let found = services.find(|it| it.attr("Binding") == Some(binding.urn()))?;
            Some((binding, found.attr("Location")?))
        };
        let (binding, location) = service(Binding::Redirect)
            .or_else(|| service(Binding::Post))
            .ok_or_else(|| missing("SingleSignOnService for HTTP-Redirect or HTTP-POST"))?;
        let certificates: Vec<_> = roles().flat_map(signing_certificates).collect();
        if certificates.is_empty() {
            return Err(missing("a signing certificate"));
        }
        let entity_id = entity.attr("entityID").ok_or_else(|| missing("entityID"))?;
        let text = generate_idp_metadata(&IdpMetadataConfig {
            entity_id: entity_id.to_owned(),
            signing_certs: certificates.clone(),
            want_authn_requests_signed: signs_requests,
            single_sign_on_service: vec![Endpoint::new(binding, location)],
            ..IdpMetadataConfig::default()
        });
        let trust = MetadataTrustPolicy::UnsignedForCompatibility;
        Ok(Self {
            descriptor: IdpDescriptor::from_metadata_xml(&text, trust)?,
            certificates,
            needs_post: binding == Binding::Post,
        })
    }
}

/// Returns the certificates of the keys that may sign. A key without a `use` has both uses.
fn signing_certificates(role: &Node) -> Vec<String> {
    let keys: Vec<_> = children(role, "KeyDescriptor").collect();
    let is_signing = |key: &&&Node| keys.len() == 1 || key.attr("use") != Some("encryption");
    let signing = keys.iter().filter(is_signing);
    let certificates = signing.flat_map(|key| descendants(key, "X509Certificate"));
    let base64 = |it: &Node| it.text.split_ascii_whitespace().collect();
    certificates.map(base64).collect()
}
