import t from 'tap';
import { consentersMax } from '../../ledger/config/membership.ts';
import { Attestations } from '../../orderer/payload/attestations.ts';

t.test(
  'attestations: a replica counts once per batch, and a register holds one attestation (S15)',
  async (t) => {
    const attestations = new Attestations(4, 8);
    const attestation = (number: number, digest: string) =>
      ({ kind: 'attest', origin: 1, incarnation: 1, number, digest }) as const;
    attestations.add(2, attestation(1, 'a'));
    attestations.add(2, attestation(1, 'a'));
    attestations.add(3, attestation(1, 'a'));
    t.strictSame(attestations.attestersOf('a'), [2, 3]);
    attestations.add(2, attestation(9, 'b'));
    t.strictSame(attestations.attestersOf('a'), [3], 'numbers 1 and 9 share a register');
    t.strictSame(attestations.attestersOf('b'), [2]);
  },
);

t.test('attestations: each replica of the largest channel counts for itself alone', async (t) => {
  const attestations = new Attestations(consentersMax, 8);
  const attest = (replica: number, digest: string) =>
    attestations.add(replica, { kind: 'attest', origin: 1, incarnation: 1, number: 1, digest });
  const replicas = [...Array(consentersMax).keys()];
  for (const replica of replicas) attest(replica, `only ${replica}`);
  t.strictSame(
    replicas.map((replica) => attestations.attestersOf(`only ${replica}`)),
    replicas.map((replica) => [replica]),
  );
  for (const replica of [34, 2, 10]) attest(replica, 'a');
  attest(34, 'b');
  t.strictSame(attestations.attestersOf('a'), [2, 10], 'a replica withdraws only its own');
});
