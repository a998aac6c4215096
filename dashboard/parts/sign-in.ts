/** The form for a bearer token, shown if the orderer requires the role `reader`. */
import { card, command } from '../../api/pages/layout.ts';
import { type Child, element, h, prose } from '../../api/pages/markup.ts';
import { getToken, networkCommand, type RequestError } from '../api.ts';
import { onSubmitted } from '../dom.ts';

export function drawSignIn(problem: RequestError, onToken: (token: string) => void): Child {
  const onsubmit = onSubmitted((text) => onToken(text.trim().replace(/^bearer +/i, '')));
  const isLoopback = /^(localhost|.*\.localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname);
  const isRejected = getToken() !== undefined || problem.code === 'not-a-reader';
  return element(
    'form.sign-in',
    { onsubmit },
    card(
      'This orderer needs a token',
      undefined,
      isRejected
        ? element('p.notice.bad', { role: 'alert' }, prose(problem.message))
        : h('p.note', prose(problem.message)),
      element('label', { for: 'token' }, 'Token'),
      h(
        'div.field',
        element('input', {
          id: 'token',
          type: 'password',
          required: true,
          // Other characters cannot be sent in a header.
          pattern: '\\s*[ -~]+\\s*',
          autocomplete: 'off',
          'aria-describedby': 'token-help',
        }),
        element('button.primary', { type: 'submit' }, 'Sign in'),
      ),
      element(
        'p.note',
        { id: 'token-help' },
        'This tab keeps it until you sign out or close the tab. An operator creates one with:',
      ),
      command(`${networkCommand} clients add viewer --role reader`),
      location.protocol === 'http:' &&
        !isLoopback &&
        h(
          'p.notice.warning',
          'This connection is not encrypted: the token can be read on its way.',
        ),
    ),
  );
}
