// The form that creates, edits or deletes an entity.

import { APIError } from '../data/api.js'
import { BadID, Conflict, Draft } from '../data/draft.js'
import { labelTexts } from '../data/entities.js'
import { store } from '../data/store.js'
import { confirmRemoval } from '../parts/confirm.js'
import { el, href, patch } from '../parts/dom.js'
import { EntityForm, labels } from '../parts/entity-form.js'
import { View } from '../parts/view.js'

/** The field that an error or a finding is about, by its code. @type {Record<string, string>} */
const fieldOfCode = { ENTITY_EXISTS: 'id', BAD_VERSION: 'currentVersion', MISSING_PARENT: 'parentVersionId' }

/** @extends {View<Draft>} */
export default class Edit extends View {
  #title = el('div', { class: 'title' })
  #fields = new EntityForm((fields) => {
    this.data?.change(fields)
    this.render()
  })
  #restored = el('p', { class: 'notice' }, 'Your unsaved changes were restored. Cancel discards them.')
  #problem = el('div', { class: 'problem', role: 'alert', tabindex: -1 })
  #actions = el('div', { class: 'actions' })
  #form = el('form', { hidden: true, onsubmit: (/** @type {Event} */ event) => this.#submit(event) },
    this.#restored, this.#fields, this.#problem, this.#actions)
  #refusal = el('p', { class: 'empty' })
  /** The draft that the form was filled from. @type {Draft | undefined} */
  #filled
  #saving = false

  constructor() {
    super()
    this.append(this.#title, this.status, this.#refusal, this.#form)
  }

  connectedCallback() {
    this.set({}) // after Back, the draft may have been saved or discarded
    super.connectedCallback()
  }

  async load() {
    await store.whenComplete() // until then, the page may not know its registry
    // An open draft stays as it is, and finds conflicts when it is saved.
    return this.data ?? Draft.open(this.query.entity ?? '', this.query.parent ?? '')
  }

  render() {
    const draft = this.data
    const { entity: id } = this.query
    const allowed = store.mayWrite(id)
    patch(this.#title, el('h2', {}, id ? ['Edit ', el('bdi', {}, store.name(id))] : 'New entity'), id !== store.name(id ?? '') && el('small', {}, id))
    patch(this.#refusal, store.access && !allowed && `You do not have permission to ${id ? 'change this entity' : 'create entities here'}.`)
    this.#form.hidden = !draft || !allowed
    this.#fields.inert = this.#saving // what is typed now would not be saved
    if (!draft) return
    if (draft !== this.#filled) {
      this.#filled = draft
      this.#fields.fill(draft.fields, draft.isNew)
      this.#restored.hidden = !draft.hasChanges
      patch(this.#problem)
    }
    const cancel = () => {
      draft.discard()
      leaveFor(id ?? this.query.parent)
    }
    patch(this.#actions,
      el('button', { class: 'main', 'aria-disabled': String(this.#saving) }, draft.isNew ? 'Create' : 'Save'),
      el('button', { type: 'button', onclick: cancel }, 'Cancel'),
      !draft.isNew && el('button', { type: 'button', class: 'danger', onclick: () => this.#confirmDeletion(draft) }, 'Delete…'))
  }

  /** @param {Event} event */
  async #submit(event) {
    event.preventDefault()
    const draft = this.data
    if (!draft || this.#saving) return
    this.#saving = true
    patch(this.#problem)
    this.#fields.clearErrors()
    this.render()
    try {
      await draft.save()
      if (this.isCurrent) leaveFor(draft.fields.id)
    } catch (error) {
      this.#report(draft, /** @type {Error} */ (error))
      this.#problem.focus()
    }
    this.#saving = false
    this.render()
    if (!this.#problem.hasChildNodes()) this.#fields.focusError() // the fields were inert until now
  }

  /** @param {Draft} draft */
  #confirmDeletion(draft) {
    const act = async () => {
      try {
        await draft.delete()
        if (this.isCurrent) leaveFor()
      } catch (error) {
        if (!(error instanceof Conflict)) throw error
        this.#report(draft, error)
        this.render()
      }
    }
    const effect = 'Its history is kept. Its versions stay allocated, and products still list them. The id can be recreated only at a higher version.'
    confirmRemoval(this, { verb: 'Delete', subject: draft.base.id, effect, act, writer: draft })
  }

  /** @param {Draft} draft @param {Error} error */
  #report(draft, error) {
    if (!(error instanceof Conflict)) {
      const others = []
      for (const { about, text } of findingsOf(error)) {
        if (!this.#fields.showError(fieldOfCode[about] ?? about, text)) others.push(el('p', { class: 'bad' }, about.startsWith('labels') && `${about}: `, text))
      }
      return patch(this.#problem, others, draft.doubt && el('p', { class: 'bad' }, draft.doubt))
    }
    this.#fields.fill(draft.fields, draft.isNew)
    patch(this.#problem,
      draft.doubt ? el('p', {}, el('strong', {}, 'This entity has changed in the meantime.'), ` ${draft.doubt} Your edits are still in the form.`)
        : el('p', {}, el('strong', {}, error.message), ' Nothing was applied, and your edits are still in the form.'),
      draft.isNew ? el('p', {}, 'To create it again, enter a version above its last one.')
        : el('ul', {}, error.changed.map((name) => el('li', {}, theirChange(draft, name)))))
  }
}
customElements.define('tes-edit', Edit)

/** Splits an error into its findings, each with the field or the code that it is about. @param {Error} error */
function findingsOf(error) {
  if (!(error instanceof APIError)) return [{ about: error instanceof BadID ? 'id' : '', text: error.message }]
  return error.findings.length > 0 ? error.findings : [{ about: error.code, text: error.message }]
}

/** Replaces the form in the browser's history with an entity, or with the list of all. @param {string} [entity] */
function leaveFor(entity) {
  store.check()
  location.replace(entity ? href('entity', { entity }) : href('registry', { registry: store.registryId }))
}

/** @param {import('../data/draft.js').Fields} fields @param {string} name */
function valueText(fields, name) {
  if (name === 'dependsOn') return fields.dependsOn.map(({ id, from }) => `${id} (${from})`).join(', ')
  if (name === 'labels') return labelTexts(fields.labels).join(', ')
  return String(fields[name])
}

/** Says what somebody else has done to a field, and what saving would do to that. @param {Draft} draft @param {string} name */
function theirChange({ base, changes }, name) {
  const label = el('strong', {}, labels[name] ?? name)
  if (!(name in changes)) return [label, ' has changed. Saving keeps that change.']
  const value = valueText(base, name)
  return [label, ' is now ', value ? el('q', {}, el('bdi', {}, value)) : 'empty', '. Saving replaces that with yours.']
}
