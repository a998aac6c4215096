import t from 'tap';
import { fitChannel, fitToOwnLimit } from '../../cli/channel/disk-limit.ts';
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

const fit = (settings: ChannelSettings, bytes: number) =>
  fitToShare({ settings, ordererCount: 4 }, bytes)!;
const limitOf = (gigabytes: number, channelCount = 1) => ({ bytes: 1e9 * gigabytes, channelCount });

t.test('disk budget: each limit gets valid windows, whatever limit came before', async (t) => {
  const limits = [0.04, 0.05, 0.1, 0.3, 1, 2, 4, 500].map((gigabytes) => 1e9 * gigabytes);
  let previous = 0;
  for (const bytes of limits) {
    const fitted = fit(usual, bytes);
    t.strictSame(completeSettings(fitted), fitted);
    t.equal(findSettingsHazard(fitted), undefined);
    t.ok(fitsShare({ settings: fitted, ordererCount: 4 }, bytes));
    t.ok(48 * fitted.envelopeBytesMax < bytes, 'the largest transactions fit, too');
    t.strictSame({ ...fitted, ...windowsOf(usual) }, usual, 'all other settings stay');
    t.ok(fitted.window * fitted.blockBytesPreferred >= previous);
    previous = fitted.window * fitted.blockBytesPreferred;
    for (const earlier of limits) t.strictSame(fit(fit(usual, earlier), bytes), fitted);
  }
  t.strictSame(fit(usual, 4e9), usual);
});

t.test("disk budget: an operator's own windows are lowered, but never raised", async (t) => {
  const own = { ...usual, window: 32, checkpointInterval: 8, depth: 8 };
  t.strictSame(fit(own, 1e12), own);
  t.match(fit(own, 1e8), { window: 8 });
  t.match(fit({ ...usual, window: 4_096 }, 1e12), { window: 4_096 });
  const small = { ...usual, envelopeBytesMax: 10_000 };
  t.strictSame(fit(fit(small, 5e7), 1e12), small);
  t.match(fit(fit(own, 5e7), 1e12), { envelopeBytesMax: usual.envelopeBytesMax });
});

t.test('disk budget: channels share a limit, and one that cannot hold is refused', async (t) => {
  const { change } = fitChannel(channelWith(), limitOf(0.5));
  t.strictSame(fitChannel(channelWith(), limitOf(1, 2)).change, change);
  t.equal(fitChannel(channelWith(change), limitOf(0.5)).change, undefined);
  t.throws(() => fitChannel(channelWith(), limitOf(0.01)), /must be at least 0\.04 GB/);
  t.throws(() => fitChannel(channelWith(), limitOf(0.06, 2)), /must be at least 0\.08 GB/);
  t.throws(() => fitChannel(channelWith({ hardened: false }), limitOf(9)), /hardened=true/);
});

t.test(
  'disk budget: only a very small limit rejects large transactions, and says so',
  async (t) => {
    t.match(fitChannel(channelWith(), limitOf(0.05)), {
      change: { envelopeBytesMax: 262_144 },
      notes: [/16 blocks/, /more than 262144 bytes.* 0.11 GB/],
    });
    t.match(fitChannel(channelWith(), limitOf(0.11)), {
      change: { envelopeBytesMax: usual.envelopeBytesMax },
      notes: { length: 1 },
    });
  },
);

t.test(
  'disk budget: allowing pruning fits a channel to a limit that was set by hand',
  async (t) => {
    const allowed = { pruning: 'allowed' } as const;
    t.match(fitToOwnLimit(channelWith(), allowed, limitOf(0.05)), { change: { window: 8 } });
    t.equal(fitToOwnLimit(channelWith(), { ...allowed, window: 64 }, limitOf(0.05)), undefined);
    for (const limit of [undefined, limitOf(500), limitOf(1e-9)])
      t.equal(fitToOwnLimit(channelWith(), allowed, limit), undefined);
  },
);
