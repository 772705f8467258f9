use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use git_serve::AnswerCounts;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::gauge::ConstGauge;

/// Exports git-serve's counters for generated packs that several clients share.
#[derive(Debug)]
pub(super) struct AnswerCollector {
    pub(super) counts: AnswerCounts,
    /// The other damaged files, which are exported together with damaged generated packs.
    pub(super) corrupt: Counter,
}

impl Collector for AnswerCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let counts = &self.counts;
        let counters = [
            (
                "answers_made",
                "Shareable packs generated",
                read(&counts.made),
            ),
            (
                "answers_shared",
                "Fetches served with a pack generated for another client",
                read(&counts.shared),
            ),
            (
                "answers_alone",
                "Packs generated for one client because the response cache was full",
                read(&counts.alone),
            ),
            (
                "cache_corrupt",
                "Cached files found corrupt",
                self.corrupt.get() + read(&counts.damaged),
            ),
        ];
        for (name, help, count) in counters {
            let counter = ConstCounter::new(count);
            let metric = encoder.encode_descriptor(name, help, None, counter.metric_type())?;
            counter.encode(metric)?;
        }
        let kept = ConstGauge::new(i64::try_from(read(&counts.kept_bytes)).unwrap_or(i64::MAX));
        let help = "Bytes of generated packs cached because they were requested again";
        let metric =
            encoder.encode_descriptor("answers_kept_bytes", help, None, kept.metric_type())?;
        kept.encode(metric)
    }
}
