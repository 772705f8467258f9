//! Check runs and suites, with their summaries and annotations.
