package checkout

import (
	"slices"
	"testing"
)

// TestExportedCrates checks which Rust code exports a part of the crate model.
func TestExportedCrates(t *testing.T) {
	for code, want := range map[string]bool{
		"pub use model::Row;":                                       true,
		"pub use model as rows;":                                    true,
		"#[doc(inline)] pub use ::model::{Row, Cell};":              true,
		"pub extern crate model;":                                   true,
		"pub mod prelude { pub use model::*; }":                     true,
		"pub use {\r\n    a::{b::{C}, D},\r\n    model::Row,\r\n};": true,
		"pub use {\n    a::B, // old; gone\n    model::Row,\n};":    true,

		"use model::Row;":                 false,
		"pub(crate) use model::Row;":      false,
		"/// pub use model::Row;":         false,
		"/*\npub use model::Row;\n*/":     false,
		"pub use crate::model::Row;":      false,
		"pub use {a::{B, model}, c::D};":  false,
		"pub use model_derive::Row;":      false,
		"pub use a::{\n    model::B,\n};": false,
	} {
		if got := slices.Contains(exportedCrates(code), "model"); got != want {
			t.Errorf("%q: got %t, want %t", code, got, want)
		}
	}
}
