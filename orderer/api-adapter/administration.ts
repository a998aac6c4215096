/** Implements what the administrator's commands request from one orderer, on another machine. */
import type { InstallationJson } from '../../api/formats/json-types.ts';
import type { Administration } from '../../api/port.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { pollUntil } from '../../base/waits.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { keyProofMessage } from '../../ledger/key-proof.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import { counterStatus } from './counter-status.ts';
import { createStepHandler } from './restart-steps.ts';

/** Within this time an orderer connects to a counter that has just been started. */
const counterWaitMs = 1_200;

/** What the installation shows of the settings of an orderer. */
type Settings = Pick<InstallationJson, 'id' | 'folder' | 'access' | 'addresses' | 'fallback'>;

/** `readKeys` reads the key files as the beginning of an epoch does. */
export function createAdministration(
  epochs: EpochManager,
  getSettings: () => Settings,
  readKeys: () => readonly (Signer | Error)[],
  hasCounterSocket: () => boolean,
  admitsNewcomer: Administration['admitsNewcomer'],
): Administration {
  return {
    admitsNewcomer,
    async installation(challenge) {
      const isCounterKnown = () => epochs.counter.identity !== undefined || !hasCounterSocket();
      await pollUntil(isCounterKnown, counterWaitMs);
      const settings = getSettings();
      const message = keyProofMessage(toHex(epochs.channel.genesis), settings.id, challenge);
      const keys = readKeys();
      return {
        ...settings,
        keyErrors: keys.flatMap((key) => (key instanceof Error ? [key.message] : [])),
        restartChallenge: toHex(epochs.restart.challenge),
        counter: counterStatus(epochs),
        keys: keys.flatMap((key) =>
          key instanceof Error
            ? []
            : [{ publicKey: key.publicKeyPem, proof: toBase64(key.sign(message)) }],
        ),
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
