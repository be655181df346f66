// The dialog that asks before a write which cannot be taken back.

import { Conflict } from '../data/writer.js'
import { el, patch } from './dom.js'
import { whileSaving } from './saving.js'

/**
 * @typedef {object} Question
 * @property {string} verb
 * @property {any} subject
 * @property {(checked: boolean) => any} effect says what confirming does
 * @property {{label: string, required?: boolean, disabled?: boolean}} [checkbox]
 * @property {(checked: boolean) => any} [buttons] stand between the verb and Cancel
 * @property {boolean} [removes] whether the verb is drawn as a danger
 * @property {(checked: boolean) => Promise<unknown>} act must throw a Conflict, and change nothing,
 *   unless its subject is still as it was when the dialog opened
 * @property {{doubt: string}} writer is what act sends its request with
 * @property {() => void} onConflict tells the user in the view, which shows the new state
 */

/**
 * Opens the dialog in a view. If the action fails, the dialog stays open and shows the error. After
 * a conflict it closes, so that the user must look at the new state and be asked again.
 * @param {HTMLElement} view @param {Question} question
 */
export function ask(view, { verb, subject, effect, checkbox, buttons, removes, act, writer, onConflict }) {
  const box = el('input', { type: 'checkbox', disabled: checkbox?.disabled, onchange: render })
  const explanation = el('p', { 'aria-live': 'polite' })
  const problem = el('p', { class: 'bad', role: 'alert' })
  const button = el('button', { type: 'button', class: removes ? 'main danger' : 'main', onclick: run }, verb)
  const cancel = el('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, 'Cancel')
  const actions = el('div', { class: 'actions' })
  const question = el('h2', { id: 'question' }, `${verb} `, subject, '?')
  const dialog = el('dialog', { 'aria-labelledby': 'question', onclose: () => dialog.remove() },
    question, explanation,
    el('fieldset', {}, checkbox && el('label', { class: 'check' }, box, checkbox.label), problem, actions))

  function render() {
    button.disabled = Boolean(checkbox?.required) && !box.checked
    patch(problem) // it was about the other choice
    patch(explanation, effect(box.checked))
    patch(actions, button, buttons?.(box.checked), cancel)
  }

  async function run() {
    const save = { subject: el('q', {}, question.textContent.slice(0, -1)), isInDoubt: () => writer.doubt }
    dialog.setAttribute('closedby', 'none') // Escape must not look as if it had stopped the write
    try {
      await whileSaving(actions, save, () => act(box.checked))
      dialog.close()
      view.closest('main')?.focus({ preventScroll: true }) // the dialog's opener disappears
    } catch (error) {
      if (error instanceof Conflict) {
        dialog.close()
        return onConflict()
      }
      patch(problem, /** @type {Error} */ (error).message, ' ', writer.doubt)
      dialog.removeAttribute('closedby')
    }
  }

  render()
  addEventListener('hashchange', () => dialog.close(), { once: true }) // Back must not find it open
  view.append(dialog)
  dialog.showModal()
}

/** Returns an element for onConflict, which is hidden until it has something to tell. */
export function conflictNotice() {
  const element = el('p', { class: 'notice warn', role: 'alert', tabindex: -1, hidden: true })
  /** @param {string} change what has happened @param {string} doubt see Writer */
  const show = (change, doubt) => {
    patch(element, el('strong', {}, change), ' ', doubt || 'Nothing was applied.', ' Review it before you try again.')
    element.hidden = false
    element.focus()
  }
  return { element, show, hide: () => { element.hidden = true } }
}
