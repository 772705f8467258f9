// Checks the payloads that the tests of webhooks recorded against GitHub's description.
//
//   payloads.js DIR DESCRIPTION   prints each finding once, and removes the recording

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import formats from 'ajv-formats';

const [directory, descriptionFile] = process.argv.slice(2);
const { schemas } = JSON.parse(readFileSync(descriptionFile, 'utf8')).components;
const ajv = new Ajv({ strict: false, allErrors: true, validateSchema: false, inlineRefs: false, logger: false });
formats.default(ajv);
ajv.addSchema({ components: { schemas } }, 'github');

const recording = join(directory, 'webhooks.ndjson');
const lines = readFileSync(recording, 'utf8').trim().split('\n');
rmSync(recording);

// These values are not recorded, or do not exist yet when the event is sent.
const ACCEPTED = /security_advisory must have|package.* must have|'environment'|check_run\/started_at|deployment_status\/\w+_url must match|'installation'/;

const findings = new Set();
for (const { event, body } of lines.map((line) => JSON.parse(line))) {
  if (ajv.validate(`github#/components/schemas/webhook-${event.replace(/[._]/g, '-')}`, body)) continue;
  for (const { instancePath, message, params } of ajv.errors ?? []) {
    findings.add([`${event}:`, instancePath, message, params.additionalProperty].filter(Boolean).join(' '));
  }
}
for (const finding of findings) if (ACCEPTED.test(finding)) findings.delete(finding);
for (const finding of findings) console.log(finding);
console.log(`${lines.length} payloads: ${findings.size} findings`);
process.exitCode = findings.size > 0 ? 1 : 0;
