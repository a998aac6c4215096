import t from 'tap';
import { ChangeLog, type Position } from '../../coordination/gateway/change-log.ts';
import { newNode } from '../../coordination/state/tree.ts';
import { eventTypes } from '../../coordination/wire/protocol.ts';
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';

/** The writes 1 and 2, with three changes each. */
function createLog(): ChangeLog {
  const log = new ChangeLog(0);
  const node = newNode('/a', 'data', 0, 0);
  const change = {
    type: eventTypes.data,
    path: '/a',
    before: node,
    after: node,
    parentAcl: undefined,
  };
  for (const zxid of [1, 2]) log.add(zxid, [change, change, change]);
  return log;
}

function firstFrom(log: ChangeLog, from: Position): Position | undefined {
  const reply = new JuteWriter();
  log.writePage({ path: '/', isRecursive: true, from, identities: [] }, 2, reply);
  const page = new JuteReader(reply.finish());
  return page.bool() ? { zxid: page.long(), index: page.int() } : undefined;
}

t.test('change log: a page begins within a write, or at the next one', async (t) => {
  const log = createLog();
  t.strictSame(firstFrom(log, { zxid: 1, index: 2 }), { zxid: 1, index: 2 });
  t.strictSame(firstFrom(log, { zxid: 1, index: 3 }), { zxid: 2, index: 0 });
  t.equal(firstFrom(log, { zxid: 2, index: 3 }), undefined);
});

t.test('change log: a write is dropped with all its changes', async (t) => {
  const log = createLog();
  const { bytes } = log;
  log.drop(() => log.bytes === bytes);
  t.has(log, { floor: 1, bytes: bytes / 2 });
  t.strictSame(firstFrom(log, { zxid: 1, index: 0 }), { zxid: 2, index: 0 });
});
