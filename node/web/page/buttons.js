// Asks the program to carry out what a button stands for.

import { call } from "./connection.js";

/** @import { Button, Output, Question } from "./types.js" */
/** @typedef {(button: Button, room?: string) => Promise<unknown>} Command Presses a button, and shows what came of it. */

/**
 * Returns null if the user cancels a question.
 * @param {Button} button
 * @param {string | null} room
 * @param {(question: Question) => Promise<string | null>} ask
 * @returns {Promise<Output | null>}
 */
export async function press(button, room, ask) {
  let output = await call("press", { room, button });
  while (output.question) {
    const label = await ask(output.question);
    if (label === null) return null;
    const answer = { label, invitees: output.question.invitees };
    output = await call("press", { room, button, answer });
  }
  return output;
}
