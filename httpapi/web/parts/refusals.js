// Words a refusal for the controls of a view. The cluster words it for the API and the command line.

import { APIError } from '../data/api.js'
import { mark, unmark } from './marks.js'

/** The options that the cluster's advice names, and the page's words for them. @type {[RegExp, string][]} */
const wording = [
  [/ --from\b/, ' “Hotfix from”'],
  [/ set rest\b/, ' check “Skip entities that have changed since”'],
  [/ preid\b/, ' pre-release identifier'],
  [/: for a new number, make a new request .*/, '.'],
  [/: use that id, or rename the entity back .*/, '. Choose another id, or edit that entity.'],
  [/; give a value or leave it out/, '; enter a value'], // the page leaves out what is optional
  [/; in a URL, write \+ as %2B/, ''], // the page does that
  [/; give all members the same scheme in one apply/, '. Choose another group. To change the scheme of a group, first take its other members out'],
]

/** Puts the cluster's advice into the page's words. @param {string} text */
export const reword = (text) => wording.reduce((result, [theirs, ours]) => result.replace(theirs, ours), text)

/** Returns what the page calls a control. @param {HTMLElement} control */
function nameOf(control) {
  const label = Array.from(control.closest('label')?.childNodes ?? []).find((node) => node instanceof Text)
  return label?.data ?? control.getAttribute('aria-label')
}

/**
 * The controls of a form, by the path that an error has for each, or by an error's code. A list
 * stands for the first of its controls that the user has filled in, or else for the last.
 * @typedef {Record<string, HTMLElement | HTMLElement[]>} Controls
 */

/**
 * Returns the visible control that an entry of Controls stands for.
 * @param {Controls[string]} [entry]
 */
function pick(entry = []) {
  const visible = [entry].flat().filter((control) => !control.closest('[hidden]'))
  return visible.find((control) => control instanceof HTMLInputElement && control.value) ?? visible.at(-1)
}

/**
 * Marks the controls that an error is about, and returns its message with their names.
 * @param {Error | undefined} error none removes the marks
 * @param {Controls} controls
 */
export function explainRefusal(error, controls) {
  for (const control of Object.values(controls).flat()) unmark(control)
  if (!(error instanceof APIError)) return error?.message ?? ''
  const findings = error.findings.filter(({ about }) => Object.hasOwn(controls, about))
  if (findings.length === 0) findings.push({ about: error.code, text: error.message })
  return findings.map(({ about, text }) => {
    const control = pick(controls[about])
    if (control) mark(control)
    const message = reword(text)
    const name = control && nameOf(control)
    return !name || message.startsWith(`${name} `) ? message : `${name}: ${message}`
  }).join(' ')
}

/**
 * Returns a handler that rethrows an error as one about an input of the view. It is for a request whose only value comes from there.
 * @param {string} input its name @returns {(error: unknown) => never}
 */
export const blame = (input) => (error) => {
  if (error instanceof APIError && error.findings.length > 0) error.findings[0].about = `?${input}`
  throw error
}
