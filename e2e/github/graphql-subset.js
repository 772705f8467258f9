// Checks that the served GraphQL schema is valid and a subset of GitHub's, and that each of GitHub's fields has a class.
//
//   graphql-subset.js INTROSPECTION.json SCHEMA.graphql

import { readFileSync } from 'node:fs';
import { buildClientSchema, buildSchema, findBreakingChanges, findDangerousChanges, getNamedType, isObjectType, validateSchema } from 'graphql';

const [introspection, published] = process.argv.slice(2);
if (!introspection || !published) throw new Error('usage: graphql-subset.js INTROSPECTION.json SCHEMA.graphql');

const ours = buildClientSchema(JSON.parse(readFileSync(introspection, 'utf8')));
const github = buildSchema(readFileSync(published, 'utf8'), { assumeValid: true });

// Replacing our schema by GitHub's must break no client. The other way round, things may only be missing.
const differences = [
  ...findBreakingChanges(ours, github),
  ...findBreakingChanges(github, ours).filter(({ type }) => !type.includes('REMOVED')),
  ...[...findDangerousChanges(ours, github), ...findDangerousChanges(github, ours)].filter(
    ({ type }) => type === 'ARG_DEFAULT_VALUE_CHANGE',
  ),
];
const findings = new Set([
  ...validateSchema(ours).map(({ message }) => message),
  ...differences.map(({ description }) => description),
]);

const rules = readFileSync('e2e/github/graphql-coverage.txt', 'utf8').split('\n').filter((it) => /^\w/.test(it)).map((line) => {
  const [kind = '', , ...words] = line.split(' ');
  return { kind, pattern: new RegExp(words.join('|'), 'i') };
});
/** @type {Record<string, number>} */
const counts = {};
for (const type of Object.values(github.getTypeMap()).filter(isObjectType)) {
  const own = ours.getType(type.name);
  // The wrapper of a list or of a mutation's result has the class of the field that returns it.
  if (!own && /(Connection|Edge|Payload)$/.test(type.name)) continue;
  for (const field of Object.values(type.getFields())) {
    const served = isObjectType(own) ? own.getFields()[field.name] : undefined;
    const entry = `${type.name}.${field.name}:${getNamedType(field.type)}`;
    const kind = served ? (served.description?.startsWith('Always empty') ? 'empty' : 'served') : rules.find((it) => it.pattern.test(entry))?.kind;
    if (kind) counts[kind] = (counts[kind] ?? 0) + 1;
    else findings.add(`${entry} has no class`);
  }
}
console.table(counts);
for (const finding of findings) console.error(finding);

const types = Object.values(ours.getTypeMap()).filter(({ name }) => !name.startsWith('__'));
const mutations = Object.keys(ours.getMutationType()?.getFields() ?? {});
console.log(`GraphQL: ${types.length} types, ${mutations.length} mutations, ${findings.size} findings`);
process.exitCode = findings.size === 0 ? 0 : 1;
