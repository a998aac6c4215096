import t from 'tap';
import { nodeCrypto } from '../../../../ledger/crypto/node.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import type { Crypto } from '../../../../ledger/crypto-interface.ts';
import { MspManager, readMsp } from '../../../../ledger/fabric/msp/msp.ts';
import { mspConfig, rolesOf, serializedIdentity } from '../../../support/fabric/msp-config.ts';
import type { MspCase } from './cases/case.ts';
import { chainCases } from './cases/chains.ts';
import { alternativeNameCases, constraintCases } from './cases/name-constraints.ts';
import { policyCases } from './cases/policies.ts';
import { principalCases } from './cases/principals.ts';
import { revocationCases, roleCases } from './cases/roles.ts';
import { setupCases } from './cases/setup.ts';

/** The expected part of an error, if the error contains it. */
const shorten = (error: string, expected = ''): string =>
  expected !== '' && error.includes(expected) ? expected : error;

/** The results in the form of the case, for comparison with it. */
function run(crypto: Crypto, { options, level = 'v3.0', ...expected }: MspCase): unknown {
  let manager: MspManager;
  try {
    manager = new MspManager([readMsp(crypto, mspConfig(options), level)]);
  } catch (error) {
    return shorten((error as Error).message, expected.error);
  }
  const identities = (expected.identities ?? []).map(({ title, pem, error, roles }) => {
    const identity = manager.identity(serializedIdentity('Org', pem));
    if (identity === undefined) return { title, isRefused: true };
    const reason = identity.validate();
    return {
      title,
      ...(reason === undefined ? {} : { error: shorten(reason, error) }),
      ...(roles === undefined ? {} : { roles: rolesOf(identity) }),
    };
  });
  const principals = (expected.principals ?? []).map(({ title, principal }) => ({
    title,
    satisfiedBy: (expected.identities ?? [])
      .filter(({ pem }) => manager.identity(serializedIdentity('Org', pem))?.satisfies(principal))
      .map((identity) => identity.title),
  }));
  return { identities, principals };
}

function expectationOf({ error, identities = [], principals = [] }: MspCase): unknown {
  if (error !== undefined) return error;
  return {
    identities: identities.map(({ pem: _pem, ...expected }) => expected),
    principals: principals.map(({ principal: _principal, ...expected }) => expected),
  };
}

const groups = {
  setup: setupCases,
  chains: chainCases,
  'name constraints': [...constraintCases, ...alternativeNameCases],
  policies: policyCases,
  roles: roleCases,
  revocation: revocationCases,
  principals: principalCases,
};

for (const [group, cases] of Object.entries(groups)) {
  t.test(`msp: ${group}, as in Fabric`, async (t) => {
    for (const each of cases) {
      t.strictSame(run(nodeCrypto, each), expectationOf(each), `${each.title}, node:crypto`);
      t.strictSame(run(portableCrypto, each), expectationOf(each), `${each.title}, noble`);
    }
  });
}
