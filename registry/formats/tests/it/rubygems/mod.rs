//! RubyGems packages.
