/** Block 0 of a further channel, for the orderers of a local network. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { genesisFile } from '../../cli/network/home.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';

/** With the consenters, writers and administrators of the first channel. */
export function makeFurtherGenesis(
  home: string,
  channel: string,
  settings: Partial<ChannelSettings> = {},
): Uint8Array {
  const { config } = readGenesis(nodeCrypto, readFileSync(genesisFile(home)));
  const { consenters, writers, administrators } = config;
  return makeGenesis({
    channel,
    consenters,
    settings,
    writers: config.settings.writers === 'anyone' ? 'anyone' : writers,
    administrators,
    timestampMs: Date.now(),
    nonce: randomBytes(24),
  });
}
