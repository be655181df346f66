// The unsaved changes to one entity, and the conditional writes that save or delete it.

import { api, APIError, fitsInPath } from './api.js'
import { blank, differences, differingDependencies, fieldsOf, mergeLists, same } from './definition.js'
import { Conflict, Writer } from './writer.js'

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
   * The paths of the parts that others have changed since the draft began. The next save is not
   * refused for them again, so the form must show them for as long as the draft exists.
   * @type {string[]}
   */
  theirChanges = []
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
    if (draft.#restore(id) || !id) return draft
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
    return this.#writer.doubt
  }

  get hasChanges() {
    return Object.keys(this.changes).length > 0
  }

  /** @returns {Fields} */
  get fields() {
    return { ...this.base, ...this.changes }
  }

  /** @param {Partial<Fields>} fields */
  change(fields) {
    const changes = Object.entries({ ...this.changes, ...fields })
    this.changes = Object.fromEntries(changes.filter(([name, value]) => !same(value, this.base[name])))
    if (this.hasChanges) sessionStorage.setItem(this.#storageKey(), JSON.stringify(this))
    else this.discard()
  }

  discard() {
    sessionStorage.removeItem(this.#storageKey())
  }

  async save() {
    const body = requestOf(this.fields)
    try {
      if (this.isNew) await this.#writer.send('PUT', this.#path(body.id), body, { 'If-None-Match': '*' })
      else await this.#sendIfUnchanged('PUT', body)
    } catch (error) {
      // The entity may already have all the edits, as it does after a save whose response was lost.
      const isSaved = error instanceof Conflict && !this.isNew && !this.hasChanges
      if (!isSaved) throw error
    }
    this.discard()
  }

  async delete() {
    try {
      await this.#sendIfUnchanged('DELETE')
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
    Object.assign(this, { base: fieldsOf(entity), revision, clusterId: api.clusterId })
    this.#id = entity.id
    return [entity.id, ...formerIds]
  }

  /** Returns the latest id of each edited dependency that exists. The save reports the others. */
  async #readDependencyIds() {
    /** @type {Map<string, string>} */
    const latestIds = new Map()
    for (const id of differingDependencies(this.base, this.fields).filter(fitsInPath)) {
      try {
        latestIds.set(id, (await this.#fetch(id)).entity.id)
      } catch (error) {
        if (!(error instanceof APIError && error.rejected)) throw error
      }
    }
    return latestIds
  }

  /** Sends a write on condition that the entity still equals base. @param {string} method @param {object} [body] */
  async #sendIfUnchanged(method, body) {
    if (this.clusterId !== api.clusterId) await this.catchUp() // the draft has outlasted a restore
    await this.#writer.sendIfUnchanged(this, method, this.#path(this.fields.id), body)
  }

  /**
   * Reads the entity again, and throws a Conflict if it differs from base. The draft then continues
   * from the stored state, and keeps its own changes.
   */
  async catchUp() {
    const latestIds = await this.#readDependencyIds() // first, because nothing may fail between the read and the merge
    const { base: old, fields: mine } = this
    const oldKey = this.#storageKey()
    await this.#read(old.id).catch((error) => {
      if (error.code !== 'ENTITY_NOT_FOUND') throw error
      this.revision = 0
    })
    sessionStorage.removeItem(oldKey) // a rename changes the key
    const changed = differences(old, this.base)
    this.theirChanges = [...new Set([...this.theirChanges, ...changed])]
    this.change(mergeLists(old, mine, this.base, latestIds)) // also drops the changes that base now has
    if (this.isNew || changed.length > 0) throw new Conflict()
  }
}
