// Asks the browser for a passkey, and submits the form with the response.

import { enhance } from './ui.js';

/** @type {Record<string, string>} */
const MESSAGES = {
  NotAllowedError: 'The request was cancelled or has timed out.',
  InvalidStateError: 'This device already has a passkey for your account.',
};

/** @param {string} text */
const decode = (text) => Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (c) => c.charCodeAt(0));

/** @param {ArrayBuffer} bytes */
const encode = (bytes) =>
  btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

/**
 * Returns the authenticator's response as JSON. `toJSON` would do, but not all password managers have it.
 * @param {DOMStringMap} request
 */
async function requestCredential({ passkey: method, options = '' }) {
  const publicKey = JSON.parse(options, (key, value) => (key === 'challenge' ? decode(value) : value));
  for (const item of [publicKey.user ?? [], publicKey.excludeCredentials ?? []].flat()) item.id = decode(item.id);
  const credential = /** @type {PublicKeyCredential} */ (
    await (method === 'create' ? navigator.credentials.create({ publicKey }) : navigator.credentials.get({ publicKey }))
  );
  const parts = /** @type {Record<string, ArrayBuffer | null>} */ (/** @type {unknown} */ (credential.response));
  const names = method === 'create' ? ['attestationObject'] : ['authenticatorData', 'signature', 'userHandle'];
  const response = Object.fromEntries(['clientDataJSON', ...names].map((name) => [name, parts[name] && encode(parts[name])]));
  return JSON.stringify({ id: credential.id, rawId: encode(credential.rawId), type: credential.type, response });
}

/** @param {HTMLElement} container */
function setUp(container) {
  const form = /** @type {HTMLFormElement} */ (container.querySelector('form'));
  const field = /** @type {HTMLInputElement} */ (form.querySelector('[name=credential]'));
  const button = /** @type {HTMLButtonElement} */ (form.querySelector('button'));
  const problem = /** @type {HTMLElement} */ (form.querySelector('[data-passkey-error]'));
  const wasRefused = form.querySelector(':scope > .alert') !== null;

  async function start() {
    button.disabled = true;
    problem.hidden = true;
    try {
      if (!window.PublicKeyCredential) throw new Error('This browser does not support passkeys.');
      field.value = await requestCredential(container.dataset);
      // A page load, because the response starts a session or brings a new challenge.
      form.submit();
    } catch (error) {
      const { name, message } = /** @type {Error} */ (error);
      problem.querySelector('.sentence')?.replaceChildren(MESSAGES[name] ?? message);
      problem.hidden = false;
    } finally {
      button.disabled = false;
    }
  }

  form.addEventListener('submit', (event) => {
    event.preventDefault();
    start();
  });
  if (!wasRefused) start();
}

enhance('[data-passkey] form', (form) => setUp(/** @type {HTMLElement} */ (form.closest('[data-passkey]'))));
