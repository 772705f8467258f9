// Checks that the served GraphQL schema is valid and a subset of GitHub's.
//
//   graphql-subset.js INTROSPECTION.json SCHEMA.graphql

import { readFileSync } from 'node:fs';
import { buildClientSchema, buildSchema, findBreakingChanges, findDangerousChanges, validateSchema } from 'graphql';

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
for (const finding of findings) console.error(finding);

const types = Object.values(ours.getTypeMap()).filter(({ name }) => !name.startsWith('__'));
const mutations = Object.keys(ours.getMutationType()?.getFields() ?? {});
console.log(`GraphQL: ${types.length} types, ${mutations.length} mutations, ${findings.size} findings`);
process.exitCode = findings.size === 0 ? 0 : 1;
