/**
 * A third process beside the two of `verbatim bench lines`. It writes to the first one at the full
 * rate: valid registers, or random bytes (`hostile`). For those it is disconnected, and connects
 * again at once.
 */
import { openRegisterLink, registerCount } from './register-link.ts';

const [provider = '', address = '', mode] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
for (;;) {
  let isConnected = true;
  const link = await openRegisterLink(provider, address, 'connects', {
    onRegister() {},
    turn() {},
    onDisconnected: () => {
      isConnected = false;
    },
  });
  for (let count = 0; isConnected; count += 1) {
    if (mode === 'hostile') link.sendGarbage();
    else
      for (let registerIndex = 0; registerIndex < registerCount; registerIndex += 1)
        link.write(registerIndex, count);
    link.flush();
    await new Promise(setImmediate);
  }
}
