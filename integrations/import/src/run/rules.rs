//! Names the source's rules in the report, so that nobody takes the copy for protected.

use integrations_sources::{Service, Source};

use super::{Result, Run};

const LEFT_OUT: &str = "These rules of the source were left out. Set them up here.";
const LEFT_OUT_OF_GITHUB: &str = "These rules of the source come only with `devflow import --organization`. Without it, set them up here.";
const UNREADABLE: &str =
    "The source did not list these kinds of rules. Any that it has were left out.";

impl Run<'_> {
    pub(super) async fn note_rules(&mut self, source: &Source) -> Result {
        let reason = match source.service() {
            Service::GitHub => LEFT_OUT_OF_GITHUB,
            _ => LEFT_OUT,
        };
        for kind in source.rule_kinds() {
            match source.rule_names(kind).await {
                Ok(names) => {
                    for name in names {
                        self.progress
                            .omit(reason, format_args!("{} {name}", kind.name));
                    }
                }
                Err(error) => {
                    let cause = self.tolerate(source, error).await?;
                    self.progress
                        .omit(UNREADABLE, format_args!("{} ({cause})", kind.name));
                }
            }
        }
        Ok(())
    }
}
