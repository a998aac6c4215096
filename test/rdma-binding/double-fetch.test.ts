/**
 * Compiles and runs test/native/double-fetch.cc: a thread rewrites a register of the vote board
 * while another one reads it. The reader must return the bytes that it checked.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { root } from '../support/sources.ts';

const readCount = 10_000_000;
const sources = ['test/native/double-fetch', 'test/native/fake-openssl'];
const testedSources = ['board', 'mac'].map((name) => `rdma-binding/native/memory/${name}`);

t.test(
  'vote board: a register that changes during the read is returned as it was checked (M24 H10)',
  async (t) => {
    const program = join(mkdtempSync(join(tmpdir(), 'verbatim-')), 'double-fetch');
    const files = [...sources, ...testedSources].map((name) => join(root, `${name}.cc`));
    const flags = ['-std=c++20', '-O2', '-pthread', '-fno-exceptions', '-o', program];
    execFileSync(process.env['CXX'] ?? 'c++', [...flags, ...files]);
    t.match(execFileSync(program, [String(readCount)], { encoding: 'utf8' }), / 0 differ/);
  },
);
