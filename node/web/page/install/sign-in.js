// Signing in by typing or pasting. A page on the home screen has no address bar, and on iOS cookies of its own.

import { h } from "../dom.js";

/** Returns a form that loads the page as if the link or the QR code had been opened here. */
export function signInForm() {
  const input = h("input", { required: true, autocomplete: "off", autocapitalize: "characters", spellcheck: "false" });
  /** @type {(event: Event) => void} */
  const submit = (event) => {
    event.preventDefault();
    const [, name = "token", secret = input.value.trim()] = /[?&](token|code)=([\w-]+)/.exec(input.value) ?? [];
    location.replace(`/?${new URLSearchParams({ [name]: secret })}`);
  };
  return h(
    "form",
    { class: "stack", submit },
    h("label", {}, "Code or link", input),
    h("button", { class: "primary" }, "Sign in"),
    h("small", {}, "Get a code on your computer, under Settings › Phone. Guests paste the host's link."),
  );
}
