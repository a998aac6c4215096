/** Compiles and runs test/native/verbs-failures.cc, which needs the headers of verbs, but no NIC. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { root } from '../support/sources.ts';

function skipReason(): string | false {
  const headers = ['/usr/include/infiniband/verbs.h', '/usr/include/rdma/rdma_cma.h'];
  return !headers.every(existsSync) && 'libibverbs-dev or librdmacm-dev is not installed';
}

const ofVerbs = ['endpoint', 'queue-pair', 'connection-manager', 'remote-regions'];
const files = [
  ...ofVerbs.map((name) => `rdma-binding/native/providers/verbs/${name}.cc`),
  'rdma-binding/native/rdma/mirror.cc',
  'test/native/verbs-failures.cc',
];

t.test(
  'verbs: no failure of a verb goes unnoticed, or is blamed on an honest peer',
  { skip: skipReason() },
  async (t) => {
    const program = join(t.testdir(), 'verbs-failures');
    // As one unit, because most of the time goes into the headers.
    const input = files.map((file) => `#include "${join(root, file)}"\n`).join('');
    const flags = ['-std=c++20', '-fno-exceptions', '-o', program, '-x', 'c++', '-'];
    execFileSync(process.env['CXX'] ?? 'c++', flags, { input });
    const rules = execFileSync(program, { encoding: 'utf8' }).trim().split('\n');
    for (const rule of rules) t.match(rule, /^held/, rule);
    t.equal(rules.length, 18);
  },
);
