// Asks the program to carry out what a button stands for.

import { Problem, call } from "./connection.js";
import { exactWords } from "./notices.js";

/** @import { Button, Operations, Output, Question } from "./types.js" */
/** @typedef {(button: Button, room?: string) => Promise<unknown>} Command Presses a button, and shows what came of it. */

/** The program's words for these errors send the reader to a terminal. */
const OWN_WORDS = [
  {
    mark: "`distchat id` prints",
    text: "Nobody with this name was found. Choose a person from the list, or pass an invitation on yourself.",
  },
  {
    mark: "`distchat relay` prints",
    text: "This is not a relay’s address, or it has a typo or is cut off. Whoever runs the relay has the whole one.",
  },
];

/** @type {(request: Operations["press"]["takes"]) => Promise<Output>} */
async function send(request) {
  try {
    return await call("press", request);
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    const own = OWN_WORDS.find(({ mark }) => error.message.includes(mark));
    throw new Problem(error.code, own?.text ?? exactWords(error.notice));
  }
}

/**
 * Returns null if the user cancels a question.
 * @param {Button} button
 * @param {string | null} room
 * @param {(question: Question) => Promise<string | null>} ask
 * @returns {Promise<Output | null>}
 */
export async function press(button, room, ask) {
  let output = await send({ room, button });
  while (output.question) {
    const label = await ask(output.question);
    if (label === null) return null;
    const answer = { label, invitees: output.question.invitees };
    output = await send({ room, button, answer });
  }
  return output;
}
