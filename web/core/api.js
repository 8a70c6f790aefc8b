// Requests to the master that served the page.
import { masters } from "./masters.js";

const ROOT = "/cluster/v1/";
const TIMEOUT = 30_000; // Longer than the master waits for news.
const MOVE_PAUSE = 500; // The next leader may not be known yet.

/** A request failed. `status` is 0 if the master did not answer, and `right` names a missing right. */
export class ApiError extends Error {
  /** @param {number} status @param {string} message @param {string} [right] */
  constructor(status, message, right = "") {
    super(message);
    this.status = status;
    this.right = right;
  }
}

/**
 * Makes a path of the API from parts that may contain any characters.
 * @param {TemplateStringsArray} texts @param {...string} parts
 */
export function path(texts, ...parts) {
  return texts.reduce((all, text, i) => all + encodeURIComponent(parts[i - 1]) + text);
}

/**
 * Encodes bytes for a field of a request.
 * @param {Iterable<number>} bytes
 */
export const base64 = (bytes) => btoa(Array.from(bytes, (one) => String.fromCharCode(one)).join(""));

/** @param {string} where A path below the API's root, with its query. */
export function urlOf(where) {
  return ROOT + where;
}

/**
 * @param {string} where
 * @param {{method?: string, body?: string, type?: string, etag?: string, revision?: number, signal?: AbortSignal}} options
 * @returns {Promise<{data: any, etag: string, cost: number, warning?: string}>} `data` is undefined
 *   if the answer still has this `etag`. `cost` is the time that the master worked for it, in
 *   milliseconds.
 */
async function request(where, { method = "GET", body, type, etag, revision, signal } = {}) {
  const abort = new AbortController();
  const stop = () => abort.abort();
  const timer = setTimeout(stop, TIMEOUT);
  signal?.addEventListener("abort", stop);
  /** @type {Record<string, string>} */
  const headers = { Accept: "application/json" };
  if (method !== "GET") headers["X-Cluster-Request"] = "1";
  if (body !== undefined) headers["Content-Type"] = type ?? "application/json";
  if (etag) headers["If-None-Match"] = etag;
  if (revision) headers["If-Match"] = String(revision);
  try {
    const response = await fetch(urlOf(where), {
      method,
      headers,
      body,
      signal: abort.signal,
      cache: "no-store",
      credentials: "same-origin",
      redirect: "manual",
    });
    masters.heard();
    if (response.type === "opaqueredirect") {
      moveToLeader();
      const next = masters.hasInput()
        ? "Copy what you typed, and load the page again."
        : "The page moves there.";
      throw new ApiError(0, `Another master leads now. ${next}`);
    }
    const cost = Number(/dur=([\d.]+)/.exec(response.headers.get("Server-Timing") ?? "")?.[1] ?? 0);
    if (response.status === 304) return { data: undefined, etag: etag ?? "", cost };
    const text = await response.text();
    if (!response.ok) throw errorOf(response.status, text);
    const data = text === "" ? {} : JSON.parse(text);
    const warning = /299 cluster "([^"]*)"/.exec(response.headers.get("Warning") ?? "")?.[1] ?? "";
    return { data, etag: response.headers.get("ETag") ?? "", cost, warning };
  } catch (error) {
    if (error instanceof ApiError) throw error;
    if (signal?.aborted) throw new ApiError(0, "The request was cancelled.");
    if (error instanceof SyntaxError) throw new ApiError(0, "The master's response is not JSON.");
    masters.missed();
    throw new ApiError(0, "The master does not respond.");
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", stop);
  }
}

let isMoving = false;

/**
 * Only the leading master has data. This master sends the browser there when the page is loaded, but
 * input in a form would be lost.
 */
function moveToLeader() {
  if (isMoving) return;
  isMoving = true;
  setTimeout(() => {
    isMoving = false;
    if (!masters.hasInput()) location.reload();
  }, MOVE_PAUSE);
}

/** @param {number} status @param {string} text */
function errorOf(status, text) {
  try {
    const { error, right } = JSON.parse(text);
    return new ApiError(status, String(error), right);
  } catch {
    return new ApiError(status, text.trim().slice(0, 300) || `The master responded with ${status}.`);
  }
}

/** @param {string} where @param {{etag?: string, signal?: AbortSignal}} [options] */
export function ask(where, options) {
  return request(where, options);
}

/**
 * Returns only the data.
 * @param {string} where @param {AbortSignal} [signal] @returns {Promise<any>}
 */
export async function get(where, signal) {
  return (await request(where, { signal })).data;
}

/**
 * Changes something. `body` is JSON, unless `type` says otherwise.
 * @param {string} where @param {string} [body] @param {string} [type]
 * @param {number} [revision] It fails if the object has another one. @returns {Promise<any>}
 */
export async function post(where, body, type, revision) {
  return (await request(where, { method: "POST", body, type, revision })).data;
}

/**
 * Yields the values of a route that streams lines of JSON.
 * @param {string} where @param {AbortSignal} signal @returns {AsyncGenerator<any>}
 */
export async function* stream(where, signal, method = "GET") {
  const lost = () => {
    throw new ApiError(0, "The master does not respond.");
  };
  const headers = { "X-Cluster-Request": "1" };
  const response = await fetch(urlOf(where), { method, headers, signal, redirect: "manual" }).catch(lost);
  if (response.type === "opaqueredirect") {
    moveToLeader();
    throw new ApiError(0, "Another master leads now.");
  }
  if (!response.ok || !response.body) throw errorOf(response.status, await response.text());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const { done, value } = await reader.read().catch(lost);
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const data = JSON.parse(line);
      if (data.error && data.code) throw errorOf(0, line);
      yield data;
    }
  }
}

/** @param {string} where */
export async function remove(where) {
  await request(where, { method: "DELETE" });
}
