import { partnerLabel } from "../../lib/partner-names.js";

// Each reason for a review has a label for lists, and an explanation for the sale's page. Partners see neither.
const reasons = {
  invalid_click: { label: "Invalid click", explain: () => "This sale came from a click that was flagged as invalid." },
  late_partner: {
    label: "Link or coupon assigned later",
    explain: ({ partner }) => `The link or coupon belonged to no partner when the buyer used it. It was given to ${partnerLabel(partner) || "one"} later.`,
  },
  click_lost: {
    label: "Click no longer on record",
    explain: ({ partner }) => `The buyer's click is no longer on record, so Turnout can't tell ${partner ? "whether it was valid" : "which partner sent the buyer"}.`,
  },
  unknown_edits: {
    label: "Link may have changed hands",
    explain: () => "The link or your partners may have been edited since the click, so the link may have belonged to someone else then.",
  },
  before_connection: {
    label: "Ordered before the store was connected",
    explain: () => "The order was placed before you connected the store, so you may have paid its commission already.",
  },
  before_restore: {
    label: "Possibly paid before a restore",
    explain: () => "The order or click is older than the restore of a backup that lacks this sale, so you may have paid its commission already.",
  },
  not_refunded: {
    label: "Canceled without a refund",
    explain: () => "The store canceled the order, but reported no refund. Check whether the buyer got the money back.",
  },
  same_number: {
    label: "Possibly added by hand",
    explain: () => "Someone added a sale with this order number but another amount. If it is the same order, reject the sale that was added by hand.",
  },
  self_referral: { label: "Self-referral", explain: () => "The buyer gave the partner's own email address, or that of their payout account." },
};

/** reviewReasons returns { label, explanation } for each reason why a sale is or was held for review. */
export const reviewReasons = (sale) =>
  sale.review_reasons.map((name) => ({ label: reasons[name].label, explanation: reasons[name].explain(sale) }));
