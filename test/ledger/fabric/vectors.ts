/** Configs, blocks and config updates of real Fabric networks (test/vectors/fabric). */
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { fabricGenesis, vector } from '../../support/vectors.ts';

export const genesisConfig = fabricConfigOfBlock(nodeCrypto, fabricGenesis);

/** The config block that ended the chain on which the updates were tried: number 2. */
export const newestConfigBlock = vector('fabric/config-update/configblock1.pb');

export type UpdateVector = {
  readonly name: string;
  readonly envelope: Uint8Array;
  readonly status: number;
  readonly info: string;
};

/** What clients sent to a Fabric orderer, and its answers. */
export function updateVectors(): readonly UpdateVector[] {
  const rows = new TextDecoder()
    .decode(vector('fabric/config-update/results.tsv'))
    .trimEnd()
    .split('\n');
  return rows.map((row) => {
    const [name = '', status, info = ''] = row.split('\t');
    const envelope = vector(`fabric/config-update/${name}.envelope.pb`);
    return { name, envelope, status: Number(status), info };
  });
}

/** The only envelope of a config block. */
export function configEnvelope(block: Uint8Array): Uint8Array {
  return parseBlock(block)?.data[0] as Uint8Array;
}
