// Marks the controls that a refusal is about. A mark lasts until the user edits its control.

/** The lines that explain the mark of a control, if it has its own. @type {WeakMap<Element, Element[]>} */
const explanations = new WeakMap()

/** @param {Element} control @param {...Element} lines are removed with the mark */
export function mark(control, ...lines) {
  control.setAttribute('aria-invalid', 'true')
  explanations.set(control, [...explanations.get(control) ?? [], ...lines])
}

/** @param {Element} control */
export function unmark(control) {
  control.removeAttribute('aria-invalid')
  for (const line of explanations.get(control) ?? []) line.remove()
  explanations.delete(control)
}

// This runs before the control's own listener, which may mark it again.
addEventListener('input', ({ target }) => unmark(/** @type {Element} */ (target)), { capture: true })
