// Encrypts a text for the browser's storage, under a key that only the program keeps.
//
// The cipher is ChaCha20 (RFC 8439), because a page on plain HTTP has no `crypto.subtle`, and a closing one cannot wait for it.

/** Begins a sealed text. Nobody types it. */
const MARK = "\0";
/** Is encrypted before the text, and tells whether the key is still the same. */
const KEY_CHECK = "distchat";
const NONCE_BYTES = 12;
const BLOCK_BYTES = 64;
const CONSTANT = new TextEncoder().encode("expand 32-byte k");
/** The words that each quarter round mixes: the columns, and then the diagonals. */
const QUARTERS = /** @type {const} */ ([
  [0, 4, 8, 12],
  [1, 5, 9, 13],
  [2, 6, 10, 14],
  [3, 7, 11, 15],
  [0, 5, 10, 15],
  [1, 6, 11, 12],
  [2, 7, 8, 13],
  [3, 4, 9, 14],
]);
const DOUBLE_ROUNDS = 10;

/** @type {number[]} */
let key = [];

/** @param {number[]} bytes */
export function setStorageKey(bytes) {
  key = bytes;
}

/** @type {(nonce: Uint8Array, counter: number) => Uint8Array} */
function keystreamBlock(nonce, counter) {
  const counterBytes = new Uint8Array(Uint32Array.of(counter).buffer);
  const start = new Uint32Array(Uint8Array.of(...CONSTANT, ...key, ...counterBytes, ...nonce).buffer);
  const words = start.slice();
  const word = (/** @type {number} */ at) => words[at] ?? 0;
  /** @type {(sum: number, added: number, rotated: number, bits: number) => void} */
  const mix = (sum, added, rotated, bits) => {
    words[sum] = word(sum) + word(added);
    const mixed = word(rotated) ^ word(sum);
    words[rotated] = (mixed << bits) | (mixed >>> (32 - bits));
  };
  for (let round = 0; round < DOUBLE_ROUNDS; round++) {
    for (const [a, b, c, d] of QUARTERS) {
      mix(a, b, d, 16);
      mix(c, d, b, 12);
      mix(a, b, d, 8);
      mix(c, d, b, 7);
    }
  }
  return new Uint8Array(start.map((first, at) => first + word(at)).buffer);
}

/**
 * Encrypts or decrypts.
 * @type {(nonce: Uint8Array, bytes: Uint8Array) => Uint8Array}
 */
function applyKeystream(nonce, bytes) {
  const result = new Uint8Array(bytes.length);
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
    const keystream = keystreamBlock(nonce, start / BLOCK_BYTES);
    const block = bytes.subarray(start, start + BLOCK_BYTES).map((byte, at) => byte ^ (keystream[at] ?? 0));
    result.set(block, start);
  }
  return result;
}

/** @type {(text: string) => string} */
export function seal(text) {
  const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const encrypted = applyKeystream(nonce, new TextEncoder().encode(KEY_CHECK + text));
  const characters = [...nonce, ...encrypted].map((byte) => String.fromCharCode(byte));
  return MARK + btoa(characters.join(""));
}

/**
 * Returns the text of a stored value, whether it is sealed or not. Under another key, a sealed one is empty.
 * @type {(stored: string) => string}
 */
export function unseal(stored) {
  if (!stored.startsWith(MARK)) return stored;
  const bytes = Uint8Array.from(atob(stored.slice(MARK.length)), (character) => character.charCodeAt(0));
  const decrypted = applyKeystream(bytes.subarray(0, NONCE_BYTES), bytes.subarray(NONCE_BYTES));
  const text = new TextDecoder().decode(decrypted);
  return text.startsWith(KEY_CHECK) ? text.slice(KEY_CHECK.length) : "";
}
