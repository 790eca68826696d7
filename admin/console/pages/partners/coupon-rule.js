// This is the question of who gets an order that has one partner's click and another's coupon.
import { patch } from "../../lib/api.js";
import { useLoad } from "../../lib/load.js";
import { loadPartners } from "../../lib/partner-names.js";
import { html, useState } from "../../lib/preact.js";
import { session } from "../../lib/session.js";
import { SelectField } from "../../ui/form.js";
import { toast, toastError } from "../../ui/toast.js";

const options = [["click", "The partner with the link gets the sale"], ["coupon", "The partner with the coupon gets the sale"]];

/** FirstCouponQuestion asks for the rule while no partner has a coupon yet, and saves the answer at once. */
export function FirstCouponQuestion() {
  const user = session.get();
  const { data } = useLoad(loadPartners);
  const [couponWins, setCouponWins] = useState(Boolean(user.coupon_wins));
  if (!data || data.partners.some((partner) => partner.settings.coupons?.length > 0)) return null;
  /** @param {string} choice */
  const save = async (choice) => {
    const wins = choice === "coupon";
    setCouponWins(wins);
    try {
      await patch("/v1/settings", { conversions: { coupon_wins: wins } });
      session.set({ ...user, coupon_wins: wins });
      toast("The rule was saved for all partners.");
    } catch (problem) {
      setCouponWins(!wins);
      toastError(problem);
    }
  };
  return html`
    <${SelectField} label="If a buyer follows one partner's link and uses another's code" options=${options} disabled=${!user.can.admin}
      hint="This applies to all partners, who see it on their page. An admin can change it in Settings." value=${couponWins ? "coupon" : "click"} onChange=${save} />`;
}
