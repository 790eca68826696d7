import { request } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { html, useEffect } from "../../lib/preact.js";
import { manualHref } from "../../lib/router.js";
import { Markdown } from "../../ui/markdown.js";
import { Card, Loaded, Page } from "../../ui/page.js";

const contents = "README.md";

// resolve returns the address for a link or a picture on a page. It returns "" for a file that docs/docs.go doesn't embed.
function resolve(page, target) {
  if (target.startsWith("https://")) return target;
  const { pathname, hash } = new URL(target, `file:///docs/${page}`);
  if (pathname === "/admin/openapi.yaml") return "docs";
  const [, file, type] = pathname.match(/^\/docs\/(.+\.(md|svg))$/) ?? [];
  if (!file) return "";
  return type === "md" ? manualHref(file + hash) : `console/manual/${file}`;
}

async function loadPage(page, signal) {
  const address = `/console/manual/${page}`;
  const [heading, ...lines] = (await (await request("GET", address, { signal })).text()).split("\n");
  return { page, title: heading.replace(/^# |`/g, ""), text: lines.join("\n") };
}

/** Manual shows a page of the folder docs, which the binary embeds. */
export default function Manual({ params }) {
  const page = params.get("page")?.match(/^[\w/-]+\.md$/)?.[0] ?? contents;
  const section = params.get("section");
  const result = useLoad((signal) => loadPage(page, signal), [page]);
  useEffect(() => {
    const heading = document.getElementById(`section-${section}`);
    if (heading) heading.scrollIntoView();
    else scrollTo(0, 0);
  }, [result.data, section]);
  return html`
    <${Page} title=${result.data?.title ?? "Manual"} back=${page !== contents && { href: manualHref(contents), label: "Manual" }}>
      <${Loaded} result=${result}>${() => html`
        <div class="manual"><${Card}><${Markdown} text=${result.data.text} resolve=${(target) => resolve(result.data.page, target)} /><//></div>`}
      <//>
    <//>`;
}
