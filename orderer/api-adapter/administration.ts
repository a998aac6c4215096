/** Implements what the administrator's commands request from one orderer, on another machine. */
import type { Administration, Installation } from '../../api/port.ts';
import { pollUntil } from '../../base/waits.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { keyProofMessage } from '../../ledger/key-proof.ts';
import { toHex } from '../encoding/bytes.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import { counterStatus } from './counter-status.ts';
import { createStepHandler } from './restart-steps.ts';

/** Within this time an orderer connects to a counter that has just been started. */
const counterWaitMs = 1_200;

/** The settings of an orderer that its installation shows. */
type Settings = Pick<Installation, 'id'> & {
  readonly home: string;
  readonly api: Pick<Installation, 'access'>;
  readonly transport: Pick<Installation, 'addresses' | 'fallback'>;
};

/** `readKeys` reads the key files as the beginning of an epoch does. */
export function createAdministration(
  epochs: EpochManager,
  getSettings: () => Settings,
  readKeys: () => readonly (Signer | Error)[],
  hasCounterSocket: () => boolean,
  admitsNewcomer: Administration['admitsNewcomer'] = async () => false,
): Administration {
  return {
    admitsNewcomer,
    async installation(challenge) {
      const isCounterKnown = () => epochs.counter.identity !== undefined || !hasCounterSocket();
      await pollUntil(isCounterKnown, counterWaitMs);
      const { id, home, api, transport } = getSettings();
      const message = keyProofMessage(toHex(epochs.channel.genesis), id, challenge);
      const keys = readKeys();
      return {
        id,
        folder: home,
        access: api.access,
        addresses: transport.addresses,
        fallback: transport.fallback,
        keys: keys.flatMap((key) =>
          key instanceof Error ? [] : [{ publicKey: key.publicKeyPem, proof: key.sign(message) }],
        ),
        keyErrors: keys.flatMap((key) => (key instanceof Error ? [key.message] : [])),
        restartChallenge: toHex(epochs.restart.challenge),
        counter: counterStatus(epochs),
      };
    },
    restart: (block, approval) =>
      approval === undefined
        ? epochs.restart.appendIfPromised(block)
        : epochs.restart.announce(block, approval),
    takeRestartStep: createStepHandler(epochs, {
      isOperatorProved: false,
      readOwnKey() {
        const signer = readKeys().find((key): key is Signer => !(key instanceof Error));
        return signer && { id: getSettings().id, signer };
      },
    }),
    reportVotedBlocks: () => epochs.restart.keeper.report(),
    checkVotedBlocks: (blocks, approvals) =>
      approvals.length === 0
        ? epochs.restart.keeper.check(blocks)
        : epochs.restart.keeper.signIfApproved(blocks, approvals),
  };
}
