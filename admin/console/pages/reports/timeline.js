// This module turns the rows of a report by time into a chart.
import { addDays, dateOf, daysBetween, daysEarlier, hourLength, startOfDay, startOfMonth } from "../../lib/calendar.js";
import { clock, day } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { TimeChart } from "../../ui/chart.js";
import { dateRange } from "../../ui/period.js";
import { isTime, valueLabel } from "./dimensions.js";
import { currenciesOf, inMainCurrency, measures, measureText } from "./measures.js";

const maxSteps = 10_000;
const emptyRow = Object.fromEntries(Object.keys(measures).filter((name) => measures[name].kind === "count").map((name) => [name, 0]));
const nextDate = { day: (date) => addDays(date, 1), week: (date) => addDays(date, 7), month: (date) => startOfMonth(date, 1) };
const axisPercent = new Intl.NumberFormat("en", { style: "percent", maximumFractionDigits: 2 });

/**
 * comparisonOf returns the earlier period to compare a period with: { days, label, start, end, soFar }. It is the given number of days earlier, which
 * is a week for a single day, because traffic depends on the weekday. soFar is the time in it that corresponds to now.
 */
export function comparisonOf(period) {
  const length = daysBetween(period.first, period.last) + 1;
  const days = period.step === "hour" ? 7 : length;
  const [start, end, soFar] = [period.start, period.end, Math.min(period.end, Date.now())].map((time) => daysEarlier(time, days, period.tz));
  const [first, last] = [period.first, period.last].map((date) => addDays(date, -days));
  return { days, start, end, soFar, label: length === 1 ? valueLabel("day", first) : dateRange(first, last) };
}

// listSteps returns the hours, days, weeks or months from the start of a report until end. key identifies the rows of a step.
function listSteps(report, unit, end) {
  const steps = [];
  for (let start = Date.parse(report.from); start < end && steps.length < maxSteps; start = steps.at(-1).end) {
    const key = unit === "hour" ? start : dateOf(start, report.tz);
    steps.push({ key, start, end: unit === "hour" ? start + hourLength : startOfDay(nextDate[unit](key), report.tz) });
  }
  return steps;
}

function axisLabel(unit, step, tz, stepCount) {
  if (unit === "hour" && stepCount <= 50) return clock(step.start, { timeZone: tz });
  return day(step.start, { timeZone: tz, year: undefined, ...(unit === "month" && { day: undefined, year: "numeric" }) });
}

// toSeries returns the values of a measure in each step. A step without a row counts as zero, unless it is in the future or the measure is a quotient.
function toSeries({ name, rows, steps, unit, measure, currency }) {
  const byStep = new Map(rows.map((row) => [unit === "hour" ? Date.parse(row.hour) : row[unit], inMainCurrency(row)]));
  const filled = steps.map((step) => byStep.get(step.key) ?? (step.start <= Date.now() ? emptyRow : null));
  const isQuotient = measures[measure].kind === "ratio" || measure.includes("_per_");
  const values = filled.map((row) => {
    const value = measures[measure].kind === "money" ? row?.[measure]?.[currency] : row?.[measure];
    return value === undefined && row && !isQuotient ? 0 : value && Number(value);
  });
  return { name, values, texts: filled.map((row) => row && `${row.converted?.[measure]?.[currency] ? "≈ " : ""}${measureText(row, measure, currency)}`) };
}

/**
 * Timeline draws a measure of a report by time, up to the time end. Currencies without an exchange rate each have a line.
 * previous is an optional { report, label, end } to compare the first line with.
 * Alternatively, groups replaces the report's rows with several lines, each of which is { name, rows }.
 */
export function Timeline({ report, end, measure, previous, groups }) {
  const unit = report.by.find(isTime);
  const { title, kind } = measures[measure];
  const steps = listSteps(report, unit, end);
  const stepTitle = (step) => valueLabel(unit, step.key, report.tz);
  const points = steps.map((step) => ({
    label: axisLabel(unit, step, report.tz, steps.length), title: stepTitle(step), unfinished: step.start <= Date.now() && Date.now() < Math.min(step.end, end),
  }));
  const lines = (groups ?? [{ name: title, rows: report.rows }]).flatMap((group) => {
    const currencies = kind === "money" ? currenciesOf(group.rows.map(inMainCurrency), measure) : [];
    if (currencies.length === 0) return [group];
    return currencies.map((currency) => ({ ...group, currency, name: `${group.name} in ${currency}` }));
  });
  const series = lines.map((line) => toSeries({ ...line, steps, unit, measure }));
  if (previous && previous.report.rows.length > 0) {
    const earlier = listSteps(previous.report, unit, previous.end).slice(0, steps.length);
    const { currency } = lines[0];
    const name = lines.length > 1 ? `${previous.label} in ${currency}` : previous.label;
    const line = toSeries({ name, currency, rows: previous.report.rows, steps: earlier, unit, measure });
    series.push({ ...line, titles: earlier.map(stepTitle), comparison: true });
  }
  const format = kind === "ratio" ? axisPercent.format : undefined;
  return html`<${TimeChart} label="${title} by ${unit}" points=${points} series=${series} format=${format} fractional=${kind !== "count"} />`;
}
