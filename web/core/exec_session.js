// An interactive command in a task: one response streams its output, and requests carry its input.
import { ApiError, base64, path, post, stream } from "./api.js";

const INPUT_MAX = 256 * 1024; // Bytes in one request.

/** @typedef {{rows: number, columns: number}} TerminalSize */

export class ExecSession {
  #id = "";
  #abort = new AbortController();
  /** @type {number[]} */
  #input = [];
  /** @type {TerminalSize | null} */
  #size = null;
  #isSending = false;
  /** @type {unknown} Why input was lost. */
  #failure = null;

  /**
   * Runs the command, and returns a sentence about its end.
   * @param {string} task @param {object} options The arguments of `start_exec`.
   * @param {(text: string) => Promise<void>} show Further output waits for its result.
   */
  async run(task, options, show) {
    const { signal } = this.#abort;
    const decoder = new TextDecoder();
    try {
      if (signal.aborted) return "Disconnected.";
      this.#id = (await post(path`exec/${task}/start`, JSON.stringify(options))).id;
      void this.#send();
      for await (const event of stream(path`exec-sessions/${this.#id}/output`, signal, "POST")) {
        const bytes = Uint8Array.from(atob(event.output), (one) => one.charCodeAt(0));
        await show(decoder.decode(bytes, { stream: true }));
        if (!event.has_ended) continue;
        if (event.message || !event.exit) throw new ApiError(409, event.message || "The command was lost.");
        return event.exit.signal
          ? `The command was ended by signal ${event.exit.signal}.`
          : `The command exited with code ${event.exit.code}.`;
      }
    } catch (error) {
      if (this.#failure || !signal.aborted) throw this.#failure ?? error;
    } finally {
      this.close();
    }
    return "Disconnected.";
  }

  /** @param {string} text */
  write(text) {
    for (const byte of new TextEncoder().encode(text)) this.#input.push(byte);
    void this.#send();
  }

  /** @param {TerminalSize} size */
  resize(size) {
    this.#size = size;
    void this.#send();
  }

  /** Ends the command. */
  close() {
    this.#abort.abort();
  }

  /** Sends one request at a time, because parallel ones could overtake each other. */
  async #send() {
    if (this.#isSending || !this.#id) return;
    this.#isSending = true;
    try {
      while (!this.#abort.signal.aborted && (this.#size || this.#input.length > 0)) {
        const size = this.#size;
        this.#size = null;
        const body = size ? { size } : { data: base64(this.#input.splice(0, INPUT_MAX)) };
        await post(path`exec-sessions/${this.#id}/${size ? "resize" : "input"}`, JSON.stringify(body));
      }
      this.#isSending = false;
    } catch (error) {
      // Input after a gap could mean something else, so none is sent. If the command has ended, its
      // last output may still arrive.
      this.#failure = error;
      window.setTimeout(() => this.close(), 1000);
    }
  }
}
