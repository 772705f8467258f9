//! PDF pages to SVG. Text becomes outlines, and scripts, forms and links are ignored.

use hayro_svg::hayro_interpret::InterpreterSettings;
use hayro_svg::hayro_syntax::{LoadPdfError, Pdf};
use hayro_svg::{RenderCache, SvgRenderSettings, convert};

fn open(content: Vec<u8>) -> Result<Pdf, String> {
    let reason = match Pdf::new(content) {
        Ok(pdf) if pdf.pages().is_empty() => "it has no pages",
        Ok(pdf) => return Ok(pdf),
        Err(LoadPdfError::Decryption(_)) => "it is encrypted",
        Err(LoadPdfError::Invalid) => "it is damaged or not a PDF file",
    };
    Err(reason.to_owned())
}

pub(crate) fn sizes(content: Vec<u8>) -> Result<String, String> {
    let pdf = open(content)?;
    let mut lines = Vec::new();
    for page in pdf.pages().iter() {
        let (width, height) = page.render_dimensions();
        lines.push(format!("{width:.0} {height:.0}"));
    }
    Ok(lines.join("\n"))
}

pub(crate) fn page(content: Vec<u8>, number: usize) -> Result<String, String> {
    let pdf = open(content)?;
    let page = pdf.pages().get(number.wrapping_sub(1));
    let page = page.ok_or("the file has no such page")?;
    let (cache, settings) = (RenderCache::new(), InterpreterSettings::default());
    let white = SvgRenderSettings { bg_color: [255; 4] };
    Ok(convert(page, &cache, &settings, &white))
}
