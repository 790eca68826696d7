/**
 * publicURL returns the address at which visitors, stores and networks reach a path such as "/_/postback". It returns "" if the cluster's public
 * address has not been set.
 */
export function publicURL(path, user) {
  return user.public_url ? user.public_url + path : "";
}

/**
 * shortURL returns the address of a link as it is handed out. It returns "" if that depends on the cluster's public address, which has not been
 * set. It returns null if the link has no single address, because it matches many paths or its wildcard domain doesn't cover the public address.
 */
export function shortURL(link, user) {
  if (link.match === "regex" || link.match === "prefix" || link.slug.endsWith("/*")) return null;
  const origin = originOf(link.domain ?? "*", user.public_url);
  return origin && `${origin}/${link.slug === "/" ? "" : link.slug.split("/").map(encodeURIComponent).join("/")}`;
}

/** prefixURL is like shortURL for a prefix link. It returns the start of the link's addresses, which ends with a slash. */
export const prefixURL = (link, user) => shortURL({ domain: link.domain, slug: link.slug.slice(0, -1) }, user);

// originOf returns the scheme, host and port for the links of a domain, or "" or null as described for shortURL.
function originOf(domain, publicAddress) {
  const publicHost = publicAddress ? new URL(publicAddress).hostname : "";
  if (!domain.startsWith("*")) return domain === publicHost ? publicAddress : `https://${domain}`;
  if (!publicAddress) return "";
  return publicHost.endsWith(domain.slice(1)) ? publicAddress : null;
}

/** splitShortURL returns the host and the slug of a text that looks like a short URL, with or without its scheme. It returns null for other text. */
export function splitShortURL(text) {
  const [, host, slug] = text.match(/^(?:https?:\/\/)?([^/]+)\/([^?#]+)/i) ?? [];
  if (!slug) return null;
  try {
    return { host: host.toLowerCase(), slug: decodeURIComponent(slug) };
  } catch {
    return { host: host.toLowerCase(), slug }; // It has a lone percent sign.
  }
}

/** searchTextOf returns what to search links for. A short URL at the public address stands for its slug, since links don't store that address. */
export function searchTextOf(typed, user) {
  const short = splitShortURL(typed.trim());
  return short && user.public_url && short.host === new URL(user.public_url).host ? short.slug : typed.trim();
}

const isLoopback = (url) => /^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(url.hostname);

/** publicAddressProblem returns the reason why links can't work at a typed address, or "" if it knows none. The node checks the syntax. */
export function publicAddressProblem(typed) {
  const hasScheme = typed.includes("://");
  const address = hasScheme ? typed : `https://${typed}`;
  if (!URL.canParse(address)) return "";
  const url = new URL(address);
  const sameHost = url.hostname === location.hostname || (isLoopback(url) && isLoopback(location));
  // A proxy can serve the console below a path of the links' host.
  if (sameHost && url.port === location.port && location.pathname === "/") {
    return `${url.host} is the address of this console, where links don't work. Enter the address for visitors, which has another name or port.`;
  }
  const rarelyHasHTTPS = url.port || isLoopback(url) || /^[\d.]+$|^\[/.test(url.hostname);
  return !hasScheme && rarelyHasHTTPS ? `Enter http://${url.host}, or https://${url.host} if it has a certificate.` : "";
}
