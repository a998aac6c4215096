/** A chain that begins in any fault model, with the keys of its consenters and their counters. */
import { channelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { parsePublicKey } from '../../ledger/public-key.ts';
import { type ConfigChange, configUpdate, validateUpdate } from '../../ledger/updates/update.ts';
import { certifiedBlock } from './certified-block.ts';

export const instanceOf = (byte: number): Uint8Array => new Uint8Array(24).fill(byte);

/** Each is a consenter's entry, with the signers of its orderer and of its counter. */
export const members = [1, 2, 3, 4, 5, 6, 7].map((id) => {
  const { signer } = generateSigner('ed25519');
  const { signer: counterSigner } = generateSigner('ed25519');
  const key = parsePublicKey(counterSigner.publicKeyPem)!.bytes;
  return {
    ...{ id, host: 'localhost', port: 7000 + id, mspId: 'OrdererMSP' },
    ...{ identity: signer.publicKeyPem, counter: { key, instance: instanceOf(id) } },
    ...{ signer, counterSigner },
  };
});

const { signer } = generateSigner('ed25519');
const identity = serializedIdentity('AdminMSP', signer.publicKeyPem);
export const administrator = { id: 1, identity, signer };
export const envelopeOptions = { timestampMs: 1_700_000_000_000, nonce: instanceOf(0) };

export class ModelChain {
  readonly blocks: Uint8Array[];
  /** From block 0 on. */
  readonly configBlocks: Uint8Array[];

  constructor(faultModel: FaultModelName, consenters: NonNullable<ConfigChange['consenters']>) {
    const genesis = makeGenesis({
      ...{ channel: 'main', consenters, writers: 'anyone', administrators: [identity] },
      ...{ settings: { faultModel }, ...envelopeOptions },
    });
    this.blocks = [genesis];
    this.configBlocks = [genesis];
  }

  get configBlock(): Uint8Array {
    return this.configBlocks.at(-1)!;
  }

  get config() {
    return channelConfig(nodeCrypto, this.configBlock);
  }

  update(change: ConfigChange): Uint8Array {
    return configUpdate(nodeCrypto, this.configBlock, change, [administrator], envelopeOptions);
  }

  validate(envelope: Uint8Array) {
    return validateUpdate(nodeCrypto, this.configBlock, envelope, 0);
  }

  /** The next block, with the signatures of the first `signerCount` members. It is not appended. */
  certify(envelope: Uint8Array, signerCount: number, lastConfig = this.config.block): Uint8Array {
    const signers = members.slice(0, signerCount);
    return certifiedBlock(this.blocks.at(-1)!, [envelope], signers, {
      lastConfig,
      epoch: this.config.hash,
    });
  }

  /** Throws unless the config envelope is valid. */
  appendConfig(envelope: Uint8Array): void {
    const verdict = this.validate(envelope);
    if (verdict.kind === 'rejected') throw new Error(verdict.why);
    const block = this.certify(envelope, this.config.faultModel.quorum, this.blocks.length);
    this.blocks.push(block);
    this.configBlocks.push(block);
  }
}
