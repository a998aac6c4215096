import t from 'tap';
import { fitChannels } from '../../cli/channel/disk-limit.ts';
import {
  type ChannelSettings,
  completeSettings,
  defaultSettings,
} from '../../ledger/config/settings.ts';
import { findSettingsHazard } from '../../ledger/config/transition.ts';
import { fitsShare, fitToShare, windowsOf } from '../../orderer/pruning/disk-budget.ts';
import { TwinChain } from '../support/twin-chain.ts';

const usual = { ...defaultSettings, strictBlocks: true, hardened: true };
const { config } = new TwinChain();
const channelWith = (settings: Partial<ChannelSettings> = {}) => ({
  ...config,
  settings: { ...usual, ...settings },
});

t.test('disk budget: each limit gets valid windows, whatever limit came before', async (t) => {
  const limits = [0.04, 0.05, 0.1, 0.3, 1, 2, 4, 500].map((gigabytes) => 1e9 * gigabytes);
  let previous = 0;
  for (const bytes of limits) {
    const fitted = fitToShare(usual, 4, bytes);
    t.strictSame(completeSettings(fitted), fitted);
    t.equal(findSettingsHazard(fitted), undefined);
    t.ok(fitsShare(fitted, 4, bytes));
    t.strictSame({ ...fitted, ...windowsOf(usual) }, usual, 'all other settings stay');
    t.ok(fitted.window * fitted.blockBytesPreferred >= previous);
    previous = fitted.window * fitted.blockBytesPreferred;
    for (const earlier of limits)
      t.strictSame(fitToShare(fitToShare(usual, 4, earlier), 4, bytes), fitted);
  }
  t.strictSame(fitToShare(usual, 4, 4e9), usual);
});

t.test("disk budget: an operator's own windows are lowered, but never raised", async (t) => {
  const own = { ...usual, window: 32, checkpointInterval: 8, depth: 8 };
  t.strictSame(fitToShare(own, 4, 1e12), own);
  t.match(fitToShare(own, 4, 1e8), { window: 8 });
  t.match(fitToShare({ ...usual, window: 4_096 }, 4, 1e12), { window: 4_096 });
});

t.test('disk budget: channels share a limit, and one that cannot hold is refused', async (t) => {
  const [one] = fitChannels([channelWith()], 0.5);
  t.strictSame(fitChannels([channelWith(), channelWith()], 1)[1]!.change, one!.change);
  t.equal(fitChannels([channelWith(one!.change)], 0.5)[0]!.change, undefined);
  t.throws(() => fitChannels([channelWith()], 0.01), /must be at least 0\.04 GB/);
  t.throws(() => fitChannels([channelWith({ hardened: false })], 9), /hardened=true/);
  t.match(fitChannels([channelWith()], 0.05)[0]!.notes, [/16 blocks/, /Larger transactions/]);
});
