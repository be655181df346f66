// The unsaved changes to one entity, and the conditional writes that save or delete it.

import { api, APIError, fitsInPath } from './api.js'
import { blank, differences, differingDependencies, fieldsOf, rebase, same } from './definition.js'
import { Conflict, earlierDoubt, Writer } from './writer.js'

/** @typedef {import('./definition.js').Fields} Fields */

/** Returns the body of a put. @param {Fields} fields */
const requestOf = (fields) => ({
  ...fields,
  formerly: undefined, // an omitted one stays as it is
  displayName: fields.displayName || fields.id,
  scheme: fields.scheme || 'semver', // an omitted scheme would stay as it is
  parentVersionId: fields.parentVersionId || undefined,
  updateStrategy: fields.parentVersionId ? fields.updateStrategy : 'independent',
})

/** Returns fields as a read returns them after they were saved. @param {Fields} fields */
const asStored = (fields) => fieldsOf({ ...fields, displayName: fields.displayName || fields.id })

/** @param {unknown} error */
function ignoreConflict(error) {
  if (!(error instanceof Conflict)) throw error
}

/** The id cannot be part of a URL. */
export class BadID extends Error {}

/** A Draft lives in the session storage while it has changes, so it outlasts a reload, such as the one for a new token. */
export class Draft {
  /** The entity as it was last read. */
  base = blank
  /** The revision of the registry at that time, or 0 if the entity does not exist. */
  revision = 0
  /** The cluster that the revision belongs to. */
  clusterId = ''
  /** The fields that the user has set to other values than those of base. @type {Partial<Fields>} */
  changes = {}
  /**
   * The rows of labels that fields cannot hold, because their key is missing or repeated.
   * @type {string[][]}
   */
  strayLabels = []
  /**
   * The paths of the parts that others have changed since the draft began. The next save is not
   * refused for them again, so the form must show them for as long as the draft exists.
   * @type {string[]}
   */
  theirChanges = []
  /** The version of the entity when it was last read. */
  version = ''
  /** Whether the form must name that version, because the entity may not be the one that it showed. */
  mayBeAnother = false
  /** What the saves since the last read have sent, if they may have been applied. @type {Fields[]} */
  attempts = []
  /** Whether some of theirChanges may be the work of such an attempt. */
  mayHaveSaved = false
  /** The page may show another registry by the time that a write is repeated. */
  #entities = api.path('entities/')
  #id = ''
  #parent = ''
  #writer = new Writer()

  /** Returns the draft of an entity, or of a new one if id is "". @param {string} id @param {string} parent of a new entity */
  static async open(id, parent) {
    const draft = new Draft()
    draft.#id = id
    draft.#parent = parent
    draft.base = { ...blank, parentVersionId: parent }
    const isRestored = draft.#restore(id)
    if (draft.wasDeleted && isRestored) await draft.catchUp().catch(ignoreConflict) // it may be back
    if (isRestored || !id) return draft
    const ids = await draft.#read(id)
    ids.some((known) => draft.#restore(known)) // a draft may have begun before a rename
    return draft
  }

  /** The latest id of the entity that the draft knows, or "" if it began as that of a new one. */
  get id() {
    return this.#id
  }

  get isNew() {
    return this.revision === 0
  }

  /** Whether somebody else has deleted the entity, so that saving creates it again. */
  get wasDeleted() {
    return this.isNew && this.#id !== ''
  }

  /** Says whether a failed write may have been applied; see Writer. */
  get doubt() {
    return this.#writer.doubt || (this.mayHaveSaved ? earlierDoubt : '')
  }

  get hasChanges() {
    return Object.keys(this.changes).length > 0 || this.strayLabels.length > 0
  }

  /** @returns {Fields} */
  get fields() {
    return { ...this.base, ...this.changes }
  }

  /** @param {Partial<Fields>} fields @param {string[][]} [strayLabels] */
  change(fields, strayLabels = this.strayLabels) {
    this.strayLabels = strayLabels
    const changes = Object.entries({ ...this.changes, ...fields })
    this.changes = Object.fromEntries(changes.filter(([name, value]) => !same(value, this.base[name])))
    if (this.hasChanges) sessionStorage.setItem(this.#storageKey(), JSON.stringify(this))
    else this.discard()
  }

  discard() {
    sessionStorage.removeItem(this.#storageKey())
  }

  /** Succeeds only if the stored entity is then what the form shows. */
  async save() {
    const shown = this.fields
    try {
      if (this.isNew) await this.#create(shown)
      else await this.#replace(shown)
    } catch (error) {
      const isConflict = error instanceof Conflict
      if (!isConflict && this.#writer.doubt) this.#noteAttempt(shown)
      if (!isConflict || !this.#isStored(shown)) throw error
    }
    this.discard()
  }

  /** @param {Fields} shown */
  async #create(shown) {
    const attempt = this.attempts.findLast(({ id }) => id === shown.id)
    try {
      await this.#writer.send('PUT', this.#path(shown.id), requestOf(shown), { 'If-None-Match': '*' })
      if (!attempt) return // else this may be the result of that attempt, and outdated
    } catch (error) {
      const isTaken = error instanceof APIError && error.code === 'ENTITY_EXISTS'
      if (!isTaken || (!attempt && shown.id !== this.#id)) throw error
    }
    await this.catchUp(attempt && asStored(attempt))
  }

  /** @param {Fields} shown */
  async #replace(shown) {
    const mayBeRepeat = this.attempts.length > 0
    await this.#sendIfUnchanged(this, 'PUT', requestOf(shown))
    if (mayBeRepeat) await this.catchUp() // a repeat gets the first result, which may be outdated
  }

  /** Reports whether the entity was as a form shows it when it was last read. @param {Fields} shown */
  #isStored(shown) {
    const { currentVersion = this.version } = shown
    return !this.isNew && currentVersion === this.version && differences(asStored(shown), this.base).length === 0
  }

  /** @param {Fields} sent */
  #noteAttempt(sent) {
    if (!this.attempts.some((attempt) => same(attempt, sent))) this.attempts.push(sent)
    this.change({}) // stores it
  }

  /** @param {string} version that the entity must still have, because a definition does not show that it was created again */
  async delete(version) {
    const basis = {
      revision: this.revision,
      catchUp: async () => {
        await this.catchUp()
        basis.revision = this.revision
        if (this.version === version) return
        this.mayBeAnother = true
        throw new Conflict()
      },
    }
    try {
      await this.#sendIfUnchanged(basis, 'DELETE')
    } catch (error) {
      if (!(error instanceof Conflict && this.wasDeleted)) throw error
    }
    this.discard()
  }

  #storageKey(id = this.#id) {
    return `draft ${this.#entities}${id} ${this.#parent}`
  }

  /** Continues with the draft that is stored under an id, and reports whether there is one. @param {string} id */
  #restore(id) {
    const stored = sessionStorage.getItem(this.#storageKey(id))
    if (!stored) return false
    sessionStorage.removeItem(this.#storageKey(id))
    Object.assign(this, JSON.parse(stored))
    this.change({}) // stores it under the latest id
    return true
  }

  /** @param {string} id */
  #path(id) {
    if (!id) throw new BadID('Is empty; enter a value.')
    if (!fitsInPath(id)) throw new BadID('No part of an id between slashes may be empty, "." or "..".')
    return this.#entities + id.split('/').map(encodeURIComponent).join('/')
  }

  /** Returns an entity under its latest id. @param {string} id @returns {Promise<any>} */
  async #fetch(id) {
    try {
      return await api.json(this.#path(id))
    } catch (error) {
      if (error instanceof APIError && error.renamedTo) return this.#fetch(error.renamedTo)
      throw error
    }
  }

  /** Reads base under the entity's latest id, and returns all its ids. @param {string} id @returns {Promise<string[]>} */
  async #read(id) {
    const { entity, revision, formerIds = [] } = await this.#fetch(id)
    Object.assign(this, { base: fieldsOf(entity), version: entity.currentVersion, revision, clusterId: api.clusterId })
    this.#id = entity.id
    return [entity.id, ...formerIds]
  }

  /** Returns the latest id of the parent and of each edited dependency, if they exist. */
  async readLatestIds() {
    /** @type {Map<string, string>} */
    const latestIds = new Map()
    for (const id of [this.fields.parentVersionId, ...differingDependencies(this.base, this.fields)].filter(fitsInPath)) {
      try {
        latestIds.set(id, (await this.#fetch(id)).entity.id)
      } catch (error) {
        if (!(error instanceof APIError && error.rejected)) throw error
      }
    }
    return latestIds
  }

  /** @param {import('./writer.js').Basis} basis @param {string} method @param {object} [body] */
  async #sendIfUnchanged(basis, method, body) {
    if (this.clusterId !== api.clusterId) await basis.catchUp() // the draft has outlasted a restore
    await this.#writer.sendIfUnchanged(basis, method, this.#path(this.base.id), body)
  }

  /**
   * Reads the entity again, and throws a Conflict if it differs from base. The draft then continues
   * from the stored state, and keeps its own changes.
   * @param {Fields} [old] replaces base for a draft that may have created its entity
   */
  async catchUp(old = this.base) {
    const latestIds = await this.readLatestIds() // first, because nothing may fail between the read and the merge
    const { fields: mine, attempts, isNew: wasMissing } = this
    const oldKey = this.#storageKey()
    await this.#read(old.id).catch((error) => {
      if (error.code !== 'ENTITY_NOT_FOUND') throw error
      Object.assign(this, { base: old, revision: 0 })
      this.#id = old.id
    })
    sessionStorage.removeItem(oldKey) // a rename changes the key
    const changed = differences(old, this.base)
    const isBack = wasMissing && !this.isNew
    this.theirChanges = [...new Set([...this.theirChanges, ...changed])]
    this.mayBeAnother ||= isBack
    this.mayHaveSaved ||= attempts.some((sent) => wasMissing || differences(old, sent).some((path) => changed.includes(path)))
    // Taking back what an attempt has sent is an edit too, although it leads back to the old base.
    const fields = [old, ...attempts].reduce((theirs, from) => rebase(from, mine, theirs, latestIds), this.base)
    if (!this.isNew) Object.assign(fields, { id: this.base.id, currentVersion: undefined }) // neither can be edited
    this.attempts = []
    this.changes = {}
    this.change(fields)
    if (this.isNew || isBack || changed.length > 0) throw new Conflict()
  }
}
