package manifest

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"regexp"
	"strings"
)

// parseJSON parses text, which has the same offsets as f.Text.
func (f *File) parseJSON(text string) (*Value, error) {
	d := jsontext.NewDecoder(bytes.NewBufferString(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	root := &Value{}
	err := f.jsonValue(d, root)
	end := int(d.InputOffset())
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		end, err = min(int(syntax.ByteOffset), len(text)), syntax.Err
	} else if err == nil && strings.TrimSpace(text[end:]) != "" {
		err = errors.New("text after the top-level value")
	}
	if err != nil {
		return nil, f.Span(end, end).Errorf("is not valid JSON: %v", err)
	}
	return root, nil
}

// parsePackageJSON allows comments and trailing commas if the file says that it is for Bun, which
// does so too.
func (f *File) parsePackageJSON() (*Value, error) {
	root, err := f.parseJSON(f.Text)
	if err == nil {
		return root, nil
	}
	if root, _ := f.parseJSON(standardJSON(f.Text)); strings.HasPrefix(root.Str("packageManager"), "bun@") {
		return root, nil
	}
	return nil, err
}

// parseDenoJSON parses settings as Deno does, which allows comments and a file without a value.
func (f *File) parseDenoJSON() (*Value, error) {
	text := standardJSON(f.Text)
	if strings.TrimSpace(text) == "" {
		return &Value{Kind: Object, Span: f.Span(0, 0)}, nil
	}
	return f.parseJSON(text)
}

func (f *File) jsonValue(d *jsontext.Decoder, v *Value) (err error) {
	switch d.PeekKind() {
	case '{':
		v.Kind = Object
	case '[':
		v.Kind = Array
	default:
		v.Span, err = f.jsonScalar(d)
		return err
	}
	_, err = d.ReadToken()
	v.Span = f.Span(int(d.InputOffset()), int(d.InputOffset()))
	for err == nil && d.PeekKind() != '}' && d.PeekKind() != ']' {
		child := &Value{}
		if v.Kind == Object {
			if child.Key, err = f.jsonScalar(d); err != nil {
				return err
			}
		}
		err = f.jsonValue(d, v.add(child))
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

func (f *File) jsonScalar(d *jsontext.Decoder) (Span, error) {
	raw, err := d.ReadValue()
	if err != nil {
		return Span{}, err
	}
	end := int(d.InputOffset())
	if raw.Kind() != '"' {
		return f.Span(end-len(raw), end), nil
	}
	s := f.Span(end-len(raw)+1, end-1)
	if strings.Contains(s.Text, `\`) {
		text, _ := jsontext.AppendUnquote(nil, raw) // the decoder has validated it
		s.Text = string(text)
	}
	return s, nil
}

// standardJSON replaces comments and trailing commas by spaces, so that all offsets stay the same.
// For example, `[1,/**/]` becomes `[1     ]`.
func standardJSON(text string) string {
	for _, extension := range []string{`//.*|/\*(?s:.*?)\*/`, `,\s*[}\]]`} {
		text = regexp.MustCompile(`"(?:\\.|[^"\\])*"|`+extension).ReplaceAllStringFunc(text, func(match string) string {
			switch match[0] {
			case '/':
				return strings.Repeat(" ", len(match))
			case ',':
				return " " + match[1:]
			}
			return match
		})
	}
	return text
}
