//! Tests of `scan-sast`.

#![cfg(test)]

mod examples;
mod files;
mod noise;
