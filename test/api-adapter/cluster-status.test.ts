import t from 'tap';
import { reportedHeight } from '../../orderer/api-adapter/cluster-status.ts';
import type { Channel } from '../../orderer/channel/channel.ts';

t.test(
  'cluster status: only a peer that has reported is shown with the blocks of earlier epochs',
  async (t) => {
    const channel = {
      consensus: { peers: [{ status: { certified: 0 } }, { status: undefined }] },
      heightAt: (sequence: number) => 420 + sequence,
    } as unknown as Channel;
    t.equal(reportedHeight(channel, 0), 420);
    t.equal(reportedHeight(channel, 1), 0);
  },
);
