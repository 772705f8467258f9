//! PyPI packages.
