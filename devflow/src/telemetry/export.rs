//! Sends traces to an OpenTelemetry collector, with OTLP over HTTP.

use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, ensure};
use async_trait::async_trait;
use bytes::Bytes;
use http::{Request, Response};
use opentelemetry::KeyValue;
use opentelemetry::trace::TracerProvider;
use opentelemetry_http::HttpError;
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider};
use platform_outbound::{HttpClient, HttpRequest};
use serde::Deserialize;
use tokio::runtime::{Builder, Runtime};
use tracing::Subscriber;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::registry::LookupSpan;
use url::Url;

use crate::config::Config;

/// The time for which an ending process tries to send its last spans.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

static PROVIDER: OnceLock<SdkTracerProvider> = OnceLock::new();

/// The `[tracing]` settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct TracingConfig {
    /// The collector's OTLP/HTTP address. Without one, nothing is traced.
    endpoint: Option<String>,
    /// The share of requests without a `traceparent` header that are traced.
    sample_ratio: f64,
}

impl Default for TracingConfig {
    fn default() -> Self {
        Self {
            endpoint: None,
            sample_ratio: 0.1,
        }
    }
}

impl TracingConfig {
    /// Validates the settings, and returns the address to which spans are posted.
    pub(crate) fn url(&self) -> anyhow::Result<Option<Url>> {
        ensure!(
            (0.0..=1.0).contains(&self.sample_ratio),
            "tracing.sample_ratio must be between 0 and 1"
        );
        let endpoint = self.endpoint.as_deref().map(str::trim);
        let Some(endpoint) = endpoint.filter(|endpoint| !endpoint.is_empty()) else {
            return Ok(None);
        };
        let url = Url::parse(endpoint).ok();
        let mut url = url
            .filter(|url| matches!(url.scheme(), "http" | "https"))
            .context("tracing.endpoint must be a URL such as http://localhost:4318")?;
        let base = url.path().trim_end_matches('/');
        let path = format!("{}/v1/traces", base.trim_end_matches("/v1/traces"));
        url.set_path(&path);
        Ok(Some(url))
    }
}

/// Returns the layer that exports spans, if a collector is configured.
pub(super) fn layer<S>(
    config: &Config,
    role: &str,
) -> anyhow::Result<Option<impl Layer<S> + use<S>>>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
{
    let Some(url) = config.tracing.url()? else {
        return Ok(None);
    };
    let exporter = SpanExporter::builder()
        .with_http()
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(url)
        .with_http_client(CollectorClient::new(config)?)
        .build()
        .context("set up the export of traces")?;
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let resource = Resource::builder()
        .with_service_name(format!("devflow-{role}"))
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attribute(KeyValue::new("host.name", host.trim().to_owned()));
    let ratio = Sampler::TraceIdRatioBased(config.tracing.sample_ratio);
    let provider = SdkTracerProvider::builder()
        .with_batch_exporter(exporter)
        .with_sampler(Sampler::ParentBased(Box::new(ratio)))
        .with_resource(resource.build());
    let tracer = PROVIDER.get_or_init(|| provider.build()).tracer("devflow");
    trace_context::enable();
    let is_exported =
        filter_fn(|span| span.is_span() && span.fields().field("otel.kind").is_some());
    let layer = tracing_opentelemetry::layer()
        .with_tracer(tracer)
        .with_location(false)
        .with_threads(false)
        .with_target(false)
        .with_tracked_inactivity(false);
    Ok(Some(layer.with_filter(is_exported)))
}

/// Sends the spans that are still queued.
pub(crate) fn flush() {
    let flushed = PROVIDER
        .get()
        .map(|it| it.shutdown_with_timeout(FLUSH_TIMEOUT));
    if let Some(Err(error)) = flushed {
        tracing::warn!(%error, "cannot send the last spans");
    }
}

/// The HTTP client of the exporter, whose thread has no async runtime.
#[derive(Debug)]
struct CollectorClient {
    client: HttpClient,
    runtime: Runtime,
}

impl CollectorClient {
    fn new(config: &Config) -> anyhow::Result<Self> {
        Ok(Self {
            client: config.operator_http_client()?,
            // The worker notices when the collector closes an idle connection.
            runtime: Builder::new_multi_thread()
                .worker_threads(1)
                .enable_all()
                .build()?,
        })
    }

    fn post(&self, request: Request<Bytes>) -> anyhow::Result<Response<Bytes>> {
        let (head, body) = request.into_parts();
        let request = HttpRequest {
            headers: head.headers,
            body,
            ..HttpRequest::new(head.method, head.uri.to_string().parse()?)
        };
        self.runtime.block_on(async {
            let response = self.client.send(request).await?;
            let head = Response::builder().status(response.status());
            Ok(head.body(response.bytes().await?.into())?)
        })
    }
}

#[async_trait]
impl opentelemetry_http::HttpClient for CollectorClient {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let response = self.post(request);
        match &response {
            Ok(response) if response.status().is_success() => {}
            Ok(response) => {
                tracing::warn!(status = %response.status(), "the trace collector refused spans");
            }
            Err(error) => tracing::warn!("cannot reach the trace collector: {error:#}"),
        }
        Ok(response?)
    }
}

#[cfg(test)]
mod tests {
    use super::TracingConfig;

    fn url(endpoint: &str, sample_ratio: f64) -> Result<Option<String>, String> {
        let config = TracingConfig {
            endpoint: Some(endpoint.to_owned()),
            sample_ratio,
        };
        let url = config.url().map_err(|error| error.to_string())?;
        Ok(url.map(String::from))
    }

    #[test]
    fn the_endpoint_may_be_written_with_or_without_the_path_for_traces() {
        for path in ["/otlp", "/otlp/", "/otlp/v1/traces", "/otlp/v1/traces/ "] {
            let found = url(&format!("https://localhost{path}"), 1.0).unwrap();
            assert_eq!(found.unwrap(), "https://localhost/otlp/v1/traces");
        }
        assert_eq!(url("", 0.0), Ok(None));
    }

    #[test]
    fn invalid_settings_are_named() {
        let error = url("localhost:4318", 1.0).unwrap_err();
        assert!(error.contains("tracing.endpoint"), "{error}");
        let error = url("http://localhost:4318", 10.0).unwrap_err();
        assert!(error.contains("tracing.sample_ratio"), "{error}");
    }
}
