// The part of the address after "#" names a page and what it shows, such as #objects?bucket=b&name=a.jpg.
// Browsers do not send it to any server.

/** @returns {{page: string, params: URLSearchParams}} what the address names */
export function route() {
  const [page, ...query] = location.hash.slice(1).split("?");
  return { page, params: new URLSearchParams(query.join("?")) };
}

/** @type {(bucket: string, name: string) => string} */
export const objectLink = (bucket, name) => `#objects?${new URLSearchParams({ bucket, name })}`;

/** @type {(bucket: string, prefix: string) => string} */
export const folderLink = (bucket, prefix) => `#objects?${new URLSearchParams({ bucket, prefix })}`;

/**
 * go follows a link. If it is the current one, its page is shown anew.
 * @param {string} link
 */
export function go(link) {
  if (link === location.hash) {
    window.dispatchEvent(new HashChangeEvent("hashchange"));
  } else {
    location.hash = link;
  }
}
