//! Remote and virtual registries.
