// Where the server deliberately departs from GitHub's description. Each entry states its reason.

/**
 * Served routes that the description lacks.
 * @type {RegExp[]}
 */
export const UNDESCRIBED_ROUTES = [
  // It has a schema of its own.
  /^POST \/graphql$/,
  // github.com describes it, and runs from forks need it here too.
  /\/actions\/runs\/\{run_id\}\/approve$/,
  // The action upload-sarif calls these.
  /\/code-scanning\/(analysis|analysis\/status|codeql-action\/features)$/,
  // GitHub still serves these, and gh and PyGithub use them.
  /^GET .*\/git\/refs(\/\{ref\})?$/,
  // It is described with other names for the owner and the repository.
  /\{repo\}\/generate$/,
  // A team's `members_url` leads here.
  / \/orgs\/.*\/teams\/.*\/members\//,
  // GitHub serves private files from another host.
  /\/media\/\{path\}$/,
  // The site's hooks have the same routes as the others.
  /\/admin\/hooks\/.*\/(config|deliveries)/,
  // The list of served routes.
  /^GET \/routes$/,
  // GitHub serves these without describing them, and gh and go-github use them.
  / \/repositories\/\{repository_id\}\//,
  // The older address of a commit's statuses, which `statuses_url` still names.
  /^GET .*\/statuses\/\{sha\}$/,
];

/**
 * Accepted findings, matched against the lines that `schema.js check` prints.
 * @type {RegExp[]}
 */
export const ACCEPTED_FINDINGS = [
  // These values are not recorded, and are left out.
  /enterprise\/stats.* must have|security_advisory must have|\/locations: .*details|\/activity: .*node_id|events.*\/payload/,
  // A profile has no private counts, as the manual states.
  /^PATCH \/user: 200 \/ must have required property '(collaborators|disk_usage|\w*private_\w+|two_factor_authentication)'$/,
  // This route alone describes an account as both a user and an enterprise.
  /^GET \/app\/installations: 200 \/\*\/account must have required property '(created_at|name|slug|updated_at)'$/,
  // The description does not say what this parameter means.
  /^GET \/app\/installations: ignores the parameter outdated$/,
  // The registry has more types of packages.
  /package_type must be equal/,
  // The described default of these addresses is the empty string.
  /\{deployment_id\}\/statuses.*\/(environment|log|target)_url must match format/,
  // A hidden fork is `{"fork": true}`.
  /actions\/runs.*\/head_repository must have/,
  // GitHub redirects to another host, which serves ranges.
  /assets\/\{asset_id\}: 206 is not/,
  // The redirect of an archive leads back to its route.
  /(tar|zip)ball\/\{ref\}: 200 is not/,
];
