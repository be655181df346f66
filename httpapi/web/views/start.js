// What a URL without a view shows, until the page knows its registries.

import { api } from '../data/api.js'
import { store } from '../data/store.js'
import { all } from '../parts/choice.js'
import { el, href, patch } from '../parts/dom.js'
import { View } from '../parts/view.js'

/** @extends {View<void>} */
export class Start extends View {
  render() {
    patch(this, el('p', { class: 'empty', role: 'status' }, api.declined ? 'Sign in to see the registries.' : 'Loading…'))
    if (!store.homeId) return
    // The release tool gives each repository a registry. A cluster that serves only that tool leaves the default one empty.
    const { registries, defaultId } = store
    const inUse = registries.some((r) => r.registryId === defaultId && (r.entities > 0 || registries.length === 1))
    this.redirect(inUse ? href('registry', { registry: defaultId }) : href('releases', { registry: all }))
  }
}
customElements.define('tes-start', Start)
