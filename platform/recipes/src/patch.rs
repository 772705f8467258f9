//! A segment's contents as a zstd frame that refers to the contents of another file.

use zstd::zstd_safe::{CCtx, CParameter, DCtx, get_frame_content_size};

use crate::limits::MAX_PLAIN_BYTES;

const ZSTD_LEVEL: i32 = 7;

pub(crate) fn encode(base: &[u8], contents: &[u8]) -> Vec<u8> {
    let mut context = CCtx::create();
    let reach = (base.len() + contents.len()).next_power_of_two().ilog2();
    let mut frame = Vec::with_capacity(zstd::zstd_safe::compress_bound(contents.len()));
    let mut compress = || {
        context.set_parameter(CParameter::CompressionLevel(ZSTD_LEVEL))?;
        context.set_parameter(CParameter::WindowLog(reach.max(10)))?;
        context.set_parameter(CParameter::EnableLongDistanceMatching(true))?;
        context.ref_prefix(base)?;
        context.compress2(&mut frame, contents)
    };
    compress().expect("zstd compresses any bytes");
    frame
}

pub(crate) fn decode(base: &[u8], frame: &[u8]) -> Option<Vec<u8>> {
    let length = get_frame_content_size(frame).ok()??;
    let mut contents = Vec::with_capacity(length.min(MAX_PLAIN_BYTES as u64) as usize);
    let mut context = DCtx::create();
    context.ref_prefix(base).ok()?;
    context.decompress(&mut contents, frame).ok()?;
    Some(contents)
}
