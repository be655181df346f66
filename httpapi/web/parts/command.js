// Buttons that copy a write as a shell command.

import { api } from '../data/api.js'
import { el } from './dom.js'

/**
 * @typedef {object} Write a request in both of its spellings
 * @property {string} route
 * @property {Record<string, any>} body
 * @property {string[]} args the tesd subcommand and its arguments
 * @property {Record<string, string | boolean | undefined>} flags
 */

/** Quotes a word for a POSIX shell. @param {string} word */
const quote = (word) => (/^[\w@:.,/+=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)

/** @param {Write} write @param {Record<string, string>} preconditions as HTTP headers */
export function copyButtons({ route, body, args: [verb, ...args], flags }, preconditions) {
  const options = Object.entries({ ...flags, registry: api.registry, endpoints: api.nodes.join() })
    .filter(([, value]) => value).flatMap(([name, value]) => (typeof value === 'string' ? [`--${name}`, value] : [`--${name}`]))
  const tesd = args.some((arg) => arg.startsWith('-')) ? [...options, '--', ...args] : [...args, ...options]
  const curl = [api.nodes[0] + api.path(route), '-H', 'Content-Type: application/json', '-d', JSON.stringify(body)]
  for (const [name, value] of Object.entries(preconditions)) curl.push('-H', `${name}: ${value}`)
  const token = sessionStorage.getItem('token') ? ' -H "Authorization: Bearer $TESD_TOKEN"' : ''
  return [
    copyButton('Copy as tesd', `tesd ${verb} ${tesd.map(quote).join(' ')}`),
    copyButton('Copy as curl', `curl ${curl.map(quote).join(' ')}${token}`),
  ]
}

/** @param {string} label @param {string} command */
function copyButton(label, command) {
  const copy = async (/** @type {Event} */ { currentTarget }) => {
    const button = /** @type {HTMLElement} */ (currentTarget)
    try {
      await navigator.clipboard.writeText(command)
      button.textContent = 'Copied'
    } catch { // the clipboard requires HTTPS
      prompt('Copy this command:', command)
    }
    setTimeout(() => { button.textContent = label }, 1500)
  }
  return el('button', { type: 'button', title: command, onclick: copy }, label)
}
