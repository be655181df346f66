// The form that creates, edits or deletes an entity.

import { APIError } from '../data/api.js'
import { differences, partsOf } from '../data/definition.js'
import { BadID, Draft } from '../data/draft.js'
import { store } from '../data/store.js'
import { Conflict } from '../data/writer.js'
import { ask } from '../parts/confirm.js'
import { partName, partValue } from '../parts/definition.js'
import { el, href, patch } from '../parts/dom.js'
import { EntityForm } from '../parts/entity-form.js'
import { reword } from '../parts/refusals.js'
import { whileSaving } from '../parts/saving.js'
import { View } from '../parts/view.js'

/** @extends {View<Draft>} */
export default class Edit extends View {
  #title = el('div', { class: 'title' })
  #fields = new EntityForm((fields, strayLabels) => {
    this.data?.change(fields, strayLabels)
    this.render()
  })
  #restored = el('p', { class: 'notice' }, 'Your unsaved changes were restored. Cancel discards them.')
  #problem = el('div', { class: 'problem', role: 'alert', tabindex: -1 })
  #actions = el('div', { class: 'actions' })
  #form = el('form', { hidden: true, onsubmit: (/** @type {Event} */ event) => this.#submit(event) },
    el('fieldset', {}, this.#restored, this.#fields, this.#problem, this.#actions))
  #refusal = el('p', { class: 'empty' })
  /** The draft that the form was filled from. @type {Draft | undefined} */
  #filled
  /** The errors of the last write that no field shows. @type {string[]} */
  #errors = []
  /** Whether the last write was a deletion that met a conflict. */
  #notDeleted = false
  /** Whether a write is under way. Its outcome belongs to the open draft, which must then stay. */
  #isWriting = false
  /** Why a save has failed after the user had left. @type {Error | undefined} */
  #unseenError

  constructor() {
    super()
    this.append(this.#title, this.status, this.#refusal, this.#form)
  }

  connectedCallback() {
    if (!this.#isWriting) this.set({}) // after Back, the draft may have been saved or discarded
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
    const latestId = id && (store.latestId(id) ?? id) // the draft follows a rename only when it is saved
    const name = latestId && store.name(latestId)
    patch(this.#title, el('h2', {}, id ? ['Edit ', el('bdi', {}, name)] : 'New entity'), latestId !== name && el('small', {}, latestId))
    patch(this.#refusal, store.access && !allowed && `You do not have permission to ${id ? 'change this entity' : 'create entities here'}.`)
    this.#form.hidden = !draft || !allowed
    if (!draft) return
    if (draft.id !== (id ?? '') && this.isCurrent) return this.set({ entity: draft.id }, { keepData: true }) // it was renamed
    const isOpening = draft !== this.#filled && !this.#form.hidden
    if (isOpening) {
      this.#filled = draft
      this.#fields.fill(draft)
      this.#restored.hidden = !draft.hasChanges
      this.#clearErrors()
      if (this.#unseenError) this.#showUnseen(draft, this.#unseenError)
    }
    patch(this.#problem, this.#errors.map((text) => el('p', { class: 'bad' }, text)), this.#conflictNotice(draft))
    // The notice of a restored draft must be seen before the next save. The router moves the focus after this.
    if (isOpening && this.#problem.hasChildNodes()) queueMicrotask(() => this.#problem.focus())
    const cancel = () => {
      draft.discard()
      leaveFor(id ?? this.query.parent)
    }
    patch(this.#actions,
      el('button', { class: 'main', onclick: ignoreDoubleClick }, draft.isNew ? 'Create' : 'Save'),
      el('button', { type: 'button', onclick: cancel }, 'Cancel'),
      !draft.isNew && el('button', { type: 'button', class: 'danger', onclick: () => this.#confirmDeletion(draft) }, 'Delete…'))
  }

  /** @param {Event} event */
  async #submit(event) {
    event.preventDefault()
    const draft = this.data
    if (!draft) return
    this.#clearErrors()
    this.render()
    const save = { subject: [draft.isNew ? 'The creation of ' : 'The edit of ', el('bdi', {}, draft.fields.id)], isInDoubt: () => draft.doubt }
    this.#isWriting = true
    try {
      await whileSaving(this.#fields, save, () => draft.save())
      if (this.isCurrent) leaveFor(draft.fields.id)
    } catch (error) {
      if (!this.isConnected) this.#unseenError = /** @type {Error} */ (error)
      await this.#report(draft, /** @type {Error} */ (error))
    } finally {
      this.#isWriting = false
    }
    this.#focusProblem()
  }

  /** @param {Draft} draft @param {Error} error */
  async #showUnseen(draft, error) {
    this.#unseenError = undefined
    await this.#report(draft, error)
    this.#focusProblem()
  }

  #focusProblem() {
    this.render()
    if (!this.#fields.focusError()) this.#problem.focus()
  }

  /** @param {Draft} draft */
  #confirmDeletion(draft) {
    const version = store.entities.get(draft.id)?.currentVersion ?? draft.version
    ask(this, {
      verb: 'Delete',
      subject: el('bdi', {}, draft.base.id),
      effect: () => 'Its history is kept. Its versions stay allocated, and products still list them. The id can be recreated only at a higher version.',
      removes: true,
      writer: draft,
      act: async () => {
        this.#isWriting = true
        await draft.delete(version).finally(() => { this.#isWriting = false })
        if (this.isCurrent) leaveFor()
      },
      onConflict: () => {
        this.#clearErrors()
        this.#notDeleted = true
        this.#fields.fill(draft)
        this.render()
        this.#problem.focus()
      },
    })
  }

  #clearErrors() {
    this.#errors = []
    this.#notDeleted = false
    this.#fields.clearErrors()
  }

  /** @param {Draft} draft @param {Error} error */
  async #report(draft, error) {
    if (error instanceof Conflict) return this.#fields.fill(draft)
    const findings = findingsOf(error, draft)
    // The cluster says that an entity does not exist even if it was only renamed.
    const lacksLink = findings.some(({ about }) => about === 'MISSING_PARENT' || about === 'BAD_DEPENDENCY')
    const latestIds = lacksLink ? await draft.readLatestIds().catch(() => new Map()) : new Map()
    for (const { about, text } of findings) {
      const message = reword(text)
      if (!this.#fields.showError(about, message, latestIds)) this.#errors.push(message)
    }
    if (draft.doubt) this.#errors.push(draft.doubt)
  }

  /** Says what others have done to the entity since the draft began, and what saving would do to that. @param {Draft} draft */
  #conflictNotice(draft) {
    if (!draft.wasDeleted && !draft.mayBeAnother && draft.theirChanges.length === 0) return undefined
    const change = draft.wasDeleted ? 'deleted' : 'changed'
    const headline = draft.doubt ? 'This entity has changed in the meantime.' : `Someone else ${change} this entity in the meantime.`
    return [
      el('p', {}, el('strong', {}, headline), ' ', this.#outcome(draft)),
      draft.wasDeleted ? el('p', {}, 'To create it again, enter a version above its last one.') : theirChanges(draft),
    ]
  }

  /** Says what has become of the write that met a conflict. @param {Draft} draft */
  #outcome({ doubt, hasChanges }) {
    if (this.#notDeleted) return doubt || 'Nothing was deleted. Review the changes before you delete it.'
    if (!hasChanges) return 'The form now shows what is stored, and none of your edits is left to save.'
    return doubt ? `${doubt} Your edits are still in the form.` : 'Nothing was applied, and your edits are still in the form.'
  }
}
customElements.define('tes-edit', Edit)

/**
 * Splits an error into its findings, each with the field or the code that it is about.
 * @param {Error} error @param {Draft} draft
 */
function findingsOf(error, { fields, changes }) {
  if (!(error instanceof APIError)) return [{ about: error instanceof BadID ? 'id' : '', text: error.message }]
  if (error.code === 'FORBIDDEN' && error.entityId === fields.id) return [{ about: 'id', text: error.message }]
  if (error.findings.length === 0) return [{ about: error.code, text: error.message }]
  const mixer = 'group' in changes ? 'group' : 'scheme' // either field can mix the schemes of a group
  return error.findings.map(({ about, text }) => ({ about: about === 'MIXED_SCHEMES' ? mixer : about, text }))
}

/** The second half of a double click would overwrite what the first has found. @param {MouseEvent} click */
function ignoreDoubleClick(click) {
  if (click.detail > 1) click.preventDefault()
}

/** Replaces the form in the browser's history with an entity, or with the list of all. @param {string} [entity] */
function leaveFor(entity) {
  store.check()
  location.replace(entity ? href('entity', { entity }) : href('registry', { registry: store.registryId }))
}

/** Lists what somebody else has done to each part, and what saving would do to that. @param {Draft} draft */
function theirChanges({ base, fields, theirChanges: paths, hasChanges, version, mayBeAnother }) {
  const theirs = partsOf(base)
  const mine = partsOf(fields)
  const edited = new Set(differences(base, fields))
  return el('ul', {}, mayBeAnother && el('li', {}, `It now exists at version ${version}, and this form edits it.`), paths.map((path) => {
    if (path === 'id') return el('li', {}, 'It was renamed to ', el('a', { class: 'link', href: href('entity', { entity: base.id }) }, base.id), '. This form now edits that.')
    const name = el('strong', {}, partName(path))
    if (!edited.has(path)) return el('li', {}, name, ' has changed.', hasChanges && ' Saving keeps that change.')
    return el('li', {}, name, ' is now ', partValue(path, theirs.get(path)), mine.has(path) ? '. Saving replaces that with yours.' : '. Saving removes it.')
  }))
}
