import t from 'tap';
import { Ticker } from '../../orderer/runtime/ticker.ts';
import { createFolders, startOrderer } from '../recovery/orderer-folders.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test(
  'open channel: its ticks begin when the other channels of its thread are open',
  async (t) => {
    const { own } = await createFolders(await makeTempFolder(t), 'main');
    const starts = t.capture(Ticker.prototype, 'start', Ticker.prototype.start);
    let onOthersOpen = (): void => {};
    const others = new Promise<void>((resolve) => (onOthersOpen = resolve));
    const orderer = await startOrderer(own, 1, { waitForOtherChannels: () => others });
    try {
      await new Promise(setImmediate);
      t.equal(starts().length, 0, 'the opening itself does not wait for them');
      onOthersOpen();
      await new Promise(setImmediate);
      t.equal(starts().length, 1);
    } finally {
      await orderer.close();
    }
  },
);
