// These functions offer the API's choices for a file of links as changes to the options of the import.
import { adviceReader } from "../../ui/advice.js";
import { describeValue, fieldLabel } from "./describe.js";

/** formats lists the formats that can be imported as [name, label]. */
export const formats = [
  ["csv", "CSV"], ["xlsx", "Excel"], ["ndjson", "JSON Lines"], ["nginx", "nginx configuration"], ["nginx-server", "nginx server blocks"],
  ["nginx-map", "nginx map"], ["htaccess", "Apache .htaccess"], ["rewrite-map", "Apache RewriteMap"], ["haproxy-map", "HAProxy map"],
  ["cloudflare-bulk", "Cloudflare bulk redirects"], ["workers-kv", "Cloudflare Workers KV"], ["redirects-file", "_redirects file"],
  ["netlify-toml", "netlify.toml"], ["vercel", "vercel.json"], ["nextjs", "next.config.js"], ["firebase", "firebase.json"], ["sink", "Sink"],
  ["redirection", "WordPress Redirection"],
];

/** formatLabel returns the label of a format, or undefined if it is unknown. */
export const formatLabel = (format) => formats.find(([name]) => name === format)?.[1];

function describeChoice({ parameter, value }) {
  // The form has fields for the format and the domain. Other parameters are kept among the answers for this file.
  const option = (label) => ({ label, apply: () => ({ [parameter]: value, answers: {} }) });
  const answer = (label) => value && { label, apply: ({ answers }) => ({ answers: { ...answers, [parameter]: value } }) };
  switch (parameter) {
    case "format":
      return option(`Read it as ${formatLabel(value)}`);
    case "domain":
      return value ? option(`Import all links for ${value}`) : { hint: "You can enter a domain under Options." };
    case "scheme":
      return { hint: "Write the full URL, or enter the domain under Options and select that such destinations are on it." };
    case "status":
      return answer(`Use the redirect type ${describeValue("status", Number(value))}`);
    case "query":
      return answer(value === "append" ? "Pass on the visitor's parameters" : "Don't pass on the visitor's parameters");
    case "absent":
      return answer("Keep their values");
    case "map":
      return answer(`Import the map of $${value}`);
    case "value":
      return answer(`Use “${value.slice("json:".length)}”`);
    default:
      return undefined;
  }
}

/** readAdvice is the adviceReader for files of links. Its choices return the changes to the options. */
export const readAdvice = adviceReader(fieldLabel, describeChoice);
