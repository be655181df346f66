package manifest

import (
	"encoding/xml"
	"io"
	"regexp"
	"strings"
)

// parseXML makes an object of each element that has child elements, and a scalar of all others.
// Attributes are children whose names start with "@". So `<a id="x"><b>1</b></a>` has "x" at a.@id
// and "1" at a.b.
func (f *File) parseXML() (*Value, error) {
	attribute := regexp.MustCompile(`([^\s=]+)\s*=\s*("[^"]*"|'[^']*')`)
	// Invalid UTF-8 is a legacy encoding. Masking it byte by byte keeps the offsets.
	masked := []byte(f.Text)
	for i, r := range f.Text {
		if r == '\uFFFD' && !strings.HasPrefix(f.Text[i:], "\uFFFD") {
			masked[i] = '?'
		}
	}
	d := xml.NewDecoder(strings.NewReader(string(masked)))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	d.Entity = xml.HTMLEntity
	open := []*Value{{Kind: Object, Span: f.Span(0, 0)}}
	for {
		start := int(d.InputOffset())
		token, err := d.Token()
		at, parent := f.Span(start, int(d.InputOffset())), open[len(open)-1]
		if err == io.EOF {
			return open[0], nil
		} else if err != nil {
			return nil, at.Errorf("is not valid XML: %v", err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			parent.Kind = Object
			v := parent.add(&Value{Key: Span{Text: token.Name.Local}, Span: f.Span(at.End, at.End)})
			v.opaque = strings.HasSuffix(at.Text, "/>")
			for _, m := range attribute.FindAllStringSubmatchIndex(at.Text, -1) {
				v.add(&Value{Key: Span{Text: "@" + at.Text[m[2]:m[3]]}, Span: at.Slice(m[4]+1, m[5]-1)})
			}
			open = append(open, v)
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			if strings.HasPrefix(at.Text, "<![CDATA[") {
				at = at.Slice(len("<![CDATA["), len(at.Text)-len("]]>"))
			}
			if at = at.TrimSpace(); at.Text != "" {
				at.opaque = parent.Text != "" // a comment splits the text
				parent.Span = at
			}
		}
	}
}
