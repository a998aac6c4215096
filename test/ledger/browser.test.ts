import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import t from 'tap';
import { root } from '../support/vectors.ts';

/** All modules that the entries import, by path or package name. */
function loaded(entries: readonly string[]): Set<string> {
  const found = new Set(entries);
  for (const path of found) {
    if (!path.endsWith('.ts')) continue;
    const text = readFileSync(join(root, path), 'utf8');
    for (const [, name = ''] of text.matchAll(/^(?:import|\} from)(?! type)[^;]*?'([^']+)';/gm)) {
      found.add(name.startsWith('.') ? relative(root, join(root, dirname(path), name)) : name);
    }
  }
  return found;
}

t.test('browser: auditing, receipts and envelopes import no module of Node', async (t) => {
  const modules = [
    ...loaded(['ledger/verify/audit.ts', 'ledger/verify/receipt.ts', 'ledger/config/genesis.ts']),
  ];
  const packages = modules.filter((name) => !name.endsWith('.ts'));
  t.strictSame(packages.sort(), [
    '@noble/curves/abstract/modular.js',
    '@noble/curves/abstract/weierstrass.js',
    '@noble/curves/nist.js',
    '@noble/curves/utils.js',
    '@noble/ed25519',
    '@noble/hashes/legacy.js',
    '@noble/hashes/sha2.js',
    '@noble/hashes/sha3.js',
  ]);
  t.ok(modules.includes('ledger/envelope.ts') && modules.includes('ledger/crypto/portable.ts'));
});
