/** Runs the program with which `docs/fabric.md` changes a Raft channel to the consensus type BFT. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { makeTempFolder } from '../support/temp-folder.ts';
import { examples } from './python.ts';

/** Converts the parts that matter of what `configtxlator` decodes, with this many identities. */
async function convert(t: Test, consenterCount: number, identityCount = consenterCount) {
  const folder = await makeTempFolder(t);
  const identities = Array.from({ length: identityCount }, (_, index) => {
    const file = join(folder, `${index}.pem`);
    writeFileSync(file, `certificate ${index}`);
    return `Msp${index}=${file}`;
  });
  const consenters = Array.from({ length: consenterCount }, (_, index) => ({
    host: `o${index}`,
    port: 7050,
  }));
  const value = { type: 'etcdraft', state: 'STATE_MAINTENANCE', metadata: { consenters } };
  const Orderer = { values: { ConsensusType: { value } }, policies: { BlockValidation: {} } };
  const input = JSON.stringify({ channel_group: { groups: { Orderer } } });
  const program = join(examples, 'raft-to-bft.mjs');
  return spawnSync(process.execPath, [program, ...identities], { input, encoding: 'utf8' });
}

t.test('raft-to-bft.mjs: lists the consenters, and requires their quorum', async (t) => {
  for (const [count, quorum] of [
    [4, 3],
    [5, 4],
    [7, 5],
  ] as const) {
    const { stdout } = await convert(t, count);
    const { values, policies } = JSON.parse(stdout).channel_group.groups.Orderer;
    t.match(values.ConsensusType.value, { type: 'BFT', state: 'STATE_MAINTENANCE' });
    const identity = btoa('certificate 1');
    const second = { id: 2, host: 'o1', port: 7050, msp_id: 'Msp1', identity };
    t.strictSame(values.Orderers.value.consenter_mapping[1], second);
    const { identities, rule } = policies.BlockValidation.policy.value;
    t.strictSame(identities[1].principal, { mspid: 'Msp1', id_bytes: identity });
    t.strictSame([rule.n_out_of.n, rule.n_out_of.rules.length], [quorum, count]);
  }
});

t.test('raft-to-bft.mjs: writes no config if a consenter has no identity', async (t) => {
  const { status, stdout, stderr } = await convert(t, 2, 1);
  t.strictSame([status, stdout], [2, '']);
  t.match(stderr, 'o0:7050, o1:7050');
});
