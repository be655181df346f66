// Points in time as the page prints them, such as "2026-12-01 09:30 UTC". The cluster reads RFC 3339.

const printedTime = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d)(:\d\d)?(?: ?UTC)?$/i

/** @param {string} [point] */
export const isDate = (point = '') => /^\d{4}-\d\d-\d\d$/.test(point)

/** Converts a printed time to its first instant, and leaves any other point as it is. @param {string} [point] */
export const startOf = (point) => point?.replace(printedTime, (_, day, minute, second = ':00') => `${day}T${minute}${second}Z`)

/**
 * Converts a printed time to its last instant, so that it includes what the page lists at that time.
 * @param {string} [point]
 */
export const endOf = (point) => point?.replace(printedTime, (_, day, minute, second = ':59') => `${day}T${minute}${second}.999Z`)
