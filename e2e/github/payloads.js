// Checks the payloads that the tests of webhooks recorded against GitHub's description.
//
//   payloads.js DIR DESCRIPTION   prints each finding once, and fails if there is any

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import formats from 'ajv-formats';

const [directory, descriptionFile] = process.argv.slice(2);
const { components: { schemas }, webhooks } = JSON.parse(readFileSync(descriptionFile, 'utf8'));
const ajv = new Ajv({ strict: false, allErrors: true, validateSchema: false, inlineRefs: false, logger: false });
formats.default(ajv);
ajv.addSchema({ components: { schemas } }, 'github');

const lines = readFileSync(join(directory, 'webhooks.ndjson'), 'utf8').trim().split('\n');

// These values are not recorded, or do not exist yet when the event is sent.
const ACCEPTED = /security_advisory must have|package.* must have|'environment'|check_run\/started_at|deployment_status\/\w+_url must match|'installation'|^projects_v2\S+: \S+ must have required property '(creator|created_at)'/;

const findings = new Set();
for (const { event, body } of lines.map((line) => JSON.parse(line))) {
  const name = event.replace(/[._]/g, '-');
  // Most schemas are named after their event, also where this edition does not list the event.
  const schema = webhooks[name]?.post.requestBody.content['application/json'].schema.$ref ?? `#/components/schemas/webhook-${name}`;
  if (ajv.validate(`github${schema}`, body)) continue;
  for (const { instancePath, message, params } of ajv.errors ?? []) {
    findings.add([`${event}:`, instancePath, message, params.additionalProperty].filter(Boolean).join(' '));
  }
}
for (const finding of findings) if (ACCEPTED.test(finding)) findings.delete(finding);
for (const finding of findings) console.log(finding);
console.log(`${lines.length} payloads: ${findings.size} findings`);
process.exitCode = findings.size > 0 ? 1 : 0;
