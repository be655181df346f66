// A dialog that asks before something is removed.

import { el, patch } from './dom.js'

/**
 * Opens the dialog in a view. It stays open, and shows the error, if the action fails.
 * @param {HTMLElement} view
 * @param {{verb: string, subject: string, effect: any, act: () => Promise<unknown>, writer: {doubt: string}}} action
 *   writer is what act sends its request with
 */
export function confirmRemoval(view, { verb, subject, effect, act, writer }) {
  const problem = el('p', { class: 'bad', role: 'alert' })
  const run = async () => {
    if (button.ariaDisabled) return
    button.ariaDisabled = 'true'
    try {
      await act()
      dialog.close()
      view.closest('main')?.focus({ preventScroll: true }) // the button that opened the dialog disappears
    } catch (error) {
      patch(problem, /** @type {Error} */ (error).message, ' ', writer.doubt)
      button.ariaDisabled = null
    }
  }
  const button = el('button', { type: 'button', class: 'main danger', onclick: run }, verb)
  const dialog = el('dialog', { 'aria-labelledby': 'removal-title', onclose: () => dialog.remove() },
    el('h2', { id: 'removal-title' }, `${verb} `, el('bdi', {}, subject), '?'), el('p', {}, effect), problem,
    el('div', { class: 'actions' }, button, el('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, 'Cancel')))
  addEventListener('hashchange', () => dialog.close(), { once: true }) // Back must not find it open
  view.append(dialog)
  dialog.showModal()
}
