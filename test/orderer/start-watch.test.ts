import t from 'tap';
import type { ChannelSummary } from '../../api/port.ts';
import { watchStart } from '../../orderer/host/rest/channels.ts';

const summaryOf = (pass: boolean): ChannelSummary => ({
  name: 'second',
  status: 'active',
  height: 1,
  checks: [{ name: 'quorum', pass, observed: '', hint: '' }],
});

t.test('start watch: the time for a channel to get ready begins when it is open', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  let onOpen = (): void => {};
  const opening = new Promise<void>((resolve) => (onOpen = resolve));
  const isStarting = watchStart([{ channel: { summary: summaryOf(false) }, opening }]);
  nowMs = 600_000;
  t.ok(isStarting());
  onOpen();
  await opening;
  nowMs += 29_000;
  t.ok(isStarting());
  nowMs += 2_000;
  t.notOk(isStarting());
});

t.test('start watch: the start is over once each channel has been ready', async (t) => {
  const channel = { summary: summaryOf(true) };
  const isStarting = watchStart([{ channel, opening: Promise.resolve() }]);
  t.notOk(isStarting());
  channel.summary = summaryOf(false);
  t.notOk(isStarting());
});
