//! What must hold whatever fails: the store over files and an index that forget
//! what was not synced, fail on request, or lie.

mod background;
mod basics;
mod cold;
mod collect;
mod compression;
mod corruption;
mod durability;
mod erase;
mod rebuild;
mod scrub;
mod watched;
mod world;
