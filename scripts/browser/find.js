// The tests find elements as a user does: by their visible names. This script is added to every page.
globalThis.find = (() => {
  const normalize = (text) => (text ?? "").replace(/\s+/g, " ").trim();
  const text = (element) => normalize(element.innerText);
  const name = (element) => normalize(element.getAttribute("aria-label") ?? (element.labels?.[0] ?? element).textContent);

  // While a dialog is open, the rest of the page can't be used.
  const scope = () => [...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body;
  const visible = (selector, root = scope()) => [...root.querySelectorAll(selector)].filter((element) => element.checkVisibility());

  // The browser reports a new address some time after the click on a link. Until then, the previous page still looks loaded.
  let navigating = false;
  addEventListener("hashchange", () => { navigating = false; });
  const loading = () => navigating || Boolean(document.querySelector("main[aria-busy=true]"));

  // A toast closes by itself, perhaps before a busy machine has looked at it. lastToast keeps its text until the test's next action.
  let lastToast = "";
  let shownToast = "";
  new MutationObserver(() => {
    const current = document.querySelector(".toast")?.textContent ?? "";
    if (current && current !== shownToast) lastToast = current;
    shownToast = current;
  }).observe(document, { childList: true, characterData: true, subtree: true });

  // missing returns those of the texts that the page doesn't show.
  function missing(texts) {
    const shown = `${document.body.innerText}\n${lastToast}`;
    return texts.filter((wanted) => !shown.includes(wanted));
  }

  // named returns the first element that has the name, preferring the main content to the navigation. If within is not empty, the
  // element must be in the smallest row, list item, fieldset or card that contains that text. It fails while the page is loading, because
  // the element may be out of date.
  function named(selector, wanted, within) {
    if (loading()) throw new Error("the page is still loading");
    const roots = within ? visible("tr, li, fieldset, .notice, .toast, .card").filter((root) => text(root).includes(within)) : [scope()];
    const found = roots.sort((a, b) => a.textContent.length - b.textContent.length).flatMap((root) => visible(selector, root)).filter((element) => name(element) === wanted);
    const element = found.find((candidate) => candidate.closest("main")) ?? found[0];
    if (!element) throw new Error(`there is no ${JSON.stringify(wanted)}${within ? ` in ${JSON.stringify(within)}` : ""}`);
    if (element.disabled || element.getAttribute("aria-busy") === "true") throw new Error(`${JSON.stringify(wanted)} is disabled or busy`);
    return element;
  }

  const control = (label, within) => named("input, select, textarea", label, within);
  const valueOf = (label) => control(label).value;

  function click(wanted, within) {
    const element = named("button, a[href], summary, input[type=checkbox], input[type=radio], [role=option]", wanted, within);
    const address = location.hash;
    lastToast = "";
    element.focus();
    element.click();
    navigating = element.tagName === "A" && location.hash !== address;
  }

  function fill(label, value, within) {
    const element = control(label, within);
    lastToast = "";
    element.focus();
    if (element.tagName === "SELECT") {
      const option = [...element.options].find((candidate) => normalize(candidate.text) === value);
      if (!option) throw new Error(`${JSON.stringify(label)} has no option ${JSON.stringify(value)}`);
      value = option.value;
    }
    element.value = value;
    for (const type of ["input", "change"]) element.dispatchEvent(new Event(type, { bubbles: true }));
  }

  function upload(label, fileName, content) {
    const element = control(label);
    const transfer = new DataTransfer();
    transfer.items.add(new File([content], fileName));
    element.files = transfer.files;
    element.dispatchEvent(new Event("change", { bubbles: true }));
  }

  // table returns the rows of a table, including its total, as objects keyed by the column titles.
  function table(label) {
    const { tHead, rows } = named("table", label);
    const titles = [...tHead.rows[0].cells].map((cell) => normalize(cell.textContent));
    return [...rows].slice(1).map((row) => Object.fromEntries([...row.cells].map((cell, i) => [titles[i], text(cell)]).filter(([title]) => title)));
  }

  // term returns the first description of a term, as in the components Stats and Details.
  const term = (label, within) => text(named("dt", label, within).nextElementSibling);

  // Files that the page saves are recorded instead.
  const downloads = [];
  const blobs = new Map();
  const { createObjectURL } = URL;
  URL.createObjectURL = (blob) => {
    const address = createObjectURL(blob);
    blobs.set(address, blob);
    return address;
  };
  HTMLAnchorElement.prototype.click = function () {
    if (blobs.has(this.href)) downloads.push({ name: this.download, blob: blobs.get(this.href) });
    else HTMLElement.prototype.click.call(this);
  };
  async function download() {
    if (downloads.length === 0) throw new Error("no file was saved");
    const { name: fileName, blob } = downloads.shift();
    return { name: fileName, content: new Uint8Array(await blob.arrayBuffer()).toBase64() };
  }

  // module imports a file of the console from the same address as the page does, which includes the version.
  const module = (file) => import(new URL(file, document.querySelector("link[rel=icon]").href));

  return { scope, loading, missing, control, value: valueOf, click, fill, upload, table, term, download, module };
})();
