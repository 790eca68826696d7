// These are a partner's email address, payout details and note, as fields of a form and as a card.
import { dateTime } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { CheckboxField, SelectField, TextField } from "../../ui/form.js";
import { Card, Details } from "../../ui/page.js";

const methods = { "": "Not set", paypal: "PayPal", wise: "Wise", other: "Another way" };

/** describePayout returns payout details as one text. */
export const describePayout = (payout) => payout && (payout.details ?? `${methods[payout.method]}: ${payout.email}`);

/** personValues returns the values of the form for a partner's settings. */
export const personValues = ({ display_name = "", email = "", note = "", payout = {} } = {}) => ({
  display_name, email, note,
  ...Object.fromEntries(["method", "email", "holder", "details"].map((name) => [`payout.${name}`, payout[name] ?? ""])),
  "payout.business": payout.business ?? false,
});

/** personSettings is the inverse of personValues. */
export function personSettings(values) {
  const method = values["payout.method"];
  const fields = ["method", "holder", "business", method === "other" ? "details" : "email"];
  const payout = method ? Object.fromEntries(fields.map((name) => [name, values[`payout.${name}`]])) : null;
  return { display_name: values.display_name, email: values.email, note: values.note, payout };
}

/** PersonFields are the fields for the values of personValues, except for the name. */
export function PersonFields({ values }) {
  const method = values["payout.method"];
  return html`
    <div class="fields">
      <${TextField} name="email" label="Email" inputmode="email" hint="The partner's own purchases are held for review." />
      <${SelectField} name="payout.method" label="Payout method" options=${Object.entries(methods)} />
    </div>
    ${method && html`
      <div class="fields">
        ${method === "other"
          ? html`<${TextField} name="payout.details" label="Payout details" rows="2" placeholder="IBAN" required />`
          : html`<${TextField} name="payout.email" label="${methods[method]} address" inputmode="email" placeholder="mia@example.com" required />`}
        <${TextField} name="payout.holder" label="Account holder" hint="If that isn't the partner's name." />
      </div>`}
    ${method === "wise" && html`<${CheckboxField} name="payout.business" label="The account belongs to a company" />`}
    <${TextField} name="note" label="Note" rows="2" hint="The partner doesn't see it." />`;
}

/** PersonCard shows the details of a partner from GET /v1/partners. */
export function PersonCard({ partner: { name, settings } }) {
  const items = [
    ["Short name", name],
    ["Email", settings.email ?? "Not set"],
    ["Payout details", describePayout(settings.payout) ?? "Not set"],
    ["Account holder", settings.payout?.holder],
    settings.payout_replaced && ["Payout details changed", dateTime(settings.payout_set_at)],
    ["Note", settings.note],
  ];
  return html`<${Card} title="Details" description="Only Managers and admins see these."><${Details} items=${items} /><//>`;
}
