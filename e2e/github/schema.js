// Checks the responses that e2e/kits/github recorded against GitHub's OpenAPI description.
//
//   schema.js prepare DIR DESCRIPTION   removes old recordings, and lists the parameters to probe
//   schema.js check DIR DESCRIPTION     prints each finding once, and fails if there is any

import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import formats from 'ajv-formats';
import { ACCEPTED_FINDINGS, UNDESCRIBED_ROUTES } from './schema-exceptions.js';

/**
 * @typedef {object} Recording
 * @property {string} route The method and the path template.
 * @property {string} request
 * @property {number} status
 * @property {string | null} type The content type.
 * @property {unknown} body Null unless it is JSON.
 * @property {string[]} [ignored] The documented query parameters that had no effect.
 * @property {string[]} [served] All routes of the server that answered.
 *
 * @typedef {{ $ref: string }} Reference
 * @typedef {{ name: string, in: string }} Parameter
 * @typedef {{ content?: Record<string, { schema?: object }> }} Response
 * @typedef {{ parameters?: (Parameter | Reference)[], responses: Record<string, Response | Reference> }} Operation
 */

const ROOT = 'github';
const ERROR_SCHEMA = { $ref: `${ROOT}#/components/schemas/validation-error` };

const [command, directory, descriptionFile] = process.argv.slice(2);
if (!['prepare', 'check'].includes(command) || !descriptionFile) {
  console.error('usage: schema.js prepare|check DIR DESCRIPTION');
  process.exit(2);
}

const description = JSON.parse(readFileSync(descriptionFile, 'utf8'), toJsonSchema);

/** @type {Map<string, Operation>} */
const operations = new Map();
for (const [path, item] of Object.entries(description.paths)) {
  for (const [method, operation] of Object.entries(item)) {
    operations.set(`${method.toUpperCase()} ${path}`, operation);
  }
}

/**
 * Converts a node of OpenAPI 3.0 to JSON Schema.
 * @param {string} key
 * @param {any} node
 */
function toJsonSchema(key, node) {
  if (key === 'example' || key === 'examples') return undefined;
  if (key === '$ref') return ROOT + node;
  // GitHub's alternatives overlap, so its own responses match more than one.
  if (node?.oneOf && !node.anyOf) {
    node.anyOf = node.oneOf;
    delete node.oneOf;
  }
  if (typeof node?.nullable !== 'boolean') return node;
  const { nullable, ...schema } = node;
  return nullable ? { if: { type: 'null' }, else: schema } : schema;
}

/**
 * @template {object} T
 * @param {T | Reference} node
 * @returns {T}
 */
function resolve(node) {
  if (!('$ref' in node)) return node;
  return node.$ref.split('/').slice(1).reduce((parent, key) => parent[key], description);
}

function recordingFiles() {
  const names = readdirSync(directory).filter((name) => name.endsWith('.jsonl'));
  return names.map((name) => join(directory, name));
}

function prepare() {
  mkdirSync(directory, { recursive: true });
  for (const file of recordingFiles()) rmSync(file);
  rmSync(join(directory, 'webhooks.ndjson'), { force: true });
  /** @type {Record<string, string[]>} */
  const names = {};
  for (const [route, { parameters = [] }] of operations) {
    if (!route.startsWith('GET ')) continue;
    const inQuery = parameters.map((it) => resolve(it)).filter((it) => it.in === 'query');
    names[route] = inQuery.map((it) => it.name);
  }
  writeFileSync(join(directory, 'parameters.json'), JSON.stringify(names));
}

/**
 * Returns the ways in which a response departs from its operation.
 * @param {Ajv} ajv
 * @param {Operation} operation
 * @param {Recording} recording
 * @returns {string[]}
 */
function validate(ajv, operation, { status, type, body }) {
  // The description lists only some of each route's redirects and errors.
  if (status >= 300 && status < 400) return [];
  /** @type {object | undefined} */
  let schema = ERROR_SCHEMA;
  if (status < 300) {
    if (!operation.responses[status]) return ['is not a described status'];
    // Other media types, such as diffs and raw files, have no schema.
    if (type && !type.startsWith('application/json')) return [];
    const content = resolve(operation.responses[status]).content;
    // A directory that was requested as an object has a schema of its own.
    const directory = Object(body).type === 'dir' ? content?.['application/vnd.github.object'] : undefined;
    schema = (directory ?? content?.['application/json'])?.schema;
  }
  if (!schema || ajv.validate(schema, body)) return [];
  const errors = (ajv.errors ?? []).filter((error) => error.keyword !== 'if');
  return errors.map(({ instancePath, message, params }) =>
    [instancePath.replace(/\/\d+/g, '/*') || '/', message, params.additionalProperty].filter(Boolean).join(' '),
  );
}

function check() {
  const ajv = new Ajv({ strict: false, allErrors: true, validateSchema: false, inlineRefs: false, logger: false });
  formats.default(ajv);
  // The default format refuses `NAME[bot]@…`, which GitHub uses too, and hosts without a dot.
  ajv.addFormat('email', /^[^@\s]+@[^@\s]+$/);
  ajv.addSchema({ components: { schemas: description.components.schemas } }, ROOT);
  const lines = recordingFiles().flatMap((file) => readFileSync(file, 'utf8').split('\n'));
  /** @type {Recording[]} */
  const recordings = lines.filter(Boolean).map((line) => JSON.parse(line));
  const served = new Set(recordings.flatMap((it) => it.served ?? []));
  const called = new Set(recordings.filter((it) => it.status < 400).map((it) => it.route));
  const findings = new Set(served.size > 0 ? [] : ['nothing was recorded']);
  for (const route of served) {
    if (UNDESCRIBED_ROUTES.some((pattern) => pattern.test(route))) continue;
    if (!operations.has(route)) findings.add(`${route}: not in the description`);
    if (!called.has(route)) findings.add(`${route}: no test calls it successfully`);
  }
  for (const recording of recordings) {
    const { route, status, ignored = [] } = recording;
    const operation = operations.get(route);
    if (!operation) continue;
    for (const fault of validate(ajv, operation, recording)) findings.add(`${route}: ${status} ${fault}`);
    for (const name of ignored) findings.add(`${route}: ignores the parameter ${name}`);
  }
  const open = [...findings].filter((line) => !ACCEPTED_FINDINGS.some((pattern) => pattern.test(line)));
  for (const line of open.sort()) console.log(line);
  const accepted = findings.size - open.length;
  console.log(`${recordings.length} responses, ${served.size} routes: ${open.length} findings, ${accepted} accepted`);
  process.exitCode = open.length > 0 ? 1 : 0;
}

if (command === 'prepare') prepare();
else check();
