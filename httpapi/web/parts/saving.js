// What every form does while its write is under way.

import { Conflict } from '../data/writer.js'
import { el } from './dom.js'
import { reword } from './refusals.js'

/**
 * @typedef {object} Save
 * @property {any} subject starts a sentence about the write, such as "The bump of api"
 * @property {() => unknown} isInDoubt reports whether a failed write may have been applied
 */

/**
 * Runs a write, which cannot be changed or taken back, so it disables the fieldset around a part of
 * the page meanwhile. The user can still leave, and then gets the outcome in a notice.
 * @template T
 * @param {Element} part @param {Save} save @param {() => Promise<T>} write @returns {Promise<T>}
 */
export async function whileSaving(part, { subject, isInDoubt }, write) {
  const controls = /** @type {HTMLFieldSetElement} */ (part.closest('fieldset'))
  const focused = /** @type {HTMLElement | null} */ (document.activeElement)
  const form = { url: location.hash, state: history.state }
  controls.disabled = true
  try {
    const result = await write()
    if (!part.isConnected) notify('good', [subject, ' was applied.'])
    return result
  } catch (error) {
    const outcome = isInDoubt() ? ' may have been applied, so check the history. ' : ' was not applied. '
    const cause = error instanceof Conflict ? 'Something had changed in the meantime.' : reword(/** @type {Error} */ (error).message)
    if (!part.isConnected) notify('bad', [subject, outcome, cause], form)
    throw error
  } finally {
    controls.disabled = false
    if (document.activeElement === document.body) focused?.focus({ preventScroll: true })
  }
}

/**
 * Shows an outcome until the user dismisses it.
 * @param {'good' | 'bad'} tone @param {any[]} text
 * @param {{url: string, state: unknown}} [form] whose state brings back the view as it was left
 */
function notify(tone, text, form) {
  const dismiss = () => {
    notice.remove()
    document.querySelector('main')?.focus({ preventScroll: true })
  }
  const goBack = () => {
    history.pushState(form?.state, '', form?.url)
    dispatchEvent(new HashChangeEvent('hashchange'))
    dismiss()
  }
  const notice = el('div', {}, el('p', { class: tone }, text), el('div', { class: 'actions' },
    form && el('button', { type: 'button', onclick: goBack }, 'Return to it'),
    el('button', { type: 'button', onclick: dismiss }, 'Dismiss')))
  document.querySelector('#outcomes')?.append(notice)
}
