import { get } from "../../lib/api.js";
import { daysBetween } from "../../lib/calendar.js";
import { useLoad } from "../../lib/load.js";
import { html } from "../../lib/preact.js";
import { Loaded } from "../../ui/page.js";
import { isSelectable, isTime, possibleSlugs, valueLabel } from "./dimensions.js";
import { withFilter } from "./filters.js";
import { comparisonOf, Timeline } from "./timeline.js";

const maxLines = 5;
const maxDaysByHour = 31;

// loadGroups returns a line for each of the values of a dimension that have the most clicks.
async function loadGroups(load, filters, unit, name) {
  const top = await load({ by: name, limit: maxLines + 1 });
  const values = top.rows.map((row) => row[name]).filter((value) => isSelectable(name, value)).slice(0, maxLines);
  const loadLines = (value) => load({ ...withFilter(filters, name, value), by: `${unit},${name}` });
  // One request can select several links, but only one value of another dimension.
  const ofLinks = name === "link" && values.length > 0 && loadLines(values.flatMap(possibleSlugs));
  return Promise.all(values.map(async (value) => {
    const { rows } = await (ofLinks || loadLines(value));
    return { name: valueLabel(name, value), rows: rows.filter((row) => row[name] === value) };
  }));
}

async function loadChart({ period, filters, unit, split, compared }, signal) {
  const load = (query) => get("/v1/reports", { ...filters, ...period.query, by: unit, limit: 10_000, ...query }, { signal });
  const comparison = comparisonOf(period);
  const [report, groups, earlier] = await Promise.all([
    load(),
    split ? loadGroups(load, filters, unit, split) : [],
    compared && load({ since: new Date(comparison.start).toISOString(), until: new Date(comparison.soFar).toISOString() }),
  ]);
  const previous = earlier && { report: earlier, label: comparison.label, end: comparison.soFar };
  return { report, end: period.end, groups: groups.length > 0 ? groups : undefined, previous };
}

/** useChart loads the data for a ReportChart. If by has a time and another dimension, the top values of that dimension each have a line. */
export function useChart({ period, filters, by, compared }) {
  const time = by.find(isTime);
  const unit = time === "hour" && daysBetween(period.first, period.last) >= maxDaysByHour ? "day" : (time ?? period.step);
  const split = time && by.find((name) => name !== time);
  const options = { filters, unit, split, compared: compared && !split && (unit === "hour" || unit === "day") };
  return useLoad((signal) => loadChart({ period, ...options }, signal), [period.key, JSON.stringify(options)]);
}

/** ReportChart draws a measure of the result of useChart. */
export function ReportChart({ result, measure }) {
  return html`<${Loaded} result=${result}>${(data) => html`<${Timeline} ...${data} measure=${measure} />`}<//>`;
}
