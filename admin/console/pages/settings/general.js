// These are the sections of the settings that have only plain fields.
import { html, useLayoutEffect } from "../../lib/preact.js";
import { FieldError, TextField } from "../../ui/form.js";
import { checkPublicAddress } from "../../ui/public-address.js";
import { Setting, Settings, SettingsCard, useCurrentEditor } from "./form.js";
import { Rows } from "./rows.js";

/** GeneralSettings has the cluster's addresses and its history. */
export function GeneralSettings() {
  return html`
    <${SettingsCard} title="Public address" adjust=${checkPublicAddress}
      description="Short links, QR codes and the URLs for stores and networks start with this address.">
      <${Setting} path="public_url" hideLabel />
      <${Setting} path="public_console" />
      <${Setting} path="public_partner_page" />
    <//>
    <${SettingsCard} title="Partner program" description="Partners see the name at the top of their page, and the sentence with their balance.">
      <${Setting} path="program_name" />
      <${Setting} path="program_payment_terms" />
    <//>
    <${SettingsCard} title="Partner page" description="Invited partners see their own links and earnings there, and nothing else. It can have a host name of its own.">
      <${Setting} path="partner_page_host" hideLabel />
    <//>
    <${SettingsCard} title="History" description="Changes can be looked up and undone for this long.">
      <${Settings} paths=${["history_days"]} />
    <//>
    <${SettingsCard} title="Private networks"
      description="To check destinations, notify partners and post alerts, Turnout contacts only public addresses and the networks that you list here.">
      <${Setting} path="private_networks" />
    <//>`;
}

/** LinkSettings has the defaults for redirects, and the rules for targets. */
export function LinkSettings() {
  return html`
    <${SettingsCard} title="Redirects" description="These apply to all domains that have no setting of their own.">
      <${Setting} path="default_target" />
      <${Settings} paths=${["default_status", "prefetch", "case", "slug_from"]} />
    <//>
    <${SettingsCard} title="Broken destinations" description="Turnout can check that destinations still work. While one is broken, visitors get the link's fallback URL.">
      <${Settings} paths=${["check_targets"]} />
    <//>
    <${SettingsCard} title="Allowed destinations" description="Limits where new and edited links may lead. Existing links keep working.">
      <${Setting} path="allowed_target_hosts" />
      <${Setting} path="allowed_schemes" />
    <//>`;
}

// A rate is relative to the main currency, so it can't stay as it is when that currency changes.
function rejectOldRates({ conversions: changes = {} }, { conversions: current }) {
  if (changes.default_currency === undefined || (changes.default_currency ?? "USD") === current.default_currency) return;
  const rates = { ...current.exchange_rates, ...changes.exchange_rates };
  const [currency] = Object.entries(current.exchange_rates ?? {}).find(([name, rate]) => rates[name] === rate) ?? [];
  if (currency) throw new FieldError("conversions.exchange_rates", `The rate for ${currency} is still in ${current.default_currency}. Update it or remove it.`);
}

// ExchangeRates starts with an empty row for each currency in missing that has no rate yet.
function ExchangeRates({ missing }) {
  const path = "conversions.exchange_rates";
  const { values, set } = useCurrentEditor();
  const main = values["conversions.default_currency"].toUpperCase();
  useLayoutEffect(() => {
    const added = missing.filter((currency) => currency !== main && !values[path].some(({ key }) => key === currency));
    if (added.length > 0) set({ [path]: [...values[path], ...added.map((key) => ({ key, value: "" }))] });
  }, []);
  return html`
    <${Rows} path=${path} noun="rate" blank=${{ key: "", value: "" }} hint="If you change the main currency, update the rates too.">${(row, bind) => html`
      <${TextField} label="Currency" placeholder="EUR" maxlength="3" required ...${bind("key")} />
      <${TextField} label="1 ${row.key.toUpperCase() || "unit"} in ${main}" placeholder="1.08" inputmode="decimal" required ...${bind("value")} />`}
    <//>`;
}

/** ConversionSettings has the rules for sales. The parameter rates lists currencies for which a report lacked an exchange rate. */
export function ConversionSettings({ params, user }) {
  const missing = user.can.admin ? (params.get("rates")?.match(/[A-Z]{3}/g) ?? []) : [];
  return html`
    <${SettingsCard} title="Currencies" description="Amounts stay in their own currency. Reports use the rates to compare and sort them." adjust=${rejectOldRates}>
      <${Settings} paths=${["conversions.default_currency"]} />
      <${ExchangeRates} missing=${[...new Set(missing)]} />
    <//>
    <${SettingsCard} title="Statements" description="A partner's statement covers a month, which begins at midnight in this time zone.">
      <${Settings} paths=${["statement_time_zone"]} />
    <//>
    <${SettingsCard} title="Attribution" description="How sales are credited to clicks.">
      <${Settings} paths=${["conversions.window_days"]} />
      <${Setting} path="conversions.coupon_wins" />
      <${Setting} path="conversions.add_up" />
      <${Setting} path="conversions.allowed_sources" />
    <//>`;
}
