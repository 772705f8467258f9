//! The table of all suites.
//!
//! A row has a name, the minutes on two cores once the quick build and the tests are compiled, a shell command, and the
//! watched paths. `release-check` runs the rows in this order.

use super::suite::{Suite, suite};
use crate::{
    ci_clients, clients, deploy_clients, gitea_clients, github_clients, github_schema,
    integration_clients, model_client, package_clients, proxy_clients, web_clients,
};

const STORAGE: &str = "base chunking raft storage-node jepsen/src";

/// The long tests whose programs another suite installs, or whose data the repository does not have.
const RUN_ELSEWHERE: &[&str] = &[
    "*./dev clients *",
    "*./dev s3*",
    "* is not set",
    "*: Chromium or the packages of `npm ci` are not installed",
    "*: cosign is not installed",
    "*: gitleaks is not installed",
    "*: SCANNERS_PATH does not list *",
    "*: set SAST_HISTORIES or SAST_TREES *",
];

#[rustfmt::skip]
pub(crate) const SUITES: &[Suite] = &[
    suite("lint", 13, "./dev lint --strict", "."),
    suite("test", 20, "./dev test --strict", ".").needs("root"),

    // Browsers and REST.
    suite("forms", 1, "./dev clients web forms", "e2e/forms.test.js frontend/ui"),
    suite("drafts", 1, "./dev clients web drafts", "e2e/drafts.test.js forge/code forge/code-ui frontend/ui forge/wiki"),
    suite("everyday", 1, "./dev clients web everyday", "e2e/everyday.test.js frontend/ui"),
    suite("stacks", 1, "./dev clients web stacks", "e2e/stacks.test.js review/merge review/pages"),
    suite("review", 1, "./dev clients web review", "e2e/review.test.js frontend/ui review/pages review/reviews"),
    suite("browser", 14, "./dev clients web browser", "e2e/browser.test.js e2e/browser.js e2e/pages.js e2e/server.js frontend forge"),
    suite("regions", 3, "./dev clients web regions", "e2e/regions.test.js devflow/src/commands/cluster_demo frontend/src/reads").needs("git-lfs skopeo pip"),
    suite("drill", 4, "./dev clients web drill", "e2e/drill.test.js e2e/machines.js devflow/src/commands frontend/src/residency integrations/backups storage-node"),
    suite("operations", 3, "./dev clients web operations", "e2e/operations.test.js e2e/machines.js devflow/src/commands storage-node"),
    suite("settings", 1, "./dev clients web settings", "e2e/settings.test.js forge/site integrations/backups"),
    suite("disk", 9, "./dev clients web disk", "e2e/disk.test.js ci/artifacts forge/admin platform/blobs base/resources registry/upstream"),
    suite("identity", 3, "./dev clients web identity", "e2e/identity.test.js forge/oauth forge/passkeys"),
    suite("collaboration", 3, "./dev clients web collaboration", "e2e/collaboration.test.js review/merge review/pages tracker/pages"),
    suite("documents", 1, "./dev clients web documents", "e2e/documents.test.js forge/documents frontend/markup forge/renderers"),
    suite("rendered-diffs", 1, "./dev clients web rendered-diffs", "e2e/rendered-diffs.test.js forge/notebook forge/rendered-diff"),
    suite("boards", 2, "./dev clients web boards", "e2e/boards.test.js tracker/boards"),
    suite("live", 1, "./dev clients web live", "e2e/live.test.js frontend/ui tracker/live"),
    suite("editor", 1, "./dev clients web editor", "e2e/editor.test.js frontend/ui tracker/ui"),
    suite("links", 1, "./dev clients web links", "e2e/links.test.js frontend/markup tracker/pages tracker/ui"),
    suite("lists", 1, "./dev clients web lists", "e2e/lists.test.js integrations/notifications tracker/pages tracker/ui"),
    suite("search", 1, "./dev clients web search", "e2e/search.test.js insights/search-pages"),
    suite("navigation", 2, "./dev clients web navigation", "e2e/navigation.test.js forge/code-ui insights/search-navigation insights/search-symbols"),
    suite("manual", 1, "./dev clients web manual", "e2e/manual.test.js docs forge/manual"),
    suite("security", 2, "./dev clients web security", "e2e/security.test.js security/dashboard security/findings-ui security/scanners"),
    suite("apps", 1, "./dev clients web apps", "e2e/apps.test.js platform/domain/src/apps forge/orgs integrations/github/settings integrations/webhooks"),
    suite("publishing", 1, "./dev clients web publishing", "e2e/publishing.test.js docs/packages/trusted-publishing.md registry/management registry/trust"),
    suite("sdk", 1, "./dev clients web sdk", "e2e/sdk.test.js e2e/sdk ci/settings frontend forge integrations/gitea-extras review/pulls tracker/api"),
    suite("schema", 4, "./dev clients web schema", "e2e/schema.test.js ci frontend forge integrations registry/management review security tracker"),
    suite("replay", 2, "./dev clients web replay", "e2e/replay.test.js git/services review/merge").needs("$E2E_REPLAY_REPOSITORY"),
    suite("firefox", 2, "./dev clients firefox", "e2e/review.test.js frontend/ui review/pages")
        .runs(web_clients::firefox).may_skip(&["*Playwright does not switch scripts off in Firefox"]),
    suite("sso", 3, "./dev clients sso", "e2e/sso.test.js e2e/identity-providers.js forge/sso")
        .runs(web_clients::sso).needs("java mvn /usr/sbin/slapd"),
    suite("ldap-saml", 1, "./dev test -p frontend-sso ldap:: encryption::", "forge/sso").needs("xmlsec1 /usr/sbin/slapd"),
    suite("insights", 2, "./dev clients insights", "e2e/insights.js insights/charts").runs(integration_clients::insights),

    // Git and storage.
    suite("git", 1, "./dev clients", "forge/git base/ssh git platform/git-store jepsen/src/clients"),
    suite("git-suite", 30, r#"./dev git-suite "$GIT_SOURCE_TREE""#, "git platform/git-store jepsen/src/git_suite").needs("/usr/sbin/apache2"),
    suite("failover", 1, "./dev failover", STORAGE),
    suite("backups", 4, "./dev backups", STORAGE),
    suite("s3", 5, "./dev s3", "base/objects storage-node/backup storage-node/server").needs("python3"),
    suite("chaos", 10, "./dev chaos", STORAGE).needs("root /dev/net/tun go"),
    suite("chaos-postgres", 10, "./dev chaos --postgres", "jepsen/src/chaos platform/db platform/postgres").needs("root /dev/net/tun go"),
    suite("chaos-regions", 3, "./dev chaos --regions", "frontend/src/reads jepsen/src/chaos/regions storage-node").needs("root /dev/net/tun"),
    suite("chaos-standby", 3, "./dev chaos --regions --postgres", "jepsen/src/chaos/regions platform/postgres").needs("root /dev/net/tun"),
    suite("upgrade", 25, "./dev upgrade", "base/rpc raft storage-node platform/db xtask/src/earlier.rs"),
    suite("upgrade-19b227c2", 25, "./dev upgrade --from 19b227c2", "platform/db storage-node"),
    suite("upgrade-62e4a923", 25, "./dev upgrade --from 62e4a923", "platform/db storage-node"),
    suite("upgrade-baeeba3", 15, "./dev upgrade --from baeeba3", "platform/db storage-node"),
    suite("simulation", 20, "./dev simulate --seed 1000 --seeds 100 --jobs 2", "base raft storage-node jepsen/simulation"),
    suite("collection-model", 10, "./dev model whole 1", "jepsen/collection-model storage-node/machine"),

    // Registries.
    suite("oci", 1, "./dev clients oci", "jepsen/src/clients/oci registry/core registry/oci").runs_with(clients::oci).needs("micromamba"),
    suite("packages", 60, "./dev clients packages", "registry xtask/src/package_clients").runs_with(package_clients::run_all)
        .needs("micromamba apk").may_skip(&["*: *_MIRROR_FILES is not set", "*: WINGET_OPENAPI does not name *", "*: no script runs *"]),
    suite("proxy", 11, "./dev clients proxy", "e2e/proxy/builds.test.js e2e/proxy/disconnected.test.js e2e/proxy registry").runs_with(proxy_clients::run).needs("micromamba"),

    // CI and deployment.
    suite("ci", 30, "./dev clients ci", "ci e2e/ci.js").runs(ci_clients::run).needs("root micromamba go gem rpmbuild")
        .may_skip(&["*: ACTIONS_* is not set"]),
    suite("docker", 10, "./dev clients docker", "ci/executors ci/runner deploy").runs_with(deploy_clients::run_on_engines).needs("root micromamba node"),
    suite("deploy", 13, "./dev clients deploy", "deploy").runs_with(deploy_clients::run).needs("root micromamba python3"),
    suite("monitoring", 3, "./dev clients monitoring", "deploy insights/monitoring").runs(integration_clients::monitoring),

    // Other forges and their clients.
    suite("gh", 3, "./dev clients gh", "e2e/github/gh.test.js e2e/github integrations/github").runs(github_clients::gh).needs("micromamba"),
    suite("integrations", 5, "./dev clients integrations", "e2e/github/integrations.test.js e2e/github integrations/github").runs(github_clients::integrations).needs("micromamba"),
    suite("bots", 3, r#"./dev clients bots "$ACTION_CLONES""#, "e2e/github/bots.test.js e2e/github ci/runner integrations/github")
        .runs_with(github_clients::bots).needs("micromamba"),
    suite("proposals", 4, "./dev clients proposals", "e2e/github/proposals.test.js review/proposals integrations/mcp review/analysis security/sarif")
        .runs(github_clients::proposals).needs("micromamba"),
    suite("github-schema", 5, "./dev clients github-schema", "e2e/github integrations/github integrations/webhooks").runs(github_schema::run).needs("npm"),
    suite("tea", 2, "./dev clients tea", "e2e/gitea integrations/gitea-extras review/pulls tracker/api").runs(gitea_clients::tea).needs("micromamba"),
    suite("goreleaser", 2, "./dev clients goreleaser", "e2e/gitea forge/releases").runs(gitea_clients::goreleaser).needs("micromamba"),
    suite("renovate", 4, "./dev clients renovate", "e2e/gitea integrations/gitea-extras review/pulls tracker/api").runs(gitea_clients::renovate).needs("micromamba"),
    suite("terraform-provider", 2, r#"./dev clients terraform-provider "$TERRAFORM_PROVIDER""#, "e2e/gitea forge/orgs forge/repositories integrations/gitea-extras")
        .runs_with(gitea_clients::terraform_provider).needs("micromamba"),
    suite("mirrors", 2, "./dev clients mirrors", "platform/git-client integrations/mirrors").runs(clients::mirrors).needs("micromamba /usr/sbin/sshd"),
    suite("import", 7, "./dev clients import", "integrations/import integrations/sources").runs(clients::import).needs("micromamba")
        .may_skip(&["*run ./dev clients import-registry"]),
    suite("import-registry", 3, "./dev clients import-registry", "integrations/import integrations/sources")
        .runs(clients::import_registry).needs("npm /usr/bin/docker-registry"),
    suite("gitea-routes", 1, r#"./dev conformance gitea "$GITEA_SWAGGER""#, "integrations/gitea-extras"),
    suite("actions", 1, r#"./dev conformance actions "$ACTIONS_TEST_DATA" "$ACTIONS_REAL_WORKFLOWS""#, "ci/workflow"),
    suite("pipelines", 1, r#"./dev conformance pipelines "$PIPELINES""#, "integrations/convert").needs("micromamba"),

    // Other integrations.
    suite("scim", 1, "./dev clients scim", "forge/scim").runs(integration_clients::scim),
    suite("mcp", 2, "./dev clients mcp", "integrations/mcp").runs(integration_clients::mcp),
    suite("neo4j", 3, "./dev clients neo4j", "security/dependencies").runs(integration_clients::neo4j).may_skip(&["*: OSV_CORPUS is not set"]),
    suite("model-review", 10, r#"./dev clients model "$GGUF_MODEL""#, "review/model").runs_with(model_client::run).needs("micromamba"),

    // Scanning and review beside other tools, and on real histories.
    suite("scanners", 10, "./dev test --all -p review-images -p review-sarif -p review-security", "security/images security/sarif security/scanners forge/scan/secrets")
        .needs("cosign gitleaks $SYFT $IMAGE_LAYER $SCANNERS_PATH"),
    suite("osv", 5, "./dev test --all -p review-dependencies peer::", "security/dependencies security/manifests").needs("$OSV_CORPUS"),
    suite("histories", 10, "./dev test --all -p scan-quality -p scan-sast -p review-suggestions", "review/suggestions review/quality security/sast")
        .needs("$REVIEW_REPOSITORIES $SAST_HISTORIES $REVIEWED_HISTORY"),

    // The whole product.
    suite("advisories", 5, r#"./dev advisories ${RUSTSEC_DATABASE:+"${RUSTSEC_DATABASE}"}"#, "Cargo.lock"),
    suite("postgres", 60, "./dev test --postgres --strict", "platform/db platform/postgres").needs("root"),
    suite("long", 180, "./dev test --all", "base chunking git platform/git-store jepsen raft storage-node").needs("root /dev/net/tun").may_skip(RUN_ELSEWHERE),
    suite("fuzz", 60, "./dev fuzz", "ci/fuzz ci/workflow forge/fuzz frontend/markup git platform/fuzz platform/git-store platform/recipes registry review/fuzz forge/scan security/fuzz security/manifests insights"),
    suite("fuzz-long", 190, "./dev fuzz pipelines markdown formulas tables notebooks rst queries symbols manifests sboms versions codeowners requests packages --for 600s", "forge/fuzz insights/fuzz review/fuzz security/fuzz"),
    suite("soak", 75, "./dev chaos --release --soak --faults region,kill,runner,slow-link,transfer,collect --pace 1.6 --for 1h", STORAGE).needs("root /dev/net/tun go"),
    suite("soak-postgres", 75, "./dev chaos --release --postgres --soak --faults region,kill,runner,slow-link,transfer,collect --pace 1.6 --for 1h", "platform/postgres").needs("root /dev/net/tun go"),
    suite("installed", 70, "./dev package --out target/packages && ./dev clients installed target/packages", "deploy docs/tutorial.md xtask/src/package")
        .runs_with(deploy_clients::run_installed).needs("root micromamba"),
];
