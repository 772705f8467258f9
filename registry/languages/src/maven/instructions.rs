//! The settings and commands for Maven and Gradle.

use registry_common::parse::escape_xml;
use registry_protocol::{Instruction, Setup};

use super::layout::is_segment;

pub(super) fn render(setup: &Setup<'_>) -> Vec<Instruction> {
    let Setup { url, label, .. } = *setup;
    let package = setup
        .package
        .filter(|(_, release)| is_segment(&release.version));
    let (name, version) = package.map_or(("GROUP:ARTIFACT", "VERSION"), |(name, it)| {
        (name, &it.version)
    });
    let (group, artifact) = name.split_once(':').unwrap_or_default();
    let repository = format!(
        "  <repository>\n    <id>{label}</id>\n    <url>{}</url>\n  </repository>",
        escape_xml(url)
    );
    let server = format!(
        "<servers>\n  <server>\n    <id>{label}</id>\n    <username>token</username>\n    \
         <password>${{env.DEVFLOW_TOKEN}}</password>\n  </server>\n</servers>"
    );
    let dependency = format!(
        "<dependencies>\n  <dependency>\n    <groupId>{group}</groupId>\n    <artifactId>{artifact}</artifactId>\n    \
         <version>{version}</version>\n  </dependency>\n</dependencies>"
    );
    let maven = |has_credentials: bool| {
        let mut lines = vec![format!("url = uri(\"{url}\")")];
        if url.starts_with("http:") {
            lines.push("allowInsecureProtocol = true".to_owned());
        }
        if has_credentials {
            lines.push(
                "credentials { username = \"token\"; password = System.getenv(\"DEVFLOW_TOKEN\") }"
                    .to_owned(),
            );
        }
        format!("maven {{\n    {}\n}}", lines.join("\n    "))
    };
    let install = format!(
        "repositories.{}\ndependencies {{\n    implementation \"{name}:{version}\"\n}}",
        maven(setup.is_private)
    );
    let publish = format!(
        "apply plugin: \"maven-publish\"\npublishing.publications {{\n    library(MavenPublication) {{ from components.java }}\n}}\n\
         publishing.repositories.{}",
        maven(true)
    );
    let mirror = (!setup.is_hosted()).then(|| {
        let fields = format!(
            "<id>{label}</id>\n    <mirrorOf>central</mirrorOf>\n    <url>{}</url>",
            escape_xml(url)
        );
        let text = format!("<mirrors>\n  <mirror>\n    {fields}\n  </mirror>\n</mirrors>");
        Instruction::file("Use in place of Maven Central", "~/.m2/settings.xml", text)
    });
    let steps = [
        Instruction::file("Set up", "~/.m2/settings.xml", server),
        Instruction::file(
            "Install",
            "pom.xml",
            format!("<repositories>\n{repository}\n</repositories>\n{dependency}"),
        ),
        Instruction::file(
            "Set up publishing",
            "pom.xml",
            format!("<distributionManagement>\n{repository}\n</distributionManagement>"),
        ),
        Instruction::commands("Publish", "mvn deploy".to_owned()),
        Instruction::file("Install with Gradle", "build.gradle", install),
        Instruction::file("Set up publishing with Gradle", "build.gradle", publish),
        Instruction::commands("Publish with Gradle", "gradle publish".to_owned()),
    ];
    steps.into_iter().chain(mirror).collect()
}
