//! Typesets LaTeX formulas as MathML, which browsers lay out without scripts.

mod adjust;
mod macros;
mod mathml;

use math_core::{LatexToMathML, MathCoreConfig, MathDisplay};
use maud::{Markup, PreEscaped, html};

use crate::limits::{MAX_FORMULA_BYTES, MAX_FORMULA_GROUPS, MAX_MATH_WORK};
use macros::Macros;

/// The work that a formula costs besides its bytes.
const FORMULA_WORK: usize = 200;

/// The parser's stack for each token that can open a level of recursion. Unoptimised code needs most.
const STACK_PER_GROUP: usize = 192 << 10;

/// Typesets the formulas of one document, which share macros, equation numbers and a limit on work.
#[derive(Default)]
pub(crate) struct Typesetter {
    converter: Option<LatexToMathML>,
    macros: Macros,
    work: usize,
}

impl Typesetter {
    /// Returns the work so far, in bytes.
    pub(crate) fn work(&self) -> usize {
        self.work.min(MAX_MATH_WORK)
    }

    /// Renders a formula, or its source with the reason why it cannot be typeset.
    pub(crate) fn render(&mut self, source: &str, is_display: bool) -> Markup {
        let source = source.trim();
        match self.typeset(source, is_display) {
            Ok(mathml) => html! { span.math.math-display[is_display] { (PreEscaped(mathml)) } },
            Err(reason) => {
                let dollars = if is_display { "$$" } else { "$" };
                html! {
                    span.math-error.math-display[is_display] {
                        code { (dollars) (source) (dollars) } " " samp { (reason) }
                    }
                }
            }
        }
    }

    fn typeset(&mut self, source: &str, is_display: bool) -> Result<String, String> {
        if source.len() > MAX_FORMULA_BYTES {
            return Err("The formula is too long.".to_owned());
        }
        self.work += FORMULA_WORK;
        if self.work > MAX_MATH_WORK {
            return Err("The document has too many formulas.".to_owned());
        }
        let latex = adjust::adjust(self.macros.expand(source, &mut self.work)?, is_display);
        let groups = latex.matches(['\\', '{', '[', '^', '_']).count();
        if groups > MAX_FORMULA_GROUPS {
            return Err("The formula is too complex.".to_owned());
        }
        let display = match is_display {
            true => MathDisplay::Block,
            false => MathDisplay::Inline,
        };
        let converter = self.converter.get_or_insert_with(|| {
            let config = MathCoreConfig {
                allow_unreliable_rendering: true,
                ..MathCoreConfig::default()
            };
            LatexToMathML::new(config, Vec::new()).unwrap_or_default()
        });
        let convert = || match converter.convert_with_global_state(&latex, display) {
            Ok(converted) => Ok(converted.mathml),
            Err(error) => Err(error.error_message()),
        };
        // The parser recurses without a limit, so it gets a stack that suffices for this input.
        let thread = std::thread::Builder::new().stack_size((groups + 4) * STACK_PER_GROUP);
        let converted =
            std::thread::scope(|scope| thread.spawn_scoped(scope, convert).ok()?.join().ok());
        let converted = converted.ok_or("The formula could not be typeset.")??;
        mathml::clean(&converted, source).ok_or_else(|| "The formula is nested too deeply.".into())
    }
}
