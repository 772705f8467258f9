//! Amazon ECR, whose passwords last 12 hours: an access key gets new ones from `GetAuthorizationToken`.

use http::{HeaderName, Method, StatusCode, header};
use platform_outbound::HttpRequest;
use ring::{digest, hmac};
use runtime::Timestamp;
use serde_json::Value;
use url::Url;

use crate::docker::Token;
use crate::limits::{MAX_TOKEN_LIFETIME, MAX_TOKEN_RESPONSE_BYTES};
use crate::{Remote, UpstreamError, Upstreams};

const TARGET: &str = "AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken";
const BODY: &str = "{}";

/// The API of a registry's region.
pub(crate) struct Api {
    host: String,
    region: String,
}

impl Api {
    /// Returns the API if the URL is a private registry of ECR and the user name an access key's id.
    pub(crate) fn of(registry: &Url, username: &str) -> Option<Self> {
        let host = registry.domain().filter(|_| username.starts_with("AKIA"))?;
        let (host, region) = match Vec::from_iter(host.split('.'))[1..] {
            ["dkr", "ecr", region, "amazonaws", "com"] => {
                (format!("api.ecr.{region}.amazonaws.com"), region)
            }
            ["dkr", "ecr", region, "amazonaws", "com", "cn"] => {
                (format!("api.ecr.{region}.amazonaws.com.cn"), region)
            }
            ["dkr-ecr", region, "on", "aws"] => (format!("ecr.{region}.api.aws"), region),
            _ => return None,
        };
        Some(Self {
            host,
            region: region.to_owned(),
        })
    }

    /// Builds the request, signed with AWS Signature Version 4.
    fn request(&self, key_id: &str, secret: &str, now: Timestamp) -> Option<HttpRequest> {
        let time = jiff::Timestamp::from_second(now.seconds().try_into().ok()?).ok()?;
        let time = time.strftime("%Y%m%dT%H%M%SZ").to_string();
        let headers = [
            ("content-type", "application/x-amz-json-1.1"),
            ("host", self.host.as_str()),
            ("x-amz-date", time.as_str()),
            ("x-amz-target", TARGET),
        ];
        let hash = |text: &str| hex::encode(digest::digest(&digest::SHA256, text.as_bytes()));
        let sign = |key: Vec<u8>, text: &str| {
            let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
            hmac::sign(&key, text.as_bytes()).as_ref().to_vec()
        };
        let names = headers.map(|(name, _)| name).join(";");
        let lines = headers
            .map(|(name, value)| format!("{name}:{value}\n"))
            .concat();
        let canonical = hash(&format!("POST\n/\n\n{lines}\n{names}\n{}", hash(BODY)));
        let scope = format!("{}/{}/ecr/aws4_request", &time[..8], self.region);
        let key = scope
            .split('/')
            .fold(format!("AWS4{secret}").into_bytes(), sign);
        let signature = hex::encode(sign(
            key,
            &format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{canonical}"),
        ));
        let authorization = format!(
            "AWS4-HMAC-SHA256 Credential={key_id}/{scope}, SignedHeaders={names}, Signature={signature}"
        );
        let mut request = HttpRequest::new(
            Method::POST,
            format!("https://{}/", self.host).parse().ok()?,
        );
        for (name, value) in headers.into_iter().filter(|it| it.0 != "host") {
            request
                .headers
                .insert(HeaderName::from_static(name), value.parse().ok()?);
        }
        request
            .headers
            .insert(header::AUTHORIZATION, authorization.parse().ok()?);
        (request.body, request.max_redirects) = (BODY.into(), 0);
        request.max_response_bytes = MAX_TOKEN_RESPONSE_BYTES;
        Some(request)
    }
}

impl Upstreams {
    /// Returns the `Authorization` header with a current password.
    pub(crate) async fn ecr_credentials(
        &self,
        remote: &Remote,
        api: &Api,
        secret: &str,
    ) -> Result<String, UpstreamError> {
        // No image has this name.
        let (key, now) = (
            (remote.id, remote.updated, TARGET.to_owned()),
            self.registry.db.now(),
        );
        if let Some(token) = self.tokens.get(&key).filter(|it| now < it.expires) {
            return Ok(token.header.to_str().unwrap_or_default().to_owned());
        }
        let request = api.request(&remote.settings.username, secret, now);
        let request =
            request.ok_or_else(|| remote.failed("the remote's access key is malformed"))?;
        let response = self
            .http
            .send(request)
            .await
            .map_err(|it| remote.failed(it))?;
        let status = response.status();
        let body = response.bytes().await.map_err(|it| remote.failed(it))?;
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let token = body["authorizationData"][0]["authorizationToken"].as_str();
        let Some(token) = token.filter(|_| status == StatusCode::OK) else {
            let kind = body["__type"].as_str().unwrap_or_default();
            return Err(remote.failed(format!(
                "ECR gave no password for the access key: {status} {kind:.80}"
            )));
        };
        let credentials = format!("Basic {token}");
        if let Ok(header) = credentials.parse() {
            let expires = now.plus(MAX_TOKEN_LIFETIME);
            self.tokens.insert(key, Token { header, expires });
        }
        Ok(credentials)
    }
}

#[cfg(test)]
mod tests {
    use runtime::Timestamp;

    use super::Api;

    #[test]
    fn a_request_is_signed_as_botocore_signs_it_and_only_for_ecr() {
        let api = |host: &str, name| Api::of(&format!("https://{host}").parse().unwrap(), name);
        let host = "123456789012.dkr.ecr.eu-west-1.amazonaws.com";
        assert!(api(host, "AWS").is_none());
        assert!(api(&format!("{host}.example.org"), "AKIATEST").is_none());
        let api = api(host, "AKIATEST").unwrap();
        let request = api
            .request("AKIATEST", "secret", Timestamp(1_700_000_000_000))
            .unwrap();
        assert_eq!(
            request.url.domain(),
            Some("api.ecr.eu-west-1.amazonaws.com")
        );
        let signature = "ecc18be2334032133e8cbced31a00b8434659b4c160661fd66b7fd3703a46703";
        assert!(
            request.headers["authorization"]
                .to_str()
                .unwrap()
                .ends_with(signature)
        );
    }
}
