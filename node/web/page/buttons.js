// Asks the program to carry out what a button stands for.

import { Problem, call } from "./connection.js";
import { exactWords } from "./notices.js";

/** @import { Button, Operations, Output, Question } from "./types.js" */
/** @typedef {(button: Button, room?: string) => Promise<unknown>} Command Presses a button, and shows what came of it. */

/**
 * The program's words for some errors send the reader to a terminal.
 * @type {(problem: Problem) => string}
 */
function wordsFor({ code, message, notice }) {
  if (code === "unknown-person")
    return "Nobody with this name was found. Choose a person from the list, or pass an invitation on yourself.";
  // A relay's refusal has the same code, and must keep its reason.
  const isMalformedAddress = code === "bad-relay" && message.includes("HOST:PORT");
  if (isMalformedAddress)
    return "This is not a relay’s address, or it has a typo or is cut off. Whoever runs the relay has the whole one.";
  return exactWords(notice);
}

/** @type {(request: Operations["press"]["takes"]) => Promise<Output>} */
async function send(request) {
  try {
    return await call("press", request);
  } catch (error) {
    if (error instanceof Problem) throw new Problem(error.code, wordsFor(error));
    throw error;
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
