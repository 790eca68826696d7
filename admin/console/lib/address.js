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

// originOf returns the scheme, host and port for the links of a domain, or "" or null as described for shortURL.
function originOf(domain, publicAddress) {
  const publicHost = publicAddress ? new URL(publicAddress).hostname : "";
  if (!domain.startsWith("*")) return domain === publicHost ? publicAddress : `https://${domain}`;
  if (!publicAddress) return "";
  return publicHost.endsWith(domain.slice(1)) ? publicAddress : null;
}

/** searchTextOf returns what to search links for. A short URL at the public address stands for its slug, since links don't store that address. */
export function searchTextOf(typed, user) {
  const text = typed.trim();
  const [, host, slug] = text.match(/^(?:https?:\/\/)?([^/]+)\/([^?#]+)/i) ?? [];
  if (!slug || !user.public_url || host.toLowerCase() !== new URL(user.public_url).host) return text;
  try {
    return decodeURIComponent(slug);
  } catch {
    return slug; // It has a lone percent sign.
  }
}
