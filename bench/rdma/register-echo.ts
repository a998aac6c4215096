/**
 * The second process of `verbatim bench lines`: echoes the first register, and counts the writes to
 * all others.
 */
import { openRegisterLink, registerCount } from './register-link.ts';

const [provider = '', address = ''] = process.argv.slice(2);
let count = 0;
let reportedCount = 0;
const link = await openRegisterLink(provider, address, 'connects', {
  onRegister(registerIndex, value) {
    if (registerIndex === 0) link.write(0, value);
    else count += 1;
  },
  turn() {
    if (reportedCount !== count) link.write(registerCount - 1, count);
    reportedCount = count;
  },
});
process.on('disconnect', () => process.exit());
