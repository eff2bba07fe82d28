// Confirms and sends purges, for the purge form and for the buttons beside objects.

import { Failure, get, post } from "./api.js";
import { byId, el } from "./dom.js";
import { count } from "./format.js";

const dialog = /** @type {HTMLDialogElement} */ (byId("confirm"));
/** @type {(() => void) | null} ends the last question with the dialog's answer */
let settle = null;
dialog.addEventListener("close", () => dialog.open || settle?.());

/**
 * describe names what a request purges. Names are elements, so that they stand out from the text.
 * @param {PurgeRequest} body
 * @returns {(string | HTMLElement)[]}
 */
export function describe(body) {
  /** @param {string} [text] */
  const name = (text) => el("strong", { class: "name" }, text);
  const action = body.soft ? "Marks as stale: " : "Removes ";
  if (body.all) {
    return [action, el("strong", null, "every cached object of every bucket"), "."];
  }
  if (body.key !== undefined) {
    return [action, "the object ", name(body.key), " of the bucket ", name(body.bucket), ", with all its versions."];
  }
  if (body.prefix !== undefined) {
    return [action, "every object of the bucket ", name(body.bucket), " whose key starts with ", name(body.prefix), "."];
  }
  if (body.tags !== undefined) {
    return [action, "every object of the bucket ", name(body.bucket), " with the tag ", name(body.tags[0]), "."];
  }
  return [action, "every object of the bucket ", name(body.bucket), "."];
}

/**
 * confirmed asks for a confirmation.
 * @param {PurgeRequest} body
 * @returns {Promise<boolean>}
 */
export function confirmed(body) {
  settle?.(); // the browser may not have sent the event "close" of the question before yet
  byId("confirm-text").replaceChildren(...describe(body));
  dialog.returnValue = "cancel";
  const opener = document.activeElement; // the browser returns the focus to it, so its table must keep it
  opener?.classList.add("opener");
  dialog.showModal();
  return new Promise((resolve) => {
    settle = () => {
      settle = null;
      opener?.classList.remove("opener");
      resolve(dialog.returnValue === "purge");
    };
  });
}

/** dismiss cancels an open confirmation, because its page is left. */
export const dismiss = () => dialog.close("cancel");

/**
 * A Display shows the progress of a purge.
 * @callback Display
 * @param {string} text
 * @param {Purge} [state] if a node has answered
 * @returns {void}
 */

/** Progress shows one purge at a time: a later one replaces it. */
export class Progress {
  #latest = 0;
  #display;

  /** @param {Display} display */
  constructor(display) {
    this.#display = display;
  }

  /** stop ends the display of the current purge. The purge itself continues. */
  stop() {
    this.#latest++;
  }

  /**
   * send sends a purge, and shows it until no node serves the old objects any more.
   * @param {PurgeRequest} body
   */
  async send(body) {
    const number = ++this.#latest;
    const id = `page-${Array.from(crypto.getRandomValues(new Uint8Array(12)), (b) => b.toString(16).padStart(2, "0")).join("")}`;
    this.#display("The purge is being stored…");
    const state = await post("admin/cache/purge", { ...body, id, wait: "0s" }).catch((/** @type {Failure} */ failure) => {
      const isRefused = failure.status === 400 || failure.status === 403;
      this.#display(isRefused ? `Nothing was purged: ${failure.message}` : "It is not known whether the purge was stored. Start it again.");
      throw failure;
    });
    await this.#follow(number, id, state);
  }

  /**
   * watch shows an earlier purge until it is complete.
   * @param {PastPurge} purge
   */
  async watch({ id, left_out, warnings }) {
    const number = ++this.#latest;
    this.#display("Asking the nodes…");
    const state = await this.#poll(number, id);
    await this.#follow(number, id, state && { left_out, warnings, ...state });
  }

  /**
   * poll requests the progress of a purge until the node answers.
   * @param {number} number of the call of send or watch
   * @param {string} id
   * @returns {Promise<Purge | null>} null if the node does not know the purge, or the display has ended
   */
  async #poll(number, id) {
    while (number === this.#latest) {
      /** @type {Purge | Failure} */
      const state = await get(`admin/cache/purges/${encodeURIComponent(id)}`).catch((failure) => failure);
      if (!(state instanceof Failure)) {
        return state;
      }
      if (number !== this.#latest) {
        break;
      }
      if (state.status === 404) {
        this.#display("The progress is not known: the purge is too old, or waits on another node for a quorum.");
        break;
      }
      if (state.status === 401 || state.status === 403) {
        this.#display("The progress is not known.");
        throw state;
      }
      this.#display(`The progress is not known. ${state.message} Trying again…`);
      await pause();
    }
    return null;
  }

  /**
   * @param {number} number of the call of send or watch
   * @param {string} id
   * @param {Purge | null} state the first answer, whose warnings and other buckets stay on display
   */
  async #follow(number, id, state) {
    const { warnings, also_purged: others = [], left_out: leftOut = [] } = state ?? {};
    const also = others.length > 0 ? ` The purge also covers these objects in ${others.join(", ")}.` : "";
    while (state && number === this.#latest) {
      this.#display(summary(state, leftOut, warnings) + also, { ...state, warnings });
      if (state.complete) {
        return;
      }
      await pause();
      state = await this.#poll(number, id);
    }
  }
}

const pause = () => new Promise((resolve) => setTimeout(resolve, 500));

/**
 * @param {Purge} state
 * @param {string[]} leftOut the buckets that show the objects, and that the token does not cover
 * @param {string[]} [warnings] about these buckets, or else about what the sender may have meant
 */
function summary(state, leftOut, warnings = []) {
  if (state.complete && leftOut.length > 0) {
    return `Complete, except in ${leftOut.join(", ")}, where nodes may still serve the old objects.`;
  }
  if (state.complete && warnings.length > 0) {
    return "Complete, with a warning. The objects that you meant may still be cached.";
  }
  if (state.complete) {
    return state.soft ? "Complete: all nodes treat these objects as stale." : "Complete: no node serves the old objects any more.";
  }
  if (state.number === 0) {
    return "Stored on this node. It waits until the council has a quorum.";
  }
  return `${count(state.nodes.filter((n) => n.applied || n.excused).length)} of ${count(state.nodes.length)} nodes have applied the purge.`;
}
