// This is the dialog that adds a partner or edits its details, links, coupons and commission.
import { post, put } from "../../lib/api.js";
import { partnerLabel, refreshDisplayNames } from "../../lib/partner-names.js";
import { html } from "../../lib/preact.js";
import { Dialog, openDialog } from "../../ui/dialog.js";
import { CheckboxField, FieldError, Form, Section, SelectField, splitList, TextField, useForm } from "../../ui/form.js";
import { toast, toastError } from "../../ui/toast.js";
import { describeGivenLinks } from "../links/given-links.js";
import { FirstCouponQuestion } from "./coupon-rule.js";
import { PersonFields, personSettings, personValues } from "./person.js";
import { shopLinkFor } from "./shop.js";
import { partnerPath, termsOf } from "./terms.js";

const kinds = [["percent", "Percentage of each sale"], ["amount", "Fixed amount per sale"], ["none", "No commission"]];
const renewals = [["all", "Pay for every renewal"], ["limited", "Pay for a limited time"], ["none", "Pay for the first order only"]];

/** savePartner changes some settings of a partner from GET /v1/partners, and returns the response. It fails if someone else has changed the partner since. */
export async function savePartner({ name, settings, revision }, changes) {
  try {
    return await put(partnerPath(name), { ...settings, ...changes }, { headers: { "If-Match": `"${revision}"` } });
  } catch (problem) {
    if (problem.status === 412) problem.message = "Someone else has changed this partner in the meantime. Reload the page and try again.";
    throw problem;
  } finally {
    refreshDisplayNames();
  }
}

function toValues(settings) {
  const terms = settings && termsOf(settings);
  const months = terms?.renewal_months;
  return {
    ...personValues(settings),
    target: "",
    productLinks: true,
    kind: !settings || terms?.percent ? "percent" : terms ? "amount" : "none",
    "commission.percent": terms?.percent ?? "",
    "commission.amount": terms?.amount ?? "",
    "commission.currency": terms?.currency ?? "",
    "commission.hold_days": String(terms?.hold_days ?? ""),
    "commission.renewal_months": String(months || 12),
    renewals: months === undefined ? "all" : months ? "limited" : "none",
    coupons: (settings?.coupons ?? []).join(", "),
    tags: (settings?.tags ?? []).join(", "),
    links: (settings?.links ?? []).join(", "),
    params: Object.entries(settings?.params ?? {}).map(([name, value]) => `${name}=${value}`).join(", "),
  };
}

function toTerms(values) {
  if (values.kind === "none") return null;
  const decimal = (text) => text.replace(/\s*%$/, "").trim().replace(/,(\d{1,2})$/, ".$1");
  const rate = values.kind === "percent"
    ? { percent: decimal(values["commission.percent"]) }
    : { amount: decimal(values["commission.amount"]), currency: values["commission.currency"].trim() };
  const months = { limited: Number(values["commission.renewal_months"]), none: 0 }[values.renewals];
  return { ...rate, hold_days: Number(values["commission.hold_days"]), renewal_months: months };
}

function toParams(text) {
  return Object.fromEntries(splitList(text).map((pair) => {
    const [, name, value] = pair.match(/^([^=]+)=(.*)$/) ?? [];
    if (!name) throw new FieldError("params", `"${pair}" needs a name and a value, as in sub1=acme`);
    return [name.trim(), value.trim()];
  }));
}

// toChanges returns the settings whose fields differ from initial. The others stay as they are stored, even if a form can't express them.
function toChanges(values, initial = {}) {
  const differs = (name) => values[name] !== initial[name];
  const changes = Object.fromEntries(["coupons", "tags", "links"].filter(differs).map((name) => [name, splitList(values[name])]));
  if (differs("params")) changes.params = toParams(values.params);
  if (Object.keys(values).some((name) => /^(kind|renewals|commission\.)/.test(name) && differs(name))) {
    Object.assign(changes, { commission: toTerms(values), payout_share: null });
  }
  return { ...changes, ...personSettings(values) };
}

// planLink returns the name, slug and target that an import would give a partner.
async function planLink({ display_name: name, target, coupons }) {
  // A row needs a destination or a coupon, and a name in another script is made from the coupon. One without letters stands for none.
  const cells = [name, target, splitList(coupons)[0] ?? (target.trim() ? "" : "-_-")];
  const row = new Blob([`Name\tURL\tCoupon\n${cells.map((text) => `"${text.replaceAll('"', '""')}"`).join("\t")}\n`]);
  const { partners: [planned], errors: [rejected] } = await post("/v1/import/partners", row, { query: { dry_run: true } });
  if (!rejected) return planned;
  const { code, field, summary = rejected.error } = rejected.advice ?? {};
  if (code === "name-taken") throw new FieldError("display_name", "a partner, a tag or a link already has this name");
  throw new FieldError({ target: "target", coupon: "coupons", coupons: "coupons" }[field] ?? "display_name", summary);
}

// linksOf returns the links to create for a result of planLink.
function linksOf({ name, slug, target }, productLinks) {
  const link = { slug, target, query: "append", tags: [name] };
  return [link, productLinks && shopLinkFor(link)].filter(Boolean);
}

async function createPartner(values) {
  const label = values.display_name.trim();
  const planned = values.target.trim() || !/^[\w. -]{1,64}$/.test(label) ? await planLink(values) : null;
  const link = planned?.target ? planned : null;
  const name = planned?.name ?? label.toLowerCase().replace(/\s+/g, "-");
  const settings = { ...toChanges(values), display_name: label === name ? "" : label };
  if (link || settings.links.length + settings.tags.length + Object.keys(settings.params).length === 0) settings.tags = [...new Set([name, ...settings.tags])];
  const links = link ? linksOf(link, values.productLinks) : [];
  if (settings.links.length > 0) settings.links.push(...links.map(({ slug }) => slug));
  const saved = await put(partnerPath(name), settings, { headers: { "If-None-Match": "*" } }).catch((problem) => {
    throw problem.status === 412 ? new FieldError("display_name", `the partner ${name} already exists`) : problem;
  });
  toast([`${label} was added.`, ...describeGivenLinks(saved)].join(" "));
  if (link && !link.unchanged) await Promise.all(links.map((one) => post("/v1/links", one))).catch(toastError);
  return name;
}

function CommissionFields({ values, editing }) {
  return html`
    <div class="fields">
      <${SelectField} name="kind" label="Commission" options=${kinds} hint=${editing && "Changes apply only to future sales."} />
      ${values.kind === "percent" && html`<${TextField} name="commission.percent" label="Percentage" inputmode="decimal" placeholder="10" required />`}
      ${values.kind === "amount" && html`
        <${TextField} name="commission.amount" label="Amount" inputmode="decimal" placeholder="5.00" required />
        <${TextField} name="commission.currency" label="Currency" maxlength="3" placeholder="USD" required />`}
    </div>
    ${values.kind !== "none" && html`
      <div class="fields">
        <${TextField} name="commission.hold_days" label="Holding period in days" type="number" min="0" max="365" placeholder="0"
          hint="Commissions become payable after this, which leaves time for refunds." />
        <${SelectField} name="renewals" label="Subscriptions" options=${renewals} />
        ${values.renewals === "limited" && html`
          <${TextField} name="commission.renewal_months" label="Months after the first order" type="number" min="1" max="1200" required />`}
      </div>`}`;
}

function PartnerDialog({ partner, close }) {
  const initial = toValues(partner?.settings);
  const form = useForm(initial);
  const save = async (values) => {
    if (!partner) return close(await createPartner(values));
    const saved = await savePartner(partner, toChanges(values, initial));
    toast(["Changes saved.", ...describeGivenLinks(saved)].join(" "));
    return close(partner.name);
  };
  const tagsHint = partner ? "Clicks on links with any of these tags count for the partner." : "By default, links that are tagged with the partner's short name.";
  return html`
    <${Dialog} title=${partner ? `Edit ${partnerLabel(partner.name)}` : "Add partner"} onClose=${close}>
      <${Form} form=${form} guarded submit=${partner ? "Save" : "Add partner"} onSubmit=${save} onCancel=${close}>
        <${TextField} name="display_name" label="Name" placeholder=${partner?.name} maxlength="100" required=${!partner} autofocus />
        ${!partner && html`
          <${TextField} name="target" label="Destination URL" hint="Creates a link that tracks sales. Leave it empty if the partner only uses coupons."
            inputmode="url" placeholder="https://store.example/" />`}
        ${form.values.target && html`<${CheckboxField} name="productLinks" label="Allow product links" hint="The partner can link to any page of that site." />`}
        <${TextField} name="coupons" label="Coupons" hint="Sales with one of these codes count for the partner. Create them in your store too, and separate them with commas." />
        ${form.values.coupons.trim() && html`<${FirstCouponQuestion} />`}
        <${CommissionFields} values=${form.values} editing=${Boolean(partner)} />
        <${PersonFields} values=${form.values} />
        <${Section} title="Which clicks count" open=${Boolean(partner)}>
          <${TextField} name="tags" label="Link tags" hint=${tagsHint} />
          <${TextField} name="links" label="Only these links" hint="Slugs, separated by commas." />
          <${TextField} name="params" label="Only with these URL parameters" hint="For a link that several partners share." placeholder="sub1=acme" />
        <//>
      <//>
    <//>`;
}

/** openPartnerDialog edits a partner from GET /v1/partners, or adds one. The promise resolves to the partner's name once it is saved. */
export const openPartnerDialog = (partner) => openDialog((close) => html`<${PartnerDialog} partner=${partner} close=${close} />`);
