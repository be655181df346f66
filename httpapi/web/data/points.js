// Points as the page prints them, such as "2026-12-01 09:30 UTC" and "revision 5". The cluster
// reads RFC 3339 and plain numbers.

const printedTime = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d)(:\d\d)?(?: ?UTC)?$/i

/** Converts "revision 5" to its number. @param {string} [point] */
const bare = (point) => point?.replace(/^revision\s+(?=\d+$)/i, '')

/** @param {string} [point] */
export const isDate = (point = '') => /^\d{4}-\d\d-\d\d$/.test(point)

/**
 * Converts a printed point for the cluster, and a time to its first instant.
 * @param {string} [point]
 */
export const startOf = (point) => bare(point)?.replace(printedTime, (_, day, minute, second = ':00') => `${day}T${minute}${second}Z`)

/**
 * Like startOf, but a time becomes its last instant, to include what the page lists at that time.
 * @param {string} [point]
 */
export const endOf = (point) => bare(point)?.replace(printedTime, (_, day, minute, second = ':59') => `${day}T${minute}${second}.999Z`)
