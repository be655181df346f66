// Holds a view whose module is fetched only when it is opened.

import { store } from '../data/store.js'
import { el, patch, reloadAdvice } from '../parts/dom.js'
import { View } from '../parts/view.js'

/** @typedef {() => Promise<{default: new () => View<any>}>} Importer */

/** @extends {View<void>} */
export class Deferred extends View {
  #importView
  #failed = false

  /** @param {Importer} importView */
  constructor(importView) {
    super()
    this.#importView = importView
    this.append(this.status)
  }

  async load() {
    if (!this.status.isConnected) return // the view has replaced it
    try {
      const module = await this.#importView()
      this.replaceChildren(Object.assign(new module.default(), { route: this.route, query: this.query }))
    } catch {
      this.#failed = true
      store.check() // moves on to a node that responds
    }
  }

  render() {
    if (this.#failed) patch(this, el('p', { class: 'notice' }, 'The node that served this page did not send the code for this view. ', reloadAdvice(), ' to use it.'))
  }
}
customElements.define('tes-deferred', Deferred)
