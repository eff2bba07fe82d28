// @ts-nocheck
// The admin API of the node that served this page. Addresses are relative, so the page also works
// below a path of a proxy.

const stored = "rookery-token";

// A request fails after this many seconds. A node waits up to 8 s for other nodes, and up to 30 s for S3.
const timeout = 15;
const timeoutWithS3 = 40;
const pathsWithS3 = ["admin/objects", "admin/cache/explain"];

// Failure is an answer that is not a success. status is 0 if there was no answer.
export class Failure extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

// The token is in the tab's session storage, which ends with the tab. It is only sent in a header.
export const hasToken = () => sessionStorage.getItem(stored) !== null;
export const setToken = (token) => sessionStorage.setItem(stored, token);
export const dropToken = () => sessionStorage.removeItem(stored);

async function request(method, path, query, body) {
  const address = query ? `${path}?${new URLSearchParams(query)}` : path;
  const headers = { Authorization: `Bearer ${sessionStorage.getItem(stored) ?? ""}` };
  const seconds = pathsWithS3.includes(path) ? timeoutWithS3 : timeout;
  const signal = AbortSignal.timeout(1000 * seconds);
  let response;
  let answer;
  try {
    response = await fetch(address, { method, headers, signal, body: body && JSON.stringify(body), cache: "no-store", credentials: "omit" });
    answer = await response.json();
  } catch (error) {
    if (signal.aborted) {
      throw new Failure(0, `The node has not answered for ${seconds} seconds.`);
    }
    throw new Failure(response?.status ?? 0, response ? `The node's answer cannot be read: ${error.message}` : "The node does not answer.");
  }
  if (!response.ok) {
    throw new Failure(response.status, answer.error?.message ?? `The node answered ${response.status}.`);
  }
  return answer;
}

// get, post and remove return the decoded JSON. They throw a Failure.
export const get = (path, query) => request("GET", path, query);
export const post = (path, body) => request("POST", path, null, body);
export const remove = (path) => request("DELETE", path);
