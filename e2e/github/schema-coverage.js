// Classes every operation and webhook event of GitHub's descriptions, and fails if one is left over.
//
//   schema-coverage.js REST.json WEBHOOKS.json

import { readFileSync } from 'node:fs';

/** @param {string | undefined} file */
const read = (file) => readFileSync(file ?? '', 'utf8');
/** @param {string} path */
const shape = (path) => path.replace('/repos/{owner}/{repo}', '~').replace('/orgs/{org}', '@').replace(/\{.*?\}(\.\.\.\{.*?\})?/g, '*');

// A test keeps the manual's table equal to the server's routes.
const rows = [...read('docs/github/rest.md').matchAll(/^\| `([/~].*)` \| ([A-Z, ]+) \|$/gm)];
const served = new Set(rows.flatMap(([, path = '', methods = '']) => methods.split(', ').map((it) => `${it} ${shape(path)}`)));
const choices = read('integrations/webhooks/src/filter.rs').split('const GITHUB_CHOICES')[1]?.split('];')[0] ?? '';
for (const [, name] of choices.matchAll(/\("(\w+)"/g)) served.add(`event ${name}`);

const rules = read('e2e/github/coverage.txt').split('\n').filter((it) => /^\w/.test(it)).flatMap((line) => {
  const [kind = '', , ...patterns] = line.split(' ');
  return patterns.map((pattern) => ({ kind, pattern, isUsed: false }));
});

/** @type {Map<string, string>} */
const entries = new Map();
for (const [path, operations] of Object.entries(JSON.parse(read(process.argv[2])).paths)) {
  for (const [method, { 'x-github': group }] of Object.entries(operations)) {
    entries.set(`${method.toUpperCase()} ${shape(path)}`, `${group.category}/${group.subcategory}`);
  }
}
for (const { post } of Object.values(JSON.parse(read(process.argv[3])).webhooks)) entries.set(`event ${post['x-github'].subcategory}`, '');

/** @type {Record<string, Record<string, number>>} */
const counts = {};
const faults = [];
for (const [entry, group] of entries) {
  const isServed = served.has(entry.replace(' /teams/*', ' @/teams/*'));
  const [method, subject = ''] = entry.split(' ');
  const rule = rules.find(({ kind, pattern }) => {
    const matches = pattern === subject || (pattern.endsWith('…') && subject.startsWith(pattern.slice(0, -1))) || `${group}/`.startsWith(`${pattern.slice(1)}/`);
    return matches && isServed === (kind === 'empty');
  });
  if (rule) rule.isUsed = true;
  else if (!isServed) faults.push(`${entry} (${group}) has no class`);
  const [row, kind] = [(counts[method === 'event' ? 'events' : 'operations'] ??= {}), rule?.kind ?? 'served'];
  row[kind] = (row[kind] ?? 0) + 1;
}
faults.push(...rules.filter((it) => !it.isUsed).map((it) => `${it.pattern} matches nothing`));
for (const fault of faults) console.error(fault);
console.table(counts);
process.exitCode = faults.length === 0 ? 0 : 1;
