/** An orderer whose folder is a mount point. Only the command sees the mount, which ends with it. */

import { readdirSync } from 'node:fs';
import t from 'tap';
import { ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { verbatim } from '../networks/command-line.ts';
import { skipReason } from '../networks/machines.ts';
import { createNetwork } from '../networks/network.ts';

t.test('network replace: a mount point is refused at once', { skip: skipReason() }, async (t) => {
  const network = await createNetwork(t, { writers: 'anyone' });
  const { home } = network;
  const environment = { VERBATIM_HOME: home };
  t.match(await verbatim(['network', 'up'], environment), { code: 0 });
  const [pid, names] = [supervise(network).pid(2), readdirSync(home)];

  const script = 'mount --bind "$0" "$0" && exec "$@"';
  const withMount = ['unshare', '--mount', 'sh', '-c', script, ordererHome(home, 2)];
  t.match(await verbatim(['network', 'replace', '2'], environment, '', withMount), {
    code: 3,
    stderr: /orderer2 .*mount point.*unmount/,
  });
  t.equal(supervise(network).pid(2), pid, 'the orderer keeps running');
  t.strictSame(readdirSync(home), names);
});
